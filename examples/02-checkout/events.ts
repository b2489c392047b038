/** Apart from the choreography, so that a client bundles only its scripts. */
import { event } from "aura-choreography/dsl";
import { abortPayload, integer, record, text } from "aura-choreography/runtime/schema";

export const Quote = event("Quote", record({ cents: integer() }), "device");
export const Order = event("Order", record({ address: text() }), "device");
export const Confirm = event("Confirm", record({ order: text() }), "device");
export const AbortCheckout = event("AbortCheckout", abortPayload, "device");
export const Basket = record({ item: text() });
