/** Advice in error messages on how an account can continue without a lost device. */
import type { Ledger } from "../../../runtime/index.ts";
import { guardiansOf } from "./sharing.ts";

export const OVERRIDE = "use changedByHand and Home.adopt (in aura device: override)";

/**
 * Returns the remedies that this account has for a lost device. With two voters or fewer
 * `Home.lost` refuses, so it suggests the manual override.
 */
export function ifDeviceIsLost(ledger: Ledger): string {
  const ways = [
    ...(guardiansOf(ledger).length > 0 ? ["have a guardian call recover"] : []),
    ledger.state.constitution.voters.length > 2 ? "remove it with Home.lost" : OVERRIDE,
  ];
  return `If a device is permanently lost, ${ways.join(", or ")}`;
}
