/** What holds after a choice: labels of every branch are there, and a lock keeps its holder. */
import { expectError, expectType } from "tsd";
import { choreography, everyone } from "../../dsl/index.ts";
import { audit, head, said } from "../messages/parts.ts";

const told = { by: "buyer", ...said } as const;
const chosen = choreography("shared", {
  ...head,
  session: "{ Yes . Why . Note . Late | No . Why . Note . Late? | abort } . Use",
  sealed: false,
}).choice("Yes | No | abort", {
  by: "buyer",
  decide: () => "Yes",
  branches: {
    Yes: (b) =>
      b
        .broadcast("Yes", told)
        .broadcast("Why", told)
        .send("Note", { ...told, to: "bank" })
        .broadcast("Late", told),
    No: (b) =>
      b
        .broadcast("No", told)
        .broadcast("Why", told)
        .send("Note", { ...told, to: "seller" })
        .broadcast("Late", { ...told, onTimeout: "absent" }),
    abort: (b) => b.abort("abort", { by: "buyer", reason: "neither", within: 5 }),
  },
});

const used = chosen.local("Use", { at: everyone, action: ({ Why }) => Why.text });
used.returns("Why");
expectError(used.returns("Yes"));
expectError(used.returns("Late"));
chosen.local("Use", { at: "buyer", action: ({ Note }) => Note.text });
chosen.local("Use", {
  at: "bank",
  action: ({ Why, Yes, Note, Late }) => {
    expectType<string>(Why.text);
    expectType<string | undefined>(Yes?.text);
    expectType<string | undefined>(Note?.text);
    expectType<string | undefined>(Late?.text);
    return 1;
  },
});

const lock = { lock: "books", choreography: audit, params: () => ({ year: 1 }) } as const;
const byBuyer = { ...lock, roles: { auditor: "buyer", checked: "seller" } } as const;
const taken = choreography("held", {
  ...head,
  session: "Take . { Yes | No } . Give",
  sealed: false,
})
  .acquire("Take", byBuyer)
  .choice("Yes | No", {
    by: "buyer",
    decide: () => "Yes",
    branches: { Yes: (b) => b.broadcast("Yes", told), No: (b) => b.broadcast("No", told) },
  });
taken.release("Give", byBuyer).returns("nothing");
expectError(taken.release("Give", { ...lock, roles: { auditor: "seller", checked: "buyer" } }));
