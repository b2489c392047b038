/** Everyone computes the fee, so changing it makes a new version of the protocol. */
import type { Payment } from "./services.ts";

const FEE_CENTS = 35;

export function withFee({ to, cents }: Payment): Payment {
  return { to, cents: cents + FEE_CENTS };
}
