/** Mistakes with `checkpointEvery`. */
import { choreography, many, one, type } from "../../../dsl/index.ts";

const head = { roles: { a: one, b: many }, within: 9, sealed: false };
const send = { by: "a", to: "b" } as const;
declare const computed: number;

const once = choreography("once", { ...head, session: "rec X { A }" });
once.rec("X", { atMost: 9, checkpointEvery: 0 }, (b) => b.send("A", send)); // mistake
once.rec("X", { atMost: 9, checkpointEvery: computed }, (b) => b.send("A", send)); // mistake
once.rec("X", { atMost: 9, checkpointEvery: "8" }, (b) => b.send("A", send)); // mistake

choreography("nested", { ...head, session: "rec X { rec Y { A } }" }).rec(
  "X",
  { atMost: 9 },
  (x) => x.rec("Y", { atMost: 9, checkpointEvery: 2 }, (y) => y.send("A", send)), // mistake
);

const take = choreography("take", { ...head, session: "Ask" })
  .broadcast("Ask", { by: "a" })
  .returns("Ask");
const roles = { a: "a", b: "b" } as const;
choreography("locked", { ...head, session: "Take . rec X { A } . Give" })
  .acquire("Take", { lock: "door", choreography: take, roles, params: () => ({}) })
  .rec("X", { atMost: 9, checkpointEvery: 2 }, (b) => b.send("A", send)); // mistake

const carrying = { atMost: 9, checkpointEvery: 2, last: type<{ A: URL }>() } as const;
const rerunning = choreography("rerunning", { ...head, session: "rec X { A }", rerun: true });
rerunning.rec("X", carrying, (b) => b.local("A", { at: "a", action: () => new URL("a:") })); // mistake
