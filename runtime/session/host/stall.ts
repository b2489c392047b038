/**
 * Backoff and errors for blocked and stalled sessions. A session is *blocked* if its host cannot
 * resume a role. That role is not aborted: its journal stays, and it is retried. A session is
 * *stalled* if a failed step waits for an operator's retry.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { labelled } from "../../crypto/hash.ts";
import { backoff } from "../../time/backoff.ts";
import type { BackoffPolicy } from "../../time/backoff.ts";

/** The backoff after a failed attempt, in seconds. */
const AFTER_FAILURE: BackoffPolicy = { first: 2, max: 600 };
/** The backoff after crashes is much longer, because each attempt may kill a process. */
const AFTER_CRASHES: BackoffPolicy = { first: 120, factor: 4, max: 24 * 60 * 60 };
/** The number of consecutive crashes after which a session is assumed to cause them. */
export const CRASH_LOOP_THRESHOLD = 3;

/** The part of a stalled step's error message that warns what `cancel` does. */
export const EFFECT_OF_CANCEL =
  "which undoes only the steps after its last commit point, and runs no later step, not even a refund";

interface StallReport {
  readonly protocol: string;
  readonly session: string;
  /** The failed step of a stalled session. Absent if the session is blocked. */
  readonly step?: string | undefined;
  readonly attempts: number;
  readonly why: string;
  readonly todo: string;
  readonly cause?: unknown;
}

/**
 * Returns the seconds until the next attempt. The jitter depends on the session, so that sessions
 * that failed together spread out.
 */
export function stallPause(session: string, retries: number, policy = AFTER_FAILURE): number {
  const jitter = (): Uint8Array => labelled("aura/stall/v1", `${session} ${retries}`);
  return backoff(retries, { ...policy, jitter });
}

/**
 * Returns the seconds to wait before resuming a session that keeps crashing its process.
 * @param crashes at least `CRASH_LOOP_THRESHOLD`
 */
export function crashPause(session: string, crashes: number): number {
  return stallPause(session, crashes - CRASH_LOOP_THRESHOLD, AFTER_CRASHES);
}

/**
 * Validates the option `onFailure`.
 * @param needed the name of the storage option that `"stall"` requires
 * @param hasNeeded true if that option was passed
 * @throws ProtocolError `InvalidInput` for an unknown value, or for "stall" without the option that
 * it needs
 */
export function requireOnFailure(given: unknown, needed: string, hasNeeded: boolean): void {
  if (given === undefined || given === "abort" || (given === "stall" && hasNeeded)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    ...(given === "stall"
      ? {
          what: `onFailure: "stall" needs a ${needed} to keep the stalled session`,
          todo: `Pass the option ${needed}, or remove onFailure`,
        }
      : { what: "the option onFailure is invalid", todo: 'Pass "stall" or "abort"' }),
  });
}

export function stalledError({
  protocol,
  session,
  step,
  attempts,
  why,
  todo,
  cause,
}: StallReport): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    reason: step === undefined ? "Blocked" : "Stalled",
    what: `session ${session} is ${step === undefined ? "blocked" : "stalled"} after attempt ${attempts}: ${why}`,
    todo,
    where: { protocol, ...present({ step }) },
    cause,
  });
}
