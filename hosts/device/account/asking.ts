/** Questions to a device's holder that no step of a session asks. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Asking } from "../../../protocols/index.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { anySignal } from "../../../runtime/time/signals.ts";

interface Wanted {
  readonly ledger: Ledger;
  /** The device was closed. */
  readonly signal: AbortSignal;
  /** Whether the answer comes too late, by what the ledger has now. */
  readonly isLate: () => boolean;
}

/** Asks with a signal that fires once the answer is not wanted any more; there is none then. */
export async function askWhileWanted<Answer>(
  { ledger, signal: closing, isLate }: Wanted,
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
