/**
 * Passes a role's orphans to `onOrphan`, and its errors to `onError`. An orphan is a side effect
 * that may have happened, but is neither part of a result nor undone.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { andThen } from "../../task.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { recordSettled } from "../journal/effect.ts";
import type { Effect } from "../journal/effect.ts";
import { reportOrphan, tellError, withSecrets } from "../journal/orphan.ts";
import type { ActionEnd, Orphan } from "../journal/orphan.ts";
import { completedElsewhereError } from "./reports.ts";

export class EffectReporter {
  /** True if an orphan was neither taken nor kept, so that the journal must stay for the next start. */
  hasFailed = false;
  /** The journal keys of the orphans that `onOrphan` has not handled yet. */
  readonly unhandled = new Set<string>();
  readonly #table: EffectTable;
  /** The side effects that have been reported as orphans while their action was still running. */
  readonly #reportedRunning = new WeakSet<Effect>();

  constructor(table: EffectTable) {
    this.#table = table;
  }

  /**
   * Describes an effect as `onOrphan` receives it. `resumes` says that a later run may still use
   * the action's answer.
   */
  orphanOf({ call, once, end }: Effect, resumes = false): Orphan {
    const { session, role } = this.#table.options;
    const { step, idempotencyKey, secrets } = call;
    const known: ActionEnd = end ?? { status: "unknown" };
    return withSecrets({ session, role, step, idempotencyKey, once, resumes, ...known }, secrets);
  }

  /**
   * Reports a side effect whose action has ended to `onOrphan`, and removes it from the effect
   * table.
   */
  report(effect: Effect): void {
    this.#table.remove(effect);
    this.#deliver(effect, this.#table.resumes);
  }

  /**
   * Tells `onError` that an effect is kept although its role has failed, because the session
   * completed elsewhere. Removes the effect from the table.
   */
  reportKept(effect: Effect): void {
    const error = completedElsewhereError(this.orphanOf(effect), this.#table.options.session);
    this.#table.remove(effect);
    this.#settle(effect, () => (this.tell(error), true));
  }

  /**
   * Reports each running action once, with the status `unknown`. It stays in the table, so that a
   * later answer is still kept, undone or reported.
   */
  reportRunning(running = this.#table.running): void {
    const { host, isEndRecorded } = this.#table;
    for (const effect of running) {
      if (this.#reportedRunning.has(effect)) continue;
      this.#reportedRunning.add(effect);
      // An action with an `undo` resumes even if its role has ended, because the next start
      // finishes it.
      this.#deliver(
        effect,
        host.keepsJournals && (effect.call.undo !== undefined || !isEndRecorded),
      );
    }
  }

  /** Passes an error to `onError`. */
  tell(error: ProtocolError): void {
    tellError(error, this.#table.host.options);
  }

  /**
   * Calls `onOrphan`. Normally the report is final, and the journal marks the effect as settled. It
   * does not if a later run `resumes` the effect, or if the step lacks `once`, because such a step
   * is never journalled.
   */
  #deliver(effect: Effect, resumes: boolean): void {
    const table = this.#table;
    const { options } = table.host;
    const { onOrphan = options.onOrphan } = table.options;
    const orphan = this.orphanOf(effect, resumes);
    const report = (): Awaitable<boolean> =>
      table.follow(reportOrphan(orphan, { ...options, onOrphan }, table.host.keepsJournals));
    if (effect.once && !resumes) return this.#settle(effect, report);
    table.track(() =>
      andThen(report(), (isHandled) => void (this.hasFailed ||= effect.once && !isHandled)),
    );
  }

  /**
   * Makes the final report of a side effect to the application. The journal then marks it as
   * settled, unless `report` returns false or the action still runs.
   */
  #settle({ call: { key }, end }: Effect, report: () => Awaitable<boolean>): void {
    const table = this.#table;
    // Flush first. Otherwise a crash could lose the record of the role's end, and the role would
    // resume with an effect that was already reported.
    const stored = table.host.whenDurable() ?? table.options.journal.checkFence();
    this.unhandled.add(key);
    table.track(() =>
      andThen(stored?.then(report, () => false) ?? report(), (isHandled) => {
        this.hasFailed ||= !isHandled;
        if (!isHandled || end === undefined) return;
        this.unhandled.delete(key);
        recordSettled(table.options.journal, key);
        table.flushSoon();
      }),
    );
  }
}
