/**
 * One run of a session's roles in this process. It executes the commands of the session's state
 * machine, and reports the roles' state to it.
 *
 * The *lead* party plays the server's single roles, and decides the outcome. Each member of a
 * family is a separate party, which follows the lead as a client does. A *departure* is a member's
 * call of `service.leave`. *Lateness* is time in which the roles could have run but did not, and
 * extends deadlines.
 */
import { setMaxListeners } from "node:events";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import { lateRejection, serverEnd } from "../../../runtime/session/finish/server-rule.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import { CRASH_LOOP_THRESHOLD } from "../../../runtime/session/host/stall.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { PRESETS } from "../../../runtime/session/journal/hosting.ts";
import type { Hosting } from "../../../runtime/session/journal/hosting.ts";
import { sharedRun } from "../../../runtime/session/journal/shared-run.ts";
import type { SharedRun } from "../../../runtime/session/journal/shared-run.ts";
import { busiest, firstTimer, isSending } from "../../../runtime/session/observe/activity.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import { isLocal } from "../../../runtime/task.ts";
import type { Pause } from "../../../runtime/task.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { fire } from "../../../runtime/wait/fire.ts";
import { Lateness } from "../../../runtime/wait/lateness.ts";
import { SERVER } from "../../wire/roles.ts";
import { secondAfter } from "../../wire/seconds.ts";
import type { Intake } from "../replica/session-ledger.ts";
import { dueSince, isAway, NEVER, ownParties } from "../state/manifest.ts";
import type { Departure, Ending } from "../state/manifest.ts";
import { pendingAnswers } from "../state/inbox.ts";
import { outcomeOf } from "../state/outcome.ts";
import type { FinishedRoles, PlayingRoles, RolesEnd, RolesReport } from "../state/report.ts";
import { clientOf } from "../views.ts";
import { ApplicationCalls } from "./application.ts";
import { SessionBookkeeper } from "./bookkeeper.ts";
import { SEALING_SECRET } from "./devices.ts";
import { ResumeFailure } from "./failures.ts";
import { reportLeftovers } from "./leftovers.ts";
import { followMember } from "./member-result.ts";
import type { FollowedMember } from "./member-result.ts";
import { ServerParty } from "./party.ts";
import type { PartyEnd } from "./party.ts";
import { SessionPrompts } from "./prompts.ts";
import { RoleBacklog } from "./role-backlog.ts";
import type { RunScope, SessionCopy } from "./run-scope.ts";

/**
 * The stage of a run. The roles are `playing`, winding down after being `cancelled`, or have
 * `failed` to resume. The other stages follow their end at the time `at`: see `FinishedRoles`.
 */
type RunState =
  | { readonly stage: "playing" }
  | { readonly stage: "cancelled" }
  | { readonly stage: "failed"; readonly failure: ResumeFailure }
  | {
      readonly stage: FinishedRoles["stage"];
      readonly ending: Ending | undefined;
      readonly at: number;
    };

export class RoleRunner {
  /**
   * The errors thrown by steps that wait for `service.retry` in this run, by step label. They are
   * kept for the report to `onError`, which follows once the failure is stored.
   */
  readonly thrownAt: Map<string, unknown> = new Map();
  readonly #scope: RunScope;
  readonly #application: ApplicationCalls;
  /** Keeps the roles from acting or timing out while input for them is outstanding. */
  readonly #backlog: RoleBacklog;
  readonly #prompts: SessionPrompts;
  readonly #bookkeeper: SessionBookkeeper;
  /** The timeline and other state that all of the server's parties share. */
  readonly #shared: SharedRun;
  readonly #memberResult: FollowedMember | undefined;
  readonly #lead: ServerParty;
  readonly #parties: readonly ServerParty[];
  /** Fires when this process stops the roles without recording an end. */
  readonly #stopping = new AbortController();
  /** Fires when the run stops waiting for the application's functions. */
  readonly #abandoning = new AbortController();
  /** Fires when the lead party has stopped, which its family members wait for. */
  readonly #leadEnd = new AbortController();
  /** Ends the period of lateness that runs from when the roles were due until they can act. */
  #endLateness: () => void;
  #state: RunState = { stage: "playing" };
  #cancelSaveTimeout: (() => void) | undefined;
  /** The number of reassignments that the callbacks' `client` argument already reflects. */
  #appliedReassignments = 0;

  /** Starts the roles. */
  constructor(copy: SessionCopy, clients: Backlog) {
    const { context, replica, lease, events } = copy;
    const before = replica.draft;
    const ledger = events.forRoles();
    const client = clientOf(context, before, ledger);
    const scope = (this.#scope = { ...copy, before, ledger, client, off: this.#stopping.signal });
    const ids = ownParties(before).map(({ id }) => id);
    const lateness = new Lateness(context.time, ids, before.outages);
    this.#endLateness = lateness.begin(dueSince(before, context.time.epoch()));
    const application = (this.#application = new ApplicationCalls(scope));
    const backlog = (this.#backlog = new RoleBacklog({
      clients,
      lateness,
      // Once `save` has begun, block the roles while they lack events. An abort that was held back
      // for `save` also holds back the events after it.
      isBlocked: () =>
        !lease.isValid ||
        (application.save !== "unused" && events.isBehind) ||
        this.#dueDepartures().length > 0,
      mustHoldDeadline: (deadline) =>
        this.#prompts.mustHoldDeadline(deadline) ||
        this.#departures().some(({ at }) => at <= deadline),
    }));
    this.#prompts = new SessionPrompts(scope, lateness, () =>
      this.#parties.flatMap(({ progress }) => progress.open),
    );
    const bookkeeper = (this.#bookkeeper = new SessionBookkeeper(scope));
    this.#shared = {
      ...sharedRun(lease.time),
      positionOf: this.#prompts.positions.of,
      bookkeeper,
      runLog: bookkeeper,
    };
    const { stalls } = this.#shared.timeline;
    stalls.onFailure = context.settings.onFailure;
    stalls.defaultRule = before.defaultRule ?? "abort";
    stalls.onDefaultRule = (defaultRule) => replica.update((each) => ({ ...each, defaultRule }));
    stalls.retries = replica.manifest.retries ?? 0;
    stalls.periods = before.stallPeriods ?? [];
    stalls.onStall = ({ step }, thrown) => void this.thrownAt.set(step, thrown);
    const common = { ...scope, application, backlog, abandoned: this.#abandoning.signal };
    // Every party listens to these signals, so turn off Node's warning about too many listeners.
    if (ids.length > 1) setMaxListeners(0, scope.off, common.abandoned, this.#leadEnd.signal);
    this.#memberResult = followMember(scope);
    const createParty = (id: string): ServerParty => new ServerParty(id, common, this.#hosting(id));
    this.#lead = createParty(SERVER);
    this.#parties = ids.map((id) => (id === SERVER ? this.#lead : createParty(id)));
    void this.#play();
  }

  /** The roles' state, as input for the session's state machine. */
  get report(): RolesReport {
    const { context, replica, before } = this.#scope;
    const state = this.#state;
    const { isActing, hasActed } = this;
    if (state.stage === "playing" || state.stage === "cancelled")
      return this.#playingReport(state.stage);
    if (state.stage === "failed")
      return { stage: "failed", isActing, hasActed, cause: state.failure.message, before };
    const hasJournal = context.store.isDurable && !replica.secrets.isEmpty;
    const [cause] = this.#parties.flatMap(({ unhandled }) => unhandled ?? []);
    return {
      stage: state.stage,
      isActing,
      hasActed,
      end: replica.draft.isDone ? undefined : this.#endReport(state.ending),
      unsettledEffects: hasJournal ? { since: state.at, cause } : undefined,
    };
  }

  /** True if stopping now would interrupt a cancellation, a side effect or a callback. */
  get isActing(): boolean {
    const { stage } = this.#state;
    return (
      stage === "cancelled" ||
      stage === "concluding" ||
      this.#parties.some((party) => party.isActing)
    );
  }

  /** True if a `once` action or `save` has begun in this run. */
  get hasActed(): boolean {
    return this.#application.save !== "unused" || this.settlements.some(({ hasBegun }) => hasBegun);
  }

  /** Each party's tracker of its side effects, and of their `undo` functions and reports. */
  get settlements(): readonly Settlement[] {
    return this.#parties.map(({ host }) => host.settlement);
  }

  /** The application's error, if one has kept the roles from resuming. */
  get thrown(): unknown {
    return this.#state.stage === "failed" ? this.#state.failure.cause : undefined;
  }

  /**
   * Which new events the roles may see: none without a valid lease, and no aborts while `save` is
   * pending. Absent once the roles have stopped.
   */
  get intake(): Intake | undefined {
    if (this.#state.stage !== "playing" && this.#state.stage !== "cancelled") return undefined;
    if (!this.#scope.lease.isValid) return "none";
    return this.#application.isSavePending ? "noAborts" : "all";
  }

  /**
   * Stores the roles' prompts, and delivers the manifest's answers and departures to them. Call it
   * only under a valid lease.
   */
  exchange(): void {
    this.#applyReassignments();
    this.#shared.timeline.stalls.retries = this.#scope.replica.manifest.retries ?? 0;
    if (this.#state.stage === "playing" && !this.#parties.some((party) => party.isReplaying)) {
      this.#endLateness();
      if (this.#prompts.isInUse) {
        const pauses = this.#pauses();
        const activity = this.#activity(pauses);
        // Deliver only answers up to the first timer, so that a later answer waits for that timer
        // to fire.
        this.#prompts.update(activity, this.#firstTimer(pauses));
        if (activity === "idle") this.#onIdle();
      }
    }
    for (const { party, why } of this.#dueDepartures())
      this.#parties.find(({ id }) => id === party)?.cancel({ reason: "Cancelled", why });
    this.#backlog.release();
    const { lateness } = this.#backlog;
    // While a role works, keep a short timer running, whose delay reveals that the process was
    // suspended.
    if (this.#parties.every(({ activity }) => activity === "idle")) lateness.stopProbing();
    else lateness.probe();
  }

  /** Calls `inputs` and `actions` again for cached roles. Returns false if they need a replay instead. */
  renewOptions(): boolean {
    const { client, callerContext } = this.#scope;
    this.#applyReassignments();
    return client === undefined || callerContext.run(() => this.#application.renew(client));
  }

  /**
   * Continues roles that stayed in memory while the session was cached, once this process has the
   * lease again.
   */
  unsuspend(): void {
    const { context, replica } = this.#scope;
    this.#endLateness = this.#backlog.lateness.begin(dueSince(replica.draft, context.time.epoch()));
  }

  /**
   * Cancels the roles. Does nothing while a stored session's `save` is pending, since the result
   * may already be saved.
   */
  cancel(ending: Ending): void {
    const { time, seconds } = this.#scope.context;
    if (this.#state.stage !== "playing" || this.#application.isSavePending) return;
    this.#state = { stage: "cancelled" };
    // While `save` is running, give it until `closeTimeout` to return, so that the session can
    // still count as completed.
    if (this.#application.save === "running")
      this.#cancelSaveTimeout = time.at(secondAfter(time, seconds.close), () =>
        this.abandon(`${ending.why}, and save has not returned`),
      );
    else for (const party of this.#parties) party.cancel(ending);
  }

  /**
   * Stops waiting for the actions and the `save` that are still running, and reports the orphans
   * (side effects that no result accounts for).
   */
  abandon(why: string): void {
    for (const party of this.#parties) party.cancel({ reason: "OutcomeUnknown", why });
    for (const settlement of this.settlements) settlement.abandon();
    fire(this.#abandoning);
  }

  /** Delivers the receipt of roles that have finished, and waits for their last callbacks. */
  async conclude(): Promise<void> {
    const { context, replica, off, onChange } = this.#scope;
    const state = this.#state;
    if (state.stage !== "finished") return;
    this.#state = { ...state, stage: "concluding" };
    // Store the end first, so that the receipt shows nothing that a crash could still reverse.
    if (context.settings.onReceipt !== undefined && !(await replica.flushed())) return;
    if (off.aborted) return;
    this.#deliverReceipt();
    await this.#drain();
    this.#state = { ...state, stage: "concluded" };
    onChange();
  }

  /**
   * Stops the roles without recording an end, so that any process can resume them from the store.
   */
  stop(): void {
    this.#cancelSaveTimeout?.();
    this.#prompts.release();
    this.#backlog.lateness.stopProbing();
    fire(this.#stopping);
    fire(this.#abandoning);
  }

  /**
   * Applies reassignments to the `client` object in place, because the application's actions keep a
   * reference to it.
   */
  #applyReassignments(): void {
    const { context, replica, ledger, client } = this.#scope;
    const { length } = replica.manifest.reassignments ?? [];
    if (client === undefined || length === this.#appliedReassignments) return;
    this.#appliedReassignments = length;
    const { user, users } = clientOf(context, replica.manifest, ledger) ?? client;
    Object.assign(client, { user });
    Object.assign(client.users ?? {}, users);
  }

  /** Reports an outage that the session has survived, once the roles have caught up with it. */
  #onIdle(): void {
    const { time } = this.#scope.context;
    const timer = this.#firstTimer();
    if (timer < time.epoch()) return;
    this.#bookkeeper.firstTimer = this.#shared.timeline.stalls.isStalled ? undefined : timer;
    reportLeftovers(this.#scope, "running");
  }

  /** Reports what the roles leave at their end. A server without roles does so at the session's end. */
  #reportEnd(): void {
    const { context, replica, before } = this.#scope;
    const hasRoles = before.serverRoles.length > 0;
    if (hasRoles && before.isDone) return;
    const hasFailed = hasRoles
      ? this.#recordedEnd() !== "completed"
      : outcomeOf(replica.draft, context.served.name).error !== undefined;
    reportLeftovers(this.#scope, hasFailed ? "failed" : "completed", this.#lead.actions);
  }

  /** Runs all parties to their end, and records whether they finished or could not be resumed. */
  async #play(): Promise<void> {
    const { context, replica, off, onChange } = this.#scope;
    const end = await this.#playAll();
    if (end instanceof ResumeFailure) await this.#drain();
    else if (context.store.isDurable) await Promise.all(this.#parties.map((party) => party.tidy()));
    if (off.aborted) return;
    if (end instanceof ResumeFailure) this.#state = { stage: "failed", failure: end };
    else {
      // The roles have ended, so erase the key that decrypts the messages sealed to them, for
      // forward secrecy.
      void replica.secrets.erasable.erase(SEALING_SECRET);
      this.#reportEnd();
      this.#state = { stage: "finished", ending: end, at: context.time.epoch() };
    }
    onChange();
  }

  /**
   * Runs all server parties. If one cannot be resumed, that failure is returned at once. If one
   * stops with an ending that the ledger may not record, the others are cancelled with that ending.
   */
  #playAll(): Promise<PartyEnd> {
    if (this.#parties.length === 1) return this.#lead.play();
    return new Promise((resolve) => {
      const ends = this.#parties.map(async (party) => {
        const end = await party.play();
        if (end instanceof ResumeFailure) resolve(end);
        else {
          if (end !== undefined) for (const each of this.#parties) each.cancel(end);
          if (party === this.#lead) fire(this.#leadEnd);
          if (!this.#scope.off.aborted) this.#memberResult?.onStop(party.id);
        }
        return end;
      });
      void Promise.all(ends).then((all) => resolve(all.find((end) => end !== undefined)));
    });
  }

  async #drain(): Promise<void> {
    await Promise.all(this.#parties.map((party) => party.drain()));
  }

  #deliverReceipt(): void {
    const { context, replica, events, client } = this.#scope;
    const { serverRoles, wasJoined } = replica.draft;
    const { reporter, host } = this.#lead;
    const { onReceipt } = context.settings;
    // A session gets no receipt unless it was opened, and the server's roles, if any, have joined
    // it.
    if (client === undefined || (serverRoles.length > 0 && wasJoined !== true)) return;
    // Report a client that has rejected a message although the server's roles completed.
    const rejection = lateRejection(events.ledger, client.session, host.hosting);
    if (rejection !== undefined) reporter.error(rejection, client, true);
    if (onReceipt === undefined) return;
    void reporter.call(() => {
      const receipt = makeReceipt(events.ledger, client.session);
      return onReceipt(loggable(receipt, ["params", "events", "proof"]), client);
    }, client);
  }

  /** Builds the report of roles that are still running. */
  #playingReport(stage: "playing" | "cancelled"): PlayingRoles {
    const { replica, events } = this.#scope;
    const { save, isSavePending } = this.#application;
    const pauses = this.#pauses();
    const activity = this.#activity(pauses);
    const hasInput = events.isBehind || this.#prompts.isBehind || this.#departures().length > 0;
    return {
      stage: stage === "playing" && isSavePending ? "saving" : stage,
      isActing: this.isActing,
      hasActed: this.hasActed,
      activity: busiest([activity, hasInput ? "held" : "idle"]),
      // List the waits for a party or a time. Local ones, such as for the store, are left out.
      waits: pauses
        .flatMap(({ wake }) => wake?.() ?? [])
        .filter((condition) => !isLocal(condition))
        .map(({ step, from, epoch }) => ({ step, from, deadline: Math.min(epoch, NEVER) })),
      running:
        save === "running"
          ? [{ step: "save", attempt: 1 }]
          : pauses.flatMap(({ attempts = [] }) => attempts),
      outages: this.#backlog.lateness.outages,
      hasAsyncOption: this.#application.hasAsyncOption,
      hang: this.#shared.timeline.hang,
      stalls: this.#stallReport(activity),
      stallPeriods: this.#shared.timeline.stalls.periods,
      hasLeadCompleted:
        (replica.draft.result ?? replica.draft.privateResult) !== undefined &&
        this.#recordedEnd() === "completed",
    };
  }

  #activity(pauses: readonly Pause[]): Activity {
    if (this.#prompts.isHandingOver) return "advancing";
    const activity = busiest(this.#parties.map((party) => party.activity));
    // If all parties have stopped, their cleanup is still running, which counts as work.
    return activity === "idle" && pauses.length === 0 ? "working" : activity;
  }

  /**
   * Returns the time of the roles' next timer, or `Infinity` while a failed step has paused the
   * timers.
   */
  #firstTimer(pauses: readonly Pause[] = this.#pauses()): number {
    return this.#shared.timeline.stalls.isStalled ? Infinity : firstTimer(pauses);
  }

  /**
   * Returns the failed steps that wait for `service.retry`, or `undefined` while a role is still
   * replaying or sending.
   */
  #stallReport(activity: Activity): PlayingRoles["stalls"] {
    const { failures, retries, isStalled } = this.#shared.timeline.stalls;
    const isInFlux = isSending(activity) || this.#parties.some((party) => party.isReplaying);
    return isInFlux ? undefined : { failures, retries, isStalled };
  }

  /** Returns the points at which the roles are suspended, each with what it waits for. */
  #pauses(): readonly Pause[] {
    return this.#parties.flatMap(({ progress }) => progress.pauses);
  }

  /** Returns the members' calls of `service.leave` that the ledger does not record yet. */
  #departures(): readonly Departure[] {
    const { replica, events } = this.#scope;
    return replica.draft.departures?.filter(({ party }) => !events.hasEnded(party)) ?? [];
  }

  /**
   * Returns the departures that must take effect before any further action. A departure is due once
   * the roles have replayed, and have handled all earlier timers and answers, and the departing
   * member's own answers.
   */
  #dueDepartures(): readonly Departure[] {
    const departures = this.#departures();
    if (departures.length === 0 || this.#state.stage !== "playing") return [];
    if (this.#shared.timeline.isReplaying || this.#parties.some((each) => each.isJoining))
      return [];
    const until = this.#firstTimer();
    const answers = pendingAnswers(this.#scope.replica.draft);
    return departures.filter(
      ({ party, at }) =>
        at <= until &&
        !answers.some((answer) => answer.party === party || answer.at < at) &&
        this.#parties.some(({ id, isCancelled }) => id === party && !isCancelled),
    );
  }

  #endReport(ending: Ending | undefined): RolesEnd {
    const { events, before } = this.#scope;
    return {
      ending,
      isAborted: events.isAborted,
      recorded: this.#recordedEnd(),
      areStepsOver: events.areStepsOver(),
      mayHaveSaved: before.saved !== undefined,
    };
  }

  /**
   * Returns how the server's roles ended according to the ledger: `"completed"`, an error, or
   * `undefined`.
   */
  #recordedEnd(): RolesEnd["recorded"] {
    const { ledger, client } = this.#scope;
    const session = client && sessionOn(ledger, client.session);
    return session && serverEnd({ ledger, session, hosting: this.#lead.host.hosting });
  }

  /**
   * Returns the settings of a party's `SessionHost`: how the outcome is decided and, with a store,
   * how its journal is flushed.
   */
  #hosting(party: string): Hosting {
    const { context, replica, before, callerContext } = this.#scope;
    const shared = this.#shared;
    const rule: Hosting["rule"] = {
      decider: "server",
      server: SERVER,
      leadEnd: party === SERVER ? undefined : this.#leadEnd.signal,
      memberResult: this.#memberResult,
      serverState: () => (this.#application.isSaveInDoubt ? "unknown" : undefined),
      passedUndos: (client) => replica.draft.seats.find(({ id }) => id === client)?.passedUndos,
      isOffline: (client) =>
        replica.draft.seats.some(
          (seat) =>
            seat.id === client && (seat.ending !== undefined || isAway(seat, context.time.epoch())),
        ),
    };
    if (!context.store.isDurable) return { rule, shared, settings: PRESETS.memory };
    // In the last attempt after a crash loop, report an interrupted action instead of running it
    // again for its `undo`, since it may have caused the crashes.
    const distrustsCutOff =
      before.lastTry !== undefined && (before.crashes ?? 0) >= CRASH_LOOP_THRESHOLD;
    return {
      rule,
      shared,
      settings: { ...PRESETS.store, distrustsCutOff },
      flush: () => this.#flush(),
      whenConfirmed: () => (this.#scope.lease.claim === "assumed" ? this.#flush() : undefined),
      drive: callerContext.drive,
    };
  }

  /** Resolves when all changes so far are stored under a valid lease. */
  async #flush(): Promise<void> {
    const { replica, lease } = this.#scope;
    const endLateness = this.#backlog.lateness.begin();
    do {
      // Force a write, which renews the lease or shows that it is lost.
      if (!lease.isValid) replica.touch();
      if (!(await replica.flushed()))
        throw new ProtocolError({
          code: "Aborted",
          reason: "Paused",
          what: "this process has stopped running the session",
          todo: "Another process continues it",
        });
    } while (!lease.isValid);
    endLateness();
  }
}
