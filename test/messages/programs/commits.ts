/** Mistakes with `commits`. */
import { choreography, many, one } from "../../../dsl/index.ts";

const head = { roles: { a: one, b: one, v: many }, within: 9 };
const required = choreography("required", { ...head, session: "Pay" });
const optional = choreography("optional", { ...head, session: "Pay?" });
const quorum = choreography("quorum", { ...head, session: "Pay*" });

quorum.collect("Pay", { by: "v", atLeast: "all", commits: true }); // mistake
optional.broadcast("Pay", { by: "a", onTimeout: "absent", commits: true }); // mistake
required.send("Pay", { by: "v", only: () => "x", to: "a", commits: true }); // mistake
