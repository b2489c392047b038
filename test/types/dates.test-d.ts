/** `until` computes a date from agreed values, and `interrupts` belongs to the first message of a race's block. */
import { expectError, expectType } from "tsd";
import { z } from "zod";
import { choreography, many, one } from "../../dsl/index.ts";

const roles = { a: one, b: one, c: one, d: many };
const head = { roles, params: z.object({ end: z.date() }), within: 9, sealed: false };
const date = z.date();
const end = ({ params }: { readonly params: { readonly end: Date } }) => params.end;

const known = choreography("known", { ...head, session: "Told . Sent . Maybe? . Next" })
  .broadcast("Told", { by: "a", schema: date })
  .send("Sent", { by: "a", to: "b", schema: date })
  .broadcast("Maybe", { by: "a", schema: date, onTimeout: "absent" });

known.wait("Next", {
  at: "b",
  until: ({ Told, params }) => (expectType<Date>(params.end), Told),
});
known.broadcast("Next", { by: "b", until: ({ Told }) => Told });
known.send("Next", { by: "b", to: "c", until: end });
expectError(known.wait("Next", { at: "b", until: ({ Sent }) => Sent }));
expectError(known.wait("Next", { at: "b", until: ({ Maybe }) => Maybe }));
expectError(known.wait("Next", { at: "b", until: ({ device }) => device }));
expectError(known.wait("Next", { at: "b", until: () => 5 }));
expectError(known.wait("Next", { at: "b", until: new Date(0) }));
expectError(known.wait("Next", { at: "b", until: end, epochs: 5 }));
expectError(known.broadcast("Next", { by: "b", until: end, within: 5 }));

// Without a `within` in the head, a date is the step's deadline.
const bare = choreography("bare", { roles, params: head.params, session: "Bid* . Part* . Lead?" })
  .collect("Bid", { by: "d", atLeast: 1, until: end })
  .distribute("Part", { by: "d", to: "a", atLeast: 1, until: end });
const lead = { by: "d", only: () => "", onTimeout: "absent", until: end } as const;
bare.broadcast("Lead", lead);
expectError(bare.broadcast("Lead", { ...lead, failover: true }));

const race = choreography("race", { ...head, session: "first ( A || B )" });
const arbiter = { first: "a" } as const;
const stop = { by: "b", interrupts: true } as const;

race.parallel(
  "A || B",
  { A: (b) => b.broadcast("A", { by: "c" }), B: (b) => b.broadcast("B", stop) },
  arbiter,
);
expectError(
  race.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", stop), B: (b) => b.broadcast("B", stop) },
    arbiter,
  ),
);
expectError(
  race.parallel(
    "A || B",
    { A: (b) => b.broadcast("A", { by: "c" }), B: (b) => b.broadcast("B", { ...stop, within: 5 }) },
    arbiter,
  ),
);
expectError(
  race.parallel(
    "A || B",
    {
      A: (b) => b.broadcast("A", { by: "c" }),
      B: (b) => b.broadcast("B", { ...stop, until: end }),
    },
    arbiter,
  ),
);
expectError(known.broadcast("Next", stop));
expectError(
  choreography("plain", { ...head, session: "( A || B )" }).parallel("A || B", {
    A: (b) => b.broadcast("A", { by: "c" }),
    B: (b) => b.broadcast("B", stop),
  }),
);
expectError(
  choreography("optional", { ...head, session: "first ( A || B? )" }).parallel(
    "A || B",
    {
      A: (b) => b.broadcast("A", { by: "c" }),
      B: (b) => b.broadcast("B", { ...stop, onTimeout: "absent" }),
    },
    arbiter,
  ),
);

const longer = choreography("longer", { ...head, session: "first ( A || B . C )" });
expectError(
  longer.parallel(
    "A || B",
    {
      A: (b) => b.broadcast("A", { by: "c" }),
      B: (b) => b.broadcast("B", { by: "b" }).broadcast("C", stop),
    },
    arbiter,
  ),
);
expectError(
  longer.parallel(
    "A || B",
    {
      A: (b) => b.broadcast("A", { by: "c" }),
      B: (b) => b.send("B", { ...stop, to: "c" }).broadcast("C", { by: "c" }),
    },
    arbiter,
  ),
);

const choosing = choreography("choosing", { ...head, session: "first ( A || { B | C } )" });
choosing.parallel(
  "A || B",
  {
    A: (b) => b.broadcast("A", { by: "c" }),
    B: (block) =>
      block.choice("B | C", {
        by: "b",
        branches: { B: (b) => b.broadcast("B", stop), C: (b) => b.broadcast("C", stop) },
      }),
  },
  arbiter,
);
expectError(
  choosing.parallel(
    "A || B",
    {
      A: (b) => b.broadcast("A", { by: "c" }),
      B: (block) =>
        block.choice("B | C", {
          by: "b",
          branches: { B: (b) => b.broadcast("B", stop), C: (b) => b.broadcast("C", { by: "b" }) },
        }),
    },
    arbiter,
  ),
);
