/**
 * Helpers for actions that ask a device's policy for approval, and that leave the session if it
 * declines.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { Verdict } from "../dsl/index.ts";

/**
 * The second argument of a policy function or handler, with the signal that withdraws its question.
 * @tier advanced
 */
export interface Asking {
  /** Fires when the answer is no longer needed: dismiss the prompt. */
  readonly signal: AbortSignal;
}

/**
 * Wraps an action's context for a policy, so that `signal` is read only if the policy reads it. An
 * action that has read its signal counts as waiting for a person.
 */
export function askingIn(context: Asking): Asking {
  return {
    get signal() {
      return context.signal;
    },
  };
}

/**
 * Throws unless the policy's verdict is an approval. The error takes this device out of the
 * session, and the other devices continue.
 * @param what the subject of the approval, in a few words for the error message
 * @throws ProtocolError `Rejected` if the policy declined
 */
export function requireApproval(verdict: Verdict, device: string, what: string): void {
  if (verdict.accepted) return;
  throw new ProtocolError({
    code: "Rejected",
    reason: "Declined",
    what: `this device does not approve of ${what} (${verdict.reason ?? "its policy refused"})`,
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
