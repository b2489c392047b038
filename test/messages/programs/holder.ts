/** A lock is released by its holder. */
import { choreography } from "../../../dsl/index.ts";
import { audit, head } from "../parts.ts";

const lock = { lock: "books", choreography: audit, params: () => ({ year: 1 }) } as const;
const taken = choreography("holder", { ...head, session: "Take . Give", sealed: false }).acquire("Take", {
  ...lock,
  roles: { auditor: "buyer", checked: "seller" },
});

taken.release("Give", { ...lock, roles: { auditor: "buyer", checked: "seller" } });
taken.release("Give", { ...lock, roles: { auditor: "seller", checked: "buyer" } }); // mistake
