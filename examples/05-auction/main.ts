/** All bidders have a `Claim` action, and only the winner's runs. */
import { localAgents } from "aura-choreography";
import type { RoleActions } from "aura-choreography/dsl";
import { auction } from "./generated/auction.protocol.ts";

const bidder = (cents: number, address: string): RoleActions<typeof auction, "bidder"> => ({
  Bid: () => ({ cents }),
  Claim: ({ self, Offer }) => {
    console.log(`${self} wins ${Offer.lot} for ${cents} cents.`);
    return { address };
  },
});

const [house, ann, ben] = localAgents("house", "ann", "ben");
const sale = house.start(auction, {
  participants: { seller: "house", bidder: ["ann", "ben"] },
  actions: { seller: { Offer: () => ({ lot: "the vase" }) } },
});
ann.join(await ann.invitations(auction).next(), { actions: { bidder: bidder(700, "Elm Street") } });
ben.join(await ben.invitations(auction).next(), { actions: { bidder: bidder(900, "Oak Lane") } });
console.log(`The seller ships it to ${(await sale.result).address}.`);
