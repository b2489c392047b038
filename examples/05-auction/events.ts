/** What is said in an auction. */
import { event } from "aura-choreography/dsl";
import { abortPayload, integer, record, text } from "aura-choreography/runtime/schema";

export interface OfferItem {
  readonly item: string;
  /** Nobody can bid less. */
  readonly least: number;
}

export const OfferItem = event(
  "OfferItem",
  record<OfferItem>({ item: text(), least: integer() }),
  "device",
);

export interface BidPrice {
  readonly price: number;
}

export const BidPrice = event("BidPrice", record<BidPrice>({ price: integer() }), "device");

export interface PayPrice {
  readonly price: number;
  /** Where the item is to go. */
  readonly address: string;
}

export const PayPrice = event(
  "PayPrice",
  record<PayPrice>({ price: integer(), address: text() }),
  "device",
);

export const AbortAuction = event("AbortAuction", abortPayload, "device");
