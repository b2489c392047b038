/** A race has an arbiter that sees each block end, and its values may be undefined. */
import { expectAssignable, expectError } from "tsd";
import { z } from "zod";
import { choreography, everyone, many, one } from "../../dsl/index.ts";

const head = { roles: { a: one, b: one, c: one, d: many }, within: 9, sealed: false };
const race = choreography("race", { ...head, session: "first ( A || B ) . C" });
const plain = choreography("plain", { ...head, session: "( A || B )" });
const locked = choreography("locked", { ...head, session: "first ( A . C || B )" });
const told = { by: "b", schema: z.int() } as const;
const grant = choreography("grant", { ...head, roles: { a: one }, session: "G" })
  .broadcast("G", { by: "a" })
  .returns("G");
const lock = { choreography: grant, roles: { a: "a" }, params: () => ({}), lock: "door" } as const;
const arbiter = { first: "a" } as const;
const raced = race.parallel(
  "A || B",
  { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) },
  arbiter,
);

expectError(
  race.parallel("A || B", { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) }),
);
expectError(
  plain.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) },
    arbiter,
  ),
);
expectError(
  race.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) },
    { first: "d" },
  ),
);
expectError(
  race.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", told), B: (b) => b.send("B", { by: "b", to: "c" }) },
    arbiter,
  ),
);
expectError(
  race.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", { by: "b", commits: true }) },
    arbiter,
  ),
);
expectError(
  locked.parallel(
    "A || B",
    { A: (b) => b.acquire("A", lock).release("C", lock), B: (b) => b.broadcast("B", told) },
    arbiter,
  ),
);
expectError(raced.local("C", { at: "a", action: ({ A }): number => A }));
expectError(raced.broadcast("C", told).returns("A"));
expectError(raced.check("C", { at: "a", of: "A" }));
expectError(race.broadcast("A", told));
expectError(choreography("braces", { ...head, session: "first { A | B }" }));

// All roles agree on the winner, so shared computations can read the blocks' values.
raced.local("C", { at: everyone, action: ({ A, B }) => A ?? B ?? 0 }).returns("C");

// The value of the only block that can end is certain.
choreography("due", { ...head, session: "first ( A || Due . abort ) . C" })
  .parallel(
    "A || Due",
    {
      A: (b) => b.broadcast("A", told),
      Due: (b) => b.wait("Due", { at: "a", epochs: 5 }).abort("abort", { by: "a", reason: "late" }),
    },
    arbiter,
  )
  .local("C", { at: "c", action: ({ A }) => (expectAssignable<number>(A), A) })
  .returns("A");

// `in` serves for `∈`.
const ascii = choreography("ascii", {
  ...head,
  roles: { d: many, e: many },
  session: "A{any p in d}",
});
ascii.collect("A", { by: "d", atLeast: 1 }).returns("nothing");
expectError(ascii.collect("A", { by: "e", atLeast: 1 }));
