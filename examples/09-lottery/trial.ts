/** A lottery in which each device has a ticket. */
import { trialOf } from "aura-choreography/testing";
import { server } from "./generated/lottery.server.ts";

export const trial = trialOf({
  scripts: { server },
  begin: ({ devices }) => ({ params: { tickets: devices.map(({ id }) => id) } }),
});
