/** The ways to continue without a lost device, for error messages. */
import type { Ledger } from "../../../runtime/index.ts";
import { guardiansOf } from "./sharing.ts";

export const OVERRIDE = "use changedByHand and Home.adopt (in aura device: override)";

/** `Home.lost` refuses one device of two. */
export function ifDeviceIsLost(ledger: Ledger): string {
  const ways = [
    ...(guardiansOf(ledger).length > 0 ? ["have a guardian call recover"] : []),
    ledger.state.constitution.voters.length > 2 ? "remove it with Home.lost" : OVERRIDE,
  ];
  return `If a device is lost for good, ${ways.join(", or ")}`;
}
