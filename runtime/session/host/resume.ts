/** How a host that keeps its sessions in memory resumes one: again after a failure, and only after a pause if it ends the process. */
import type { Session } from "../../event/session.ts";
import { epochsIn } from "../../time/durations.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { causeOf } from "../journal/cause.ts";
import { isOverFor } from "../undo/erase.ts";
import type { FollowedRun, RunProgress } from "../observe/progress.ts";
import { CrashCount } from "./crash-count.ts";
import type { SessionHost } from "./session-host.ts";
import { CULPRIT, crashPause, stallPause, stalledError } from "./stall.ts";

/** A process that lives this long after it has resumed a session was not ended by it. */
const SURVIVAL_SECONDS = 30;
/** A device has nothing like `service.retry` to end the pause after a correction. */
const MAX_CRASH_PAUSE_SECONDS = 3600;

interface Offer {
  readonly session: Session;
  readonly resumed?: true;
  readonly undoes?: true;
  readonly outdated?: true;
}

/** Starts the roles with the application's answer, by this function. An error after that is the session's. */
export type Join = <Run extends FollowedRun<unknown, unknown>>(start: () => Run) => Run;

interface Answering {
  readonly attempt: (join: Join) => Promise<void>;
  readonly onError: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/** Answers an invitation. If the host has taken part before, a failure stalls the session, and the answer is repeated. */
export async function retryStalled(
  host: SessionHost,
  { session, resumed, undoes, outdated }: Offer,
  { attempt, onError, signal }: Answering,
): Promise<void> {
  if (resumed !== true || outdated === true) return attempt((start) => start());
  const { ledger, time, device } = host.options;
  const { id, protocol } = session;
  const isWaiting = (): boolean => {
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
    const why = `${crashes} starts in a row have ended while they resumed it`;
    const todo = "Correct the action that ends the process. The session is tried again by itself";
    onError(stalledError({ protocol, session: id, attempts: crashes, why, todo }));
    await sleepUntil(Math.min(retryAt, after(host, MAX_CRASH_PAUSE_SECONDS)));
    if (!isWaiting()) return;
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
      void survived(host, id, run?.["~progress"], signal).then(() => count.clear());
    }
  };
  for (let attempts = 1; attempts === 1 || isWaiting(); attempts += 1) {
    try {
      return await attempt(join);
    } catch (cause) {
      if (state.hasJoined || signal.aborted) throw cause;
      const todo = "Correct its handler, which is called again, or let that decline the session";
      // Applications recognise their handler's own error.
      onError(
        attempts === 1
          ? cause
          : stalledError({ protocol, session: id, attempts, why: causeOf(cause), todo, cause }),
      );
    }
    await sleepUntil(after(host, stallPause(id, attempts - 1)));
  }
}

/** Resolves once the session's code has returned or waits, the host closes, or it has lived for a while. */
function survived(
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
  const deadline = { time: options.time, epoch: after(host, SURVIVAL_SECONDS) };
  return waitUntil(isAtRest, { watch, signal, deadline });
}

function retryTime(host: SessionHost, session: string, crashes: number): number {
  if (crashes < CULPRIT) return 0;
  return after(host, Math.min(crashPause(session, crashes), MAX_CRASH_PAUSE_SECONDS));
}

function after({ options: { time } }: SessionHost, seconds: number): number {
  return time.epoch() + epochsIn(seconds, time);
}
