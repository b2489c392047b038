/**
 * Runs the callbacks of a session's inbox, in the process that holds its lease: `onPrompt` for each
 * open prompt, `undo` or `onOrphan` for each answer that no prompt took, `onOrphan` for each kept
 * orphan, and `onError` for each report. A pending callback is stored as the item's `notice`, and is retried until it succeeds.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { stallPause } from "../../../runtime/session/host/stall.ts";
import { causeOf } from "../../../runtime/session/journal/cause.ts";
import { PRESETS } from "../../../runtime/session/journal/hosting.ts";
import { isInTime } from "../../../runtime/interpreter/dates.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import { Callbacks } from "../../../runtime/wait/callbacks.ts";
import { secondAfter } from "../../wire/seconds.ts";
import type {
  Inbox,
  Notice,
  Slot,
  StoredAnswer,
  StoredOrphan,
  StoredPrompt,
  StoredReport,
} from "../state/manifest.ts";
import {
  withUndoAbandoned,
  holderChange,
  noticeItems,
  promptIdOf,
  withoutAnswer,
} from "../state/inbox.ts";
import { lacksNeededVersion } from "../state/lease.ts";
import { withOrphanNotice, withoutOrphan } from "../state/orphans.ts";
import { reportId, withReportDelivered } from "../state/session-reports.ts";
import type { SessionCopy } from "../roles/run-scope.ts";
import { toServedPrompt } from "../views.ts";
import { reportError } from "./report-errors.ts";
import { UnusedAnswers } from "./unused-answers.ts";
import type { Call, CallbackName } from "./unused-answers.ts";

/** An inbox entry that can have a callback pending. Only an answer has a `ticket`. */
type Item = StoredPrompt | StoredAnswer;

const CALLBACK_TIMEOUT_SECONDS = 60;
const UNDO_TIMEOUT_SECONDS = 600;

export class InboxNotices {
  /** Tracks the running callbacks, so that closing the host waits for them. */
  readonly callbacks = new Callbacks();
  readonly #copy: SessionCopy;
  readonly #unused: UnusedAnswers;
  /**
   * The callback attempts that have been started and that the stored manifest still shows as due,
   * so that none starts twice.
   */
  #begun: ReadonlySet<string> = new Set();
  #runningCount = 0;
  /**
   * The functions that cancel the running callbacks' timeouts. Absent once the session has left
   * memory.
   */
  #timers: Set<() => void> | undefined = new Set();

  constructor(copy: SessionCopy) {
    this.#copy = copy;
    this.#unused = new UnusedAnswers(copy);
  }

  get isBusy(): boolean {
    return this.#runningCount > 0;
  }

  /**
   * Starts the callbacks that are due. It reads the stored manifest, so that no callback announces
   * an unsaved change.
   */
  update(now: number): void {
    const { manifest } = this.#copy.replica;
    const { orphans = [] } = manifest;
    const items = lacksNeededVersion(manifest, this.#copy.context)
      ? orphans
      : noticeItems(manifest);
    const before = this.#begun;
    const begun = new Set<string>();
    this.#begun = begun;
    for (const item of items) {
      if (item.notice === undefined || item.notice.at > now) continue;
      const attempt = attemptId(item, item.notice);
      begun.add(attempt);
      if (before.has(attempt)) continue;
      if ("reason" in item) this.#report(item);
      else if ("status" in item) void this.#handOver(item, item.notice);
      else void this.#attempt(item, item.notice);
    }
  }

  /**
   * Returns true if an answer to this step may stand for a side effect, because the step is `once`
   * or that cannot be ruled out. This needs no lease.
   */
  mayBeOnce(slot: Slot): Promise<boolean> {
    return this.#unused.mayBeOnce(slot, (...given) => this.#callWithTimeout(slot, ...given));
  }

  stop(): void {
    for (const cancel of this.#timers ?? []) cancel();
    this.#timers = undefined;
  }

  /**
   * Runs an item's callback once. On success it clears the pending callback (`notice`), and on
   * failure it schedules the next attempt with backoff. A prompt whose `until` date has passed gets
   * no `onPrompt`.
   */
  async #attempt(item: Item, { failures }: Notice): Promise<void> {
    const { replica, context, onChange } = this.#copy;
    const { time, reporter, store } = context;
    // The application function that was called last, to name it if it fails.
    const last: { name: CallbackName } = { name: "actions" };
    // Start no callback after the session has left memory, because another copy takes over.
    const call: Call = async (name, callback) =>
      this.#timers && this.#callWithTimeout(item, (last.name = name), callback);
    let next: Notice | undefined;
    this.#runningCount += 1;
    try {
      if ("ticket" in item) await this.#unused.settle(item, call);
      else if (isInTime(time.epoch(), item.until))
        await call("onPrompt", () => this.#callOnPrompt(item));
    } catch (error) {
      const isUndo = "ticket" in item && last.name === "undo";
      reporter.error(isUndo ? this.#unused.undoError(item, error) : error, this.#unused.client);
      const at = secondAfter(time, stallPause(itemId(item), failures));
      const cause = `${last.name} has failed for an answer that no prompt took, at '${item.step}': ${causeOf(error)}`;
      next = { at, failures: failures + 1, ...("ticket" in item && { cause }) };
    }
    this.#runningCount -= 1;
    // Only an in-memory session limits the attempts at an `undo`.
    const isLastAttempt = !store.isDurable && failures + 1 >= PRESETS.memory.undoAttempts;
    replica.update(
      holderChange(replica.draft, (inbox) => withNotice(inbox, item, next, isLastAttempt)),
    );
    onChange();
  }

  /** Passes a kept orphan to `onOrphan` once. Without that handler, it stays and is not due again. */
  async #handOver(orphan: StoredOrphan, { failures }: Notice): Promise<void> {
    const { replica, context, onChange } = this.#copy;
    const call: Call = (...given) => this.#callWithTimeout(orphan, ...given);
    this.#runningCount += 1;
    const change = await this.#unused.handOver(orphan, call).then(
      (isTaken) => (isTaken ? withoutOrphan(orphan) : withOrphanNotice(orphan, undefined)),
      (error: unknown) => {
        context.reporter.error(error, this.#unused.client);
        const at = secondAfter(context.time, stallPause(orphan.id, failures));
        const cause = `onOrphan has failed: ${causeOf(error)}`;
        return withOrphanNotice(orphan, { at, failures: failures + 1, cause });
      },
    );
    this.#runningCount -= 1;
    replica.update(change);
    onChange();
  }

  #report(report: StoredReport): void {
    const { replica, context, onChange } = this.#copy;
    const id = replica.manifest.start?.id ?? context.id;
    context.reporter.error(reportError(report, context.served.name, id), this.#unused.client);
    replica.update(withReportDelivered(report));
    onChange();
  }

  /** Calls an application function, and rejects if it exceeds its time limit. */
  async #callWithTimeout(
    { role, step }: Pick<Slot, "role" | "step">,
    ...[name, callback]: Parameters<Call>
  ): Promise<unknown> {
    const { id, time, served } = this.#copy.context;
    const seconds = name === "undo" ? UNDO_TIMEOUT_SECONDS : CALLBACK_TIMEOUT_SECONDS;
    const timeout = new AbortController();
    const { signal } = timeout;
    const late = new Promise((_, reject) =>
      signal.addEventListener("abort", () => reject(signal.reason)),
    );
    const cancel = time.at(secondAfter(time, seconds), () =>
      timeout.abort(
        new ProtocolError({
          code: "Timeout",
          what: `${name} did not return within ${seconds} s, and is called again`,
          todo: "Give its requests a timeout, and do not wait for the session in it",
          where: { protocol: served.name, role, step },
        }),
      ),
    );
    this.#timers?.add(cancel);
    try {
      return await Promise.race([late, this.callbacks.follow(id, callback(signal))]);
    } finally {
      cancel();
      this.#timers?.delete(cancel);
    }
  }

  #callOnPrompt(prompt: StoredPrompt): unknown {
    const { replica, context } = this.#copy;
    const shown = toServedPrompt(context, context.id, replica.manifest, prompt);
    return context.settings.onPrompt?.(loggable(shown, ["user", "context"]));
  }
}

/** Identifies one attempt at a callback. An orphan can be offered many times without a failure. */
function attemptId(item: Item | StoredOrphan | StoredReport, { at, failures }: Notice): string {
  if ("reason" in item) return reportId(item);
  return "status" in item ? `orphan ${item.id} ${at} ${failures}` : `${itemId(item)} ${failures}`;
}

function itemId(item: Item): string {
  return "ticket" in item ? item.ticket : promptIdOf(item);
}

/**
 * Records the outcome of a callback attempt. An answer that has been undone or reported is removed
 * from the inbox.
 * @param notice the next attempt, or `undefined` after a success
 * @param isLastAttempt true to report the answer as an orphan instead of retrying its failed `undo`
 */
function withNotice(
  inbox: Inbox,
  item: Item,
  notice: Notice | undefined,
  isLastAttempt: boolean,
): Inbox {
  if (!("ticket" in item)) {
    const prompts = inbox.prompts.map((each) =>
      itemId(each) === itemId(item) ? { ...each, notice } : each,
    );
    return { ...inbox, prompts };
  }
  if (notice === undefined) return withoutAnswer(inbox, item.ticket);
  const failed = (answer: StoredAnswer): StoredAnswer =>
    isLastAttempt ? withUndoAbandoned({ ...answer, notice }) : { ...answer, notice };
  const answers = inbox.answers.map((each) => (each.ticket === item.ticket ? failed(each) : each));
  return { ...inbox, answers };
}
