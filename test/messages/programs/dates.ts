/** Mistakes with `until` and `interrupts`. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

const head = { roles: { a: one, b: one, c: one, d: many }, params: z.object({ end: z.date() }), within: 9, sealed: false };
const sent = choreography("sent", { ...head, session: "Sent . Next" }).send("Sent", { by: "a", to: "b", schema: z.date() });
const lead = choreography("lead", { ...head, session: "Lead?" });
const race = choreography("race", { ...head, session: "first ( A || B )" });
const optional = choreography("optional", { ...head, session: "first ( A || B? )" });
const longer = choreography("longer", { ...head, session: "first ( A || B . C )" });
const choosing = choreography("choosing", { ...head, session: "first ( A || { B | C } )" });
const arbiter = { first: "a" } as const;

sent.wait("Next", { at: "b", until: ({ Sent }) => Sent }); // mistake
sent.wait("Next", { at: "b", until: ({ params }) => params.end.getTime() }); // mistake
sent.wait("Next", { at: "b", epochs: 5, until: ({ params }) => params.end }); // mistake
sent.wait("Next", { at: "b" }); // mistake
sent.broadcast("Next", { by: "b", within: 5, until: ({ params }) => params.end }); // mistake
lead.broadcast("Lead", { by: "d", only: () => "", onTimeout: "absent", failover: true, until: ({ params }) => params.end }); // mistake
sent.broadcast("Next", { by: "b", interrupts: true }); // mistake
race.parallel("A || B", { A: (b) => b.broadcast("A", { by: "c" }),
B: (b) => b.broadcast("B", { by: "b", within: 5, interrupts: true }) }, arbiter); // mistake
race.parallel("A || B", { A: (b) => b.broadcast("A", { by: "c" }),
B: (b) => b.broadcast("B", { by: "b", until: ({ params }) => params.end, interrupts: true }) }, arbiter); // mistake
optional.parallel("A || B", { A: (b) => b.broadcast("A", { by: "c" }),
B: (b) => b.broadcast("B", { by: "b", onTimeout: "absent", interrupts: true }) }, arbiter); // mistake
race.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", { by: "c", interrupts: true }), B: (b) => b.broadcast("B", { by: "b", interrupts: true }) }, arbiter);
longer.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", { by: "c" }), B: (b) => b.send("B", { by: "b", to: "c", interrupts: true }).broadcast("C", { by: "c" }) }, arbiter);
choosing.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", { by: "c" }), B: (block) => block.choice("B | C", { by: "b", branches: { B: (b) => b.broadcast("B", { by: "b", interrupts: true }), C: (b) => b.broadcast("C", { by: "b" }) } }) }, arbiter);
