/**
 * A session while it is in this process's memory. After every change, `#review` does what the head then asks for. A
 * stored session can be in several processes: each serves its own connections, and the lease's holder runs the role.
 */
import type { WebSocket } from "ws";
import { ProtocolError } from "../../../dsl/errors.ts";
import { completedStep } from "../../../runtime/event/record.ts";
import { hasStream } from "../../../runtime/monitor/local-types.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { soon } from "../../../runtime/time/wall-clock.ts";
import type { Callbacks } from "../../../runtime/wait/callbacks.ts";
import { ended } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { SERVER } from "../../wire/roles.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { entered, gathered, gatheringTime, reclaimed } from "../state/gathering.ts";
import type { Entrant } from "../state/gathering.ts";
import {
  givenUp,
  isNewCulprit,
  isStalled,
  needsVersion,
  retriedBy,
  takenOver,
} from "../state/stall.ts";
import type { Revision, SessionRow } from "../store/session-row.ts";
import type { SessionContext } from "../options/context.ts";
import {
  HOLDER_SECONDS,
  hasLeft,
  isGathering,
  isOpen,
  isWorkflow,
  withEnding,
  withSeat,
} from "../state/head.ts";
import type { Change, Ending, Head, Seat } from "../state/head.ts";
import {
  failedReport,
  noticeTime,
  pendingAnswers,
  takesAnswers,
  withReportsDue,
} from "../state/inbox.ts";
import { InboxNotices } from "./inbox-notices.ts";
import { SessionLease } from "../replica/session-lease.ts";
import { RoleHost, SEALING_SECRET } from "../roles/role-host.ts";
import { SessionClients } from "./session-clients.ts";
import { SessionLedger, needingRole } from "../replica/session-ledger.ts";
import { SessionReplica } from "../replica/session-replica.ts";
import { desertedTime, lapseTime, neededTime, reportTime } from "./times.ts";

export interface ServerSessionOptions {
  readonly id: string;
  readonly context: SessionContext;
  readonly stored: SessionRow | undefined;
  /** As `ReplicaOptions.onWritten`. */
  readonly onWritten: (head: Head, before: Head | undefined) => void;
  readonly onStoreError: (error: unknown) => void;
  /** The session has left this process's memory. `due` says when it needs a process again. */
  readonly onGone: (due: number) => void;
  /** Called after that, if an answer was stored while this process gave the lease up. */
  readonly onOvertaken: () => void;
}

/** How long a call waits for the roles to reach their next prompts. */
const REST_SECONDS = 2;
const SILENT: Ending = { reason: "Disconnected", why: "the client was silent for too long" };
const DESERTED: Ending = {
  reason: "Disconnected",
  why: "a client of its stream was offline for too long",
};
const ABANDONED: Ending = { reason: "Disconnected", why: "every client has left its stream" };

export class ServerSession {
  readonly id: string;
  readonly context: SessionContext;
  /** Resolves when the session has left memory. */
  readonly gone: Promise<void>;
  readonly #log: SessionReplica;
  readonly #lease: SessionLease;
  readonly #ledger: SessionLedger;
  readonly #clients: SessionClients;
  readonly #host: RoleHost;
  readonly #notices: InboxNotices;
  readonly #reviews = new Notifier();
  readonly #onGone: () => void;
  readonly #onOvertaken: () => void;
  #state: "resident" | "closing" | "leaving" | "gone" = "resident";
  /** Calls in progress, which keep the session in memory. */
  #users = 0;
  #isReviewDue = false;
  #timer: { readonly at: number; readonly cancel: () => void } | undefined;

  /** @param first the head of a new session, or what the store has */
  constructor(first: Head | Revision, options: ServerSessionOptions) {
    const { id, context, stored } = options;
    const onChange = (): void => this.#schedule();
    const onEnd = (seat: string, ending: Ending): void => this.#endSeat(seat, ending);
    const onRoleChange = (): void => void (this.#followsRoles && onChange());
    let resolve = (): void => undefined;
    [this.id, this.context, this.gone] = [id, context, new Promise((done) => (resolve = done))];
    this.#onGone = () => (options.onGone(this.#dueOf(this.head)), resolve());
    this.#onOvertaken = options.onOvertaken;
    const lease = (this.#lease = new SessionLease(context, onChange));
    const log = (this.#log = new SessionReplica(first, {
      stored,
      time: context.time,
      retention: context.seconds.retention,
      hasStreams: Object.values(context.protocol?.scripts ?? {}).some(hasStream),
      stamp: (head) => this.#stamp(head),
      expectsMore: () => this.#isReviewDue && isWorkflow(this.#log.draft),
      dueOf: (head) => this.#dueOf(head),
      onWritten: (head, before) => (
        lease.written(head),
        options.onWritten(head, before),
        isNewCulprit(head, before) && this.#host.reportStall(head.stall),
        onChange()
      ),
      onRead: (head) => (lease.wasHeld && !lease.isOwn(head) ? this.#lose() : onChange()),
      onGone: () => this.drop(),
      onError: options.onStoreError,
    }));
    const isRead = (): boolean => this.#host.isPlaying;
    // A client that this process waits for may be back, elsewhere.
    const onForwarded = (): void => this.#clients.backlog.clear();
    const isSaving = (): boolean => this.#host.isSaving;
    this.#ledger = new SessionLedger({ context, log, lease, isRead, isSaving, onForwarded, onEnd });
    this.#clients = new SessionClients({
      context,
      log,
      refusal: (ending) => this.refusal ?? (ending && ended(ending, this.#hasActed())),
      onFrame: (seat, frame) => (onChange(), this.#ledger.receive(seat, frame)),
      onEnd,
      onChange,
    });
    const [{ backlog }, events] = [this.#clients, this.#ledger];
    backlog.watch(onRoleChange);
    this.#host = new RoleHost({ id, context, log, lease, backlog, events, onChange: onRoleChange });
    this.#notices = new InboxNotices({ id, context, log, ledger: () => events.ledger, onChange });
  }

  get head(): Head {
    return this.#log.head;
  }

  /** Whether it still takes calls. */
  get isResident(): boolean {
    return this.#state === "resident" || this.#state === "closing";
  }

  /** What is stored, without the secrets. */
  get revision(): Revision {
    const { version, head, events } = this.#log;
    return { version, head, events, secrets: [] };
  }

  get waits(): Head["waits"] {
    return this.#host.waits;
  }

  get running(): Head["running"] {
    return this.#host.running;
  }

  get callbacks(): readonly Callbacks[] {
    return [this.#notices, ...(this.#host.role?.settlements ?? [])].map(
      ({ callbacks }) => callbacks,
    );
  }

  /** Whether the head records what the roles do. */
  get #followsRoles(): boolean {
    if (this.context.opening !== undefined || isWorkflow(this.#log.draft)) return true;
    return (this.#host.role?.prompts.length ?? 0) > 0;
  }

  get #isActing(): boolean {
    return this.#host.isActing || this.#notices.isBusy;
  }

  /** What a client that returns after the end is told. */
  get refusal(): Refusal | undefined {
    const { ending } = this.head;
    return ending && { ...ended(ending, this.#hasActed()), hasFailed: this.#hasFailed() };
  }

  /**
   * Runs the work once the session is up to date. Returns nothing if it leaves memory first.
   *
   * @param isFresh whether it was just made or read
   */
  async use<Result>(
    work: () => Result | Promise<Result>,
    isFresh: boolean,
  ): Promise<Result | undefined> {
    this.#users += 1;
    try {
      const isCurrent = isFresh || (await this.#log.refresh());
      return isCurrent && this.isResident ? await work() : undefined;
    } finally {
      this.#users -= 1;
      this.#schedule();
    }
  }

  /** Stores a new session. Returns false if another has its id or its room. */
  async create(sealingSecret: Uint8Array | undefined): Promise<boolean> {
    const log = this.#log;
    if (sealingSecret !== undefined) void log.secrets.erasable.save(SEALING_SECRET, sealingSecret);
    log.update((head) =>
      head.room === undefined ? this.#lease.taken(head) : this.#gathered(head),
    );
    log.touch();
    return log.flushed();
  }

  /** As `create`, for `service.start`. Without clients, the roles begin at once. */
  async start(sealingSecret: Uint8Array | undefined): Promise<boolean> {
    const { start, room } = this.head;
    this.#log.speculate();
    try {
      if (start && room === undefined)
        this.#ledger.announce(this.#host.deviceOf(SERVER), start.params);
    } catch (error) {
      this.drop();
      throw error;
    }
    void this.create(sealingSecret);
    this.#lease.assume(this.#log.draft);
    return this.#settled();
  }

  /**
   * Stores a change that may add an answer. If no process has the session, its roles run first, so that one write holds the
   * answer and all that follows from it. Resolves with false if the session has left memory before that write.
   */
  answer(change: Change): Promise<boolean> {
    const [log, lease] = [this.#log, this.#lease];
    log.update((before) => {
      const head = change(before);
      return head !== before && pendingAnswers(head).length > 0 ? this.#needing(head) : head;
    });
    const isFree = (log.draft.lease ?? log.draft.stall) === undefined && !lease.isOwn(log.draft);
    if (isFree && log.isCollecting && this.#state === "resident" && !this.#clients.isConnected) {
      log.update((head) => this.#claimed(head));
      lease.assume(log.draft);
      if (lease.isAssumed) log.speculate();
    }
    return this.#settled();
  }

  /** Waits a moment for the roles to reach their next prompts, waits or actions, here or in another process. */
  async rested(): Promise<void> {
    const { time } = this.context;
    const isMoving = (): boolean => {
      const [{ head, isClean }, isHere] = [this.#log, this.#host.isPlaying];
      if (!takesAnswers(head) || isStalled(head)) return false;
      if (this.#isReviewDue || !isClean || pendingAnswers(head).length > 0) return true;
      const attempts = this.running ?? head.running ?? [];
      const isDue = isHere
        ? this.#ledger.isBehind || this.#host.nextStepTime === 0
        : head.wake === 0;
      return isDue && attempts.length === 0;
    };
    await waitUntil(() => this.#state === "gone" || !isMoving(), {
      watch: this.#reviews.watch,
      deadline: { time, epoch: secondAfter(time, REST_SECONDS) },
    });
  }

  /** The page that follows a form then finds the next prompt. */
  async #settled(): Promise<boolean> {
    const isStored = await this.#log.flushed();
    if (isStored && this.#lease.isOwn(this.head)) await this.rested();
    return isStored;
  }

  /** Seats a client in the room. Returns nothing if the session has left memory. */
  async enter(entrant: Entrant): Promise<Refusal | "seated" | undefined> {
    let outcome: Refusal | "seated" = "seated";
    this.#log.update((given) => {
      // The room may have been due while no process could attend to it.
      const head = this.#gathered(given);
      const next = entered(head, entrant, this.context.time.epoch());
      outcome = "code" in next ? next : "seated";
      return "code" in next ? head : this.#gathered(next);
    });
    return (await this.#log.flushed()) ? outcome : undefined;
  }

  /** Returns a borrowed seat to its client. Resolves with whether that has it, or with nothing if the session has left memory. */
  async reclaim(token: string): Promise<boolean | undefined> {
    this.#log.update((head) => reclaimed(head, token));
    if (!(await this.#log.flushed())) return undefined;
    return this.head.seats.some((seat) => seat.token === token);
  }

  /** Records the hash of a seat's latest credential, which may work only once. Returns false if the session has left memory. */
  async keepCredential(seat: Seat, credential: string): Promise<boolean> {
    if (seat.credential === credential) return true;
    this.#log.update(withSeat(seat.id, { credential }));
    return this.#log.flushed();
  }

  attach(socket: WebSocket, token: string, have: number, isResumed: boolean): void {
    if (this.isResident || this.context.opening === undefined)
      this.#clients.attach(socket, token, have, isResumed);
    else socket.close();
    // A deployment may have removed the cause.
    this.#log.update(retriedBy(this.head.stall?.earliest ?? Infinity));
  }

  /** Another process may have written this version. */
  hear(version = Infinity): void {
    if (version > this.#log.version) void this.#log.refresh();
  }

  /** Resolves when the changes so far are stored, or the session has left memory. */
  async flushed(): Promise<void> {
    await this.#log.flushed();
  }

  /** Resolves when it is stored and up to date, or has left memory. */
  async refreshed(): Promise<void> {
    await this.#log.refresh();
  }

  /** Does what is due, and resolves when that has begun. */
  async attend(): Promise<void> {
    this.#review();
    await this.#log.flushed();
  }

  /** Resolves with whether the session was stalled, or open while `save` was not running; with nothing if it has left memory. */
  async cancel(why: string): Promise<boolean | undefined> {
    const { protocol, time } = this.context;
    let isCancelled = false;
    this.#log.update((given) => {
      const isStuck = given.stall !== undefined || (protocol === undefined && needsVersion(given));
      const isSaving = given.saved !== undefined && !given.isDone;
      isCancelled = isStuck
        ? !isSaving || isStalled(given) || protocol === undefined
        : isOpen(given) && !isSaving;
      if (!isCancelled) return given;
      const head = isStuck && given.isOpened === true ? givenUp(given, time.epoch()) : given;
      return isOpen(head) ? this.#needing(withEnding({ reason: "Cancelled", why })(head)) : head;
    });
    return (await this.#log.flushed()) ? isCancelled : undefined;
  }

  /** Resolves with whether one of these members has left, now or earlier; with nothing if the session has left memory. */
  async cancelMembers(parties: readonly string[], why: string): Promise<boolean | undefined> {
    const at = this.context.time.epoch();
    const isOut = (head: Head): boolean => parties.some((party) => hasLeft(head, party));
    const added = parties.flatMap((party) =>
      this.#ledger.hasEnded(party) ? [] : { party, why, at },
    );
    this.#log.update((head) => {
      if (isOut(head) || added.length === 0 || !takesAnswers(head)) return head;
      return this.#needing({ ...head, departures: [...(head.departures ?? []), ...added] });
    });
    if (!(await this.#log.flushed())) return undefined;
    await this.rested();
    return isOut(this.head);
  }

  /** Resolves with whether the session was stalled, or with nothing if it has left memory. */
  async retry(): Promise<boolean | undefined> {
    const wasStalled = (this.#log.draft.stall ?? failedReport(this.#log.draft)) !== undefined;
    this.#log.update(withReportsDue);
    this.#log.update(retriedBy(this.context.time.epoch() - HOLDER_SECONDS));
    this.#review();
    return (await this.#log.flushed()) ? wasStalled : undefined;
  }

  receipt(): Receipt | undefined {
    const { isOpened, session } = this.head;
    if (isOpened !== true || session === undefined) return undefined;
    return makeReceipt(this.#ledger.ledger, session);
  }

  /**
   * For a shutdown. A stored session is handed over as soon as no side effect runs. Any other ends at once, unless it has
   * had a side effect, of which the client should learn.
   */
  close(): void {
    if (this.context.opening === undefined) {
      if (!this.#hasActed()) this.#end({ reason: "ServerClosing", why: "it is shutting down" });
    } else if (this.#state === "resident") {
      this.#state = "closing";
      this.#host.role?.settlements.forEach((each) => each.hold());
      this.#schedule();
    }
  }

  /** For a shutdown that has reached its deadline. A stored session is then dropped, and its lease lapses. */
  abandon(): void {
    const why = "it shut down before the session had finished";
    if (this.context.opening !== undefined)
      return this.#host.role?.settlements.forEach((each) => each.abandon());
    this.#end({ reason: "OutcomeUnknown", why });
    this.#host.role?.abandon(why);
  }

  /** Leaves memory without another write. */
  drop(): void {
    if (this.#state === "gone") return;
    this.#state = "gone";
    this.#log.close();
    this.#timer?.cancel();
    if (this.context.opening !== undefined) this.#host.pause();
    this.#notices.stop();
    this.#clients.disconnect();
    this.#onGone();
    this.#reviews.notify();
  }

  #lose(): void {
    if (this.isResident && this.#host.isActing)
      this.context.reporter.error(
        new ProtocolError({
          code: "InvalidState",
          reason: "LockLost",
          what: `another process took session ${this.head.session ?? this.id} over while a side effect ran here, and may repeat it`,
          todo: "Raise lease above this process's longest pause, and use the action's idempotencyKey",
        }),
      );
    this.drop();
  }

  #hasActed(): boolean {
    const [{ hasActed, isBusy, saved, isSaved }, { role }] = [this.#log.draft, this.#host];
    if (saved !== undefined || isSaved === true) return true;
    return hasActed === true || (role === undefined ? isBusy === true : role.hasActed);
  }

  /** For a session with an ending: whether the server's roles cannot complete any more. */
  #hasFailed(): boolean {
    const { draft } = this.#log;
    const { serverRoles, session = "", saved, isSaved, isDone, lease } = draft;
    if (serverRoles.length === 0 || saved !== undefined || isSaved === true) return false;
    // Only `save` makes a role in another process look for an ending before it completes.
    const isElsewhere = !isDone && lease !== undefined && !this.#lease.isOwn(draft);
    if (isElsewhere && this.context.settings.save === undefined) return false;
    const own =
      draft.isOpened === true ? this.#ledger.ledger.events({ session, authors: [SERVER] }) : [];
    return !serverRoles.every((role) => own.some(({ step }) => step === completedStep(role)));
  }

  #needing(head: Head): Head {
    return head.isOpened === true ? needingRole(head, this.context.time.epoch()) : head;
  }

  #gathered(head: Head): Head {
    const { protocol, key, time } = this.context;
    return gathered(head, { protocol, serverKey: key.signing.publicKey }, time.epoch());
  }

  #end(ending: Ending): void {
    this.#log.update((head) => (head.ending ? head : this.#needing(withEnding(ending)(head))));
    if (this.context.opening === undefined) this.#review();
  }

  /** A room goes on without the client. */
  #endSeat(id: string, ending: Ending): void {
    const { room, seats, isDone, start, session } = this.#log.draft;
    const isStored = this.context.opening !== undefined;
    const seat = seats.find((each) => each.id === id);
    if (seat === undefined || seat.ending !== undefined) return;
    // Its result can be fetched again.
    if (isStored && isDone && seat.isDone === true && ending.reason === "Disconnected") return;
    if (room === undefined) return this.#end(ending);
    this.#log.update((head) => this.#gathered(withSeat(id, { ending })(head)));
    const outlastsClients = isStored || (start !== undefined && (!isDone || session === undefined));
    if (!outlastsClients && this.#log.head.seats.every((each) => each.ending)) this.#end(ending);
  }

  /** Each write of the holder renews the lease, and says when the role needs a process. */
  #stamp(head: Head): Head {
    const [host, lease] = [this.#host, this.#lease];
    if (this.context.opening === undefined || !lease.isOwn(head)) return head;
    if (host.role === undefined) return lease.taken(head);
    const wake = this.#wake();
    const isWorking = wake === 0 || noticeTime(head) <= nowOf(this.context.time);
    return {
      ...lease.taken(head),
      wake,
      isWorking,
      isBusy: wake === 0 && !head.isDone,
      crashes: isWorking ? head.crashes : undefined,
      waits: host.waits,
      running: host.running,
      hasActed: this.#hasActed(),
    };
  }

  #wake(): number | undefined {
    return this.#ledger.isBehind ? 0 : this.#host.wake;
  }

  #dueOf(head: Head): number {
    if (isGathering(head)) return gatheringTime(head);
    return this.#lease.claimTime(head, neededTime(head, this.context));
  }

  #lapseTime(head: Head): number {
    return lapseTime(head, this.context, this.#clients.heardAt);
  }

  #desertedTime(head: Head): number {
    return desertedTime(head, this.context);
  }

  /** If the head follows the roles, in a turn of its own: by then the role has done what it can, and its waits are real. */
  #schedule(): void {
    if (this.#isReviewDue || !this.isResident) return;
    this.#isReviewDue = true;
    const review = (): void => ((this.#isReviewDue = false), this.#reviewOrDrop());
    if (this.#followsRoles) soon(review);
    else void Promise.resolve().then(review);
  }

  /** A fault in one session must not end the process. */
  #reviewOrDrop(): void {
    try {
      this.#review();
      this.#reviews.notify();
    } catch (error) {
      this.context.reporter.error(error);
      this.drop();
    }
  }

  #review(): void {
    const [log, now] = [this.#log, nowOf(this.context.time)];
    if (!this.isResident || (log.version === 0 && !this.#lease.isAssumed)) return;
    log.update((head) => (this.#lapseTime(head) <= now ? withEnding(SILENT)(head) : head));
    this.#clients.update();
    log.update((head) => {
      const ending = head.seats.every(({ isDone }) => isDone === true) ? ABANDONED : DESERTED;
      return this.#desertedTime(head) <= now ? withEnding(ending)(head) : head;
    });
    if (isGathering(log.draft)) log.update((head) => this.#gathered(head));
    const isWorking = this.#state === "resident" && this.#work(now);
    const { backlog } = this.#clients;
    if (log.head.ending !== undefined && backlog.isUnread()) backlog.clear();
    const isReported = log.head.reportedAt !== undefined && !this.#notices.isBusy;
    if (this.context.opening === undefined && isReported) return this.drop();
    if (this.#mayLeave(isWorking)) return void this.#leave();
    const own = this.#lease.isOwn(log.draft) && !isGathering(log.draft);
    const due = own ? reportTime(log.draft, this.context) : this.#dueOf(log.draft);
    const retry = own && !this.#host.isPlaying ? this.#host.wake : undefined;
    const renewal = isWorking || this.#isActing ? this.#lease.renewalTime : Infinity;
    if (own && renewal <= now && log.isClean) log.touch();
    const times = [
      due,
      retry ?? Infinity,
      renewal,
      noticeTime(log.draft),
      this.#clients.silenceTime,
    ];
    const end = Math.min(this.#lapseTime(log.draft), this.#desertedTime(log.draft));
    this.#setTimer(Math.min(end, ...times.filter((time) => time > now)));
  }

  /** Takes the lease if the session needs it, and lets the role go on. Returns whether there is work to do. */
  #work(now: number): boolean {
    const [log, lease, host] = [this.#log, this.#lease, this.#host];
    if (!lease.isOwn(log.draft) && this.#mayRun(log.draft))
      log.update((head) => this.#claimed(head));
    if (!lease.isOwn(log.head) && !lease.isAssumed) return false;
    this.#ledger.catchUp();
    const isReportDue = reportTime(log.draft, this.context) <= now;
    if (lease.isValid) {
      lease.runDeferred();
      host.advance(isReportDue);
    }
    const isNoticeDue = !isStalled(log.draft) && noticeTime(log.draft) <= now;
    if (lease.isValid && !isStalled(log.draft)) this.#notices.update(now);
    const wake = this.#wake();
    const isWorking = (wake ?? Infinity) <= now || isReportDue || isNoticeDue || lease.isNeeded;
    const isStale = !isWorking && host.role !== undefined && wake !== log.draft.wake;
    if (isStale && this.context.opening !== undefined && log.isClean) log.touch();
    return isWorking;
  }

  #mayRun(head: Head): boolean {
    return this.context.protocol !== undefined || !needsVersion(head);
  }

  #claimed(given: Head): Head {
    const { protocol, hasEffects, time } = this.context;
    // A write that seemed to fail may have taken the lease.
    if (this.#lease.isOwn(given)) return given;
    const head = this.#lease.claim((each) => neededTime(each, this.context))(given);
    if (head === given) return head;
    const mayHaveActed = head.isBusy === true && (protocol === undefined || hasEffects(protocol));
    const hasActed = head.hasActed === true || mayHaveActed;
    return takenOver({ ...head, hasActed, isBusy: false }, time.epoch());
  }

  #mayLeave(isWorking: boolean): boolean {
    if (this.context.opening === undefined || this.#isActing) return false;
    if (this.#state === "closing") return true;
    const isWanted = this.#users > 0 || this.#clients.isConnected || isWorking;
    const isDraining = this.#host.isPlaying && this.#clients.backlog.isUnread();
    const { draft, isClean, isCollecting } = this.#log;
    // The write that holds the roles' work also gives the lease up.
    const isLastWrite = isCollecting && isWorkflow(draft) && this.#host.role !== undefined;
    return !isWanted && !isDraining && (isClean || isLastWrite);
  }

  /** Stores what is left, and gives the lease up. */
  async #leave(): Promise<void> {
    const [log, lease] = [this.#log, this.#lease];
    this.#state = "leaving";
    this.#timer?.cancel();
    const { version, draft } = log;
    const { wake, waits, running, hasActed, crashes } = this.#stamp(draft);
    const release = (head: Head): Head => {
      // What was written meanwhile may be for the role.
      const next = log.version === version || head.isDone || head.isOpened !== true ? wake : 0;
      return {
        ...head,
        lease: undefined,
        wake: next,
        waits,
        running,
        hasActed,
        crashes,
        isBusy: false,
        isWorking: false,
      };
    };
    const isFinished = draft.reportedAt !== undefined && (draft.wake ?? wake) === undefined;
    if (!isFinished) log.update((head) => (lease.isOwn(head) ? release(head) : head));
    this.#host.pause();
    if (await log.flushed()) this.#clients.update();
    this.drop();
    if (lease.wasHeld && !isStalled(log.head) && pendingAnswers(log.head).length > 0)
      this.#onOvertaken();
  }

  #setTimer(at: number): void {
    // An earlier timer only causes another review.
    if (at === Infinity || at >= (this.#timer?.at ?? Infinity)) return;
    this.#timer?.cancel();
    const fire = (): void => {
      this.#timer = undefined;
      if (this.#followsRoles) this.#schedule();
      else this.#reviewOrDrop();
    };
    this.#timer = { at, cancel: this.context.time.at(at, fire) };
  }
}
