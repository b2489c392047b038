/** For readers of a ledger that must keep working while its disk fails. */
import type { Ledger } from "./ledger.ts";

/**
 * Syncs the ledger's deferred events, and returns false if it cannot. The caller then keeps what it
 * showed before. The device reports the failure with its next write or message.
 */
export function trySync(ledger: Pick<Ledger, "syncDeferred">): boolean {
  try {
    ledger.syncDeferred?.();
    return true;
  } catch {
    return false;
  }
}
