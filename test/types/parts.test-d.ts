/** A part hands its parent only the values that it adds, and each role keeps all that it knows. */
import { expectError, expectType } from "tsd";
import { z } from "zod";
import { choreography, one } from "../../dsl/index.ts";
import type { Agreed, ValuesKnownTo } from "../../dsl/types.ts";

const session = "Start . { Yes . Both . Aside . Late | No . Both . Late } . End";
const joined = choreography("joined", {
  roles: { a: one, b: one, c: one },
  session,
  within: 1,
  sealed: false,
})
  .broadcast("Start", { by: "a", schema: z.string() })
  .choice("Yes | No", {
    by: "a",
    branches: {
      Yes: (b) =>
        b
          .broadcast("Yes", { by: "a", schema: z.int() })
          .send("Both", { by: "a", to: "b", schema: z.int() })
          .send("Aside", { by: "a", to: "c", schema: z.int() })
          .broadcast("Late", { by: "b", schema: z.int() }),
      No: (b) =>
        b
          .broadcast("No", { by: "a" })
          .send("Both", { by: "a", to: "b", schema: z.int() })
          .broadcast("Late", { by: "b", schema: z.int() }),
    },
  });

joined.local("End", {
  at: "b",
  action: ({ Start, Yes, Both }) => {
    expectType<Agreed<string>>(Start);
    expectType<Agreed<number> | undefined>(Yes);
    expectType<Agreed<number>>(Both);
  },
});
joined.local("End", {
  at: "c",
  action: ({ Aside }) => expectType<Agreed<number> | undefined>(Aside),
});
expectError(joined.local("End", { at: "c", action: ({ Both }) => Both }));

// An action inside a branch reads the values from before the choice, but none from another branch or a later step.
const contract = joined.broadcast("End", { by: "c", schema: z.int() }).returns("End");
declare const atAside: ValuesKnownTo<"a", "Aside", typeof contract>;
expectType<[Agreed<string>, Agreed<number>]>([atAside.Start, atAside.Yes]);
expectError(atAside.No);
expectError(atAside.Late);
