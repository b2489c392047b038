/**
 * The operations on a session that is loaded in this process. Each changes the manifest (the
 * session's stored state), and the session's driver does the rest. A stored session can be loaded
 * in several processes: each serves its own connections, and the lease holder runs the roles.
 *
 * An operation resolves with `undefined` or false if the session leaves memory before its change is
 * stored.
 */
import type { WebSocket } from "ws";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import type { Callbacks } from "../../../runtime/wait/callbacks.ts";
import { SERVER } from "../../wire/roles.ts";
import { secondAfter } from "../../wire/seconds.ts";
import type { SessionContext } from "../replica/session-context.ts";
import type { SessionReplica } from "../replica/session-replica.ts";
import { SEALING_SECRET, deviceOf } from "../roles/devices.ts";
import { applyAnswer } from "../state/answers.ts";
import type { Answered, CheckedReply } from "../state/answers.ts";
import { deliveredTime, obstacleOf } from "../state/deletion.ts";
import type { Obstacle } from "../state/deletion.ts";
import { withoutSpentLease } from "../state/lease.ts";
import { hasUnofferedOrphans, withOrphansOffered } from "../state/orphans.ts";
import { nextWorkTime } from "../state/due-times.ts";
import { withClientSeated, advanceGathering, withSeatReclaimed } from "../state/gathering.ts";
import type { Entrant } from "../state/gathering.ts";
import { assigneeAt, hasLeft, isOverdue, withSeat } from "../state/manifest.ts";
import type { Ending, Manifest, Seat, Slot } from "../state/manifest.ts";
import { labelOf } from "../state/inbox.ts";
import { withLeaseIfDue, dueTime, isHolder, withRolesWoken, withLease } from "../state/lease.ts";
import { withReassignment } from "../state/reassignments.ts";
import type { ReassignRefusal, Transfer } from "../state/reassignments.ts";
import type { Refusal } from "../state/refusals.ts";
import { applyCancel, withSessionEnded, applyRetry, withDepartures } from "../state/requests.ts";
import { withRetryBy, storedStall } from "../state/stall.ts";
import { isAtRest } from "../state/transition.ts";
import type { Revision } from "../store/session-row.ts";
import type { SessionRecord, StoredSession } from "../store/session-store.ts";
import { DELETED } from "../store/session-tables.ts";
import { estimateHeapBytes } from "./footprint.ts";
import { SessionDriver } from "./session-driver.ts";
import type { DriverOptions } from "./session-driver.ts";

/** The longest time that a call waits for the roles to reach their next prompts. */
const PROMPT_WAIT_SECONDS = 2;
/** The longest time that `forget` waits for an ended session's callbacks to finish. */
const CALLBACK_WAIT_SECONDS = 3;
const SHUTDOWN: Ending = { reason: "ServerClosing", why: "it is shutting down" };

export class ServerSession {
  readonly context: SessionContext;
  readonly #driver: SessionDriver;
  readonly #replica: SessionReplica;
  readonly #record: SessionRecord;

  /** @param first the manifest of a new session, or the stored revision of an existing one */
  constructor(first: Manifest | Revision, options: DriverOptions) {
    this.context = options.context;
    this.#driver = new SessionDriver(first, options);
    this.#replica = this.#driver.replica;
    this.#record = options.record;
  }

  get manifest(): Manifest {
    return this.#replica.manifest;
  }

  /** True while this process's copy of the session is in memory and accepts calls. */
  get isResident(): boolean {
    const { residency } = this.#driver;
    return residency === "resident" || residency === "closing";
  }

  /** True if one of the roles' deadlines has passed, and this process may run them now. */
  get isOverdue(): boolean {
    const { manifest, context } = this;
    const mayRun = isHolder(manifest, context) || dueTime(manifest, context) <= this.#now();
    return mayRun && isOverdue(manifest, this.#now());
  }

  /**
   * The current waits and running actions, if the roles run in this process. The manifest has them
   * only as of its last write.
   */
  get activity(): Pick<Manifest, "waits" | "running"> {
    const report = this.isResident ? this.#driver.roles?.report : undefined;
    return report && "activity" in report ? { waits: report.waits, running: report.running } : {};
  }

  /** An estimate of the session's heap usage while its roles are in memory. */
  get bytes(): number {
    return estimateHeapBytes(this.#replica);
  }

  /** The trackers of the session's running application functions, for which a shutdown waits. */
  get callbacks(): readonly Callbacks[] {
    const { notices, roles } = this.#driver;
    return [notices, ...(roles?.settlements ?? [])].map(({ callbacks }) => callbacks);
  }

  /**
   * Runs `work` once the session is up to date, and keeps the session in memory meanwhile.
   * @param isFresh true to skip the refresh, because the session was just created or read, or
   * `work` checks that itself
   */
  async use<Result>(
    work: () => Result | Promise<Result>,
    isFresh: boolean,
  ): Promise<Result | undefined> {
    if (this.#driver.residency === "leaving") return undefined;
    this.#driver.calls += 1;
    try {
      const isCurrent = isFresh || (await this.#replica.refresh());
      return isCurrent && this.isResident ? await work() : undefined;
    } finally {
      this.#driver.calls -= 1;
      this.#driver.onChange();
    }
  }

  /**
   * Flushes pending changes and returns the session as stored, or `undefined` if it leaves memory
   * first.
   */
  async stored(): Promise<StoredSession | undefined> {
    const replica = this.#replica;
    if (!(await replica.flushed()) || !(await replica.refresh())) return undefined;
    const sealingSecret = replica.secrets.load(SEALING_SECRET);
    return {
      record: this.#record,
      manifest: replica.manifest,
      events: [...replica.events],
      sealingSecret,
    };
  }

  /**
   * Stores a new session. Unless it is a room, which must first fill, the same write claims its
   * lease. Resolves with false if another session has its id or its room.
   */
  create(sealingSecret: Uint8Array | undefined): Promise<boolean> {
    const { context } = this;
    const replica = this.#replica;
    if (sealingSecret !== undefined)
      void replica.secrets.erasable.save(SEALING_SECRET, sealingSecret);
    if (this.manifest.room === undefined)
      replica.update((manifest) => withLease(manifest, context, nowOf(context.time)));
    replica.touch();
    return replica.flushed();
  }

  /**
   * Stores a new session for `service.start`. If it has no clients, its roles begin at once, on the
   * assumption that the write and its claim to the lease will succeed.
   */
  async start(sealingSecret: Uint8Array | undefined): Promise<boolean> {
    const { start, room } = this.manifest;
    const driver = this.#driver;
    this.#replica.speculate();
    try {
      if (start && room === undefined)
        driver.events.announce(deviceOf(driver, SERVER), start.params);
    } catch (error) {
      driver.drop();
      throw error;
    }
    void this.create(sealingSecret);
    driver.followLease(this.#replica.draft, "assumed");
    return this.#awaitWriteAndPrompts();
  }

  /**
   * Stores an answer to a prompt, and returns any objection to it. If no process holds the lease, this
   * one claims it and runs the roles before writing, so that one write stores both the answer and
   * their next steps.
   */
  async answer(reply: CheckedReply): Promise<Omit<Answered, "manifest"> | undefined> {
    const { context } = this;
    const { replica, lease, clients, residency } = this.#driver;
    if (!this.isResident) return undefined;
    // A write conflict applies the change again, so only the last result counts.
    let answered: Answered | undefined;
    this.#driver.request((manifest) => (answered = applyAnswer(manifest, reply, context)).manifest);
    // Run the roles before the write only if the session has no lease holder and no stall, and no
    // write is in flight. A lost conflict discards this copy, so it must have no connected client
    // either.
    const isUnclaimed = (replica.draft.lease ?? replica.draft.stall) === undefined;
    if (
      isUnclaimed &&
      replica.isCollecting &&
      residency === "resident" &&
      !clients.report.isConnected
    ) {
      replica.update((manifest) => withLeaseIfDue(manifest, context, nowOf(context.time)));
      this.#driver.followLease(replica.draft, "assumed");
      if (lease.claim === "assumed") replica.speculate();
    }
    return (await this.#awaitWriteAndPrompts()) ? answered : undefined;
  }

  /**
   * Returns true if an answer to this step may stand for a side effect, because the step is `once`
   * or that cannot be ruled out.
   */
  mayBeOnce(slot: Slot): Promise<boolean> {
    return this.#driver.notices.mayBeOnce(slot);
  }

  /** Returns true for a step that has its message, in a session that `refusesFurtherAnswers`. */
  refusesFurtherAnswer(slot: Slot): boolean {
    return (
      this.manifest.inbox?.refusesFurtherAnswers === true &&
      this.#replica.events.some(
        ({ author, step }) => author === slot.party && step === labelOf(slot),
      )
    );
  }

  /** Waits until the roles have reached their next prompts, waits or actions, here or in another process. */
  awaitPrompts(): Promise<void> {
    const { time } = this.context;
    const driver = this.#driver;
    driver.onChange();
    return driver.until(
      (report) => isAtRest(report, nowOf(time)),
      secondAfter(time, PROMPT_WAIT_SECONDS),
    );
  }

  /** Runs the roles, so that they update the stored prompts. */
  async wake(): Promise<void> {
    this.#replica.update((manifest) => withRolesWoken(manifest, this.#now()));
    if (await this.#replica.flushed()) await this.awaitPrompts();
  }

  /**
   * Adds a client to a room (a session that waits for several clients), or returns why it is
   * refused. The session begins if that fills the room.
   */
  async enter(entrant: Entrant): Promise<Refusal | "seated" | undefined> {
    const { context } = this;
    const gather = (manifest: Manifest): Manifest =>
      advanceGathering(manifest, context, this.#now());
    // Catch up first, since the room's deadline may have passed while no process had it loaded.
    this.#replica.update(gather);
    const refusal = this.#applyRefusable<Refusal>((manifest) => {
      const next = withClientSeated(gather(manifest), entrant, this.#now());
      return isManifest(next) ? gather(next) : next;
    });
    return (await this.#replica.flushed()) ? (refusal() ?? "seated") : undefined;
  }

  /**
   * Returns a seat in a room to the client with this token, which another client of the same user
   * has displaced. That works only until the session begins. Resolves with true if the client now
   * has the seat.
   */
  async reclaim(token: string): Promise<boolean | undefined> {
    this.#replica.update((manifest) => withSeatReclaimed(manifest, token));
    if (!(await this.#replica.flushed())) return undefined;
    return this.manifest.seats.some((seat) => seat.token === token);
  }

  /**
   * Stores the hash of a client's latest credential, so that it can reconnect with that credential
   * even if it is single-use.
   */
  async keepCredential(seat: Seat, credential: string): Promise<boolean> {
    if (seat.credential === credential) return true;
    this.#replica.update(withSeat(seat.id, { credential }));
    return this.#replica.flushed();
  }

  /**
   * Connects a client's socket to the session.
   * @param have the number of events that the client has already received
   */
  attach(socket: WebSocket, token: string, have: number, isResumed: boolean): void {
    if (this.isResident) this.#driver.clients.attach(socket, token, have, isResumed);
    else socket.close();
    // Retry a stalled session when a client connects, since a deployment may have removed the
    // cause. `earliest` limits how soon, and is absent after a crash, when a client may trigger no
    // attempt.
    this.#replica.update(withRetryBy(this.manifest.stall?.earliest ?? Infinity));
  }

  /**
   * Handles a notification that another process may have written this version, or deleted the
   * session. A cached copy is dropped, and one in use reads the store again.
   */
  hear(version = Infinity): void {
    if (version <= this.#replica.version && version !== DELETED) return;
    if (this.#driver.residency === "cached") this.drop();
    else void this.#replica.refresh();
  }

  /**
   * Checks that this process's cached copy of the session still matches the store. Unlike
   * `refreshed`, it rejects if the store fails.
   */
  isCurrent(): Promise<boolean> {
    return this.#record.isCurrent();
  }

  /**
   * Lets a caller use this copy without first reading the store. Returns a function that later
   * resolves with true if no other process had written. It finds that out from a pending write, or
   * else with a read.
   */
  assumeCurrent(): () => Promise<boolean> {
    const { newsCount } = this.#driver;
    return async () => {
      const isClean = this.#replica.status === "clean";
      const isCurrent = await (isClean ? this.isCurrent() : this.refreshed());
      return isCurrent && this.#driver.newsCount === newsCount;
    };
  }

  /** Takes this cached copy of the session back into use. */
  revive(): void {
    this.#driver.revive();
  }

  /** Resolves when the changes so far are stored. */
  flushed(): Promise<boolean> {
    return this.#replica.flushed();
  }

  /** Resolves when the session is stored and up to date. */
  refreshed(): Promise<boolean> {
    return this.#replica.refresh();
  }

  /**
   * Resolves when a session that is being unloaded has left memory. Another call may have revived
   * it by then.
   */
  gone(): Promise<void> {
    return this.#driver.until(({ residency }) => residency !== "leaving");
  }

  /**
   * Takes a step of the state machine, which begins any work that is due, and resolves when its
   * changes are stored.
   */
  async attend(): Promise<boolean> {
    await this.#driver.stepped();
    return this.#replica.flushed();
  }

  /**
   * Cancels the session. Resolves with true if it was stalled, or open while `save` was not
   * running.
   */
  async cancel(why: string): Promise<boolean | undefined> {
    const refusal = this.#applyRefusable<"tooLate">((manifest) =>
      applyCancel(manifest, why, this.context, this.#now()),
    );
    return (await this.#replica.flushed()) ? refusal() === undefined : undefined;
  }

  /**
   * Makes the given family members leave the session. Resolves with true if any of them has left,
   * now or earlier.
   */
  async cancelMembers(parties: readonly string[], why: string): Promise<boolean | undefined> {
    const at = this.#now();
    const added = parties.flatMap((party) =>
      this.#driver.events.hasEnded(party) ? [] : { party, why, at },
    );
    const users = this.manifest.start?.users ?? [];
    // Skip a member that a concurrent reassignment has given to another user, who did not ask to
    // leave.
    const hasSameUser = (manifest: Manifest, party: string): boolean =>
      users.every(
        (user) => user.party !== party || assigneeAt(manifest, user)?.owner === user.owner,
      );
    this.#replica.update((manifest) =>
      withDepartures(
        manifest,
        added.filter(({ party }) => hasSameUser(manifest, party)),
        at,
      ),
    );
    if (!(await this.#replica.flushed())) return undefined;
    await this.awaitPrompts();
    return parties.some((party) => hasLeft(this.manifest, party));
  }

  async reassign(users: Omit<Transfer, "at">): Promise<"stored" | ReassignRefusal | undefined> {
    const transfer = { ...users, at: this.#now() };
    const hindrance = this.#applyRefusable<ReassignRefusal>((manifest) =>
      withReassignment(manifest, transfer),
    );
    return (await this.#awaitWriteAndPrompts()) ? (hindrance() ?? "stored") : undefined;
  }

  /**
   * Retries a session that is stalled, meaning that it waits for another attempt after a failure.
   * Resolves with true if it was stalled.
   */
  async retry(): Promise<boolean | undefined> {
    const { draft } = this.#replica;
    this.#replica.update((manifest) => applyRetry(manifest, this.#now()));
    return (await this.attend()) ? storedStall(draft) !== undefined : undefined;
  }

  /** Makes the kept orphans due for this process's `onOrphan`, if it has one. */
  offerOrphans(): Promise<boolean> {
    if (this.context.settings.onOrphan !== undefined && hasUnofferedOrphans(this.#replica.draft))
      this.#replica.update((manifest) =>
        withOrphansOffered(withoutSpentLease(manifest, this.context), this.#now()),
      );
    return this.attend();
  }

  /**
   * Deletes the session, unless it is open, stalled or has callbacks pending. Connected clients
   * first get their last events.
   */
  async forget(): Promise<"deleted" | Obstacle | undefined> {
    const { context } = this;
    const driver = this.#driver;
    const deadline = secondAfter(context.time, CALLBACK_WAIT_SECONDS);
    if (hasUnofferedOrphans(this.manifest)) await this.offerOrphans();
    for (;;) {
      driver.onChange();
      await driver.until((report) => {
        const obstacle = obstacleOf(report, context);
        if (obstacle === undefined) return !report.clients.isConnected;
        // Keep waiting if the next attempt is due soon, since a retry or a cancellation may be
        // about to end the stall.
        if (obstacle.kind === "stalled") return nextWorkTime(report.stored, context) > deadline;
        return obstacle.kind === "open" || obstacle.kind === "orphans";
      }, deadline);
      // Give clients that are connected to other processes time to learn of the session's end.
      const deliveredAt = Math.min(
        deliveredTime(this.manifest, context),
        deadline + CALLBACK_WAIT_SECONDS,
      );
      if (deliveredAt > this.#now()) await driver.until(() => false, deliveredAt);
      await driver.until(({ replica }) => replica !== "busy");
      const { report } = driver;
      if (report === undefined) return undefined;
      const obstacle = obstacleOf(report, context);
      if (obstacle !== undefined) return obstacle;
      if (await this.#replica.delete()) return "deleted";
    }
  }

  receipt(): Receipt | undefined {
    const { isOpened, session } = this.manifest;
    if (isOpened !== true || session === undefined) return undefined;
    return makeReceipt(this.#driver.events.ledger, session);
  }

  /**
   * Begins a shutdown. A stored session is handed over as soon as no side effect is running. An
   * in-memory one ends at once, unless it has had a side effect whose outcome the client should
   * learn.
   */
  close(): void {
    const driver = this.#driver;
    if (!this.context.store.isDurable) {
      if (driver.hasActed) return;
      // Let the client of a completed session receive its last events first.
      if (driver.events.hasLeadCompleted) void this.attend().then(() => this.#end(SHUTDOWN));
      else this.#end(SHUTDOWN);
    } else if (driver.residency === "resident") {
      driver.residency = "closing";
      // Let no further action start.
      driver.roles?.settlements.forEach((each) => each.hold());
      driver.onChange();
    }
  }

  /**
   * Stops waiting for the session's actions when a shutdown reaches its deadline. An in-memory
   * session ends with `OutcomeUnknown`. A stored one stays open, for another process to resume.
   */
  abandon(): void {
    const { roles } = this.#driver;
    const why = "it shut down before the session had finished";
    if (this.context.store.isDurable) return roles?.settlements.forEach((each) => each.abandon());
    this.#end({ reason: "OutcomeUnknown", why });
    roles?.abandon(why);
  }

  /** Unloads the session from memory without another write to the store. */
  drop(): void {
    this.#driver.drop();
  }

  /**
   * Applies a change that may be refused, and returns a getter for the refusal. Read it only after
   * the write, because a conflict applies the change again.
   */
  #applyRefusable<Refused>(
    change: (manifest: Manifest) => Manifest | Refused,
  ): () => Refused | undefined {
    let refused: Refused | undefined;
    this.#driver.request((manifest) => {
      const next = change(manifest);
      refused = isManifest(next) ? undefined : next;
      return isManifest(next) ? next : manifest;
    });
    return () => refused;
  }

  /**
   * Waits for the write and then for the roles' next prompts, so that the page shown after a form
   * submission finds them.
   */
  async #awaitWriteAndPrompts(): Promise<boolean> {
    const isStored = await this.#replica.flushed();
    if (isStored && isHolder(this.manifest, this.context)) await this.awaitPrompts();
    return isStored;
  }

  #end(ending: Ending): void {
    this.#driver.request((manifest) => withSessionEnded(manifest, ending, this.#now()));
  }

  #now(): number {
    return this.context.time.epoch();
  }
}

function isManifest(value: unknown): value is Manifest {
  return typeof value === "object" && value !== null && "seats" in value;
}
