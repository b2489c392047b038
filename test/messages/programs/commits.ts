/** Mistakes with `commits`. */
import { choreography, many, one } from "../../../dsl/index.ts";

const head = { roles: { a: one, b: one, v: many }, within: 9, sealed: false };
const required = choreography("required", { ...head, session: "Pay" });
const optional = choreography("optional", { ...head, session: "Pay?" });
const quorum = choreography("quorum", { ...head, session: "Pay*" });

quorum.collect("Pay", { by: "v", atLeast: "all", commits: true }); // mistake
optional.broadcast("Pay", { by: "a", onTimeout: "absent", commits: true }); // mistake
required.send("Pay", { by: "v", only: () => "x", to: "a", commits: true }); // mistake

const solo = { roles: { a: one, b: one }, within: 9, session: "Pay" } as const;
const pay = choreography("pay", solo).broadcast("Pay", { by: "a", commits: true }).returns("nothing");
const call = { choreography: pay, roles: { a: "a", b: "b" }, params: () => ({}) } as const;
const members = { ...call, roles: { a: "a", b: "v" }, atLeast: 1, within: 9 } as const;
const race = choreography("race", { ...head, session: "first ( Pay || Stop )" });

optional.call("Pay", { ...call, onAbort: "absent" }); // mistake
quorum.call("Pay", { ...members, each: "v" }); // mistake
race.parallel(
  "Pay || Stop", // mistake
  { Pay: (b) => b.call("Pay", call), Stop: (b) => b.broadcast("Stop", { by: "b" }) },
  { first: "a" },
);
