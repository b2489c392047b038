/** A launch that money must be released for first: another protocol takes the place of a step. */
import { choreography, event, many, one, type } from "aura-choreography/dsl";
import { abortPayload, boolean, record } from "aura-choreography/runtime/schema";
import { release } from "./release/choreography.ts";

export const Launch = event("Launch", record({ go: boolean() }), "device");
export const AbortLaunch = event("AbortLaunch", abortPayload, "device");

export const launch = choreography("launch", {
  roles: { pilot: one, sponsor: many, owner: one },
  session: "Fund . Launch{pilot}",
  params: type<{ readonly patience: number }>(),
  device: type<{ readonly allows: (purpose: string) => boolean }>(),
  abort: AbortLaunch,
})
  .call("Fund", {
    choreography: release,
    roles: { clerk: "pilot", keeper: "sponsor", owner: "owner" },
    params: ({ params }) => ({ purpose: "fuel", patience: params.patience }),
  })
  .broadcast("Launch", {
    by: "pilot",
    event: Launch,
    payload: ({ Fund }) => ({ go: Fund }),
    within: 100,
  })
  .returns("Launch");
