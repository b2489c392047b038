/**
 * Starts a session with a sealed step before all of its sealing keys have arrived, as just after a device has
 * joined or been recovered. A session's id covers the names of those keys, so it can open only once they are here.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Session } from "../../event/session.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { drive } from "../../task.ts";
import { anySignal } from "../../time/signals.ts";
import { redacted } from "../../value/loggable.ts";
import { waitFor } from "../../wait/watch.ts";
import type { PromptingRun, RunOptions } from "../host/run.ts";
import type { HostOptions } from "../host/session-host.ts";
import { Progress } from "../observe/progress.ts";
import { longestSilence } from "../role/duration.ts";
import { cancelled } from "../run/cancel.ts";
import { requireRunnable } from "../run/preconditions.ts";
import { devicesWithoutKey } from "../sealing/offers.ts";

export interface KeyWaiter extends HostOptions {
  /** Lists a start that waits in the device's status. Returns a function that removes it. @internal */
  readonly showWait?: (protocol: string, waitingFor: () => readonly string[]) => () => void;
}

interface WaitingStart {
  /** The session without its sealing keys. */
  readonly draft: Session;
  readonly scripts: ScriptsByRole;
  readonly options: RunOptions<never>;
  /** Opens the session, and runs this device's roles. */
  readonly play: (
    own: Pick<RunOptions<unknown>, "progress" | "signal">,
  ) => Pick<PromptingRun<unknown>, "session" | "result">;
}

/** Returns the run at once. It writes nothing until the keys have arrived. */
export function startOnceSealable(host: KeyWaiter, start: WaitingStart): PromptingRun<unknown> {
  const { draft, scripts, options } = start;
  requireRunnable(Object.values(scripts), draft);
  const progress = new Progress();
  const cancelling = new AbortController();
  const signal = anySignal([cancelling.signal, options.signal ?? []].flat());
  let opened: Session | undefined;
  // A caller that gets this error may start again, so this start must never open a session.
  const waiting = withId(draft, () => {
    if (opened !== undefined) return opened.id;
    cancelling.abort("its id was read before it had one");
    throw noIdError(draft);
  });
  const result = awaitKeys(host, start, progress, signal)
    .then(() => {
      if (signal.aborted) throw cancelled(signal.reason, { protocol: draft.protocol });
      const run = start.play({ progress, signal });
      opened = run.session;
      return run.result;
    })
    .finally(progress.end);
  // Avoids an unhandled rejection if the application never reads `result`.
  result.catch(() => undefined);
  return redacted<PromptingRun<unknown>>({
    get session() {
      return opened ?? waiting;
    },
    result,
    ...progress.followed,
    latest: () => progress.latest,
    cancel: (reason) => cancelling.abort(reason),
  });
}

/** Waits for as long as the session's roles would wait for a message. */
async function awaitKeys(
  { ledger, device, time, backlog, off, showWait }: KeyWaiter,
  { draft, scripts, options }: WaitingStart,
  progress: Progress,
  signal: AbortSignal,
): Promise<void> {
  options.beforeOpening?.();
  const { protocol, participants, expires = Infinity } = draft;
  const where = { protocol, device: device.id };
  const missing = (): readonly string[] =>
    devicesWithoutKey(Object.values(scripts), participants, ledger);
  const patience =
    options.untilExpiry === true && expires < Infinity
      ? Infinity
      : longestSilence({ scripts, session: draft }).span;
  const check = (): true | ProtocolError | undefined => {
    if (off?.aborted === true) return closedError(where);
    if (signal.aborted) return cancelled(signal.reason, where);
    // The first of a device's keys to arrive may be one that it has used since.
    return missing().length === 0 && backlog?.isUnread() !== true ? true : undefined;
  };
  const wait = waitFor({
    ledger,
    time,
    backlog,
    sessions: [ledger.account],
    signals: [signal, off ?? []].flat(),
    place: where,
    kind: "NewEvents",
    need: missing().length,
    missing,
    check,
    deadline: Math.min(expires, time.epoch() + patience),
    atDeadline: () => noSealingKeyError(missing(), where),
    onWaiting: () => undefined,
  });
  const hide = showWait?.(protocol, missing);
  try {
    const outcome = await drive(wait, undefined, (pause) => progress.pause(device.id, pause));
    if (outcome instanceof ProtocolError) throw outcome;
  } finally {
    progress.pause(device.id);
    hide?.();
  }
}

function noSealingKeyError(
  missing: readonly string[],
  where: ProtocolError["where"],
): ProtocolError {
  const names = missing.join(", ");
  return new ProtocolError({
    code: "Timeout",
    reason: "StaleKey",
    what: `the session was not started, because no sealing key of ${names} has arrived`,
    todo: `Bring ${names} online, and start it again. A device publishes its key when it is first opened`,
    missing,
    where,
  });
}

function closedError(where: ProtocolError["where"]): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Cancelled",
    what: "the session was not started, because this device was closed while it waited for a sealing key",
    todo: "Open the device, and start it again",
    where,
  });
}

function noIdError({ protocol }: Session): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    reason: "StaleKey",
    what: "the session was not started, and has no id, because the sealing key of a new device has not arrived",
    todo: "Start it again, and read run.session.id after the first of run.events(), or after run.result",
    where: { protocol },
  });
}

/** A draft's own id is not the session's. Logs and copies omit the replacement. */
function withId(draft: Session, get: () => string): Session {
  return Object.defineProperty({ ...draft }, "id", { get, enumerable: false });
}
