/**
 * Map-reduce. Each worker has a session of its own with the master, which continues once two have answered.
 * Its answer is sealed, or the other workers could copy it.
 */
import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";

export const sample = choreography("sample", {
  roles: { owner: one, sampler: one },
  session: "Mean",
  params: z.object({ shard: z.int() }),
  within: "1m",
})
  .send("Mean", { by: "sampler", to: "owner", schema: z.number(), sealed: true })
  .returns("Mean");

export const estimate = choreography("estimate", {
  roles: { master: one, worker: many },
  session: "Map* . Estimate",
  within: "10s",
})
  .call("Map", {
    choreography: sample,
    roles: { owner: "master", sampler: "worker" },
    each: "worker",
    params: ({ participants, member }) => ({ shard: participants.worker.indexOf(member) }),
    atLeast: 2,
    within: "1m",
  })
  .broadcast("Estimate", {
    by: "master",
    schema: z.number(),
    payload: ({ Map }) => Map.reduce((sum, { result }) => sum + result, 0) / Map.length,
  })
  .returns("Estimate");
