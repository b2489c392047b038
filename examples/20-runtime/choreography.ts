/** A poll whose chair needs each basic instruction that has a verb. */
import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";
import { countersign } from "./countersign/choreography.ts";

export const poll = choreography("poll", {
  roles: { chair: one, clerk: one, voter: many },
  session: "Ready . Ask . Vote* . Grace . Recount . Minutes",
  within: 60,
})
  .broadcast("Ready", { by: "clerk" })
  .broadcast("Ask", { by: "chair", schema: z.string(), payload: () => "Tea?" })
  .collect("Vote", { by: "voter", schema: z.boolean(), payload: () => true, atLeast: 2 })
  .wait("Grace", { at: "chair", epochs: 1 })
  .check("Recount", { at: "chair", of: "Vote" })
  .call("Minutes", {
    choreography: countersign,
    roles: { author: "chair", witness: "clerk" },
    params: () => ({}),
  })
  .returns("nothing");
