/** An auction in which each bidder would pay another price. */
import { trialOf } from "aura-choreography/simulator";
import { bidder } from "./generated/auction.bidder.ts";
import { seller } from "./generated/auction.seller.ts";

export const trial = trialOf({
  scripts: { seller, bidder },
  begin: ({ devices }) => ({
    params: { item: "a clock", least: 10 },
    inputs: ({ id }) => ({
      limit: 10 + devices.findIndex((device) => device.id === id),
      address: `${id}'s house`,
    }),
  }),
});
