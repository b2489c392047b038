/**
 * Runs one of the server's parties in a session, on its own `SessionHost`, and reports its errors
 * and orphans (side effects that no result accounts for).
 *
 * The *lead* party, `"server"`, calls `save` and decides the outcome. Any others are members of a
 * family (a role with many players). If a stored session's roles cannot be resumed, the session
 * is *blocked*: it is kept, and tried again later.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { recordsIn } from "../../../runtime/ledger/role-records.ts";
import { thrownCause, withAuthor } from "../../../runtime/session/actions/own-error.ts";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import { RunHistory } from "../../../runtime/session/history/run-history.ts";
import { withCount } from "../../../runtime/session/history/step-counts.ts";
import type { Count } from "../../../runtime/session/history/step-counts.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import { sentParams } from "../../../runtime/event/session.ts";
import { SessionHost } from "../../../runtime/session/host/session-host.ts";
import type { HostOptions } from "../../../runtime/session/host/session-host.ts";
import { causeOf, Reported } from "../../../runtime/session/journal/cause.ts";
import type { Hosting } from "../../../runtime/session/journal/hosting.ts";
import { keptForm } from "../../../runtime/session/journal/kept-orphan.ts";
import { loggableOrphan, reportOrphan } from "../../../runtime/session/journal/orphan.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import type { Notice } from "../../../runtime/session/observe/notices.ts";
import { Progress } from "../../../runtime/session/observe/progress.ts";
import type { Invitation } from "../../../runtime/session/open/invitations.ts";
import { declineOn, invitationsOn, joinOn } from "../../../runtime/session/open/joining.ts";
import { hasUncheckedParams } from "../../../runtime/session/open/unchecked-params.ts";
import { isOptionalRole } from "../../../runtime/session/role/required-roles.ts";
import { Cancellation, cancelRun } from "../../../runtime/session/run/cancel.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { AbortCause } from "../../../runtime/wait/aborts.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { castOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import { requireCheckedActions } from "../options/check-access.ts";
import { requireAccountable } from "../../wire/storage-choice.ts";
import { Reporter } from "../options/reporter.ts";
import { servedScripts } from "../options/served-scripts.ts";
import { ownParties } from "../state/manifest.ts";
import type { Ending } from "../state/manifest.ts";
import { withOrphan } from "../state/orphans.ts";
import {
  errorForAbort,
  errorForEnding,
  withCause,
  withError,
  withPromptNamed,
} from "../state/outcome.ts";
import { withJoined } from "../state/progress.ts";
import { isExpendable, withoutStall } from "../state/stall.ts";
import type { Client } from "../views.ts";
import { saveInDoubtError } from "./application.ts";
import type { ApplicationCalls, Caller } from "./application.ts";
import { deviceOf } from "./devices.ts";
import { isRoutine, reachesLead, resumeFailure, thrownBy } from "./failures.ts";
import type { ResumeFailure } from "./failures.ts";
import type { RunScope } from "./run-scope.ts";

/**
 * The state that all parties of one run share. Of its inherited fields, `before` is the manifest at
 * the start of the run, and `off` fires when this process stops the roles so that they can be
 * resumed later.
 */
export interface PartyScope extends RunScope {
  readonly application: ApplicationCalls;
  /** Keeps the roles from acting or timing out while input for them is still unread. */
  readonly backlog: Backlog;
  /** Fires when the run stops waiting for the application's functions. */
  readonly abandoned: AbortSignal;
}

/**
 * How a party stopped. An `Ending` is a reason for ending the session that the ledger may not show,
 * so clients must be sent it. A `ResumeFailure` blocks the session. `undefined` means that there is
 * nothing to add: the ledger records the end, or this process has stopped the roles.
 */
export type PartyEnd = Ending | ResumeFailure | undefined;

type AnyInvitation = Invitation<unknown, Participants, unknown, unknown>;

const CANCELLED_WHILE_BLOCKED: Ending = {
  reason: "Cancelled",
  why: "it was blocked, and has been cancelled",
};
const NOT_STARTED: Ending = { reason: "ActionFailed", why: "it could not start its role" };
const NOT_SAVED: Ending = { reason: "SaveFailed", why: "it could not save the result" };
const SAVE_CUT_OFF: Ending = {
  reason: "OutcomeUnknown",
  why: "a call of save was cut off, and may have succeeded",
};

export class ServerParty {
  readonly id: string;
  readonly host: SessionHost;
  /** The open prompts and current waits of the party's roles. */
  readonly progress = new Progress(new RunHistory((count) => this.#storeCount(count)));
  readonly reporter: Reporter;
  readonly #scope: PartyScope;
  readonly #cancelling = new AbortController();
  /**
   * The party's stage: `joining` until its roles start, `joined` while they run, `returned` once
   * they have their result, and `stopped` at the end of `play`.
   */
  #stage: "joining" | "joined" | "returned" | "stopped" = "joining";
  /** The options with which the party's roles were started. */
  #joinOptions: object | undefined;
  /** The host's latest error, which `unhandled` gives as the cause. */
  #lastError: unknown;

  constructor(id: string, scope: PartyScope, hosting: Hosting) {
    const { context, ledger, lease, backlog, client, off, onChange } = (this.#scope = scope);
    const { observe } = context.settings;
    this.id = id;
    const reporter = (this.reporter = new Reporter(context.settings, (callback) =>
      this.host.settlement.callbacks.follow(
        client?.session ?? "",
        scope.callerContext.run(callback),
      ),
    ));
    const options: HostOptions = {
      device: deviceOf(scope, id),
      ledger,
      time: lease.time,
      backlog,
      onError: (error) => reporter.error((this.#lastError = error), client),
      onOrphan: this.#orphanHandler(),
      keepOrphan: this.#orphanKeeper(),
      ...present({
        off: context.store.isDurable ? off : undefined,
        observe: observe && ((notice: Notice) => void reporter.call(() => observe(notice), client)),
      }),
    };
    this.host = new SessionHost(options, hosting);
    for (const source of [reporter.returns, this.host.settlement, this.progress])
      source.watch(onChange);
  }

  /**
   * What the party's roles are doing. Unless they are paused at a wait, they count as `held`
   * (waiting for their host) before they start, and as `working` afterwards.
   */
  get activity(): Activity {
    if (this.#stage === "stopped") return "idle";
    if (this.progress.pauses.length > 0) return this.progress.activity;
    return this.#stage === "joining" ? "held" : "working";
  }

  get isJoining(): boolean {
    return this.#stage === "joining";
  }

  /** The application's actions, once the party has joined the session with them. */
  get actions(): unknown {
    return fieldOf(this.#joinOptions, "actions");
  }

  get isCancelled(): boolean {
    return this.#cancelling.signal.aborted;
  }

  /** True until the party's roles have replayed to the point at which they stopped. */
  get isReplaying(): boolean {
    return this.isJoining || (this.#stage === "joined" && this.progress.isReplaying);
  }

  /** True while an action, `save` or a callback is running. */
  get isActing(): boolean {
    return this.host.settlement.isBusy || this.reporter.isBusy;
  }

  /**
   * The message of a failed `undo` or `onOrphan`, for as long as its side effect is still to be
   * undone or reported. Otherwise `undefined`.
   */
  get unhandled(): string | undefined {
    const { hasUnhandled, hasUndo } = this.host.settlement;
    const error = this.#lastError;
    if (!hasUnhandled || error === undefined) return undefined;
    const cause = error instanceof ProtocolError ? (error.cause ?? error) : error;
    return `${hasUndo ? "an undo" : "onOrphan"} has failed: ${causeOf(cause)}`;
  }

  /** Cancels the party's roles, so that no further action starts. */
  cancel({ reason, why }: Ending): void {
    this.#cancelling.abort(new Cancellation(reason, why));
  }

  /**
   * Runs the roles to their end, or only their `undo` functions if they had already ended. Never
   * rejects.
   */
  async play(): Promise<PartyEnd> {
    const end = await (this.#scope.before.isDone ? this.#finishUndo() : this.#playSteps());
    this.#stage = "stopped";
    this.#scope.onChange();
    return end;
  }

  /**
   * Reports the orphans (side effects that no result accounts for) of roles that ended before a
   * restart, and erases those roles' secrets. Never rejects.
   */
  tidy(): Promise<void> {
    this.host.settlement.endJoining();
    return this.#settleEffects();
  }

  /** Resolves when no action or callback is running. */
  async drain(): Promise<void> {
    await this.host.settlement.drain({ signal: this.#scope.abandoned });
    await this.reporter.idle();
  }

  /**
   * Checks that the session's opening event (the invitation) matches the manifest, and then joins
   * it and runs the roles to their end. Roles that ended before a restart only finish their `undo`
   * functions.
   */
  async #playSteps(): Promise<PartyEnd> {
    const { context, replica, events, backlog, client, before, off } = this.#scope;
    const { served, protocol = served } = context;
    const { signal } = this.#cancelling;
    const isResumed = before.wasJoined === true;
    await waitUntil(() => !backlog.isUnread(), { watch: (wake) => backlog.watch(wake), signal });
    if (off.aborted || (signal.aborted && !isResumed)) return undefined;
    if (isResumed && events.hasEnded(this.id)) return this.#finishUndo();
    const invitations = invitationsOn(this.host, served);
    const invitation = isResumed ? invitations.to(client?.session ?? "") : invitations.now()[0];
    if (invitation === undefined || client === undefined)
      return { reason: "Declined", why: "its params are invalid, or it was cancelled" };
    // This process lacks the session's protocol version, so it can only abort the roles and report
    // their side effects.
    if (invitation.outdated === true && isResumed) {
      this.#reportUnresumed(invitation);
      declineOn(this.host, invitation);
      return undefined;
    }
    const { participants, pace, digest } = invitation.session;
    const expected = castOf(protocol, [...ownParties(before), ...before.seats]);
    // The client wrote the opening event. Keep it from choosing other participants or another
    // version than it was admitted with, and from scaling the deadlines (`pace`).
    if (!sameValue({ ...participants }, expected) || pace !== undefined || digest !== before.digest)
      return { reason: "Rejected", why: "it does not match the client's greeting" };
    const isClientsNew = !isResumed && before.needsSchemas === true && before.start === undefined;
    if (isClientsNew && hasUncheckedParams(served, protocol, sentParams(invitation.session)))
      return { reason: "Declined", why: "its version has no schema for its params" };
    replica.update(withJoined);
    // The session was cancelled while blocked, and its side effects are only to be reported. So
    // abort without calling the application's `inputs` or `actions`.
    if (before.lastTry === "report") {
      this.#reportUnresumed(invitation);
      return this.#abort(invitation, CANCELLED_WHILE_BLOCKED);
    }
    return this.#joinWithOptions(invitation, client).catch((error: unknown) =>
      this.#handleFailure(error, invitation),
    );
  }

  /** Rejoins the session if a role that has ended still has steps to undo. */
  async #finishUndo(): Promise<ResumeFailure | undefined> {
    const { context, client, before, off } = this.#scope;
    await this.#settleEffects();
    if (client === undefined || !this.host.settlement.awaitsUndo(client.session)) return;
    const invitation = invitationsOn(this.host, context.served).to(client.session);
    if (invitation === undefined || invitation.outdated === true || before.lastTry === "report")
      return;
    try {
      await this.#joinWithOptions(invitation, client);
    } catch (error) {
      // Ignore the session's own error, which was reported earlier. Steps that cannot be undone
      // here go to `onOrphan`.
      if (this.#stage !== "joining" || off.aborted) return;
      if (this.#mayBlock(invitation)) return resumeFailure(error);
      this.reporter.error(thrownBy(error), client);
    }
    return undefined;
  }

  /**
   * Undoes or reports the side effects in the journals of roles that have ended, and passes any
   * error to `onError`.
   */
  async #settleEffects(): Promise<void> {
    const { client, off } = this.#scope;
    await this.host.settlement.settleIfOver(client?.session ?? "").catch((error: unknown) => {
      if (!off.aborted) this.reporter.error(error, client);
    });
  }

  /** Gets the application's `inputs` and `actions`, and runs the roles with them. */
  async #joinWithOptions(invitation: AnyInvitation, client: Client): Promise<undefined> {
    const { application, abandoned, off, context, before, events } = this.#scope;
    const isLead = this.id === SERVER;
    const caller: Caller = {
      client,
      abandoned,
      cancelling: this.#cancelling,
      callbacks: this.host.settlement.callbacks,
      // All parties share one call of each application function, so only the lead reports its
      // error.
      onError: (error) => void (isLead && this.reporter.error(error, client)),
    };
    const inputs = await application.option("inputs", caller);
    const actions = await application.option("actions", caller);
    // A session that is ending opens no prompt, and needs its actions to undo its steps.
    const isEnding = this.#cancelling.signal.aborted || events.hasEnded(this.id);
    if (before.needsSchemas === true && !isEnding)
      requireCheckedActions(context, invitation.protocol, actions);
    this.#requireAccountable(actions);
    const options: object = {
      inputs,
      actions,
      save: async (result: unknown) => {
        this.#stage = "returned";
        if (isLead) await application.saveResult(result, caller, this.host.hosting.flush);
      },
    };
    if (!off.aborted) await this.#joinAndAwaitResult(invitation, options);
  }

  /** Checks an `actions` function's result for all of the server's roles, so that none of them acts. */
  #requireAccountable(actions: unknown): void {
    const {
      served,
      protocol: { scripts } = served,
      settings,
      storage,
      store,
    } = this.#scope.context;
    if (store.isDurable || typeof settings.actions !== "function") return;
    requireAccountable(servedScripts({ ...served, scripts }, { ...settings, actions }), storage);
  }

  /**
   * Joins the session and awaits its result. A pending cancellation is applied only after joining,
   * because a role that joins with an aborted signal gets no actions, and so no `undo`.
   */
  async #joinAndAwaitResult(invitation: AnyInvitation, options: object): Promise<void> {
    const { replica, before } = this.#scope;
    const { signal } = this.#cancelling;
    const run = joinOn(this.host, invitation, { ...options, progress: this.progress });
    this.#joinOptions = options;
    this.#stage = "joined";
    if (!before.isDone) replica.update(withoutStall);
    const cancel = (): void => {
      const cause: unknown = signal.reason;
      if (cause instanceof Cancellation) cancelRun(run, cause.reason, cause.detail);
    };
    signal.addEventListener("abort", cancel, { once: true });
    cancel();
    await run.result;
  }

  /**
   * Handles the roles' failure. Returns a `ResumeFailure` to block the session. Otherwise it
   * reports the error, and makes sure that a stored session has an abort record. It then returns an
   * ending for the clients, unless the ledger or a cancellation already tells them why the session
   * failed.
   */
  async #handleFailure(failure: unknown, invitation: AnyInvitation): Promise<PartyEnd> {
    const { context, replica, events, application, off } = this.#scope;
    if (off.aborted) return undefined;
    const hasEndRecord = events.hasEnded(this.id);
    if (!hasEndRecord && (await this.#needsAnotherAttempt(invitation)))
      return resumeFailure(failure);
    const cause = thrownCause(failure) ?? replica.draft.failures?.[0]?.cause;
    replica.update(withCause(cause === undefined ? cause : withAuthor(cause, failure)));
    const hasCalledSave = this.id === SERVER && application.save !== "unused";
    const hasSaveFailed = hasCalledSave && failure instanceof Reported;
    // An end record or a cancellation informs the clients. A failed `save` needs the returned
    // ending even if there is an end record.
    const isKnownToClients = (hasEndRecord && !hasSaveFailed) || this.#cancelling.signal.aborted;
    if (!(failure instanceof Reported)) this.#report(failure, isKnownToClients);
    const ending = hasCalledSave
      ? NOT_SAVED
      : (this.#endingFromClientAbort(invitation) ?? NOT_STARTED);
    if (context.store.isDurable && !hasEndRecord) await this.#abort(invitation, ending);
    return isKnownToClients ? undefined : ending;
  }

  /**
   * Returns a client's abort as the session's ending, for use when the server's roles could not
   * even be resumed.
   */
  #endingFromClientAbort(invitation: AnyInvitation): Ending | undefined {
    const cause = this.#clientAbort(invitation);
    return cause && { reason: cause.reason, why: cause.detail ?? "a party has aborted it" };
  }

  /** Returns the cause of the session's first abort, if that came before the roles were resumed. */
  #clientAbort({ session }: AnyInvitation): AbortCause | undefined {
    const { events, ledger } = this.#scope;
    if (this.#stage !== "joining" || !events.isAborted) return undefined;
    return ledger.events({ session: session.id }).flatMap((each) => abortCauseOf(each) ?? [])[0];
  }

  /**
   * Passes a party's failure to `onError`. The lead's error is also stored as the session's. A
   * family member reports only errors that the lead will not report too.
   * @param isKnownToClients true if an end record on the ledger or a cancellation accounts for the
   * failure
   */
  #report(failure: unknown, isKnownToClients: boolean): void {
    const { replica, client } = this.#scope;
    const needsNoWarning = isKnownToClients && isRoutine(failure);
    if (this.id === SERVER && isKnownToClients && failure instanceof ProtocolError) {
      const error = withPromptNamed(failure, replica.draft);
      replica.update(withError(error));
      this.reporter.error(error, client, needsNoWarning);
    } else if (this.id === SERVER || !(needsNoWarning || reachesLead(failure)))
      this.reporter.error(thrownBy(failure), client);
  }

  /**
   * Tells `onError` why the session has failed, if its roles are aborted without being resumed and
   * so throw no error.
   */
  #reportUnresumed(invitation: AnyInvitation): void {
    const { context, replica, application, client } = this.#scope;
    if (this.id !== SERVER) return;
    const ending = application.isSaveInDoubt ? SAVE_CUT_OFF : replica.draft.ending;
    const abort = ending === undefined ? this.#clientAbort(invitation) : undefined;
    const fault =
      abort === undefined ? errorForEnding(ending ?? NOT_STARTED) : errorForAbort(abort);
    const error = new ProtocolError({ ...fault, where: { protocol: context.served.name } });
    this.reporter.error(error, client, isRoutine(error));
  }

  /**
   * Returns true if a failure should block the session for another attempt. That requires that no
   * client is waiting for the roles to begin (`isWoken`), and that they have no result yet. A
   * cancelled role needs another attempt only if it may have steps to undo.
   */
  async #needsAnotherAttempt(invitation: AnyInvitation): Promise<boolean> {
    if (
      !this.#scope.application.isWoken ||
      this.#stage === "returned" ||
      !this.#mayBlock(invitation)
    )
      return false;
    return !this.#cancelling.signal.aborted || this.host.settlement.mayUndo(invitation.session.id);
  }

  /**
   * Returns true if the session may be blocked instead of ended. It must be stored, and must
   * neither have been cancelled while blocked nor have failed before any side effect
   * (`isExpendable`). An optional role's abort does not count as a failure, since the server's
   * roles may still complete.
   */
  #mayBlock({ session }: AnyInvitation): boolean {
    const { context, replica, ledger } = this.#scope;
    const { draft } = replica;
    const { scripts } = context.protocol ?? context.served;
    const records = recordsIn(ledger, session.id);
    const hasFatalAbort = draft.seats.some(({ id, roles }) =>
      roles.some(
        (role) =>
          records.endOf(role, id).abort !== undefined &&
          !isOptionalRole({ scripts, session }, role),
      ),
    );
    const isAborted = draft.isAborted === true && (draft.isDone || hasFatalAbort);
    return context.store.isDurable && !isExpendable({ ...draft, isAborted });
  }

  /**
   * Writes the roles' abort record. Without it they could still resume, and so would not report
   * their side effects as orphans.
   */
  async #abort(invitation: AnyInvitation, ending: Ending): Promise<undefined> {
    this.cancel(ending);
    const options = this.#joinOptions ?? { signal: this.#cancelling.signal };
    await this.#joinAndAwaitResult(invitation, options).catch(() => undefined);
  }

  /**
   * Returns true if the roles are running and nothing has failed. An orphan that arises then, such
   * as one from a race's losing block, cannot be part of a saved result.
   */
  #isRunningWithoutFailure(): boolean {
    const { application, events, before } = this.#scope;
    if (this.#stage === "joining" || this.#stage === "stopped" || before.isDone) return false;
    return application.save !== "failed" && !this.#cancelling.signal.aborted && !events.isAborted;
  }

  /**
   * Records in the manifest which messages a role continued with at the end of a wait.
   * `service.history` is built from this tally.
   */
  #storeCount(count: Count): void {
    const { replica, ledger } = this.#scope;
    replica.update((manifest) => {
      const stepCounts = withCount(manifest.stepCounts ?? [], count, ledger);
      return stepCounts === manifest.stepCounts ? manifest : { ...manifest, stepCounts };
    });
  }

  /** Returns the function that keeps an orphan in the manifest, if the session is stored. */
  #orphanKeeper(): HostOptions["keepOrphan"] {
    const { context, replica, off } = this.#scope;
    if (!context.store.isDurable) return undefined;
    return (orphan) => {
      // The process that resumes the session reports the orphan again.
      off.throwIfAborted();
      replica.update(withOrphan({ ...keptForm(orphan), id: orphan.idempotencyKey }));
    };
  }

  /**
   * Returns the host's `onOrphan`. While an interrupted `save` may have succeeded, orphans that its
   * result could include go to `onError` instead, so that the application does not undo them.
   */
  #orphanHandler(): HostOptions["onOrphan"] {
    const { context, application, client } = this.#scope;
    const { onOrphan } = context.settings;
    const handler: HostOptions["onOrphan"] =
      client &&
      onOrphan &&
      ((orphan) =>
        this.reporter.track(() => onOrphan(loggableOrphan(orphan, { user: client.user }), client)));
    if (!application.isSaveInDoubt) return handler;
    const onError = (error: unknown): void => this.reporter.error(error, client);
    const keepOrphan = this.#orphanKeeper();
    return (orphan) => {
      // The saved result may rely on this action if its role was only interrupted (`resumes`), or
      // has ended or failed. So do not undo it, but report an error if it has a side effect
      // (`once`).
      if (application.isSaveInDoubt && (orphan.resumes || !this.#isRunningWithoutFailure()))
        return void (orphan.once && onError(saveInDoubtError(orphan)));
      return handler === undefined
        ? void reportOrphan(orphan, { onError, keepOrphan })
        : handler(orphan);
    };
  }
}
