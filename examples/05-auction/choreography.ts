/**
 * An auction whose winner pays: once all bids are there, every device knows who that is, so nobody has to
 * be told, and nobody else can pay in its place.
 */
import { choreography, everyone, many, one, type } from "aura-choreography/dsl";
import { award, bid, isEnough, isThePrice, pay } from "./bidder.ts";
import type { Bidder } from "./bidder.ts";
import { AbortAuction, BidPrice, OfferItem, PayPrice } from "./events.ts";
import type { OfferItem as Item } from "./events.ts";

export const auction = choreography("auction", {
  roles: { seller: one, bidder: many },
  session: "Offer . Bid{all p ∈ bidder} . Sold . Pay",
  params: type<Item>(),
  device: type<Bidder>(),
  abort: AbortAuction,
})
  .broadcast("Offer", {
    by: "seller",
    event: OfferItem,
    payload: ({ params }) => params,
    within: 5,
  })
  .collect("Bid", {
    by: "bidder",
    event: BidPrice,
    payload: bid,
    accept: isEnough,
    atLeast: "all",
    within: 20,
  })
  .local("Sold", { at: everyone, action: award })
  .broadcast("Pay", {
    by: "bidder",
    only: ({ Sold }) => Sold.winner,
    event: PayPrice,
    payload: pay,
    accept: isThePrice,
    within: 10,
  })
  .returns("Pay");
