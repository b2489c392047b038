/** Only a required message of one device is a commit point. */
import { expectError } from "tsd";
import { choreography, many, one } from "../../dsl/index.ts";

const head = { roles: { a: one, b: one, v: many }, within: 9 };
const required = choreography("required", { ...head, session: "Pay" });
const optional = choreography("optional", { ...head, session: "Pay?" });
const quorum = choreography("quorum", { ...head, session: "Pay*" });

required.broadcast("Pay", { by: "a", commits: true }).returns("nothing");
required.send("Pay", { by: "a", to: "b", commits: true }).returns("nothing");
required.send("Pay", { by: "a", to: "v", commits: true }).returns("nothing");
expectError(quorum.collect("Pay", { by: "v", atLeast: "all", commits: true }));
expectError(optional.broadcast("Pay", { by: "a", onTimeout: "absent", commits: true }));
expectError(required.send("Pay", { by: "v", only: () => "x", to: "a", commits: true }));
expectError(quorum.distribute("Pay", { by: "v", to: "a", atLeast: 1, commits: true }));
expectError(optional.send("Pay", { by: "a", to: "b", onTimeout: "absent", commits: true }));
expectError(required.broadcast("Pay", { by: "v", only: () => "x", commits: true }));
expectError(required.local("Pay", { at: "a", action: () => 1, commits: true }));
expectError(required.broadcast("Pay", { by: "a", commits: false }));
