/**
 * Settles a host's side effects: waits for the running ones, undoes or reports those of ended
 * sessions, and erases their journals. An effect that is neither part of a result nor undone is an
 * *orphan*, and is reported to `onOrphan`.
 */
import { recordStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { recentSessions } from "../../ledger/live.ts";
import type { Task } from "../../task.ts";
import { drive } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import type { Notifier } from "../../time/notifier.ts";
import type { WaitOptions } from "../../time/wait-until.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { Callbacks } from "../../wait/callbacks.ts";
import { ACTION_GRACE_SECONDS } from "../journal/effects.ts";
import type { Effects, EndedSession, TrackedRole } from "../journal/effects.ts";
import type { Eraser } from "../undo/erase.ts";
import { eraseLeftOver, eraseRole, hasStoredUndo, isOverFor } from "../undo/erase.ts";
import type { Participant } from "../send/write.ts";
import { acknowledgeAbort } from "./acknowledge.ts";
import { awaitsKey, watchKeys } from "./encryption.ts";

/**
 * The device whose effects are settled, with its ledger, its clock and its shutdown signal `off`.
 */
type Owner = Omit<Participant, "session"> & Pick<Eraser, "off">;

export class Settlement {
  /** Calls back when any of this object's state may have changed. */
  readonly watch: Notifier["watch"];
  readonly #owner: Owner;
  readonly #effects: Effects;
  readonly #running: (session: string) => Promise<unknown> | undefined;

  /**
   * Creates the object that keeps, undoes or reports one host's side effects.
   * @param running returns the result promise of the host's run of a session, if it has one
   */
  constructor(
    owner: Owner,
    effects: Effects,
    running: (session: string) => Promise<unknown> | undefined,
  ) {
    this.#owner = owner;
    this.#effects = effects;
    this.#running = running;
    this.watch = effects.changes.watch;
  }

  /** True if a `once` action has ever begun on this host. */
  get hasBegun(): boolean {
    return this.#effects.hasBegun;
  }

  /**
   * True while a `once` action, `save`, `undo` or `onOrphan` is running, or an answer is not
   * journalled yet.
   */
  get isBusy(): boolean {
    return this.#someRole(({ isBusy }) => isBusy);
  }

  /** The running calls of the application's functions, which `close` waits for. */
  get callbacks(): Callbacks {
    return this.#effects.callbacks;
  }

  /** Like `isBusy`, but ignores the sessions that are themselves waiting for `close`. */
  get delaysClose(): boolean {
    return this.#someRole(
      ({ isBusy, options }) => isBusy && !this.callbacks.awaitsClose(options.session.id),
    );
  }

  /** True if any role has a step that may have to be undone. */
  get hasUndo(): boolean {
    return this.#someRole(({ hasUndo }) => hasUndo);
  }

  /**
   * True while a role needs a peer's records to learn whether an optional message was counted, or
   * whether a commit point was sent: a message after which earlier effects are never undone.
   */
  get awaitsRecords(): boolean {
    return this.#someRole(({ awaitsRecords }) => awaitsRecords);
  }

  /**
   * True if a journal with side effects that are not yet kept, undone or reported is retained for
   * the next start.
   */
  get hasUnhandled(): boolean {
    return this.#someRole(({ hasUnsettledEffects }) => hasUnsettledEffects);
  }

  /** Checks whether the session has ended, and must be joined again to run its `undo` functions. */
  awaitsUndo(session: string): boolean {
    return this.#effects.isJoinable(session);
  }

  /**
   * Calls `listener` when `awaitsUndo` becomes true for a session. Returns a function that
   * unsubscribes.
   */
  onAwaitingUndo(listener: (session: EndedSession) => void): () => void {
    return this.#effects.onAwaitingJoin(listener);
  }

  /**
   * Checks whether the journals of a session that is not running may have a step with an `undo`.
   */
  mayUndo(session: string): Promise<boolean> {
    return drive(hasStoredUndo(this.#owner, session));
  }

  /**
   * Declares that no ended session will be joined again to run its `undo` functions. Settling such
   * a session then passes its steps to `onOrphan`.
   */
  endJoining(): void {
    this.#effects.endJoining();
  }

  /**
   * Reports the orphans of a session that will never resume here, and erases its secrets unless it
   * has steps to undo.
   */
  settle(session: string): Promise<void> {
    return drive(this.#erase(session));
  }

  /** Settles the session's side effects if the ledger shows that it never resumes here. */
  async settleIfOver(session: string): Promise<void> {
    const { ledger, off } = this.#owner;
    const state = ledger.state.session(session);
    if (state !== undefined && off?.aborted !== true && isOverFor(this.#owner, state))
      await drive(this.#erase(session), off);
  }

  /**
   * Undoes or reports the unsettled side effects of all sessions that are over, including those of
   * roles that crashed just after their last record.
   */
  settleEnded(): Task<void> {
    return eraseLeftOver({ ...this.#owner, effects: this.#effects });
  }

  /**
   * Settles the side effects of the sessions that have expired, for which no abort may ever arrive.
   */
  async settleExpired(): Promise<void> {
    const { ledger, time } = this.#owner;
    for (const { id, status, expires = Infinity } of recentSessions(ledger))
      if (status === "TimedOut" || expires <= time.epoch()) await this.settle(id);
  }

  /**
   * Settles every current and future aborted session. If a peer's abort asks every role to record
   * its end, it also writes this device's abort records.
   * @param later runs the work once the session is not running
   */
  followAborts(
    later = (session: string, work: () => void): void => this.#afterRun(session, work),
  ): void {
    const { device, ledger, off } = this.#owner;
    // If a write fails while settling an aborted session, the next start tries again.
    const settle = (id: string): void =>
      later(id, () => void this.#settleAborted(id).catch(() => undefined));
    // An abort's reason says whether its author waits for this device, so it must be read first.
    const unread = new Set<string>();
    const follow = (id: string): void => {
      const { participants = {} } = ledger.state.session(id) ?? {};
      if (rolesPlayedBy(participants, device.id).length > 0 && awaitsKey(ledger, id))
        return void unread.add(id);
      unread.delete(id);
      settle(id);
    };
    const unwatch = watchKeys(ledger, () => {
      for (const id of unread) follow(id);
    });
    off?.addEventListener("abort", unwatch, { once: true });
    for (const { id, status } of recentSessions(ledger)) if (status === "Aborted") follow(id);
    const stop = ledger.subscribe(({ session, step }) => {
      if (recordStep(step)?.kind === "aborted") follow(session);
    });
    off?.addEventListener("abort", stop, { once: true });
  }

  /**
   * Prevents further actions from starting. Roles wait before an action until they are stopped.
   */
  hold(): void {
    if (this.#effects.holdsNewActions) return;
    this.#effects.holdsNewActions = true;
    for (const role of this.#effects.roles) role.onHold?.();
  }

  /**
   * Reports the running `once` actions with an unknown outcome, because the process may exit. A
   * later answer is reported too.
   */
  abandon(): void {
    for (const role of this.#effects.roles) role.abandon?.();
  }

  /**
   * Reports the actions that do not answer in time after the host has closed, so that the undoing
   * can continue. Use it if the process keeps running.
   */
  async reportUnanswered(): Promise<void> {
    if (this.#effects.keepsJournals) return;
    const { time } = this.#owner;
    const deadline = { time, epoch: time.epoch() + epochsIn(ACTION_GRACE_SECONDS, time) };
    await waitUntil(() => !this.isBusy, { watch: this.watch, deadline });
    for (const role of this.#effects.roles) role.reportRunning?.();
  }

  /**
   * Waits until nothing is busy, or until `limit`. If the journals will not survive the stop, it
   * then waits without limit for pending `undo` functions, because no later start would run them.
   * @returns false if steps are left to undo
   */
  async drain(limit: Omit<WaitOptions, "watch"> = {}): Promise<boolean> {
    const { watch } = this;
    await waitUntil(() => !this.isBusy, { ...limit, watch });
    if (!this.#effects.keepsJournals)
      await waitUntil(() => !this.#someRole(({ undoing }) => undoing === "pending"), { watch });
    return !this.#someRole(({ undoing }) => undoing === "unfinished");
  }

  #someRole(test: (role: TrackedRole) => boolean | undefined): boolean {
    return [...this.#effects.roles].some((role) => test(role) === true);
  }

  /**
   * Runs `work` after the session's run has ended. A run usually erases its own secrets, but not if
   * its `save` fails.
   */
  #afterRun(session: string, work: () => void): void {
    void Promise.allSettled([this.#running(session)]).then(work);
  }

  async #settleAborted(id: string): Promise<void> {
    const { ledger, off } = this.#owner;
    if (off?.aborted === true) return;
    if (ledger.state.session(id)?.status === "Aborted" && this.#running(id) === undefined)
      acknowledgeAbort(this.#owner, id);
    await this.settleIfOver(id);
  }

  /**
   * Settles and erases each role of this device in the session. If the host has shut down, it first
   * decides the open effects on the events that it has, since no more will arrive.
   */
  *#erase(id: string): Task<void> {
    const { device, ledger, time, off } = this.#owner;
    // Omit an `off` signal that has fired, because a paused host also settles a session when it is
    // archived.
    const eraser = {
      device,
      ledger,
      effects: this.#effects,
      time,
      ...(off?.aborted === false && { off }),
    };
    if (off?.aborted === true) {
      this.#effects.isLedgerFinal = true;
      for (const role of this.#effects.rolesOf(id)) role.review?.();
    }
    const { participants = {} } = ledger.state.session(id) ?? {};
    for (const role of rolesPlayedBy(participants, device.id)) yield* eraseRole(eraser, id, role);
  }
}
