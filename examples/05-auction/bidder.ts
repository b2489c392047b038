/** A bidder, and what all of them know once the bids are there. */
import { accepted, rejected } from "aura-choreography/dsl";
import type { Collected, Verdict } from "aura-choreography/dsl";
import type { BidPrice, OfferItem, PayPrice } from "./events.ts";

export interface Bidder {
  /** The most that this device would pay. */
  readonly limit: number;
  readonly address: string;
}

export function bid({ device }: { readonly device: Bidder }): BidPrice {
  return { price: device.limit };
}

export function isEnough({ price }: BidPrice, { Offer }: { readonly Offer: OfferItem }): Verdict {
  return price >= Offer.least ? accepted : rejected("TooLow", "the bid is below the least price");
}

export interface Sold {
  /** Device id of the highest bidder; of two, of the first by name. */
  readonly winner: string;
  readonly price: number;
}

export function award({ Bid }: { readonly Bid: Collected<BidPrice> }): Sold {
  const prices = Bid.map(({ payload }) => payload.price);
  const price = Math.max(...prices);
  return { winner: Bid[prices.indexOf(price)]?.author ?? "", price };
}

export function pay({ Sold, device }: { readonly Sold: Sold; readonly device: Bidder }): PayPrice {
  return { price: Sold.price, address: device.address };
}

export function isThePrice({ price }: PayPrice, { Sold }: { readonly Sold: Sold }): Verdict {
  return price === Sold.price ? accepted : rejected("WrongPrice", "it is not what was bid");
}
