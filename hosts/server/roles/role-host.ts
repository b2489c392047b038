/** Decides when this process runs a session's role, and records in the head what the role waits for. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { stalledError } from "../../../runtime/session/host/stall.ts";
import { withSealingSecret } from "../../../runtime/session/parties/sealing.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { isLocal } from "../../../runtime/task.ts";
import type { Attempt, WakeCondition } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { secondAfter } from "../../wire/seconds.ts";
import type { LinkBacklog } from "../../wire/link-backlog.ts";
import { castOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import {
  afterFailure,
  attempted,
  isExpendable,
  isStalled,
  reportedOnly,
  withoutStall,
  withStall,
} from "../state/stall.ts";
import type { SessionContext } from "../options/context.ts";
import { isAway, isWorkflow, NEVER, ownParties, withEnding } from "../state/head.ts";
import type { Departure, Ending, Head, Stall, Wait } from "../state/head.ts";
import { pendingAnswers, withClosedInbox } from "../state/inbox.ts";
import { storedError, withOutcome, withPromptNamed } from "../state/outcome.ts";
import { memberKey } from "../store/server-keys.ts";
import type { SessionLease } from "../replica/session-lease.ts";
import { ResumeFailure } from "./resume-failure.ts";
import { clientOf } from "../views.ts";
import { ServerParties } from "./server-parties.ts";
import { hasAborted } from "../replica/session-ledger.ts";
import type { SessionLedger } from "../replica/session-ledger.ts";
import { SessionPrompts } from "./prompts.ts";
import type { SessionReplica } from "../replica/session-replica.ts";

export interface RoleHostOptions {
  readonly id: string;
  readonly context: SessionContext;
  readonly log: SessionReplica;
  readonly lease: SessionLease;
  readonly backlog: LinkBacklog;
  readonly events: SessionLedger;
  readonly onChange: () => void;
}

/** The name of the server's sealing key among a session's secrets. */
export const SEALING_SECRET = "sealing";
/** An `undo` or `onOrphan` that threw is called again after the session's age, within these bounds. */
const [MIN_RETRY_SECONDS, MAX_RETRY_SECONDS] = [60, 24 * 60 * 60];

export class RoleHost {
  readonly #options: RoleHostOptions;
  readonly #released = new Notifier();
  #role: ServerParties | undefined;
  #prompts: SessionPrompts | undefined;
  /** The deadlines at which a role has waited for an answer. */
  readonly #held = new Set<number>();
  #playing: Promise<void> | undefined;
  #stage: "absent" | "playing" | "played" | "concluding" = "absent";
  #retryAt = 0;
  #isCancelled = false;
  #isPaused = false;
  #isWaiting = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: RoleHostOptions) {
    this.#options = options;
  }

  get role(): ServerParties | undefined {
    return this.#role;
  }

  /** Whether the role is reading the ledger. */
  get isPlaying(): boolean {
    return this.#stage === "playing";
  }

  /** Whether a stored session's `save` has begun, here or before a restart, and has not ended here. */
  get isSaving(): boolean {
    const { context, log } = this.#options;
    const hasBegun = context.opening !== undefined && log.draft.saved !== undefined;
    return hasBegun && this.#role?.lead.isSaveOver !== true;
  }

  /** Whether stopping now would cut off a side effect or a callback. */
  get isActing(): boolean {
    return this.#stage === "concluding" || this.#role?.isActing === true;
  }

  get waits(): readonly Wait[] {
    const conditions = this.#conditions().filter((each) => !isLocal(each));
    return conditions.map(({ step, from, epoch }) => ({
      step,
      from,
      deadline: Math.min(epoch, NEVER),
    }));
  }

  /** The actions that run or wait for their next attempt. Nothing unless the role is in this process. */
  get running(): readonly Attempt[] | undefined {
    if (this.#role?.lead.isSaving === true) return [{ step: "save", attempt: 1 }];
    return this.#role?.pauses.flatMap(({ attempts = [] }) => attempts);
  }

  /** When the role next needs a process: 0 while it works, and nothing if only a message can wake it. */
  get wake(): number | undefined {
    const { log, context } = this.#options;
    const { wake, stall } = log.draft;
    if (this.#stage === "absent") return stall?.retryAt ?? wake;
    if (this.isActing) return 0;
    const isRetried = context.opening !== undefined && !log.secrets.isEmpty;
    if (this.#stage === "played") return isRetried ? this.#retryAt : undefined;
    return this.nextStepTime;
  }

  /** As `wake`, for roles that are playing, and without their `undo` functions and callbacks. */
  get nextStepTime(): number | undefined {
    const { log, context } = this.#options;
    if (log.draft.ending !== undefined || this.#pendingDepartures().length > 0) return 0;
    if (!this.#isResting() || this.#prompts?.isBehind === true) return 0;
    const first = Math.min(...this.#conditions().map(({ epoch }) => epoch + 1));
    if (first >= NEVER) return undefined;
    return first > nowOf(context.time) ? first : 0;
  }

  /** Call while the lease is valid. */
  advance(isReportDue: boolean): void {
    const { log, context } = this.#options;
    const hasPlayed = this.#stage === "played" || this.#stage === "concluding";
    if (context.opening !== undefined && hasPlayed) this.#stallIfOwing();
    const head = log.draft;
    if (head.isOpened !== true) return void (isReportDue && this.#finish());
    const isNeeded = (this.wake ?? Infinity) <= nowOf(context.time);
    if (isNeeded && isStalled(head)) log.update(attempted);
    if (isStalled(head) || isStalled(log.head)) return;
    const isRetry = this.#stage === "played" && isNeeded && !this.isActing;
    if (isRetry || (this.#stage === "absent" && (isNeeded || isReportDue))) this.#start(head);
    // Waking the role causes another call, so it is woken only if it was held up, and is free.
    if (this.#isWaiting && !this.#isHeldUp()) {
      this.#isWaiting = false;
      this.#released.notify();
    }
    if (this.#role === undefined) return;
    if (this.isPlaying && this.#role.pauses.length > 0) this.#updatePrompts();
    // An answer that a member gave before it left still counts.
    for (const departure of this.#pendingDepartures())
      if (!pendingAnswers(log.draft).some(({ party }) => party === departure.party))
        this.#role.leave(departure);
    if (head.ending !== undefined && !this.#isCancelled) this.#obey(this.#role, head.ending);
    if (isReportDue && this.#stage !== "concluding" && log.draft.reportedAt === undefined)
      void this.#conclude(this.#role);
  }

  /** The keys and secrets of one of the server's parties. */
  deviceOf(id: string): Device {
    const [{ key }, { secrets }] = [this.#options.context, this.#options.log];
    const own =
      id === SERVER
        ? { signing: key.signing, erasable: secrets.erasable }
        : { signing: memberKey(key, id), erasable: secrets.of(id) };
    return withSealingSecret({ id, random, ...own }, secrets.load(SEALING_SECRET) ?? random(32));
  }

  /** Those of which the ledger has no record yet. */
  #pendingDepartures(): readonly Departure[] {
    const { departures = [] } = this.#options.log.draft;
    return departures.filter((each) => this.#role?.isRunning(each) === true);
  }

  /** Whether every role waits for a message, a time or an answer. */
  #isResting(): boolean {
    const pauses = this.#role?.pauses ?? [];
    if (pauses.length === 0 || pauses.some(({ wake, calls = [] }) => !wake || calls.length > 0))
      return false;
    return this.#conditions().every((each) => !isLocal(each) || each.isExternal === true);
  }

  #isSending(): boolean {
    return this.#role?.pauses.some(({ wake, calls = [] }) => !wake && calls.length === 0) === true;
  }

  #updatePrompts(): void {
    const { log } = this.#options;
    this.#prompts?.update(
      () => this.#isResting(),
      () => this.#isSending(),
    );
    // The result does not wait for members whom the lead has done without.
    const isOpen = log.draft.result !== undefined && log.draft.isCompleted !== true;
    if (isOpen && this.#isResting() && this.#role?.lead.end === "completed")
      log.update((head) => withOutcome(head, "completed"));
    if ([...this.#held].every((deadline) => this.#prompts?.holds(deadline) === true)) return;
    this.#held.clear();
    this.#released.notify();
  }

  /** A session that has ended is stalled while its `undo` or `onOrphan` fails. Its receipt does not wait for that. */
  #stallIfOwing(): void {
    const { log, context } = this.#options;
    const { reportedAt, lastTry, stall } = log.draft;
    const cause = log.secrets.isEmpty ? undefined : this.#role?.unhandled;
    if (cause === undefined) return void (this.isActing || log.update(withoutStall));
    // Slow attempts can take half an hour.
    if (stall === undefined) log.update((head) => ({ ...head, stall: { cause, attempts: 0 } }));
    if (this.isActing || reportedAt === undefined) return;
    this.#leaveRole();
    const attempts = (stall?.attempts ?? 0) + 1;
    log.update(withStall({ cause, attempts, retryAt: this.#nextAttempt() }));
    if (lastTry === "undo") log.update(reportedOnly(context.time.epoch()));
  }

  #nextAttempt(): number {
    const { log, context } = this.#options;
    const now = context.time.epoch();
    const age = now - (log.head.overAt ?? now);
    return now + Math.min(Math.max(age, MIN_RETRY_SECONDS), MAX_RETRY_SECONDS);
  }

  #leaveRole(): void {
    this.#prompts?.stop();
    this.#role?.pause();
    this.#role = undefined;
    this.#stage = "absent";
  }

  reportStall(stall: Stall | undefined, cause?: unknown): void {
    const { id, context, log, events } = this.#options;
    if (stall === undefined) return;
    const error = stalledError({
      protocol: context.served.name,
      session: log.draft.session ?? id,
      attempts: stall.attempts,
      why: stall.cause,
      todo: `Correct the cause. It is tried again by itself, or at once with service.retry(${JSON.stringify(log.draft.start?.id ?? id)}), and service.cancel ends it`,
      cause,
    });
    context.reporter.error(error, clientOf(context, log.draft, events.ledger));
  }

  /** Stops the role without a record. */
  pause(): void {
    this.#isPaused = true;
    this.#prompts?.stop();
    this.#cancelTimer?.();
    this.#role?.pause();
  }

  /** Whether the role lacks the lease, or the events behind an abort that waits for `save`. */
  #isHeldUp(): boolean {
    const [{ lease, events }, role] = [this.#options, this.#role?.lead];
    const hasSaveBegun = role?.isSaving === true || role?.isSaveOver === true;
    if (lease.isValid && !(hasSaveBegun && events.isBehind)) return false;
    this.#isWaiting = true;
    return true;
  }

  #conditions(): readonly WakeCondition[] {
    return (this.#role?.pauses ?? []).flatMap(({ wake }) => wake?.() ?? []);
  }

  #backlog(): Backlog {
    const { backlog } = this.#options;
    return {
      isUnread: () => backlog.isUnread() || this.#isHeldUp(),
      holds: (deadline) => {
        const isHeld = this.#prompts?.holds(deadline) === true;
        if (isHeld) this.#held.add(deadline);
        // A veto that was stored in time counts, however late its member runs. Its record wakes the wait.
        return isHeld || this.#pendingDepartures().some(({ at }) => at <= deadline);
      },
      watch: (wake) => {
        const stops = [backlog.watch(wake), this.#released.watch(wake)];
        return () => stops.forEach((stop) => stop());
      },
    };
  }

  #start(head: Head): void {
    const { context, log, lease, events, onChange } = this.#options;
    const [{ opening }, ledger] = [context, events.forRole()];
    const members = ownParties(head).flatMap(({ id }) => (id === SERVER ? [] : this.deviceOf(id)));
    const role = new ServerParties(
      {
        context,
        device: this.deviceOf(SERVER),
        ledger,
        time: lease.time,
        backlog: this.#backlog(),
        client: clientOf(context, head, ledger),
        isResumed: head.wasJoined === true,
        isWoken:
          head.wasJoined === true ||
          (opening !== undefined &&
            (head.start !== undefined ||
              (head.room !== undefined &&
                head.seats.some((seat) => isAway(seat, context.time.epoch()))))),
        mayHaveSaved: head.saved !== undefined,
        isSaved: head.isSaved === true,
        stored: opening === undefined ? undefined : () => this.#stored(),
        onJoin: () =>
          log.update((now) => (now.wasJoined === true ? now : { ...now, wasJoined: true })),
        isBare: head.lastTry === "report",
        distrustsCutOff: head.lastTry !== undefined && head.crashes !== undefined,
        mayStall: () => opening !== undefined && !isExpendable(log.draft),
        onRun: () => head.isDone || log.update(withoutStall),
        isOffline: (id) =>
          log.draft.seats.some(
            (seat) =>
              seat.id === id && (seat.ending !== undefined || isAway(seat, context.time.epoch())),
          ),
        beginSave: () => this.#beginSave(),
        onResult: (result) => this.#keep(result),
        onFailure: (failure) => {
          const error = withPromptNamed(failure, log.draft);
          log.update((now) => ({ ...now, error: storedError(error) }));
          return error;
        },
        onChange,
      },
      members,
    );
    this.#prompts = new SessionPrompts({ context, log, live: () => role.prompts, onChange });
    [this.#role, this.#stage] = [role, "playing"];
    this.#isCancelled = false;
    this.#playing = this.#play(role, head);
  }

  /** A result that follows from sealed steps would outlast their keys, so only a workflow keeps one. */
  #keep(value: unknown): void {
    const { log, context } = this.#options;
    const scripts = Object.values(context.protocol?.scripts ?? {});
    const isKept = isWorkflow(log.draft) || !isSealed(scripts);
    const result = isKept && snapshotOf(value);
    if (typeof result === "string") log.update((head) => ({ ...head, result }));
  }

  async #play(role: ServerParties, head: Head): Promise<void> {
    const { context, log, events, onChange } = this.#options;
    const { protocol = context.served, opening } = context;
    const participants = castOf(protocol, [...ownParties(head), ...head.seats]);
    const ending = await (head.isDone ? role.finishUndo() : role.play(participants, head.digest));
    if (ending instanceof ResumeFailure) return this.#stall(role, head, ending);
    if (opening !== undefined) await role.tidy();
    if (this.#isPaused) return;
    if (!head.isDone) log.update(withoutStall);
    void log.secrets.erasable.erase(SEALING_SECRET);
    this.#retryAt = this.#nextAttempt();
    const isAborted = hasAborted(events.ledger, head.session ?? "");
    if (this.#stage === "playing") this.#stage = "played";
    if (ending !== undefined) log.update(withEnding(ending));
    // The only call of `save` has failed, so later reports can be trusted too.
    if (ending !== undefined && head.saved === undefined)
      log.update((now) => ({ ...now, saved: undefined, hasActed: role.hasActed || now.hasActed }));
    const { end } = role.lead;
    log.update((now) => {
      if (now.isDone) return now;
      const done = { ...now, isDone: true, isAborted: isAborted || now.isAborted };
      return withClosedInbox(withOutcome(done, end));
    });
    events.closeIfOver();
    onChange();
  }

  /** @param head as of the role's start */
  async #stall(role: ServerParties, head: Head, { message, cause }: ResumeFailure): Promise<void> {
    const { context, log, onChange } = this.#options;
    await role.conclude(undefined);
    if (this.#isPaused) return;
    this.#leaveRole();
    const stall = afterFailure(head, message, context.time.epoch());
    log.update((now) => withStall(stall)({ ...now, waits: head.waits }));
    this.reportStall(stall, cause);
    onChange();
  }

  #obey(role: ServerParties, { reason, why }: Ending): void {
    const { time, seconds } = this.#options.context;
    if (this.isSaving) return;
    this.#isCancelled = true;
    // A session whose result is about to be stored should count as completed.
    if (role.lead.isSaving)
      this.#cancelTimer = time.at(secondAfter(time, seconds.close), () =>
        role.abandon(`${why}, and save has not returned`),
      );
    else role.cancel({ reason, why });
  }

  async #conclude(role: ServerParties): Promise<void> {
    const { log, context, events, onChange } = this.#options;
    this.#stage = "concluding";
    await this.#playing;
    if (this.#role !== role) return;
    const hasCallback = context.opening !== undefined && context.settings.onReceipt !== undefined;
    // The receipt must not show an end that a crash could still undo.
    if (this.#isPaused || (hasCallback && !(await log.flushed()))) return;
    const { wasJoined, serverRoles } = log.draft;
    await role.conclude(serverRoles.length === 0 || wasJoined === true ? events.ledger : undefined);
    this.#cancelTimer?.();
    this.#stage = "played";
    this.#finish();
    onChange();
  }

  #finish(): void {
    const { log, context } = this.#options;
    const now = context.time.epoch();
    void log.secrets.erasable.erase(SEALING_SECRET);
    log.update((head) => withClosedInbox({ ...head, reportedAt: now, overAt: head.overAt ?? now }));
  }

  /** Records that `save` begins, unless the session has an ending. */
  async #beginSave(): Promise<Ending | undefined> {
    const { log, events, context } = this.#options;
    const saved = events.counts;
    log.update((head) => ((head.ending ?? head.saved) === undefined ? { ...head, saved } : head));
    if (context.opening !== undefined) await this.#stored();
    return log.head.saved === undefined ? log.draft.ending : undefined;
  }

  async #stored(): Promise<void> {
    const { log, lease } = this.#options;
    do {
      if (!lease.isValid) log.touch();
      if (!(await log.flushed()))
        throw new ProtocolError({
          code: "Aborted",
          reason: "Paused",
          what: "this process has stopped running the session",
          todo: "Another process continues it",
        });
    } while (!lease.isValid);
  }
}
