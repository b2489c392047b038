/** Joins a deal. The folder makes the same call resume it after a reload. */
import { ask, connect } from "aura-choreography/client";
import { escrow } from "../contract/generated/escrow.protocol.ts";

const common = { url: `${location.origin}/escrow`, folder: "escrow" };

export const sell = (room: string, credential: string) =>
  connect(escrow, {
    ...common,
    room,
    credential,
    role: "seller",
    actions: { seller: { Offer: ask, Shipped: ask } },
  });

export const buy = (room: string, credential: string) =>
  connect(escrow, {
    ...common,
    room,
    credential,
    role: "buyer",
    actions: { buyer: { "Buy | Decline": ask, Address: ask, "Accept | Return": ask } },
  });
