/** A host's failure is not the session's. A role that it cannot resume is stalled: its journal stays, and it is tried again. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { labelled } from "../../crypto/hash.ts";
import type { Session } from "../../event/session.ts";
import { printable } from "../../event/show.ts";
import { backoff } from "../../time/backoff.ts";
import type { BackoffPolicy } from "../../time/backoff.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { isOverFor } from "../journal/erase.ts";
import type { SessionHost } from "./session-host.ts";

const AFTER_FAILURE: BackoffPolicy = { first: 2, max: 600 };
const MAX_CAUSE_LENGTH = 500;

interface StallReport {
  readonly protocol: string;
  readonly session: string;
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

export function causeOf(error: unknown): string {
  const text = error instanceof Error ? error.message : error;
  if (typeof text !== "string" || text === "") return "an error without a message";
  return printable(text.slice(0, MAX_CAUSE_LENGTH)).replace(/\.$/, "");
}

export function stalledError({
  protocol,
  session,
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
    where: { protocol },
    cause,
  });
}

interface Attempts {
  /** Calls `joined` once the roles run. An error after that is the session's. */
  readonly attempt: (joined: () => void) => Promise<void>;
  readonly onError: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/** For a host that keeps its sessions in memory: repeats a failed answer to an invitation, if the host has taken part before. */
export async function retryStalled(
  host: SessionHost,
  {
    session,
    resumed,
    undoes,
    outdated,
  }: {
    readonly session: Session;
    readonly resumed?: true;
    readonly undoes?: true;
    readonly outdated?: true;
  },
  { attempt, onError, signal }: Attempts,
): Promise<void> {
  const { ledger, time } = host.options;
  const { id, protocol } = session;
  const isWaiting = (): boolean => {
    const state = ledger.state.session(id);
    if (signal.aborted || host.playing.has(id) || state === undefined) return false;
    // A session that ends meanwhile is offered anew if it has steps to undo.
    return undoes ? host.settlement.awaitsUndo(id) : !isOverFor(host.options, state);
  };
  let mayStall = resumed === true && outdated !== true;
  for (let attempts = 1; attempts === 1 || isWaiting(); attempts += 1) {
    try {
      return await attempt(() => (mayStall = false));
    } catch (cause) {
      if (!mayStall || signal.aborted) throw cause;
      const todo = "Correct its handler, which is called again, or let that decline the session";
      // Applications recognise their handler's own error.
      onError(
        attempts === 1
          ? cause
          : stalledError({ protocol, session: id, attempts, why: causeOf(cause), todo, cause }),
      );
    }
    const epochs = Math.ceil((stallPause(id, attempts - 1) * 1000) / (time.epochMs ?? 1000));
    await waitUntil(() => false, {
      watch: () => () => undefined,
      signal,
      deadline: { time, epoch: time.epoch() + epochs },
    });
  }
}
