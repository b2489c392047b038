/** A host's failure is not the session's. A role that it cannot resume is stalled: its journal stays, and it is tried again. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { labelled } from "../../crypto/hash.ts";
import { backoff } from "../../time/backoff.ts";
import type { BackoffPolicy } from "../../time/backoff.ts";

const AFTER_FAILURE: BackoffPolicy = { first: 2, max: 600 };
/** Each attempt may end a process. */
const AFTER_CRASHES: BackoffPolicy = { first: 120, factor: 4, max: 24 * 60 * 60 };
/** After so many crashes in a row, a session is taken to cause them. */
export const CULPRIT = 3;

/** For a stalled step's advice, which names `cancel` as a way out. */
export const EFFECT_OF_CANCEL =
  "which undoes only the steps after its last commit point, and runs no later step, not even a refund";

interface StallReport {
  readonly protocol: string;
  readonly session: string;
  readonly step?: string | undefined;
  readonly attempts: number;
  readonly why: string;
  readonly todo: string;
  readonly cause?: unknown;
}

/** Seconds until the next attempt. They depend on the session, so that sessions that failed together spread out. */
export function stallPause(session: string, retries: number, policy = AFTER_FAILURE): number {
  const jitter = (): Uint8Array => labelled("aura/stall/v1", `${session} ${retries}`);
  return backoff(retries, { ...policy, jitter });
}

/** @param crashes at least `CULPRIT` */
export function crashPause(session: string, crashes: number): number {
  return stallPause(session, crashes - CULPRIT, AFTER_CRASHES);
}

/** @throws ProtocolError `InvalidInput` for an unknown value, or for "stall" without the option that it needs */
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
    reason: "Stalled",
    what: `session ${session} is stalled after attempt ${attempts}: ${why}`,
    todo,
    where: { protocol, ...present({ step }) },
    cause,
  });
}
