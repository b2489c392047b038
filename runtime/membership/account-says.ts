/** Waits for a condition on the account's state. */
import type { Ledger } from "../ledger/ledger.ts";
import { waitUntil } from "../time/wait-until.ts";

/**
 * Waits until the condition holds. It is checked after each account event that this device admits, and must not throw.
 *
 * @param signal ends the wait early
 */
export async function accountSays(
  ledger: Pick<Ledger, "account" | "subscribe">,
  isSo: () => boolean,
  signal?: AbortSignal,
): Promise<void> {
  let hasHeld = isSo();
  // Checked after every event: the condition may hold only briefly within a batch, as with a lock.
  const watch = (wake: () => void): (() => void) =>
    ledger.subscribe(() => (hasHeld ||= isSo()) && wake(), { session: ledger.account });
  if (!hasHeld) await waitUntil(() => hasHeld, { watch, signal });
}
