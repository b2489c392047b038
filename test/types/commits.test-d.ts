/** Only a required message of one device is a commit point. */
import { expectError } from "tsd";
import { choreography, many, one, type } from "../../dsl/index.ts";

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

// A callee commits only if the session cannot continue without it.
const solo = { roles: { a: one, b: one }, within: 9, session: "Pay", sealed: false } as const;
const pay = choreography("pay", solo)
  .broadcast("Pay", { by: "a", commits: true })
  .returns("nothing");
const call = { choreography: pay, roles: { a: "a", b: "b" }, params: () => ({}) } as const;
const members = { ...call, roles: { a: "a", b: "v" }, atLeast: 1, within: 9 } as const;
const race = choreography("race", { ...head, session: "first ( Pay || Stop )" });
const free = choreography("free", solo).broadcast("Pay", { by: "a" }).returns("nothing");
const indirect = choreography("indirect", { ...solo, session: "( Pay || Log ) . Done" })
  .parallel("Pay || Log", {
    Pay: (b) => b.call("Pay", call),
    Log: (b) => b.broadcast("Log", { by: "b" }),
  })
  .broadcast("Done", { by: "a" })
  .returns("nothing");
const locking = choreography("locking", { ...solo, session: "Take . Give" })
  .acquire("Take", { ...call, lock: "door" })
  .release("Give", { ...call, choreography: free, lock: "door" })
  .returns("nothing");

required.call("Pay", call).returns("nothing");
optional.call("Pay", { ...call, choreography: free, onAbort: "absent" }).returns("nothing");
quorum.call("Pay", { ...members, choreography: free, each: "v" }).returns("nothing");
race.parallel(
  "Pay || Stop",
  {
    Pay: (b) => b.call("Pay", { ...call, choreography: free }),
    Stop: (b) => b.broadcast("Stop", { by: "b" }),
  },
  { first: "a" },
);
expectError(optional.call("Pay", { ...call, onAbort: "absent" }));
expectError(optional.call("Pay", { ...call, choreography: indirect, onAbort: "absent" }));
expectError(optional.call("Pay", { ...call, choreography: locking, onAbort: "absent" }));
expectError(quorum.call("Pay", { ...members, each: "v" }));
expectError(
  race.parallel(
    "Pay || Stop",
    { Pay: (b) => b.call("Pay", call), Stop: (b) => b.broadcast("Stop", { by: "b" }) },
    { first: "a" },
  ),
);
expectError(
  race.parallel(
    "Pay || Stop",
    {
      Pay: (b) => b.call("Pay", { ...call, choreography: indirect }),
      Stop: (b) => b.broadcast("Stop", { by: "b" }),
    },
    { first: "a" },
  ),
);

/** A callee that depends on type parameters is still seen to have no commit point. */
export function callsGeneric<T, Pause extends number>(epochs: Pause) {
  const callee = choreography("generic", { ...solo, session: "Make . Rest . Pay" })
    .local("Make", { at: "a", result: type<T>() })
    .wait("Rest", { at: "a", epochs })
    .broadcast("Pay", { by: "a" })
    .returns("nothing");
  optional.call("Pay", { ...call, choreography: callee, onAbort: "absent" }).returns("nothing");
  quorum.call("Pay", { ...members, choreography: callee, each: "v" }).returns("nothing");
  return callee;
}
