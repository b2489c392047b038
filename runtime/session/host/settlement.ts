/** Brings each side effect of a host to its end: waits for those that run, has those of ended sessions undone or reported, and erases their journals. */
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
import { ACTION_WITHIN } from "../journal/effects.ts";
import type { Effects, EndedSession, TrackedRole } from "../journal/effects.ts";
import type { Eraser } from "../undo/erase.ts";
import { eraseLeftOver, eraseRole, hasStoredUndo, isOverFor } from "../undo/erase.ts";
import type { Participant } from "../send/write.ts";
import { acknowledgeAbort } from "./acknowledge.ts";

type Owner = Omit<Participant, "session"> & Pick<Eraser, "off">;

export class Settlement {
  /** Calls back when any of this object's state may have changed. */
  readonly watch: Notifier["watch"];
  readonly #owner: Owner;
  readonly #effects: Effects;
  readonly #running: (session: string) => Promise<unknown> | undefined;

  /** @param running the result of the host's run of a session, if it has one */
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

  /** Whether a `once` action has ever begun. */
  get hasBegun(): boolean {
    return this.#effects.hasBegun;
  }

  /** Whether a `once` action, `save`, `undo` or `onOrphan` is running, or an answer is not journalled yet. */
  get isBusy(): boolean {
    return this.#some(({ isBusy }) => isBusy);
  }

  get callbacks(): Callbacks {
    return this.#effects.callbacks;
  }

  /** Like `isBusy`, without the sessions that are themselves waiting for `close`. */
  get delaysClose(): boolean {
    return this.#some(
      ({ isBusy, options }) => isBusy && !this.callbacks.awaitsClose(options.session.id),
    );
  }

  /** Whether there is a step that may have to be undone. */
  get hasUndo(): boolean {
    return this.#some(({ hasUndo }) => hasUndo);
  }

  /** Whether a peer's records must still show if an optional message was counted, or a commit point sent. */
  get awaitsRecords(): boolean {
    return this.#some(({ awaitsRecords }) => awaitsRecords);
  }

  /** Whether a journal is kept for the next start. */
  get hasUnhandled(): boolean {
    return this.#some(({ isUnhandled }) => isUnhandled);
  }

  /** Whether the session has ended, and must be joined again to run its `undo` functions. */
  awaitsUndo(session: string): boolean {
    return this.#effects.isJoinable(session);
  }

  /** Calls back when that becomes true of a session. Returns how to unsubscribe. */
  onAwaitingUndo(listener: (session: EndedSession) => void): () => void {
    return this.#effects.onAwaitingJoin(listener);
  }

  /** For a session that is not running: whether its journals may have a step with an `undo`. */
  mayUndo(session: string): Promise<boolean> {
    return drive(hasStoredUndo(this.#owner, session));
  }

  /** No session is joined again from now on, so settling one gives its steps to `onOrphan`. */
  endJoining(): void {
    this.#effects.endJoining();
  }

  /** For a session that never resumes here: reports its orphans and erases its secrets, unless it has steps to undo. */
  settle(session: string): Promise<void> {
    return drive(this.#erase(session));
  }

  /** Settles the session if the ledger shows that it never resumes here. */
  async settleIfOver(session: string): Promise<void> {
    const { ledger, off } = this.#owner;
    const state = ledger.state.session(session);
    if (state !== undefined && off?.aborted !== true && isOverFor(this.#owner, state))
      await drive(this.#erase(session), off);
  }

  /** Settles all sessions that are over, including those of roles that crashed just after their last record. */
  settleEnded(): Task<void> {
    return eraseLeftOver({ ...this.#owner, effects: this.#effects });
  }

  /** No abort may ever arrive for a session that has expired. */
  async settleExpired(): Promise<void> {
    const { ledger, time } = this.#owner;
    for (const { id, status, expires = Infinity } of recentSessions(ledger))
      if (status === "TimedOut" || expires <= time.epoch()) await this.settle(id);
  }

  /**
   * Settles each aborted session, now and from now on, and records the end of its roles for peers that ask for it.
   *
   * @param later runs the work once the session is not running
   */
  followAborts(
    later = (session: string, work: () => void): void => this.#afterRun(session, work),
  ): void {
    const { ledger, off } = this.#owner;
    // If a write fails, the next start tries again.
    const follow = (id: string): void =>
      later(id, () => void this.#settleAborted(id).catch(() => undefined));
    for (const { id, status } of recentSessions(ledger)) if (status === "Aborted") follow(id);
    const stop = ledger.subscribe(({ session, step }) => {
      if (recordStep(step)?.kind === "aborted") follow(session);
    });
    off?.addEventListener("abort", stop, { once: true });
  }

  /** The host has stored all answers so far, so the next action need not wait for a write. */
  markStored(): void {
    this.#effects.hasNewAnswer = false;
  }

  /** Starts no further `once` action. The roles wait there until they are stopped. */
  hold(): void {
    if (this.#effects.isHeld) return;
    this.#effects.isHeld = true;
    for (const role of this.#effects.roles) role.onHold?.();
  }

  /** Reports the running `once` actions as unknown, for a process that may exit now. A later answer is reported too. */
  abandon(): void {
    for (const role of this.#effects.roles) role.abandon?.();
  }

  /** For a host that has closed in a process that goes on. Reports the actions that do not answer in time, and lets the undoing continue. */
  async reportUnanswered(): Promise<void> {
    if (this.#effects.keepsJournals) return;
    const { time } = this.#owner;
    const deadline = { time, epoch: time.epoch() + epochsIn(ACTION_WITHIN, time) };
    await waitUntil(() => !this.isBusy, { watch: this.watch, deadline });
    for (const role of this.#effects.roles) role.reportRunning?.();
  }

  /**
   * Waits until nothing is busy. Past the limit, it waits only for an `undo` that no later start would run.
   *
   * @returns false if steps are left to undo
   */
  async drain(limit: Omit<WaitOptions, "watch"> = {}): Promise<boolean> {
    const { watch } = this;
    await waitUntil(() => !this.isBusy, { ...limit, watch });
    if (!this.#effects.keepsJournals)
      await waitUntil(() => !this.#some(({ undoing }) => undoing === "pending"), { watch });
    return !this.#some(({ undoing }) => undoing === "unfinished");
  }

  #some(test: (role: TrackedRole) => boolean | undefined): boolean {
    return [...this.#effects.roles].some((role) => test(role) === true);
  }

  /** A run usually erases its own secrets, but not if its `save` fails. */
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

  *#erase(id: string): Task<void> {
    const { device, ledger, time, off } = this.#owner;
    // A session is also settled as it is archived, after its host was paused.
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
