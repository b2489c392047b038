/** A launch needs money first. `call` runs another protocol as one step, with its roles mapped to these. */
import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";
import { release } from "./release/choreography.ts";

export const launch = choreography("launch", {
  roles: { pilot: one, sponsor: many, owner: one },
  session: "Fund . Launch",
  within: "1h",
})
  .call("Fund", {
    choreography: release,
    roles: { clerk: "pilot", keeper: "sponsor", owner: "owner" },
    params: () => ({ purpose: "fuel" }),
  })
  .broadcast("Launch", { by: "pilot", schema: z.object({ go: z.boolean() }) })
  .returns("Launch");
