/**
 * Calls the application's `inputs`, `actions` and `save` for one run of a session's roles, once for
 * all parties. If `inputs` or `actions` fails while a client waits for a new session, the session
 * ends. If a stored session is being woken, it is *blocked* instead: kept, and tried again later.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { hasPrivateResults } from "../../../runtime/interpreter/script-facts.ts";
import { isRefusal } from "../../../runtime/session/actions/step-stall.ts";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import { causeOf, Reported } from "../../../runtime/session/journal/cause.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import { Cancellation, cancelled } from "../../../runtime/session/run/cancel.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { isPromise } from "../../../runtime/task.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Callbacks } from "../../../runtime/wait/callbacks.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { isAway, isWorkflow } from "../state/manifest.ts";
import { withResult } from "../state/outcome.ts";
import { withSaveBegun, withSaveFailed } from "../state/progress.ts";
import type { Client } from "../views.ts";
import { ResumeFailure } from "./failures.ts";
import { ForwardedActions } from "./forwarded-actions.ts";
import { stallsOnFailure } from "../state/stall.ts";
import type { RunScope } from "./run-scope.ts";

/** The server party on whose behalf an application function is called. */
export interface Caller {
  /** The session's description, which the application's functions get as their argument. */
  readonly client: Client;
  /** Fires when the party is cancelled. */
  readonly cancelling: AbortController;
  /** Fires when the server stops waiting for the function. */
  readonly abandoned: AbortSignal;
  /** Tracks the running application functions, so that closing the host waits for them. */
  readonly callbacks: Callbacks;
  readonly onError: (error: unknown) => void;
}

/**
 * The time limit for `inputs` or `actions` when a stored session is woken. The session's deadlines
 * cannot fire before its roles run, so a hanging function would otherwise block it forever.
 */
const RESUME_CALL_TIMEOUT_SECONDS = 60;

export class ApplicationCalls {
  /** The state of the application's `save` in this run of the session's roles. */
  save: "unused" | "running" | "returned" | "failed" = "unused";
  /**
   * True if the roles are resumed, or if a stored session began through `service.start` or has an
   * offline client in its room. No client is then waiting for the roles to begin, so a failure of
   * `inputs` or `actions` can block the session instead of ending it.
   */
  readonly isWoken: boolean;
  /**
   * True if `inputs` or `actions` has returned a promise. Cached roles could not wait for it when
   * they wake, so they are not kept in memory, but replayed each time.
   */
  hasAsyncOption = false;
  readonly #scope: RunScope;
  /** The results of the `inputs` and `actions` functions, so that each is called once. */
  readonly #optionResults = new Map<string, Promise<unknown>>();
  /**
   * For each of those functions that has returned at once: hands the roles the result of a later
   * call, or returns false if that needs a replay.
   */
  readonly #renewals = new Map<"inputs" | "actions", (value: unknown) => boolean>();

  constructor(scope: RunScope) {
    const { before, context } = (this.#scope = scope);
    const { wasJoined, start, room, seats } = before;
    const hasOfflineClient =
      room !== undefined && seats.some((seat) => isAway(seat, context.time.epoch()));
    this.isWoken =
      wasJoined === true || (context.store.isDurable && (start !== undefined || hasOfflineClient));
  }

  /** True if an earlier run's `save` was interrupted, and none has succeeded since. */
  get isSaveInDoubt(): boolean {
    return this.#scope.before.saved !== undefined && this.save !== "returned";
  }

  /**
   * True if a stored session's `save` has begun, here or before a restart, and has not ended here.
   * Aborts wait for it, since the result may be saved. They do not wait while a failed step awaits
   * `service.retry` (`failures`), so that the session can be cancelled.
   */
  get isSavePending(): boolean {
    const { context, replica } = this.#scope;
    const hasSaveEnded = this.save === "returned" || this.save === "failed";
    const { saved, failures } = replica.draft;
    return (
      context.store.isDurable && saved !== undefined && failures === undefined && !hasSaveEnded
    );
  }

  /** Returns the value of the `inputs` or `actions` option, calling it once if it is a function. */
  async option(name: "inputs" | "actions", caller: Caller): Promise<unknown> {
    const option = this.#scope.context.settings[name];
    if (typeof option !== "function") return option;
    const call = (): Promise<unknown> =>
      getOrMake(this.#optionResults, name, async (): Promise<unknown> => {
        const value = this.#call(name, caller.client);
        this.hasAsyncOption ||= isPromise(value);
        return isPromise(value) ? value : this.#renewable(name, value);
      });
    return this.isWoken ? this.#callToResume(name, call, caller) : this.#callToBegin(call, caller);
  }

  /**
   * Calls `inputs` and `actions` again for cached roles that wake, as for those that are loaded from
   * the store. Returns false if the roles must be replayed instead. That calls the functions once
   * more, and so reports a failure in the usual way.
   */
  renew(client: Client): boolean {
    try {
      return [...this.#renewals].every(([name, handOver]) => {
        const value = this.#call(name, client);
        if (isPromise(value)) Promise.resolve(value).catch(() => undefined);
        return !isPromise(value) && handOver(value);
      });
    } catch {
      return false;
    }
  }

  /**
   * Stores the result in the manifest, and calls the application's `save` unless an earlier run's
   * call has succeeded. The start of `save` is stored first, so that a process that takes over
   * after a crash knows that the result may be saved.
   * @param flush resolves when the manifest's changes are stored
   */
  async saveResult(result: unknown, caller: Caller, flush?: () => Promise<void>): Promise<void> {
    const { context, replica, events, before, callerContext } = this.#scope;
    const { settings, protocol } = context;
    const { client, cancelling, abandoned, callbacks } = caller;
    // A result may derive from sealed (encrypted) messages, and would outlive the erasure of their
    // keys. So store it only without them, or if the application starts or answers the session, and
    // so needs it for `service.result`.
    const scripts = Object.values(protocol?.scripts ?? {});
    const storesResult = isWorkflow(replica.draft) || !isSealed(scripts);
    const field = scripts.some(hasPrivateResults) ? "privateResult" : "result";
    const snapshot = storesResult && snapshotOf(result);
    if (typeof snapshot === "string") replica.update(withResult(snapshot, field));
    if (settings.save === undefined || before.isSaved === true) return;
    // Reset the state, since this may be a retry of a failed call.
    this.save = "unused";
    replica.update(withSaveBegun(events.counts));
    await flush?.();
    const { saved, ending } = replica.draft;
    // The session got an ending before the start of `save` could be stored, so `save` must not run.
    if (saved === undefined && ending !== undefined)
      cancelling.abort(new Cancellation(ending.reason, ending.why));
    if (cancelling.signal.aborted) throw this.#cancellation(caller);
    this.save = "running";
    // Where steps stall, a failed `save` waits for `service.retry`, unless it threw
    // deliberately to end the session (`isRefusal`) or the server has stopped waiting for it.
    const shouldStall = (error: unknown): boolean =>
      stallsOnFailure(replica.draft, settings.onFailure) && !isRefusal(error) && !abandoned.aborted;
    const onError = (error: unknown): void => void (shouldStall(error) || caller.onError(error));
    try {
      // Track the call itself, because it can outlast this method, which is all that the host
      // tracks.
      const save = (): unknown => settings.save?.(result, client);
      const call = (): unknown => callbacks.follow(client.session, callerContext.run(save));
      await this.#callUntil(abandoned, call, { ...caller, onError });
      this.save = "returned";
    } catch (error) {
      this.save = "failed";
      if (!(error instanceof Reported) || !shouldStall(error.cause)) throw error;
      // Make the session cancellable again, unless an earlier, interrupted call may have saved the
      // result.
      if (!this.isSaveInDoubt) replica.update(withSaveFailed);
      throw error.cause;
    }
  }

  #call(name: "inputs" | "actions", client: Client): unknown {
    const option = this.#scope.context.settings[name];
    return typeof option === "function" ? Reflect.apply(option, undefined, [client]) : option;
  }

  /** Returns the value to give the roles, and prepares `renew` if the session can be cached. */
  #renewable(name: "inputs" | "actions", value: unknown): unknown {
    const { context, before } = this.#scope;
    if (!context.store.isDurable || before.seats.length > 0) return value;
    if (name === "inputs") {
      this.#renewals.set(name, (next) => hasSameFields(value, next));
      return value;
    }
    const actions = new ForwardedActions((context.protocol ?? context.served).scripts, value);
    this.#renewals.set(name, (next) => actions.replace(next));
    return actions.standIns;
  }

  /**
   * Calls `inputs` or `actions` for a new session, and stops waiting if the session is cancelled or
   * aborted.
   */
  #callToBegin(call: () => Promise<unknown>, caller: Caller): Promise<unknown> {
    const { ledger } = this.#scope;
    const { client, cancelling } = caller;
    // The session may have ended while the other of `inputs` and `actions` was being computed.
    if (cancelling.signal.aborted) throw this.#cancellation(caller);
    // Watch for the client's abort here, since no role is running yet to notice it.
    const onEvent = (event: SignedEvent): void => {
      const cause = abortCauseOf(event);
      const isFatal = ledger.state.session(client.session)?.status === "Aborted";
      if (cause !== undefined && (isFatal || client.room === undefined))
        cancelling.abort(new Cancellation(cause.reason, cause.detail));
    };
    const stop = ledger.subscribe(onEvent, { session: client.session });
    return this.#callUntil(cancelling.signal, call, caller).finally(stop);
  }

  /**
   * Calls `inputs` or `actions` for a woken session, with a time limit. A cancelled role still
   * needs its `undo` functions, so it waits for them until `closeTimeout`.
   * @throws ResumeFailure if the function throws or takes too long
   */
  #callToResume(name: string, call: () => Promise<unknown>, caller: Caller): Promise<unknown> {
    const { time } = this.#scope.lease;
    const stops: (() => void)[] = [];
    const on = (signal: AbortSignal, listener: () => void): void => {
      if (signal.aborted) return listener();
      signal.addEventListener("abort", listener);
      stops.push(() => signal.removeEventListener("abort", listener));
    };
    return new Promise((resolve, reject) => {
      const fail = (why: string, cause?: unknown): void =>
        reject(new ResumeFailure(`the ${name} function ${why}`, { cause }));
      const limit = (seconds: number): void =>
        void stops.push(
          time.at(secondAfter(time, seconds), () => fail(`did not return within ${seconds} s`)),
        );
      limit(RESUME_CALL_TIMEOUT_SECONDS);
      on(caller.cancelling.signal, () => limit(this.#scope.context.seconds.close));
      on(caller.abandoned, () => fail("was cut off"));
      call().then(resolve, (error: unknown) => fail(`threw: ${causeOf(error)}`, error));
    }).finally(() => stops.forEach((stop) => stop()));
  }

  /**
   * Calls a function, but stops waiting for it when the signal fires. Its error goes to `onError`
   * even after that. The rejection wraps the error in `Reported`, so that callers do not report it
   * again.
   */
  #callUntil(signal: AbortSignal, call: () => unknown, caller: Caller): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(this.#cancellation(caller)), { once: true });
      new Promise((answer) => answer(call())).then(resolve, (error: unknown) => {
        caller.onError(error);
        reject(new Reported(causeOf(error), { cause: error }));
      });
    });
  }

  #cancellation({ cancelling }: Caller): ProtocolError {
    return cancelled(cancelling.signal.reason, { protocol: this.#scope.context.served.name });
  }
}

/** Checks whether two inputs are the same, or are objects whose fields are identical or equal data. */
function hasSameFields(one: unknown, other: unknown): boolean {
  const isSame = (a: unknown, b: unknown): boolean =>
    Object.is(a, b) || (typeof snapshotOf(a) === "string" && snapshotOf(a) === snapshotOf(b));
  if (!isPlainObject(one) || !isPlainObject(other)) return isSame(one, other);
  return Object.keys({ ...one, ...other }).every((name) => isSame(one[name], other[name]));
}

/**
 * Returns the error that is reported instead of calling `onOrphan` when an interrupted `save` may
 * or may not have succeeded. An orphan handler would otherwise undo a side effect that the saved
 * result relies on.
 */
export function saveInDoubtError({ session, role, step, idempotencyKey }: Orphan): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "OutcomeUnknown",
    what: `session ${session.id} failed after a call of save that was cut off and may have succeeded, so the action with the idempotency key ${idempotencyKey} was not undone`,
    todo: "Look for the saved result, and undo the action only if there is none",
    where: { protocol: session.protocol, role, step },
  });
}
