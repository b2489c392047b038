/**
 * One device's run of a session that a test started with `fleet.start`. The run survives the
 * device's restarts, like an application that joins again. On a server, a
 * failed step can stall the session: it waits for the test to retry or cancel it.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { Prompt, Values } from "../../../dsl/application/prompt.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { withParsedParams } from "../../origin/params.ts";
import { abortCauseOf } from "../../session/role/abort-record.ts";
import { lateRejection, serverEnd } from "../../session/finish/server-rule.ts";
import type { PromptingRun, RunOptions } from "../../session/host/run.ts";
import { SessionHost } from "../../session/host/session-host.ts";
import { EFFECT_OF_CANCEL, stalledError } from "../../session/host/stall.ts";
import { sessionOn } from "../../session/journal/opened-session.ts";
import { isOverFor } from "../../session/undo/erase.ts";
import type { Orphan } from "../../session/journal/orphan.ts";
import { sharedRun } from "../../session/journal/shared-run.ts";
import type { SharedRun } from "../../session/journal/shared-run.ts";
import type { FailureRule, OnFailure, Stalls, StepFailure } from "../../session/journal/stalls.ts";
import { firstTimer } from "../../session/observe/activity.ts";
import { Progress } from "../../session/observe/progress.ts";
import { Cancellation, cancelled } from "../../session/run/cancel.ts";
import { renewKey } from "../../session/sealing/one-time-keys.ts";
import type { drive } from "../../task.ts";
import { anySignal } from "../../time/signals.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { abortedError } from "../../wait/aborts.ts";
import type { Backlog } from "../../wait/backlog.ts";
import { Lateness } from "../../wait/lateness.ts";
import type { Outage } from "../../wait/outages.ts";
import type { Begun } from "../world/begin-trial.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { SimulatedGroup } from "../world/group.ts";
import { hostingIn, deviceContextIn } from "../world/host.ts";

/**
 * A run as in production, plus the errors that its device would pass to `onError`, and the orphans
 * (side effects that no session's result accounts for) that it would pass to `onOrphan`.
 * @tier everyday
 */
export interface FleetRun<
  Result,
  Asked = Prompt,
  Known = Values,
  Entry = HistoryEntry,
> extends PromptingRun<Result, Asked, Known, Entry> {
  readonly orphans: readonly Orphan[];
  readonly errors: readonly ProtocolError[];
  /** On a server, the step that waits for `retry` or `cancel`. */
  readonly stalled: StepFailure | undefined;
  /**
   * Retries the stalled step, like `service.retry`. Resolves with false if the run is not stalled.
   */
  readonly retry: () => Promise<boolean>;
}

export interface DeviceRunOptions {
  readonly protocol: Protocol<unknown, Participants, unknown, unknown>;
  /** The opened session, with its server and its devices' inputs. */
  readonly begun: Begun;
  /** Simulates the threshold signatures of the account's devices. */
  readonly group: SimulatedGroup;
  /** The options with which the device joins the session at each start. */
  readonly joining: Pick<RunOptions<unknown>, "actions" | "save" | "confirmWithin">;
  /**
   * On a client, tells its roles whether the server's events may be undelivered, in which case no
   * wait times out.
   */
  readonly backlog: Backlog | undefined;
  /** Runs the roles' tasks, and lets virtual time wait for their real-time work. */
  readonly drive: typeof drive;
  readonly isOffline: (device: string) => boolean;
  readonly onFailure: OnFailure | undefined;
  /** The rule for failed steps with which the session begins. Only a server has one that stalls. */
  readonly defaultRule: FailureRule;
  /** Runs a call from the test once the simulation is idle, and waits until it is idle again. */
  readonly command: (work: () => boolean) => Promise<boolean>;
  /** Called when the test begins to await this run, which may let virtual time advance. */
  readonly onChange: () => void;
  /** Called when a step of this server stalls or stops being stalled. */
  readonly onStallChange: () => void;
  /**
   * Called when a client cancels after its roles have completed, in which case no record shows that
   * it has left.
   */
  readonly onLeave: () => void;
}

export class DeviceRun {
  readonly device: SimulatedDevice;
  /** The run as the test sees it. */
  readonly handle: FleetRun<unknown>;
  readonly #options: DeviceRunOptions;
  readonly #progress = new Progress();
  readonly #cancelling = new AbortController();
  readonly #orphans: Orphan[] = [];
  readonly #errors: ProtocolError[] = [];
  /** Aborted when the device's current process stops. */
  #off = new AbortController();
  /** The result of the device's roles, once they have ended. */
  #rolesResult: Promise<unknown> | undefined;
  /** Settles the run's `result`. */
  #finish: ((result: Promise<unknown>) => void) | undefined;
  #host: SessionHost | undefined;
  /** The number of this run's promises that the test is awaiting. */
  #readers = 0;
  /**
   * The session's stalls (failed steps that wait for a retry) in the running process, or their
   * stored copy while the server is stopped.
   */
  #stalls: Pick<Stalls, "failures" | "retries" | "periods" | "defaultRule">;
  /**
   * True on a server while a step is stalled, including while the server is stopped or replaying.
   */
  isPaused = false;
  /** True if the device was stopped with an open prompt, which its next process will show again. */
  #hadPrompt = false;
  /**
   * The state that a server had when it stopped: its earlier outages, and in `due` the epoch at
   * which its roles would next have acted.
   */
  #whileStopped: { readonly outages: readonly Outage[]; readonly due: number } | undefined;

  constructor(device: SimulatedDevice, options: DeviceRunOptions) {
    this.device = device;
    this.#options = options;
    this.#stalls = { failures: [], retries: 0, periods: [], defaultRule: options.defaultRule };
    const result = new Promise((resolve) => (this.#finish = resolve));
    result.finally(this.#progress.end).catch(() => undefined);
    const { followed } = this.#progress;
    const read = (): Promise<unknown> => this.#trackWait(result);
    const stalled = (): StepFailure | undefined => this.#stalls.failures[0];
    this.handle = {
      ...followed,
      session: withParsedParams(options.begun.session, Object.values(options.protocol.scripts)[0]),
      get result() {
        return read();
      },
      events: () => this.#trackReads(followed.events()),
      prompts: () => this.#trackReads(followed.prompts()),
      history: () => this.#trackReads(followed.history()),
      latest: () => this.#progress.latest,
      cancel: (reason) => this.#cancelling.abort(reason),
      orphans: this.#orphans,
      errors: this.#errors,
      get stalled() {
        return stalled();
      },
      retry: () => options.command(() => this.#retry()),
    };
  }

  get hasPrompt(): boolean {
    return this.#hadPrompt || this.#progress.open.length > 0;
  }

  /** True while the test awaits this run's result, or its next prompt, notice or history entry. */
  get isAwaited(): boolean {
    return this.#readers > 0 && !this.#off.signal.aborted;
  }

  get stallPeriods(): Stalls["periods"] {
    return this.#stalls.periods;
  }

  /**
   * The last epoch in which this server was stalled, which its clients read as `Backlog.lastStall`.
   */
  get lastStall(): number {
    const stalls = this.#host?.hosting.shared?.timeline.stalls;
    const { failures, periods } = this.#stalls;
    const isOngoing = failures.length > 0 || (stalls?.rule === "stall" && stalls.all.length > 0);
    return isOngoing ? this.device.time.epoch() : (periods.at(-1)?.[2] ?? -Infinity);
  }

  /** Starts or resumes the device's roles. Call it each time that the device starts. */
  open(): void {
    const { begun, group, drive: driver, isOffline, onFailure, defaultRule } = this.#options;
    const { signal: off } = (this.#off = new AbortController());
    const { rule, settings } = hostingIn(this.device, begun);
    const host = new SessionHost(
      {
        ...deviceContextIn(this.device, begun),
        off,
        backlog: rule.server === this.device.id ? this.#serverBacklog() : this.#options.backlog,
        // Discard reports from a process that has stopped.
        onOrphan: (orphan) => void (off.aborted || this.#orphans.push(orphan)),
        onError: (error) => void (off.aborted || this.#errors.push(error)),
      },
      {
        rule: rule.server === this.device.id ? { ...rule, isOffline } : rule,
        settings,
        shared: (onFailure ?? defaultRule) === "abort" ? undefined : this.#stallingRun(),
        drive: driver,
      },
      { drafts: group.draftsOf(this.device.id), renewKey },
    );
    this.#host = host;
    host.group = group;
    this.#hadPrompt = false;
    const { id } = begun.session;
    // An ended role can run its `undo` functions only if the session is joined again.
    host.settlement.onAwaitingUndo(
      () => void Promise.resolve().then(() => void (host.playing.has(id) || this.#play(host))),
    );
    // If the roles ended in an earlier process, only settle their side effects.
    if (this.#rolesResult !== undefined) void host.settlement.settleIfOver(id);
    else if (rule.decider === "peers") this.#rolesResult = this.#missedAbort(host);
    void this.#conclude(host, this.#rolesResult ?? this.#play(host), off);
  }

  /**
   * Stops the device's process as a crash would, and keeps the state that the next `open` needs.
   */
  stop(): void {
    this.#hadPrompt = this.hasPrompt;
    const lateness = this.#host?.options.backlog?.lateness;
    if (lateness !== undefined && !this.#off.signal.aborted) {
      const { activity, pauses } = this.#progress;
      const due = activity === "idle" ? firstTimer(pauses) : this.device.time.epoch();
      this.#whileStopped = { outages: lateness.outages, due };
    }
    const { failures, retries, periods, defaultRule } = this.#stalls;
    this.#stalls = { failures, retries, periods, defaultRule };
    this.#off.abort();
  }

  /** Cancels a server's unfinished roles because its only client has left, as `serve` does. */
  loseClient(): void {
    if (this.#host?.hasReturned(this.#options.begun.session) !== true)
      this.#cancelling.abort(new Cancellation("Disconnected", "the client left"));
  }

  /**
   * Creates the stall tracking for a new server process. It carries over the retries and stalled
   * periods of earlier processes, and reports each newly stalled step as an error.
   */
  #stallingRun(): SharedRun {
    const { id: session, protocol } = this.#options.begun.session;
    const shared = sharedRun(this.device.time);
    const { stalls } = shared.timeline;
    stalls.onFailure = this.#options.onFailure;
    stalls.defaultRule = this.#stalls.defaultRule;
    stalls.retries = this.#stalls.retries;
    stalls.periods = this.#stalls.periods;
    stalls.onStall = ({ step, attempts, cause: why }, cause) => {
      if (stalls.failures.some((each) => each.step === step)) return;
      const todo = `Correct the cause and call retry on the server's run, or end the session with cancel, ${EFFECT_OF_CANCEL}`;
      this.#errors.push(stalledError({ protocol, session, step, attempts, why, todo, cause }));
    };
    stalls.watch(() => {
      if (this.#stalls !== stalls) return;
      this.isPaused = stalls.isStalled;
      this.#options.onStallChange();
    });
    this.#stalls = stalls;
    return shared;
  }

  /** Releases the stalled steps for another attempt. Returns false if none is stalled. */
  #retry(): boolean {
    const isStalled = this.#stalls.failures.length > 0;
    if (isStalled) this.#stalls.retries += 1;
    return isStalled;
  }

  /**
   * Returns the server's backlog, which reports undelivered events. A server never waits for any,
   * but the backlog also records the time for which it was stopped as an outage.
   */
  #serverBacklog(): Backlog {
    const { id, time } = this.device;
    const lateness = new Lateness(time, [id], this.#whileStopped?.outages);
    // Record an outage from the epoch at which the roles were due to act until now. `begin` returns
    // the function that ends it.
    lateness.begin(this.#whileStopped?.due)();
    return { isUnread: () => false, watch: () => () => undefined, lateness };
  }

  /**
   * Returns a rejected promise if the session was aborted while the device was away. A `Home` does
   * not resume such a session, even if its roles could still finish.
   */
  #missedAbort({ options: { ledger } }: SessionHost): Promise<never> | undefined {
    const { id, protocol } = this.#options.begun.session;
    if (ledger.state.session(id)?.status !== "Aborted") return undefined;
    const records = ledger.events({ session: id }).filter((each) => abortCauseOf(each));
    const by = [...new Set(records.map(({ author }) => author))];
    const aborts = { by, left: [], decided: true, cause: records[0] && abortCauseOf(records[0]) };
    return Promise.reject(abortedError(aborts, { protocol, device: this.device.id }, []));
  }

  /** Runs the device's roles on the host, and returns their result. */
  #play(host: SessionHost): Promise<unknown> {
    const { protocol, begun, joining } = this.#options;
    const { keys, time, keeper } = this.device;
    const own = {
      inputs: begun.inputs(keys, time, keeper),
      signal: this.#cancelling.signal,
      progress: this.#progress,
    };
    return host.play(protocol, begun.session, { ...joining, ...own }).result;
  }

  /**
   * Settles the run's result once the device's roles have ended and, on a client, the server has
   * saved. If the process stops first, the result stays pending for the next one.
   */
  async #conclude(host: SessionHost, played: Promise<unknown>, off: AbortSignal): Promise<void> {
    const { session, server } = this.#options.begun;
    const { ledger } = host.options;
    const [{ status }] = await Promise.allSettled([played]);
    if (off.aborted) return;
    const state = ledger.state.session(session.id);
    // A role whose `save` has failed resumes at the next start.
    if (state !== undefined && isOverFor(host.options, state)) this.#rolesResult = played;
    // Among peers, settle the side effects of aborted sessions, except those that other runs have
    // opened.
    if (server === undefined)
      host.settlement.followAborts(
        (id, work) =>
          void (
            (id === session.id || sessionOn(ledger, id)?.origin.kind !== "opened") &&
            Promise.resolve().then(work)
          ),
      );
    if (server === this.device.id && status === "fulfilled") void this.#reportRejection(host, off);
    const outcome = status === "rejected" ? played : this.#awaitServer(host, played, off);
    await Promise.allSettled([outcome]);
    if (host.options.off?.aborted !== true) this.#finish?.(outcome);
  }

  /** Adds an error if a client rejects the session after the server has completed it. */
  async #reportRejection(
    { options: { ledger }, hosting }: SessionHost,
    off: AbortSignal,
  ): Promise<void> {
    const find = (): ProtocolError | undefined =>
      lateRejection(ledger, this.#options.begun.session.id, hosting);
    await waitUntil(() => find() !== undefined, {
      watch: (wake) => ledger.subscribe(wake),
      signal: off,
    });
    const error = off.aborted ? undefined : find();
    if (error !== undefined && !this.#errors.some(({ reason }) => reason === error.reason))
      this.#errors.push(error);
  }

  /** Waits until the server has saved the result, because only then does a client get it. */
  async #awaitServer(
    { options: { ledger }, hosting }: SessionHost,
    played: Promise<unknown>,
    off: AbortSignal,
  ): Promise<unknown> {
    const { session } = this.#options.begun;
    const end = (): ReturnType<typeof serverEnd> => serverEnd({ ledger, session, hosting });
    const { signal } = this.#cancelling;
    await waitUntil(() => end() !== undefined, {
      watch: (wake) => ledger.subscribe(wake),
      signal: anySignal([off, signal]),
    });
    const outcome = end();
    if (outcome === "completed") return played;
    if (outcome === undefined && !off.aborted) this.#options.onLeave();
    throw outcome ?? cancelled(signal.reason, { protocol: session.protocol });
  }

  /** Counts the test as waiting until the promise settles, which lets virtual time advance. */
  #trackWait<Value>(promise: Promise<Value>): Promise<Value> {
    this.#readers += 1;
    this.#options.onChange();
    void Promise.allSettled([promise]).then(() => (this.#readers -= 1));
    return promise;
  }

  /** Wraps an iterable so that each pending `next` counts as the test waiting. */
  #trackReads<Item>(items: AsyncIterable<Item>): AsyncIterable<Item> {
    return {
      [Symbol.asyncIterator]: () => {
        const reader = items[Symbol.asyncIterator]();
        return {
          next: () => this.#trackWait(reader.next()),
          return: async () => (await reader.return?.()) ?? { done: true, value: undefined },
        };
      },
    };
  }
}
