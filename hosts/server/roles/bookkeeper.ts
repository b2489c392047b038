/**
 * Notes in the manifest what an operator is told: the actions that have run, the fates of the roles'
 * side effects, and the prompts that ran out while no server ran. A running process wakes a session
 * when its timer is due. So a timer that was overdue when this process could first use the store
 * fell into an outage.
 */
import type { ActionRun } from "../../../dsl/errors/errors.ts";
import type { ActionCall } from "../../../runtime/session/journal/effect.ts";
import type { RunLog, RunsChange } from "../../../runtime/session/journal/ran.ts";
import type {
  Bookkeeper,
  NotedFate,
  UnansweredPrompt,
} from "../../../runtime/session/journal/shared-run.ts";
import { dueSince } from "../state/manifest.ts";
import { withEarlierEffects, withEffectNoted, withExpired } from "../state/session-reports.ts";
import type { RunScope } from "./run-scope.ts";

export class SessionBookkeeper implements Bookkeeper, RunLog {
  /**
   * The time of the roles' first timer, when they were last idle. Absent after a stall, in which a
   * running process wakes nothing either, and of which the operator has been told. Also absent if an
   * earlier release last ran the roles, since its sessions expect no report of the upgrade's pause.
   */
  firstTimer: number | undefined;
  readonly #scope: RunScope;

  constructor(scope: RunScope) {
    const { waits = [], isPaused = false, stall, reports } = scope.before;
    // Only a failed resumption has `earliest`. A stall after crashes is an outage like any other.
    const isStalled = isPaused || stall?.earliest !== undefined;
    this.#scope = scope;
    this.firstTimer =
      isStalled || reports === undefined
        ? undefined
        : Math.min(...waits.map(({ deadline }) => deadline));
  }

  get ran(): readonly ActionRun[] {
    return this.#scope.replica.draft.ran ?? [];
  }

  /** False for a session that version 0.5 stored, which has no list. */
  get hasEarlierRuns(): boolean {
    return this.#scope.before.ran !== undefined;
  }

  changeRuns(change: RunsChange): void {
    const { replica, off } = this.#scope;
    if (off.aborted) return;
    replica.update((manifest) =>
      manifest.isDone ? manifest : { ...manifest, ran: change(manifest.ran ?? []) },
    );
  }

  senderKeyOf(call: string): string | undefined {
    return this.#scope.replica.draft.inbox?.answers.find((each) => each.call === call)?.key;
  }

  onFate(role: string, call: ActionCall, fate: NotedFate): void {
    const { replica, off } = this.#scope;
    if (!off.aborted) replica.update(withEffectNoted(role, call, fate));
  }

  onEarlier(role: string, labels: readonly string[]): void {
    const { replica, before } = this.#scope;
    // Version 0.4 took no notes. Otherwise they have these effects already, with their keys.
    if (before.effects === undefined) replica.update(withEarlierEffects(role, labels));
  }

  onUnanswered(prompt: UnansweredPrompt): void {
    const { replica, context, off } = this.#scope;
    if (!off.aborted && this.#endOf(prompt) < context.availability.since)
      replica.update(withExpired(prompt.path));
  }

  /** Returns the time at which a prompt ran out, or `Infinity` if no outage can have caused that. */
  #endOf({ idempotencyKey, date }: UnansweredPrompt): number {
    const { replica, context, before } = this.#scope;
    const { inbox, ending } = replica.draft;
    const { firstTimer } = this;
    if (firstTimer === undefined) return Infinity;
    const stored = inbox?.prompts.find(({ call }) => call === idempotencyKey);
    if (stored === undefined) {
      // A prompt that was never shown counts only if it would have opened before its date.
      const due = Math.min(firstTimer, dueSince(before, context.time.epoch()));
      return due < date ? date : Infinity;
    }
    // Another role's timer can close a prompt too, as in a race. A cancellation closes all of them.
    const timer = ending === undefined ? firstTimer : Infinity;
    return Math.min(date, timer, stored.deadline ?? Infinity, stored.until ?? Infinity);
  }
}
