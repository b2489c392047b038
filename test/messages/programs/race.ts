/** Mistakes with races. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

const head = { roles: { a: one, b: one, c: one, d: many }, within: 9, sealed: false };
const race = choreography("race", { ...head, session: "first ( A || B ) . C" });
const plain = choreography("plain", { ...head, session: "( A || B )" });
const locked = choreography("locked", { ...head, session: "first ( A . C || B )" });
const told = { by: "b", schema: z.int() } as const;
const grant = choreography("grant", { ...head, roles: { a: one }, session: "G" }).broadcast("G", { by: "a" }).returns("G");
const lock = { choreography: grant, roles: { a: "a" }, params: () => ({}), lock: "door" } as const;
const arbiter = { first: "a" } as const;
const raced = race.parallel("A || B", { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) }, arbiter);

race.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) });
plain.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) }, arbiter);
race.parallel("A || B", { A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", told) },
{ first: "d" }, // mistake
);
race.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", told), B: (b) => b.send("B", { by: "b", to: "c" }) }, arbiter);
race.parallel("A || B", // mistake
{ A: (b) => b.broadcast("A", told), B: (b) => b.broadcast("B", { by: "b", commits: true }) }, arbiter);
locked.parallel("A || B", // mistake
{ A: (b) => b.acquire("A", lock).release("C", lock), B: (b) => b.broadcast("B", told) }, arbiter);
raced.local("C", { at: "a", action: ({ A }): number => A }); // mistake
raced.broadcast("C", told).returns("A"); // mistake
raced.check("C", { at: "a", of: "A" }); // mistake
race.broadcast("A", told); // mistake
choreography("braces", { ...head, session: "first { A | B }" }); // mistake
