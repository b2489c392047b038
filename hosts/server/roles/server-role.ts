/** Runs the roles of one of the server's parties in a session, with the application's `inputs`, `save` and callbacks. */
import type { Awaitable } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import type { Prompt } from "../../../dsl/prompt.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import { abortCauseOf } from "../../../runtime/session/finish/abort-record.ts";
import { lateRejection, serverEnd } from "../../../runtime/session/finish/served.ts";
import { SessionHost } from "../../../runtime/session/host/session-host.ts";
import type { HostOptions } from "../../../runtime/session/host/session-host.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import { causeOf } from "../../../runtime/session/host/stall.ts";
import { sessionOn } from "../../../runtime/session/journal/erase.ts";
import { PRESETS } from "../../../runtime/session/journal/hosting.ts";
import type { ServerRule } from "../../../runtime/session/journal/hosting.ts";
import { reportOrphan } from "../../../runtime/session/journal/orphan.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import { hasEnded } from "../../../runtime/session/journal/secret.ts";
import type { Notice } from "../../../runtime/session/observe/notices.ts";
import { Progress } from "../../../runtime/session/observe/progress.ts";
import type { Invitation } from "../../../runtime/session/open/invitations.ts";
import { declineOn, invitationsOn, joinOn } from "../../../runtime/session/open/joining.ts";
import { Cancellation, cancelRun, cancelled } from "../../../runtime/session/run/cancel.ts";
import type { Pause } from "../../../runtime/task.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { fire } from "../../../runtime/wait/fire.ts";
import { Reporter } from "../options/reporter.ts";
import { SERVER } from "../../wire/roles.ts";
import type { SessionContext } from "../options/context.ts";
import type { Ending } from "../state/head.ts";
import type { ResumeFailure } from "./resume-failure.ts";
import { callToResume, resumeFailure, thrownBy } from "./resume-failure.ts";
import type { Client } from "../views.ts";

export interface ServerRoleOptions extends Required<Pick<ServerRule, "isOffline">> {
  readonly context: SessionContext;
  readonly leadEnd?: ServerRule["leadEnd"];
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly backlog: Backlog;
  /** Absent if no session was opened. */
  readonly client: Client | undefined;
  /** The role has run before, so it may have effects to report. */
  readonly isResumed: boolean;
  /** The role is resumed, or begins in a stored room of which a client has left its request and gone. */
  readonly isWoken: boolean;
  /** An earlier run began `save`, and was cut off. */
  readonly mayHaveSaved: boolean;
  /** An earlier run finished `save`, for another of the server's roles. */
  readonly isSaved: boolean;
  /** Given with a store. Resolves when all changes so far are stored under a valid lease. */
  readonly stored: (() => Promise<void>) | undefined;
  /** The role is only to be aborted and its steps reported, without a call of `actions` or `inputs`. */
  readonly isBare: boolean;
  /** As in `HostSettings`. */
  readonly distrustsCutOff: boolean;
  /** Whether a role that cannot resume is left for another attempt. Otherwise it is aborted. */
  readonly mayStall: () => boolean;
  /** The role has its actions and inputs. */
  readonly onRun: () => void;
  /** The role has accepted the opening. */
  readonly onJoin: () => void;
  /** Called before the lead saves and completes. */
  readonly onResult: (result: unknown) => void;
  /** The lead has failed. Returns the error to report. */
  readonly onFailure: (error: ProtocolError) => ProtocolError;
  /** Resolves when `save` may begin, or with the ending that came first. */
  readonly beginSave: () => Promise<Ending | undefined>;
  /** The roles have moved on, or a callback has returned. */
  readonly onChange: () => void;
}

type Invited = Invitation<unknown, Participants, unknown, unknown>;

const CLIENT_FAULTS: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);
/** The codes of a member's errors that the lead has too. */
const SHARED: ReadonlySet<string> = new Set(["Aborted", "Infeasible"]);
const OWN_FAULTS: ReadonlySet<unknown> = new Set(["ActionFailed", "OutcomeUnknown"]);

const GIVEN_UP: Ending = { reason: "Cancelled", why: "it was stalled, and has been cancelled" };

/** Stands in for an error of `inputs` or `save` that `onError` already has. */
class Reported extends Error {}

export class ServerRole {
  readonly #options: ServerRoleOptions;
  readonly #lead: ServerRole;
  readonly #host: SessionHost;
  readonly #progress = new Progress();
  readonly #reporter: Reporter;
  readonly #cancelling = new AbortController();
  readonly #abandoning = new AbortController();
  readonly #off = new AbortController();
  /** A `save` was cut off, and none has succeeded since. */
  #isInDoubt: boolean;
  /** Set once the roles have started with it. */
  #joining: object | undefined;
  #leaveReason: string | undefined;
  #hasResult = false;
  #lastError: unknown;
  #save: "unused" | "running" | "over" = "unused";

  /** @param lead given for a member of a family, which leaves the result and the session's errors to that */
  constructor(options: ServerRoleOptions, lead?: ServerRole) {
    this.#lead = lead ?? this;
    const { context, device, ledger, time, backlog, client, stored, onChange } = options;
    const { observe, onOrphan: handler } = context.settings;
    const reporter = new Reporter(context.settings, (returned) =>
      this.settlement.callbacks.follow(client?.session ?? "", returned),
    );
    reporter.returns.watch(onChange);
    const onOrphan: HostOptions["onOrphan"] =
      client &&
      handler &&
      ((orphan) =>
        reporter.track(() => handler(loggable({ ...orphan, user: client.user }), client)));
    const off = this.#off.signal;
    [this.#options, this.#reporter, this.#isInDoubt] = [options, reporter, options.mayHaveSaved];
    const own: HostOptions = {
      device,
      ledger,
      time,
      backlog,
      ...(stored && { off }),
      onError: (error) => {
        this.#lastError = error;
        reporter.error(error, client);
      },
      onOrphan: options.mayHaveSaved
        ? (orphan) => this.#reportAfterCut(orphan, onOrphan)
        : onOrphan,
      ...present({
        observe: observe && ((notice: Notice) => void reporter.call(() => observe(notice), client)),
      }),
    };
    this.#host = new SessionHost(own, {
      rule: {
        decider: "server",
        server: SERVER,
        isOffline: options.isOffline,
        leadEnd: options.leadEnd,
        serverState: () => (this.#lead.#isInDoubt ? "unknown" : undefined),
      },
      settings:
        stored === undefined
          ? PRESETS.memory
          : { ...PRESETS.store, distrustsCutOff: options.distrustsCutOff },
      flush: stored,
    });
    this.settlement.watch(onChange);
    this.#progress.watch(onChange);
  }

  get id(): string {
    return this.#options.device.id;
  }

  get isRunning(): boolean {
    const { client } = this.#options;
    return client !== undefined && !this.#hasEnded(client);
  }

  get settlement(): Settlement {
    return this.#host.settlement;
  }

  /** Why each of the running roles waits. */
  get pauses(): readonly Pause[] {
    return this.#progress.pauses;
  }

  get prompts(): readonly Prompt[] {
    return this.#progress.open;
  }

  /** As the ledger has it. */
  get end(): "completed" | ProtocolError | undefined {
    const { ledger, client } = this.#options;
    const session = client && sessionOn(ledger, client.session);
    return session && serverEnd({ ledger, session, hosting: this.#host.hosting });
  }

  /** Whether a `once` action or `save` has begun. */
  get hasActed(): boolean {
    return this.#save !== "unused" || this.settlement.hasBegun;
  }

  /** Why a step is still to be undone or reported, if an attempt has failed. */
  get unhandled(): string | undefined {
    const { hasUnhandled, hasUndo } = this.settlement;
    const error = this.#lastError;
    if (!hasUnhandled || error === undefined) return undefined;
    const cause = error instanceof ProtocolError ? (error.cause ?? error) : error;
    return `${hasUndo ? "an undo" : "onOrphan"} has failed: ${causeOf(cause)}`;
  }

  get isSaving(): boolean {
    return this.#save === "running";
  }

  get isSaveOver(): boolean {
    return this.#save === "over";
  }

  /** Whether a `once` action, `save` or a callback is running. */
  get isActing(): boolean {
    return this.settlement.isBusy || this.#reporter.isBusy;
  }

  /** No action starts after this. */
  cancel(reason: ProtocolErrorReason, why: string): void {
    this.#cancelling.abort(new Cancellation(reason, why));
  }

  /** Cancels once the roles have joined, because the other parties need a record of it. */
  leave(why: string): void {
    this.#leaveReason = why;
    if (this.#joining !== undefined) this.cancel("Cancelled", why);
  }

  /** Stops waiting for the actions and the `save` that still run, and reports the orphans. */
  abandon(why: string): void {
    this.cancel("OutcomeUnknown", why);
    this.settlement.abandon();
    this.#abandoning.abort();
  }

  /** Stops without a record, so that a process can resume the role from the store. */
  pause(): void {
    fire(this.#off);
    fire(this.#abandoning);
  }

  /**
   * Plays the session, once it is opened. Never rejects.
   *
   * @returns the end, if the ledger may have no record of it, or why the role is stalled
   */
  async play(expected: Participants, digest: string): Promise<Ending | ResumeFailure | undefined> {
    const { context, backlog, client, isResumed, onJoin } = this.#options;
    const { signal } = this.#cancelling;
    await waitUntil(() => !backlog.isUnread(), { watch: (wake) => backlog.watch(wake), signal });
    if (this.#off.signal.aborted || (signal.aborted && !isResumed)) return undefined;
    if (client !== undefined && isResumed && this.#hasEnded(client)) return this.finishUndo();
    const invitations = invitationsOn(this.#host, context.served);
    const invitation = isResumed ? invitations.to(client?.session ?? "") : invitations.now()[0];
    if (invitation === undefined || client === undefined)
      return { reason: "Declined", why: "its params are invalid, or it was cancelled" };
    if (invitation.outdated === true && isResumed) {
      declineOn(this.#host, invitation);
      return undefined;
    }
    const { session } = invitation;
    const isAgreed = sameValue({ ...session.participants }, expected);
    if (!isAgreed || session.pace !== undefined || session.digest !== digest)
      return { reason: "Rejected", why: "it does not match the client's greeting" };
    onJoin();
    if (this.#options.isBare) return this.#abort(invitation, GIVEN_UP);
    try {
      await this.#join(invitation, client);
      return undefined;
    } catch (error) {
      return this.#fail(error, invitation, client);
    }
  }

  /** Reports the orphans of a role that ended before a restart, and erases its secrets. Never rejects. */
  tidy(): Promise<void> {
    this.settlement.endJoining();
    return this.#erase();
  }

  /** Joins the session again if a role that has ended still has steps to undo. Never rejects. */
  async finishUndo(): Promise<ResumeFailure | undefined> {
    const { context, client } = this.#options;
    await this.#erase();
    if (client === undefined || !this.settlement.awaitsUndo(client.session)) return;
    const invitation = invitationsOn(this.#host, context.served).to(client.session);
    if (invitation === undefined || invitation.outdated === true || this.#options.isBare) return;
    try {
      await this.#join(invitation, client);
    } catch (error) {
      // The session's own error has been reported before. Steps that get no `undo` here go to `onOrphan`.
      if (this.#joining !== undefined || this.#off.signal.aborted) return;
      if (this.#options.mayStall()) return resumeFailure(error);
      this.#reporter.error(thrownBy(error), client);
    }
    return undefined;
  }

  async #erase(): Promise<void> {
    const { client } = this.#options;
    await this.settlement.settleIfOver(client?.session ?? "").catch((error: unknown) => {
      if (!this.#off.signal.aborted) this.#reporter.error(error, client);
    });
  }

  /**
   * Call once `play` has returned. Resolves when no action and no callback runs.
   *
   * @param ledger with the clients' last events, if the session gets a receipt
   */
  async conclude(ledger: Ledger | undefined): Promise<void> {
    const { context, client } = this.#options;
    const { onReceipt } = context.settings;
    const rejection = ledger && client && lateRejection(ledger, client.session, this.#host.hosting);
    if (rejection !== undefined) this.#reporter.error(rejection, client, true);
    if (ledger !== undefined && client !== undefined && onReceipt !== undefined)
      void this.#reporter.call(
        () =>
          onReceipt(
            loggable(makeReceipt(ledger, client.session), ["params", "events", "proof"]),
            client,
          ),
        client,
      );
    await this.settlement.drain({ signal: this.#abandoning.signal });
    await this.#reporter.idle();
  }

  async #join(invitation: Invited, client: Client): Promise<void> {
    const joining: object = {
      inputs: await this.#option("inputs", client),
      actions: await this.#option("actions", client),
      save: (result: unknown) => this.#saveResult(result, client),
    };
    if (!this.#off.signal.aborted) await this.#run(invitation, joining);
  }

  /** A role that joins with a fired signal gets no actions, and so no `undo`. So it is cancelled after joining. */
  async #run(invitation: Invited, joining: object): Promise<void> {
    const { signal } = this.#cancelling;
    const run = joinOn(this.#host, invitation, { ...joining, progress: this.#progress });
    this.#joining = joining;
    this.#options.onRun();
    if (this.#leaveReason !== undefined) this.leave(this.#leaveReason);
    const cancel = (): void => {
      const cause: unknown = signal.reason;
      if (cause instanceof Cancellation) cancelRun(run, cause.reason, cause.detail);
    };
    signal.addEventListener("abort", cancel, { once: true });
    cancel();
    await run.result;
  }

  /** An option that can be a function of the client. */
  async #option(name: "inputs" | "actions", client: Client): Promise<unknown> {
    const { context, ledger, time, isWoken } = this.#options;
    const option = context.settings[name];
    if (typeof option !== "function") return option;
    const call = (): unknown => Reflect.apply(option, undefined, [client]);
    const { signal } = this.#cancelling;
    if (isWoken)
      return callToResume(name, call, {
        time,
        cancelled: signal,
        abandoned: this.#abandoning.signal,
        closeSeconds: context.seconds.close,
      });
    // The session may have ended while the other option was computed.
    if (signal.aborted) throw cancelled(signal.reason, { protocol: context.served.name });
    // No role runs yet that would notice the client's abort.
    const onEvent = (event: SignedEvent): void => {
      const cause = abortCauseOf(event);
      const isFatal = ledger.state.session(client.session)?.status === "Aborted";
      if (cause !== undefined && (isFatal || client.room === undefined))
        this.#cancelling.abort(new Cancellation(cause.reason, cause.detail));
    };
    const stop = ledger.subscribe(onEvent, { session: client.session });
    return this.#callUntil(signal, call).finally(stop);
  }

  async #saveResult(result: unknown, client: Client): Promise<void> {
    const { context, beginSave, isSaved, onResult } = this.#options;
    const { settings, served } = context;
    this.#hasResult = true;
    if (this.#lead !== this) return;
    onResult(result);
    if (settings.save === undefined || isSaved) return;
    const ending = await beginSave();
    if (ending !== undefined) this.cancel(ending.reason, ending.why);
    const { signal } = this.#cancelling;
    if (signal.aborted) throw cancelled(signal.reason, { protocol: served.name });
    this.#save = "running";
    try {
      // The call can outlast this method, which is all that the host follows.
      await this.#callUntil(this.#abandoning.signal, () =>
        this.settlement.callbacks.follow(client.session, settings.save?.(result, client)),
      );
      this.#isInDoubt = false;
    } finally {
      this.#save = "over";
    }
  }

  /** Calls the application's function, and stops waiting when the signal fires. Its error is reported even after that. */
  #callUntil(signal: AbortSignal, call: () => unknown): Promise<unknown> {
    const { context, client } = this.#options;
    const protocol = context.served.name;
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(cancelled(this.#cancelling.signal.reason, { protocol }));
      signal.addEventListener("abort", stop, { once: true });
      new Promise((answer) => answer(call())).then(resolve, (error: unknown) => {
        if (this.#lead === this) this.#reporter.error(error, client);
        reject(new Reported());
      });
    });
  }

  #reportAfterCut(orphan: Orphan, onOrphan: HostOptions["onOrphan"]): Awaitable<void> {
    const onError = (error: unknown): void => this.#reporter.error(error, this.#options.client);
    if (this.#lead.#isInDoubt) return void (orphan.once && onError(doubtfulOrphan(orphan)));
    return onOrphan === undefined ? void reportOrphan(orphan, { onError }) : onOrphan(orphan);
  }

  #hasEnded({ session, participants }: Client): boolean {
    const place = { device: this.#options.device.id, ledger: this.#options.ledger };
    return rolesPlayedBy(participants, place.device).every((role) =>
      hasEnded(place, session, role),
    );
  }

  async #fail(
    failure: unknown,
    invitation: Invited,
    client: Client,
  ): Promise<Ending | ResumeFailure | undefined> {
    const { isWoken, mayStall, stored, onFailure } = this.#options;
    if (this.#off.signal.aborted) return undefined;
    const isOpen = stored !== undefined && !this.#hasEnded(client);
    if (isOpen && isWoken && !this.#hasResult && mayStall() && (await this.#needsActions(client)))
      return resumeFailure(failure);
    const isSaveFailure = failure instanceof Reported && this.#save !== "unused";
    const isKnown = (this.#hasEnded(client) && !isSaveFailure) || this.#cancelling.signal.aborted;
    const isRoutine =
      isKnown &&
      failure instanceof ProtocolError &&
      CLIENT_FAULTS.has(failure.code) &&
      !OWN_FAULTS.has(failure.reason);
    const isLead = this.#lead === this;
    const isShared = isRoutine || (failure instanceof ProtocolError && SHARED.has(failure.code));
    const isOutcome = isLead && isKnown && failure instanceof ProtocolError;
    const error = isOutcome ? onFailure(failure) : thrownBy(failure);
    if (!(failure instanceof Reported) && (isLead || !isShared))
      this.#reporter.error(error, client, isRoutine);
    const ending: Ending =
      this.#save === "unused"
        ? { reason: "ActionFailed", why: "it could not start its role" }
        : { reason: "SaveFailed", why: "it could not save the result" };
    if (isOpen) await this.#abort(invitation, ending);
    return isKnown ? undefined : ending;
  }

  /** A cancelled role needs them only for its `undo` functions. */
  async #needsActions({ session }: Client): Promise<boolean> {
    return !this.#cancelling.signal.aborted || (await this.settlement.mayUndo(session));
  }

  /** A stored role without a record of its end could resume, and so reports no orphans. */
  async #abort(invitation: Invited, { reason, why }: Ending): Promise<undefined> {
    this.cancel(reason, why);
    await this.#run(invitation, this.#joining ?? { signal: this.#cancelling.signal }).catch(
      () => undefined,
    );
  }
}

/** No handler should undo it unseen. */
function doubtfulOrphan({ session, role, step, idempotencyKey }: Orphan): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "OutcomeUnknown",
    what: `session ${session.id} failed after a call of save that was cut off and may have succeeded, so the action with the idempotency key ${idempotencyKey} was not undone`,
    todo: "Look for the saved result, and undo the action only if there is none",
    where: { protocol: session.protocol, role, step },
  });
}
