/** Waiting for what the account's devices agree on. */
import type { Ledger } from "../ledger/ledger.ts";
import { waitUntil } from "../time/wait-until.ts";

/**
 * Waits until something is so by the account's events, as far as this device has heard.
 *
 * @param signal ends the wait before that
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
