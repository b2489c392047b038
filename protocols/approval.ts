/** How a device's policy is asked, and what becomes of the device where it says no. */
import { ProtocolError } from "../dsl/index.ts";
import type { Verdict } from "../dsl/index.ts";

/** The second argument of a policy function or handler. */
export interface Asking {
  /** Fires when the answer is no longer needed: dismiss the prompt. */
  readonly signal: AbortSignal;
}

/** Reads the action's signal only if the policy does: an action that has read it counts as waiting for a person. */
export function askingIn(context: Asking): Asking {
  return {
    get signal() {
      return context.signal;
    },
  };
}

/**
 * Goes on where the device's policy approves. Otherwise the device leaves the session, and the others go on.
 *
 * @param what it was asked about, in a few words
 * @throws ProtocolError `Rejected` where it does not approve
 */
export function requireApproval(verdict: Verdict, device: string, what: string): void {
  if (verdict.accepted) return;
  throw new ProtocolError({
    code: "Rejected",
    reason: "Declined",
    what: `this device does not approve of ${what} (${verdict.reason ?? "it says no"})`,
    todo: "Retry with other devices, or with a request that its policy accepts",
    where: { device },
  });
}

/** The promise's value, or `undefined` as soon as the signal fires. */
export function unlessAborted<Value>(
  promise: Promise<Value>,
  signal?: AbortSignal,
): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    const stop = (): void => resolve(undefined);
    if (signal?.aborted === true) stop();
    signal?.addEventListener("abort", stop);
    promise.finally(() => signal?.removeEventListener("abort", stop)).then(resolve, reject);
  });
}
