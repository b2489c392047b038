/** The members and hints that exist only to word an error accept no wrong program. */
import { expectError } from "tsd";
import { choreography, many, one } from "../../dsl/index.ts";

const roles = { user: one, agent: many };
const only = () => "ann";

const single = choreography("single", { roles, session: "Greet{agent} . abort", within: "1m" });
const greeted = single.broadcast("Greet", { by: "agent", only });
greeted.abort("abort", { by: "user", reason: "late" }).returns("nothing");
expectError(single.broadcast("Greet", { by: "agent" }));
expectError(single.receive("Greet", { by: "agent", only }));
expectError(greeted.abort({ by: "user", reason: "late" }));
expectError(greeted.abort("abort"));

const plain = choreography("plain", { roles, session: "Ask", within: "1m" });
expectError(plain.broadcast("Ask", { by: "user", only }));

const loop = choreography("loop", {
  roles,
  session: "rec Next { Count . ( A || B ) . Next }",
  within: "1m",
});
loop.rec("Next", { until: "cancelled" }, (outer) => {
  expectError(outer.local("Count", { at: "user", action: ({ last }) => last }));
  expectError(outer.broadcast("A", { by: "user" }));
  return outer
    .local("Count", { at: "user", action: ({ turn }) => turn + 1 })
    .parallel("A || B", {
      A: (b) => b.broadcast("A", { by: "user" }),
      B: (b) => b.broadcast("B", { by: "user" }),
    })
    .again("Next");
});
