/** Combines abort signals. */
import { hasTag } from "../../dsl/support/built-ins.ts";

/**
 * Keeps the sources of each combined signal alive. Node 20 holds them weakly, and would collect an
 * `AbortSignal.timeout` before it fires.
 */
const sourcesOf = new WeakMap<AbortSignal, readonly AbortSignal[]>();
const copies = new WeakMap<AbortSignal, AbortSignal>();

/**
 * Like `AbortSignal.any`, but keeps its sources alive and accepts signals from any realm. Node 20
 * never frees the result while it has a listener, even after it has fired, so remove listeners or
 * add them with `once`.
 */
export function anySignal(signals: readonly AbortSignal[]): AbortSignal {
  // Flatten combined signals, because Node 20 fails an assertion on one whose source is calling its
  // listeners.
  const sources = signals.flatMap((each) => (each.aborted ? each : (sourcesOf.get(each) ?? each)));
  const combined = AbortSignal.any(sources.map(inThisRealm));
  sourcesOf.set(combined, sources);
  return combined;
}

export function isSignal(value: unknown): value is AbortSignal {
  return value instanceof AbortSignal || hasTag(value, "AbortSignal");
}

/**
 * Mirrors a signal from another realm, because jsdom's `AbortSignal.any` rejects Node's signals.
 */
function inThisRealm(signal: AbortSignal): AbortSignal {
  if (signal.constructor === AbortSignal) return signal;
  if (signal.aborted) return AbortSignal.abort(signal.reason);
  const known = copies.get(signal);
  if (known !== undefined) return known;
  const copy = new AbortController();
  signal.addEventListener("abort", () => copy.abort(signal.reason), { once: true });
  copies.set(signal, copy.signal);
  return copy.signal;
}
