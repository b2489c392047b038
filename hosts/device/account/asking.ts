/**
 * Asks the device's user a question outside any session step, and withdraws the question when its
 * answer is moot.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Asking } from "../../../protocols/index.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { anySignal } from "../../../runtime/time/signals.ts";

interface CancelConditions {
  readonly ledger: Ledger;
  /** Fires when the device closes. */
  readonly signal: AbortSignal;
  /**
   * Returns true once the user's answer is not needed any more. It is checked after each ledger
   * event.
   */
  readonly isLate: () => boolean;
}

/**
 * Calls `ask` with a signal that fires when `isLate` holds or the device closes. In both cases it
 * resolves with `undefined`.
 */
export async function askWhileWanted<Answer>(
  { ledger, signal: closing, isLate }: CancelConditions,
  ask: (asking: Asking) => Awaitable<Answer>,
): Promise<Answer | undefined> {
  if (isLate() || closing.aborted) return undefined;
  const late = new AbortController();
  const signal = anySignal([late.signal, closing]);
  const stop = ledger.subscribe(() => isLate() && late.abort());
  const withdrawn = new Promise<undefined>((resolve) => {
    signal.addEventListener("abort", () => resolve(undefined), { once: true });
  });
  try {
    return await Promise.race([withdrawn, ask({ signal })]);
  } finally {
    stop();
    late.abort();
  }
}
