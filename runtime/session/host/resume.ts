/**
 * Resumes a session on a host that keeps its sessions in memory. It retries after a failure, and
 * backs off if the session keeps crashing the process.
 */
import type { Session } from "../../event/session.ts";
import { epochsIn } from "../../time/durations.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { causeOf } from "../journal/cause.ts";
import { isOverFor } from "../undo/erase.ts";
import type { FollowedRun, RunProgress } from "../observe/progress.ts";
import { CrashCount } from "./crash-count.ts";
import type { SessionHost } from "./session-host.ts";
import { CRASH_LOOP_THRESHOLD, crashPause, stallPause, stalledError } from "./stall.ts";

/**
 * A process that survives this many seconds after resuming a session is assumed not to be crashed
 * by it.
 */
const SURVIVAL_SECONDS = 30;
/**
 * The longest backoff after repeated crashes. It is short because a device has no `service.retry`
 * to end it after a correction.
 */
const MAX_CRASH_PAUSE_SECONDS = 3600;

/** The fields of an invitation that decide whether it is retried. */
interface InvitationFields {
  readonly session: Session;
  /** Set if this device took part in the session before a restart. */
  readonly resumed?: true;
  /** Set if the session has ended, and is joined only to run its `undo` functions. */
  readonly undoes?: true;
  /** Set if this device lacks the session's version of the protocol. */
  readonly outdated?: true;
}

/**
 * A wrapper through which the application's handler must start the roles. It counts a crash in
 * advance, and clears the count if the process survives. Once `start` has returned, an error of the
 * handler is treated as the session's, and is not retried.
 */
export type Join = <Run extends FollowedRun<unknown, unknown>>(start: () => Run) => Run;

interface HandlerOptions {
  /** Makes one call of the application's invitation handler. */
  readonly attempt: (join: Join) => Promise<void>;
  readonly onError: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/**
 * Runs the application's handler for an invitation. If the host has taken part in the session
 * before, a failing handler does not abort it, but is retried with backoff.
 */
export async function runHandlerWithRetries(
  host: SessionHost,
  { session, resumed, undoes, outdated }: InvitationFields,
  { attempt, onError, signal }: HandlerOptions,
): Promise<void> {
  if (resumed !== true || outdated === true) return attempt((start) => start());
  const { ledger, time, device } = host.options;
  const { id, protocol } = session;
  const needsJoin = (): boolean => {
    const recorded = ledger.state.session(id);
    if (signal.aborted || host.playing.has(id) || recorded === undefined) return false;
    // A session that ends meanwhile is offered anew if it has steps to undo.
    return undoes ? host.settlement.awaitsUndo(id) : !isOverFor(host.options, recorded);
  };
  const sleepUntil = (epoch: number): Promise<boolean> =>
    waitUntil(() => false, { watch: () => () => undefined, signal, deadline: { time, epoch } });
  const count = new CrashCount(device.erasable, id);
  const { crashes, retryAt } = await count.read();
  if (retryAt > time.epoch()) {
    const why = `the process has stopped ${crashes} times in a row while resuming it`;
    const todo = "Correct the action that ends the process. The session is retried automatically";
    onError(stalledError({ protocol, session: id, attempts: crashes, why, todo }));
    await sleepUntil(Math.min(retryAt, epochAfterSeconds(host, MAX_CRASH_PAUSE_SECONDS)));
    if (!needsJoin()) return;
  }
  const state = { hasJoined: false };
  const join: Join = (start) => {
    void count.write({ crashes: crashes + 1, retryAt: retryTime(host, id, crashes + 1) });
    let run: ReturnType<typeof start> | undefined;
    try {
      run = start();
      state.hasJoined = true;
      return run;
    } finally {
      void awaitSurvival(host, id, run?.["~progress"], signal).then(() => count.clear());
    }
  };
  for (let attempts = 1; attempts === 1 || needsJoin(); attempts += 1) {
    try {
      return await attempt(join);
    } catch (cause) {
      if (state.hasJoined || signal.aborted) throw cause;
      const todo = "Correct its handler, which is called again, or let that decline the session";
      // Report the first failure unwrapped, so that applications recognise their handler's own
      // error.
      onError(
        attempts === 1
          ? cause
          : stalledError({ protocol, session: id, attempts, why: causeOf(cause), todo, cause }),
      );
    }
    await sleepUntil(epochAfterSeconds(host, stallPause(id, attempts - 1)));
  }
}

/**
 * Resolves once the session's code has returned or is waiting, the host closes, or
 * `SURVIVAL_SECONDS` have passed.
 */
function awaitSurvival(
  host: SessionHost,
  session: string,
  progress: RunProgress<unknown, unknown> | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const { playing, settlement, options } = host;
  const isAtRest = (): boolean =>
    (!playing.has(session) || progress?.isWaiting === true) && !settlement.isBusy;
  const watch = (wake: () => void): (() => void) => {
    const stops = [settlement.watch(wake), progress?.watch(wake)];
    return () => stops.forEach((stop) => stop?.());
  };
  const deadline = { time: options.time, epoch: epochAfterSeconds(host, SURVIVAL_SECONDS) };
  return waitUntil(isAtRest, { watch, signal, deadline });
}

function retryTime(host: SessionHost, session: string, crashes: number): number {
  if (crashes < CRASH_LOOP_THRESHOLD) return 0;
  return epochAfterSeconds(host, Math.min(crashPause(session, crashes), MAX_CRASH_PAUSE_SECONDS));
}

function epochAfterSeconds({ options: { time } }: SessionHost, seconds: number): number {
  return time.epoch() + epochsIn(seconds, time);
}
