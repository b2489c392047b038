/** The server's actions. Printed lines stand in for a payment provider, which would deduplicate by the key. */
import type { RoleActions } from "aura-choreography/server";
import type { escrow } from "../contract/generated/escrow.protocol.ts";

export const agent: RoleActions<typeof escrow, "agent"> = {
  Held: {
    run: ({ Offer, idempotencyKey }) => {
      console.log(`bank: hold ${Offer.euros} euros (key ${idempotencyKey})`);
      return { hold: idempotencyKey.slice(0, 8) };
    },
    // Runs if the deal is cancelled or a deadline is missed.
    undo: ({ hold }) => console.log(`bank: release hold ${hold}`),
  },
  Paid: ({ Held, Accept, idempotencyKey }) => {
    const to = Accept === undefined ? "buyer" : "seller";
    console.log(`bank: pay hold ${Held.hold} to the ${to} (key ${idempotencyKey})`);
    return { to };
  },
};
