/** Mistakes with recursions that have no exit. */
import { choreography, one } from "../../../dsl/index.ts";

const open = choreography("feed", {
  roles: { a: one, b: one },
  session: "rec X { A . X }",
  within: 9,
});
const send = { by: "a", to: "b" } as const;

open.rec("X", { atMost: 3 }, (b) => b.send("A", send).again("X")); // mistake
open.rec("X", { until: "cancelled", atMost: 3 }, (b) => b.send("A", send).again("X")); // mistake
