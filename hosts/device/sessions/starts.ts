/**
 * Keeps a session from running after `Home.start` has failed for lack of storage. A full disk is
 * normally detected before any other device learns of the session. After that point, the session is
 * aborted as soon as the disk allows, and the error says that it had started.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileFault } from "../../../dsl/errors/file-error.ts";
import { isObject } from "../../../dsl/support/built-ins.ts";
import { openedStep } from "../../../runtime/event/record.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import type { DeviceAgent, PromptingRun } from "../../../runtime/index.ts";
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { whenWritten } from "../../../runtime/platform/files.ts";
import { writeLateAbort } from "../../../runtime/session/finish/late-abort.ts";
import { redacted } from "../../../runtime/value/loggable.ts";
import { ifStillTogether } from "../account/refusal.ts";
import { guardiansOf } from "../account/sharing.ts";
import type { Standing } from "../account/standing.ts";
import { mayHaveStarted, requireSpace } from "../disk/storage.ts";
import { inSeconds } from "../../wire/seconds.ts";
import type { DeviceContext } from "../context/device-context.ts";

/**
 * A run that `Home.start` has begun, with the agent and scripts needed to abort it. The type
 * parameters are the types of its result, prompts, step values and history entries.
 */
interface StartedRun<Result, Asked = unknown, Known = unknown, Entry = unknown> {
  readonly agent: DeviceAgent;
  readonly scripts: ScriptsByRole;
  readonly run: PromptingRun<Result, Asked, Known, Entry>;
}

const RETRY_SECONDS = 1;

/**
 * Checks for disk space before a session starts, and aborts the sessions whose writes fail later.
 */
export class Starts {
  readonly #open: DeviceContext;
  /** The errors thrown by `requireSpace`, for which nothing was written. */
  readonly #noSpaceErrors = new WeakSet<object>();
  /**
   * For each failed session whose abort is not stored yet, a function that writes it, by session
   * id.
   */
  readonly #pendingAborts = new Map<string, () => void>();
  #cancelTimer: (() => void) | undefined;

  constructor(open: DeviceContext) {
    this.#open = open;
  }

  /** Throws if this device's standing rules out a session with these members of its account. */
  requireStanding(participants: unknown): void {
    const open = this.#open;
    const others = (isObject(participants) ? Object.values(participants).flat() : [])
      .map(String)
      .filter((id) => id !== open.device.id);
    const allowed: Standing[] = ["voter", "guardian"];
    if (others.length === 0) allowed.push("left-behind");
    // Of all members, only the guardians know the new device of a recovery.
    if (others.every((id) => guardiansOf(open.ledger).includes(id)))
      allowed.push("awaiting-recovery");
    open.require("a session", [...allowed, ...ifStillTogether(open.account, others)]);
  }

  /** Throws if the disk is full. Call it just before a session's first write. */
  readonly requireSpace = (): void => {
    const { storage, options, device } = this.#open;
    try {
      requireSpace(storage.disk.files, `${options.folder}/keys`);
    } catch (cause) {
      const { what, todo } = fileFault(cause);
      const error = new ProtocolError({
        code: "Storage",
        what: `the session was not started, and nothing was done: ${options.folder} cannot be written: ${what}`,
        todo,
        where: { device: device.id },
        cause,
      });
      this.#noSpaceErrors.add(error);
      throw error;
    }
  };

  /**
   * Returns true if the session has failed and its abort is not stored yet. No handler may resume
   * such a session.
   */
  hasFailed(session: string): boolean {
    return this.#pendingAborts.has(session);
  }

  /**
   * Wraps a run, so that its result waits for the disk, and a storage failure aborts the session.
   */
  follow<Result, Asked, Known, Entry>(
    started: StartedRun<Result, Asked, Known, Entry>,
  ): PromptingRun<Result, Asked, Known, Entry> {
    const { files } = this.#open.storage.disk;
    const result = whenWritten(files, started.run.result).catch((error: unknown) => {
      throw this.#handleFailure(started, error);
    });
    // Avoids an unhandled rejection if the application never reads `result`.
    result.catch(() => undefined);
    return redacted({
      ...started.run,
      result,
      // It changes if the start has waited for a sealing key.
      get session() {
        return started.run.session;
      },
    });
  }

  /**
   * Writes the pending aborts of sessions whose start failed for lack of storage, and schedules
   * another attempt if the disk still fails.
   */
  retry(): void {
    const time = inSeconds(this.#open.clock);
    this.#cancelTimer?.();
    for (const [session, abort] of this.#pendingAborts) {
      try {
        abort();
        this.#pendingAborts.delete(session);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        if (error.code !== "Storage") this.#pendingAborts.delete(session);
      }
    }
    if (this.#pendingAborts.size > 0 && !this.#open.closing.aborted)
      this.#cancelTimer = time.at(time.epoch() + RETRY_SECONDS, () => this.retry());
  }

  /**
   * Queues the abort that a failed run could not write, and returns the error for the caller:
   * `MayHaveStarted` if storage failed after others may have learned of the session.
   */
  #handleFailure(started: StartedRun<unknown>, error: unknown): unknown {
    const { agent, run } = started;
    if (!(error instanceof ProtocolError) || this.#noSpaceErrors.has(error)) return error;
    // The start has failed while it waited for a sealing key, so nothing was written.
    if (run["~progress"].participants === undefined) return error;
    const { id } = run.session;
    const isStorage = error.code === "Storage";
    // The ledger lacks the event that opens the session, but a write of it that failed may still
    // have reached the disk.
    if (agent.ledger.events({ session: id, step: openedStep }).length === 0)
      return isStorage ? mayHaveStarted(error, `session ${id} may have started`) : error;
    // Write an abort only if the role was aborting. A role that failed while completing stays open,
    // since its peers may have the result.
    const latest = run.latest();
    const isAborting = latest === undefined ? isStorage : latest.kind === "aborted";
    if (isAborting && !this.#open.isClosed) {
      this.#pendingAborts.set(id, () => abortRoles(started, error));
      this.retry();
    }
    if (!isStorage && !this.#pendingAborts.has(id)) return error;
    const isAborted = agent.ledger.state.session(id)?.status === "Aborted";
    return mayHaveStarted(
      error,
      isAborted
        ? `session ${id} is aborted, but it had started and other participants may have acted`
        : `session ${id} has started and may still complete, because its end is not stored`,
    );
  }
}

/** Writes an abort to the ledger for each role that this device plays in the session. */
function abortRoles({ agent, scripts, run }: StartedRun<unknown>, error: ProtocolError): void {
  const { device, ledger, time } = agent;
  const { session } = run;
  for (const role of rolesPlayedBy(session.participants, device.id)) {
    const script = scripts[role];
    if (script !== undefined) writeLateAbort({ session, device, ledger, time }, script, error);
  }
}
