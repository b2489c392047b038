/**
 * Runs one session's state machine in this process. After each change it describes the in-memory
 * state in a `Report`, passes that and the manifest to the pure function `transition`, and executes
 * the resulting commands, such as starting the roles or writing to the store.
 *
 * The *manifest* is the session's stored state. The `replica` holds it as last read or written
 * (`manifest`), and with this process's unwritten changes (`draft`). The *lease* is the right to
 * run the server's roles. An `ending` is a reason for which the server ends the session, such as a
 * cancellation.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { EFFECT_OF_CANCEL, stalledError } from "../../../runtime/session/host/stall.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { soon } from "../../../runtime/time/wall-clock.ts";
import type { SessionContext } from "../replica/session-context.ts";
import { SessionLease } from "../replica/session-lease.ts";
import { SessionLedger } from "../replica/session-ledger.ts";
import { SessionReplica } from "../replica/session-replica.ts";
import { CallerContext } from "../roles/caller-context.ts";
import { SEALING_SECRET } from "../roles/devices.ts";
import type { SessionCopy } from "../roles/run-scope.ts";
import { RoleRunner } from "../roles/runner.ts";
import type { Change, Ending, Manifest, Stall } from "../state/manifest.ts";
import { pendingAnswers } from "../state/inbox.ts";
import { dueTime, isHolder, withRolesWoken, withLeaseReleased } from "../state/lease.ts";
import { phaseOf } from "../state/phase.ts";
import { hasActed } from "../state/progress.ts";
import { ended } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import type { Report } from "../state/report.ts";
import { withSeatEnded } from "../state/requests.ts";
import { isNewCrashLoop, isBlocked, newFailures } from "../state/stall.ts";
import { maySuspend, transition } from "../state/transition.ts";
import type { Command } from "../state/transition.ts";
import type { Revision } from "../store/session-row.ts";
import type { SessionRecord } from "../store/session-store.ts";
import { clientOf } from "../views.ts";
import { InboxNotices } from "./inbox-notices.ts";
import { SessionClients } from "./session-clients.ts";

export interface DriverOptions {
  readonly context: SessionContext;
  readonly record: SessionRecord;
  readonly onWritten: (version: number, manifest: Manifest) => void;
  readonly onStoreError: (error: unknown) => void;
  /** Called when the session has left this process's memory. */
  readonly onGone: () => void;
  /**
   * Called when the session is idle and its roles are suspended. It then stays unchanged until
   * `revive` or `drop`.
   */
  readonly onCached: () => void;
  /**
   * Called after `onGone` if an answer was stored while this process was releasing the lease. The
   * session must then be loaded again to deliver it.
   */
  readonly onOvertaken: () => void;
}

export class SessionDriver implements SessionCopy {
  readonly context: SessionContext;
  readonly replica: SessionReplica;
  readonly lease: SessionLease;
  /** The session's ledger, which validates clients' events and passes them to the roles. */
  readonly events: SessionLedger;
  readonly clients: SessionClients;
  /** Runs `onPrompt`, and undoes or reports the answers that no prompt took. */
  readonly notices: InboxNotices;
  /** The running roles. Set only while this process runs them. */
  roles: RoleRunner | undefined;
  /** Runs the roles in the `AsyncLocalStorage` context of the call that woke the session. */
  readonly callerContext = new CallerContext();
  /**
   * Where this copy is: in use (`resident`), shutting down (`closing`), making its last write
   * (`leaving`), idle with suspended roles (`cached`), or discarded (`gone`).
   */
  residency: Report["residency"] | "cached" | "gone" = "resident";
  /** The number of calls in progress on this session, which keep it in memory. */
  calls = 0;
  /**
   * The number of store reads that found this process's copy of the session out of date. A caller
   * compares it before and after an operation, to learn whether it worked from stale state.
   */
  newsCount = 0;
  readonly #options: DriverOptions;
  /** Wakes the callers of `until` and `stepped`. */
  readonly #stepTaken = new Notifier();
  /**
   * The session's roles while they are kept in memory without its lease. They are discarded as soon
   * as another process writes the session.
   */
  #suspendedRoles: RoleRunner | undefined;
  /** The state of the state machine's next step, so that several changes share one step. */
  #step: "none" | "scheduled" | "running" = "none";
  #timer: { readonly at: number; readonly cancel: () => void } | undefined;

  /** @param first the manifest of a new session, or the stored revision of an existing one */
  constructor(first: Manifest | Revision, options: DriverOptions) {
    const { context, record, onStoreError } = (this.#options = options);
    const { onChange } = this;
    const onEnd = (seat: string, ending: Ending): void =>
      this.request((manifest) =>
        withSeatEnded(manifest, seat, ending, context, context.time.epoch()),
      );
    this.context = context;
    const replica = (this.replica = new SessionReplica(first, {
      context,
      record,
      refusal: (manifest) => this.#refusal(manifest),
      onChange,
      onWritten: (manifest, before) => this.#onWritten(manifest, before),
      onRead: (manifest, hasNews) => this.#onRead(manifest, hasNews),
      onGone: () => this.drop(),
      onError: onStoreError,
    }));
    // Suspended roles need no write when their timer fires, because the session is then due and the
    // store wakes it.
    this.lease = new SessionLease(context, () => void (this.#suspendedRoles ?? replica.touch()));
    this.events = new SessionLedger({
      context,
      replica,
      intake: () => this.roles?.intake,
      // An event has come through another process, to which the client may have reconnected. So
      // stop waiting for unread messages here.
      onForwarded: () => this.clients.backlog.clear(),
      onEnd,
    });
    this.clients = new SessionClients({
      context,
      replica,
      refusal: (ending) =>
        this.#refusal(replica.manifest) ?? (ending && ended(ending, this.hasActed)),
      onFrame: (seat, frame) => (onChange(), this.events.receive(seat, frame)),
      onEnd,
      onChange,
    });
    this.clients.backlog.watch(onChange);
    this.notices = new InboxNotices(this);
  }

  /**
   * The session's current in-memory state, as input for `transition`. Absent once the session is
   * cached or has left memory.
   */
  get report(): Report | undefined {
    const { residency } = this;
    return residency === "gone" || residency === "cached" ? undefined : this.#report(residency);
  }

  /** True if a `once` action or `save` may have begun on the server. */
  get hasActed(): boolean {
    return hasActed(this.replica.draft, this.roles);
  }

  /**
   * Schedules a step of the state machine in its own task, so that it never writes while a promise
   * chain is half done.
   */
  readonly onChange = (): void => {
    if (this.#step !== "none" || this.residency === "gone") return;
    this.#step = "scheduled";
    const take = (): void => this.callerContext.run(() => this.#takeStep());
    // Wait one more task while the sockets are being polled, since the roles act on a client's
    // message only after that.
    soon(() => (this.clients.backlog.status === "polling" ? soon(take) : take()));
  };

  /**
   * Applies a manifest change. If that gives the session an ending, running roles are cancelled at
   * once, so that no further action starts.
   */
  request(change: Change): void {
    this.replica.update(change);
    if (this.residency === "resident" && this.lease.isValid) this.#perform("cancelRoles");
  }

  /**
   * Resolves when the condition holds between two steps, the session leaves memory, or the given
   * epoch is reached.
   */
  async until(condition: (report: Report) => boolean, epoch = Infinity): Promise<void> {
    await waitUntil(
      () =>
        this.residency === "gone" ||
        this.residency === "cached" ||
        (this.#step === "none" && condition(this.#report(this.residency))),
      { watch: this.#stepTaken.watch, deadline: { time: this.context.time, epoch } },
    );
  }

  /** Resolves after the state machine's next step. */
  stepped(): Promise<void> {
    this.onChange();
    return new Promise((resolve) => {
      if (this.residency === "gone") return resolve();
      const stop = this.#stepTaken.watch(() => (stop(), resolve()));
    });
  }

  /** Takes this cached copy of the session back into use. It may be out of date. */
  revive(): void {
    this.residency = "resident";
    this.callerContext.capture();
  }

  /**
   * Updates the lease state from a manifest, and resumes suspended roles as soon as the lease is
   * valid.
   * @param claim `"assumed"` if the manifest is a draft that has not been written yet
   */
  followLease(manifest: Manifest, claim: "assumed" | "stored"): void {
    this.lease.follow(manifest, claim);
    if (this.#suspendedRoles === undefined || !this.lease.isValid) return;
    if (this.residency !== "resident" || !this.#suspendedRoles.renewOptions())
      return this.#stopSuspended();
    this.roles = this.#suspendedRoles;
    this.#suspendedRoles = undefined;
    this.roles.unsuspend();
  }

  /** Unloads the session without another write. */
  drop(): void {
    if (this.residency === "gone") return;
    this.residency = "gone";
    this.replica.close();
    this.roles?.stop();
    this.#stopSuspended();
    this.notices.stop();
    this.clients.disconnect();
    this.#unload(this.#options.onGone);
  }

  /**
   * Takes one step of the state machine: delivers input, computes the transition, and performs its
   * commands.
   */
  #takeStep(): void {
    const { context, replica, residency } = this;
    if (residency === "gone") return;
    if (residency === "cached") return this.#checkCached();
    try {
      this.#step = "running";
      this.#exchange();
      const report = this.#report(residency);
      const now = nowOf(context.time);
      const { draft } = replica;
      const { manifest, commands, wakeAt } = transition(draft, report, context, now);
      // After a write conflict, the transition is recomputed from the newer manifest.
      replica.update((latest) =>
        latest === draft ? manifest : transition(latest, report, context, now).manifest,
      );
      // Erase the server's key for the session's encrypted messages, so that they cannot be
      // decrypted later.
      if (phaseOf(manifest) === "ended") void replica.secrets.erasable.erase(SEALING_SECRET);
      this.#step = "none";
      this.#wakeAt(wakeAt, now);
      for (const command of commands) this.#perform(command, report);
      this.#stepTaken.notify();
    } catch (error) {
      // An error in one session must not crash the process.
      context.reporter.error(error);
      this.drop();
    }
  }

  /** Sends stored events to the clients, and delivers events, timers and answers to the roles. */
  #exchange(): void {
    if (this.residency === "leaving") return;
    this.clients.update();
    if (this.residency !== "resident") return;
    this.events.catchUp();
    if (!this.lease.isValid) return;
    // Fire the timers that came due while the lease was not valid.
    this.lease.runDeferred();
    this.roles?.exchange();
  }

  #report(residency: Report["residency"]): Report {
    return {
      roles: residency === "leaving" ? undefined : this.roles?.report,
      residency,
      stored: this.replica.manifest,
      replica: this.replica.status,
      leaseEnd: this.lease.end,
      clients: this.clients.report,
      isInUse: this.calls > 0,
      isNotifying: this.notices.isBusy,
    };
  }

  #perform(command: Command, report?: Report): void {
    const { context, replica, lease, events, callerContext, onChange, roles } = this;
    switch (command) {
      case "startRoles":
        this.roles = new RoleRunner(
          { context, replica, lease, events, callerContext, onChange },
          this.clients.backlog,
        );
        return;
      case "cancelRoles":
        return replica.draft.ending && roles?.cancel(replica.draft.ending);
      case "concludeRoles":
        return void roles?.conclude();
      case "stopRoles":
        this.roles = undefined;
        return roles?.stop();
      case "reportStall":
        return this.#reportStall(replica.draft, roles?.thrown);
      case "notify":
        return this.notices.update(nowOf(context.time));
      case "commit":
        return replica.commit();
      case "release":
        return this.#release();
      case "leave":
        return void this.#leave(report !== undefined && maySuspend(replica.draft, report, context));
    }
  }

  /**
   * Releases this process's lease on the session in the draft manifest, so that any process may run
   * the roles next.
   */
  #release(): void {
    const { context, replica } = this;
    const { version, draft } = replica;
    replica.update((latest) => {
      const manifest = withLeaseReleased(latest, draft, context);
      // After a write conflict, mark the roles as due, since the other write may have brought them
      // input.
      return replica.version === version
        ? manifest
        : withRolesWoken(manifest, context.time.epoch());
    });
  }

  /** Makes the last write, and then caches the session with its roles suspended, or drops it. */
  async #leave(suspendsRoles: boolean): Promise<void> {
    const { replica } = this;
    this.residency = "leaving";
    if (suspendsRoles) this.#suspend();
    else this.roles?.stop();
    this.clients.handOver();
    replica.commit();
    if (await replica.flushed()) this.clients.update();
    if (this.#suspendedRoles !== undefined) return this.#cache();
    this.drop();
    const hasAnswer = !isBlocked(replica.manifest) && pendingAnswers(replica.manifest).length > 0;
    // An answer is still pending although this process held the lease, so its writer may be
    // counting on this process to deliver it.
    if (hasAnswer && this.lease.claim === "stored") this.#options.onOvertaken();
  }

  #suspend(): void {
    this.#suspendedRoles = this.roles;
    this.roles = undefined;
    this.lease.suspend();
  }

  #stopSuspended(): void {
    this.#suspendedRoles?.stop();
    this.#suspendedRoles = undefined;
  }

  #cache(): void {
    this.residency = "cached";
    this.lease.claim = "none";
    this.#unload(this.#options.onCached);
  }

  /**
   * Drops this cached copy of the session if its suspended roles have been stopped, or if it has an
   * unwritten change. A cached copy never writes.
   */
  #checkCached(): void {
    this.#step = "none";
    if (this.#suspendedRoles === undefined || this.replica.status === "dirty") this.drop();
    this.#stepTaken.notify();
  }

  /**
   * Hands the session's timer over to the store, which wakes the session when it is due, and then
   * calls `onUnloaded`.
   */
  #unload(onUnloaded: () => void): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#options.record.unload(dueTime(this.replica.manifest, this.context));
    onUnloaded();
    this.#stepTaken.notify();
  }

  #wakeAt(at: number, now: number): void {
    if (at <= now) return this.onChange();
    // Keep an existing earlier timer. At worst it runs the state machine once more than needed.
    if (at >= (this.#timer?.at ?? Infinity)) return;
    this.#timer?.cancel();
    const fire = (): void => {
      this.#timer = undefined;
      this.onChange();
    };
    this.#timer = { at, cancel: this.context.time.at(at, fire) };
  }

  /**
   * Handles a successful write. It sends the stored events to the clients, and reports the crash
   * loop or failed steps that this write is the first to record.
   */
  #onWritten(manifest: Manifest, before: Manifest | undefined): void {
    this.followLease(manifest, "stored");
    this.#options.onWritten(this.replica.version, manifest);
    if (this.residency === "resident") this.clients.update();
    if (isNewCrashLoop(manifest, before)) this.#reportStall(manifest);
    for (const failure of newFailures(manifest, before))
      this.#reportStall(manifest, this.roles?.thrownAt.get(failure.step), failure);
  }

  /** Handles a read from the store, and drops this copy if another process has taken its lease. */
  #onRead(manifest: Manifest, hasNews: boolean): void {
    const { context } = this;
    if (hasNews) {
      this.newsCount += 1;
      this.#stopSuspended();
    }
    if (this.lease.claim !== "stored" || isHolder(manifest, context)) return;
    if (this.residency !== "leaving" && this.roles?.isActing === true)
      context.reporter.error(
        new ProtocolError({
          code: "InvalidState",
          reason: "LockLost",
          what: `another process took session ${manifest.session ?? context.id} over while a side effect ran here, and may repeat it`,
          todo: "Raise lease above this process's longest pause, and use the action's idempotencyKey",
        }),
      );
    this.drop();
  }

  /**
   * Tells `onError` that the session is stalled or blocked: it cannot continue until a later
   * attempt or `service.retry` succeeds.
   */
  #reportStall(
    manifest: Manifest,
    cause?: unknown,
    stall: Stall | undefined = manifest.stall,
  ): void {
    const { id, served, reporter } = this.context;
    if (stall === undefined) return;
    const { step, attempts } = stall;
    const name = JSON.stringify(manifest.start?.id ?? id);
    const error = stalledError({
      protocol: served.name,
      session: step === undefined ? (manifest.session ?? id) : name,
      step,
      attempts,
      why: stall.cause,
      todo:
        step === undefined
          ? `Correct the cause. It is tried again by itself, or at once with service.retry(${name}), and service.cancel ends it`
          : `Correct the cause and call service.retry(${name}), or end the session with service.cancel(${name}), ${EFFECT_OF_CANCEL}`,
      cause,
    });
    reporter.error(error, clientOf(this.context, manifest, this.events.ledger));
  }

  /** Returns the refusal to send clients if the manifest has an ending. */
  #refusal({ ending }: Manifest): Refusal | undefined {
    return ending && { ...ended(ending, this.hasActed), hasFailed: this.#cannotComplete() };
  }

  /**
   * Returns true if the server's roles certainly have not completed and never will, so that clients
   * can be told that the session has failed.
   */
  #cannotComplete(): boolean {
    const { draft } = this.replica;
    const { serverRoles, saved, isSaved, isDone, lease } = draft;
    if (serverRoles.length === 0 || saved !== undefined || isSaved === true) return false;
    // Without `save`, a role in another process does not check for an ending before it completes,
    // so it may still complete.
    const runsInOtherProcess = !isDone && lease !== undefined && !isHolder(draft, this.context);
    if (runsInOtherProcess && this.context.settings.save === undefined) return false;
    // The lead is the party `"server"`, whose completion completes the session.
    return !this.events.hasLeadCompleted;
  }
}
