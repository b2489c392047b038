/** Gives a role's orphans to `onOrphan`, and its errors to `onError`. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { ProtocolError } from "../../../dsl/errors.ts";
import { andThen } from "../../task.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { recordSettled } from "../journal/effect.ts";
import type { Effect } from "../journal/effect.ts";
import { reportOrphan, tellError, withSecrets } from "../journal/orphan.ts";
import type { ActionEnd, Orphan } from "../journal/orphan.ts";

export class EffectReporter {
  /** `onOrphan` has failed, so the journal must stay for the next start. */
  hasFailed = false;
  readonly #table: EffectTable;
  readonly #reportedRunning = new WeakSet<Effect>();

  constructor(table: EffectTable) {
    this.#table = table;
  }

  orphanOf({ call, once, end }: Effect, resumes = false): Orphan {
    const { session, role } = this.#table.options;
    const { step, idempotencyKey, secrets } = call;
    const known: ActionEnd = end ?? { status: "unknown" };
    return withSecrets({ session, role, step, idempotencyKey, once, resumes, ...known }, secrets);
  }

  /** Reports an effect whose action has ended, and removes it from the table. */
  report(effect: Effect): void {
    this.#table.remove(effect);
    this.#deliver(effect, this.#table.resumes);
  }

  /** Reports each running action once, as unknown. Its row stays, so that a later answer gets a fate too. */
  reportRunning(): void {
    const { running, device, isFinal } = this.#table;
    for (const effect of running.filter((each) => !this.#reportedRunning.has(each))) {
      this.#reportedRunning.add(effect);
      // The next start finishes an action with an `undo` even if its role has ended.
      this.#deliver(effect, device.keepsJournals && (effect.call.undo !== undefined || !isFinal));
    }
  }

  tell(error: ProtocolError): void {
    tellError(error, this.#table.device.options);
  }

  #deliver(effect: Effect, resumes: boolean): void {
    const table = this.#table;
    const { options, hosting } = table.device;
    const { onOrphan = options.onOrphan, journal } = table.options;
    const { call, once, end } = effect;
    const orphan = this.orphanOf(effect, resumes);
    const isFinal = once && !resumes;
    const report = (): Awaitable<boolean> =>
      table.follow(reportOrphan(orphan, { ...options, onOrphan }));
    // Nothing is reported for an end that a crash could still take back.
    const stored = isFinal ? hosting.flush?.() : undefined;
    table.track(() =>
      andThen(stored?.then(report, () => false) ?? report(), (isHandled) => {
        this.hasFailed ||= once && !isHandled;
        if (!isFinal || !isHandled || end === undefined) return;
        recordSettled(journal, call.key);
        table.flushSoon();
      }),
    );
  }
}
