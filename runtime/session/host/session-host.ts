/**
 * Starts, resumes, pauses and closes the roles of one device on one ledger, and *settles* their
 * side effects: keeps them, undoes them, or reports them to the application as *orphans*. An
 * account, contacts, a server, a client and the simulator all run their roles here, and differ only
 * in their storage, their delivery and their `Hosting`.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ActionRun } from "../../../dsl/errors/errors.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Device } from "../../event/device.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { drive, isPromise } from "../../task.ts";
import type { Pause, Task } from "../../task.ts";
import { epochsOf } from "../../time/durations.ts";
import { anySignal } from "../../time/signals.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { Backlog } from "../../wait/backlog.ts";
import { redacted } from "../../value/loggable.ts";
import { Siblings, resultRole } from "../finish/siblings.ts";
import { Effects } from "../journal/effects.ts";
import type { Hosting } from "../journal/hosting.ts";
import type { OrphanHandlers } from "../journal/orphan.ts";
import { sharedRun } from "../journal/shared-run.ts";
import type { SharedRun } from "../journal/shared-run.ts";
import { runEnds } from "../observe/notice-runs.ts";
import type { Notice, Observer } from "../observe/notices.ts";
import { Progress } from "../observe/progress.ts";
import type { KeyHolder } from "../role/key-holder.ts";
import { Cancellation } from "../run/cancel.ts";
import { eraseRoleSecrets, roleTask, scriptTask } from "../run/driver.ts";
import type { DriverOptions, RoleOptions } from "../run/options.ts";
import type { Outcome } from "../run/outcome-type.ts";
import { requireRunnable } from "../run/preconditions.ts";
import { eraseKeys } from "../sealing/one-time-keys.ts";
import { groupKeyFault } from "../send/group.ts";
import type { Group } from "../send/group.ts";
import { announce } from "../send/write.ts";
import { dueKeyRecord, writeKeyRecords } from "./encryption.ts";
import type { KeyRecord, SessionEncryption } from "./encryption.ts";
import { awaitUpgrades } from "./outdated-peers.ts";
import { bindRoles, actionsForVersion } from "./passed-actions.ts";
import type { Versioned } from "./passed-actions.ts";
import type { OutcomesByRole, PromptingRun, RunOptions } from "./run.ts";
import { Settlement } from "./settlement.ts";
import { abortUnknownVersion } from "./unknown-abort.ts";

export interface HostOptions extends OrphanHandlers {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly observe?: Observer;
  /**
   * A signal that shuts the host down. It then writes nothing more, and its sessions can be resumed
   * after a restart.
   */
  readonly off?: AbortSignal;
  /** Reports whether events that were sent to this device are still being fetched. */
  readonly backlog?: Backlog | undefined;
  /** The threshold keys of the device's account. @internal */
  readonly keyHolder?: KeyHolder | undefined;
  /** @internal */
  readonly sessionEncryption?: SessionEncryption | undefined;
}

/**
 * The hooks through which a role serves its device's account: approving group signatures and
 * renewing sealing keys.
 */
type AccountHooks = Pick<DriverOptions, "drafts" | "renewKey">;

/** The settings that a run adds to the options of each of its roles. */
interface RoleSettings {
  readonly signal?: AbortSignal;
  readonly observe?: Observer;
  readonly progress?: Progress;
  readonly save?: (result: unknown) => Awaitable<void>;
  readonly onOrphan?: OrphanHandlers["onOrphan"];
  /** The epoch until which required waits last, whatever their `within`. Set by `untilExpiry`. */
  readonly waitUntil?: number | undefined;
  readonly sleepsSince?: RunOptions<unknown>["sleepsSince"];
  readonly confirmWithin?: number | undefined;
  readonly keys?: RunOptions<unknown>["keys"];
  readonly beforeOpening?: RunOptions<unknown>["beforeOpening"];
  /** True if the device joins only to record that it declines. */
  readonly isDeclined?: boolean;
}

export class SessionHost {
  /** Signs threshold events. It is set after construction, because it needs the agent. */
  group: Group | undefined;
  /** The running sessions, by id. */
  readonly playing = new Map<string, PromptingRun<unknown>>();
  readonly options: HostOptions;
  /**
   * The settings in which this kind of host differs from the others: storage, retries, and whose
   * records decide the outcome.
   */
  readonly hosting: Hosting;
  /** Settles the side effects of this host's roles, including roles that have ended. */
  readonly settlement: Settlement;
  readonly #effects: Effects;
  readonly #account: AccountHooks;
  /**
   * For each session, how close each of this device's roles is to its end, so that none completes
   * while another can still fail.
   */
  readonly #siblings = new WeakMap<Session, Siblings>();
  /** The state that the roles of a session share, by session. */
  readonly #shared = new WeakMap<Session, SharedRun>();

  constructor(options: HostOptions, hosting: Hosting, account: AccountHooks = {}) {
    this.options = options;
    this.hosting = hosting;
    this.#account = account;
    this.#effects = new Effects(options, hosting);
    this.settlement = new Settlement(options, this.#effects, (id) => this.playing.get(id)?.result);
  }

  /**
   * Returns one role as a task, for a scheduler that drives each role itself. The task erases the
   * role's secrets at its end.
   */
  task(role: RoleOptions): Task<Outcome> {
    const siblings = getOrMake(this.#siblings, role.session, () => new Siblings());
    const shared = getOrMake(this.#shared, role.session, () => sharedRun(role.time));
    return siblings.follow(
      role.script.role,
      scriptTask({ ...role, ...this.#account, effects: this.#effects, siblings, shared }),
    );
  }

  /**
   * Checks whether the scripts of this device's roles have returned, so that they only wait for the
   * outcome.
   */
  hasReturned(session: Session): boolean {
    return this.#siblings.get(session)?.haveReturned === true;
  }

  /** Returns the actions that this device's roles have begun in the session. */
  ranIn(session: Session): readonly ActionRun[] {
    return this.#shared.get(session)?.runLog.ran ?? [];
  }

  /** Runs the roles that this device plays concurrently, and erases their secrets once all have ended. */
  async run<const Scripts extends ScriptsByRole>(
    session: Session,
    scripts: Scripts,
    inputs: unknown,
    settings: RoleSettings,
    own = this.#boundScripts(scripts, session, undefined),
  ): Promise<OutcomesByRole<Scripts>> {
    requireRunnable(Object.values(scripts), session);
    return this.#runChecked(session, scripts, inputs, settings, own);
  }

  /**
   * Implements `run`, once the scripts are known to be runnable. It announces the session if
   * necessary.
   * @param own the scripts of this device's roles, with their actions bound
   */
  async #runChecked<const Scripts extends ScriptsByRole>(
    session: Session,
    scripts: Scripts,
    inputs: unknown,
    settings: RoleSettings,
    own: readonly Script[],
  ): Promise<OutcomesByRole<Scripts>> {
    const { off } = this.options;
    const opening = own[0] && this.#open(session, Object.values(scripts), settings);
    if (opening !== undefined) await opening;
    // If the session's group key is not the account's, run the roles only to decline the session.
    const refusal = await groupKeyFault(session, this.options);
    const refused =
      refusal === undefined
        ? {}
        : { signal: AbortSignal.abort(new Cancellation("Declined", refusal)) };
    const siblings = new Siblings();
    this.#siblings.set(session, siblings);
    const shared = this.#beginSharedRun(session, settings);
    const common = {
      ...this.options,
      ...settings,
      ...refused,
      onOrphan: settings.onOrphan,
      effects: this.#effects,
      siblings,
      shared,
      group: this.group,
      ...this.#account,
    };
    const open = this.#effects.isJoinable(session.id)
      ? await this.#rolesToRejoin(session, own)
      : own;
    const roleOptions = open.map((script) =>
      withOwnOff<DriverOptions>({
        ...common,
        session,
        script,
        scripts,
        inputs,
        arePreconditionsChecked: true,
      }),
    );
    const endings = await Promise.allSettled(
      roleOptions.map((role) => {
        const reportPause = (pause?: Pause): void =>
          settings.progress?.pause(role.script.role, pause);
        const task = shared.timeline.follow(
          role.device.id,
          siblings.follow(role.script.role, roleTask(role)),
        );
        const wake = (): void => settings.progress?.wake(role.script.role);
        wake();
        return (this.hosting.drive ?? drive)(task, off, reportPause, wake).finally(reportPause);
      }),
    );
    const failures = endings.filter((ending) => ending.status === "rejected");
    // Prefer the error of the role that failed, because the device's other roles only saw its
    // abort.
    const failure = failures.find(({ reason }) => !isAborted(reason)) ?? failures[0];
    const outcomes = endings.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
    if (off?.aborted !== true) for (const role of roleOptions) await drive(eraseRoleSecrets(role));
    if (failure !== undefined) throw withSiblingsCause(failure.reason, failures);
    const byRole = open.map(({ role }, index) => [role, outcomes[index]] as const);
    return Object.fromEntries<unknown>(byRole) as OutcomesByRole<Scripts>;
  }

  #beginSharedRun(session: Session, { progress }: RoleSettings): SharedRun {
    const { shared = sharedRun(this.options.time) } = this.hosting;
    this.#shared.set(session, shared);
    shared.timeline.whenResumed(() => progress?.endReplay());
    return shared;
  }

  /** Opens the session. It does so at once, unless its key record takes time or it has an outdated peer. */
  #open(
    session: Session,
    scripts: readonly Script[],
    settings: RoleSettings,
  ): Promise<void> | undefined {
    const write = (record: KeyRecord | undefined): void => {
      settings.beforeOpening?.();
      // The key comes first, so that a crash leaves no open session that nobody can read.
      if (record !== undefined) writeKeyRecords({ ...this.options, session }, record);
      announce({ ...this.options, session });
    };
    const afterUpgrades = (record: KeyRecord | undefined): Promise<void> | undefined => {
      const upgrades = awaitUpgrades(this.options, session, scripts, settings);
      if (upgrades === undefined) write(record);
      return upgrades?.then(() => write(record));
    };
    const due = dueKeyRecord(this.options, session, scripts, settings);
    return isPromise(due) ? due.then(afterUpgrades) : afterUpgrades(due);
  }

  /** Like `run`, but registers the session as running, and returns a handle on it. */
  play<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    session: Session,
    options: RunOptions<Result>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>;
  // The implementation is untyped: the roles' scripts return the result of the protocol.
  play(protocol: Versioned, session: Session, options: RunOptions<unknown>): PromptingRun<unknown> {
    const { inputs, signal, save, onOrphan, untilExpiry, sleepsSince, actions } = options;
    const { scripts } = protocol;
    requireRunnable(Object.values(scripts), session);
    this.#requireFreeRole(session);
    const confirmWithin = confirmEpochs(options.confirmWithin, this.options.time);
    // A device that declines runs no action, and may have none.
    const isDeclined = signal?.reason instanceof Cancellation;
    const own = this.#boundScripts(
      scripts,
      session,
      actionsForVersion(protocol, actions),
      isDeclined,
    );
    const { progress = new Progress() } = options;
    const { ledger, device, time } = this.options;
    progress.begin(session.participants);
    progress.history.begin({ ledger, session, scripts, device: device.id, epochMs: time.epochMs });
    const observe = (notice: Notice): void => {
      progress.tell(notice);
      if (this.options.observe === undefined) return;
      // Let the observer learn when the notice's run has ended or been paused.
      runEnds.set(notice, stopped);
      this.options.observe(notice);
    };
    const cancelling = new AbortController();
    const run = redacted<PromptingRun<unknown>>({
      session,
      get result() {
        return result;
      },
      ...progress.followed,
      latest: () => progress.latest,
      cancel: (reason) => cancelling.abort(reason),
    });
    // Register the run before the session is announced, so that it never appears as an invitation.
    this.playing.set(session.id, run);
    const signals = [cancelling.signal, ...(signal === undefined ? [] : [signal])];
    const running = this.#runChecked(
      session,
      scripts,
      inputs,
      {
        observe,
        progress,
        onOrphan,
        isDeclined,
        confirmWithin,
        sleepsSince,
        keys: options.keys,
        beforeOpening: options.beforeOpening,
        signal: anySignal(signals),
        waitUntil: untilExpiry === true ? session.expires : undefined,
        ...(save && { save: this.#sharedSave(session, save) }),
      },
      own,
    );
    const role = own[0] && resultRole(own[0], session, device.id);
    const result = running
      .then(
        (outcomes) => (role === undefined ? Object.values(outcomes)[0] : outcomes[role])?.result,
      )
      .finally(() => {
        this.playing.delete(session.id);
        if (options.progress === undefined) progress.end();
      });
    // Catching here also avoids an unhandled rejection if the application never reads `result`.
    const stopped = result.catch(() => undefined);
    return run;
  }

  /**
   * Aborts this device's roles in a session whose protocol version it lacks, and reports the side
   * effects of an earlier run.
   * @param script a script from another version of the protocol
   */
  declineVersion(session: Session, script: Script, reason?: string): Promise<void> {
    this.#requireFreeRole(session);
    abortUnknownVersion({ ...this.options, session }, script, reason);
    return this.settlement.settle(session.id).then(() => drive(eraseKeys(this.options, session)));
  }

  /**
   * Wraps `save` so that this device's roles, which save the same result, share one call. The
   * operator's retry repeats a failed call.
   */
  #sharedSave(
    { id }: Session,
    save: (result: unknown) => Awaitable<void>,
  ): (result: unknown) => Promise<void> {
    const retries = (): number => this.hosting.shared?.timeline.stalls.retries ?? 0;
    let saving: Promise<void> | undefined;
    // The count of operator retries when the latest call failed, or `Infinity` if it has not
    // failed. Only a higher count starts a new call.
    let retriesAtFailure = Infinity;
    return (result) => {
      if (saving !== undefined && retries() <= retriesAtFailure) return saving;
      retriesAtFailure = Infinity;
      saving = (async () => this.#effects.callbacks.follow(id, save(result)))();
      saving.catch(() => (retriesAtFailure = retries()));
      return saving;
    };
  }

  /** Returns the scripts of this device's roles, with their actions bound. */
  #boundScripts(
    scripts: ScriptsByRole,
    { participants }: Session,
    actions: unknown,
    isDeclined = false,
  ): readonly Script[] {
    const roles = rolesPlayedBy(participants, this.options.device.id);
    return isDeclined
      ? roles.flatMap((role) => scripts[role] ?? [])
      : bindRoles(scripts, roles, actions);
  }

  /**
   * Selects the roles to run in an ended session that is joined again to run its `undo` functions:
   * those with an `undo`, and those that have not recorded their end. The other roles' journals are
   * settled without a run, which would report their orphans twice. Waits until the selected roles'
   * pending reports are done. Returns all roles if none is selected.
   */
  async #rolesToRejoin(session: Session, own: readonly Script[]): Promise<readonly Script[]> {
    const effects = this.#effects;
    if (own.length > 1) await this.settlement.settleIfOver(session.id);
    const open = own.filter(
      (script) =>
        effects.rolesOf(session.id, script.role).some(({ hasUndo }) => hasUndo) ||
        !ownEnd({ ...this.options, session, script }).hasEnded,
    );
    const isReporting = ({ role }: Script): boolean =>
      effects.rolesOf(session.id, role).some(({ isBusy }) => isBusy);
    await waitUntil(() => !open.some(isReporting), effects.changes);
    return open.length === 0 ? own : open;
  }

  /** Checks that this device has a role in the session, and is not running it already. */
  #requireFreeRole({ id: session, protocol, participants }: Session): void {
    const { id } = this.options.device;
    if (this.playing.has(session)) {
      throw new ProtocolError({
        code: "InvalidState",
        what: `${id} is already taking part in the session`,
        todo: "Use the run that start or join returned",
        where: { protocol, device: id },
      });
    }
    if (rolesPlayedBy(participants, id).length > 0) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${id} plays no role in the session`,
      todo: "Start it on a device that takes part, or name this one among the participants",
      where: { protocol, device: id },
    });
  }
}

/**
 * Gives a `Timeout` without a cause the cause from another role of this device: the error of the
 * action that was awaited, or the reason why a race's blocks have lost. If that role timed out at
 * the same step, its error is returned instead.
 */
function withSiblingsCause(error: unknown, failures: readonly PromiseRejectedResult[]): unknown {
  if (!(error instanceof ProtocolError) || error.code !== "Timeout" || error.cause !== undefined)
    return error;
  const explained = failures.flatMap(({ reason }) =>
    reason instanceof ProtocolError && reason.cause !== undefined ? reason : [],
  );
  const atSameStep = explained.find(
    ({ reason, where }) => reason === error.reason && where.step === error.where.step,
  );
  if (atSameStep?.code === error.code) return atSameStep;
  const value = explained[0]?.cause;
  if (value !== undefined) Reflect.defineProperty(error, "cause", { value, configurable: true });
  return error;
}

function isAborted(error: unknown): boolean {
  return error instanceof ProtocolError && error.code === "Aborted";
}

function confirmEpochs(
  within: number | Duration | undefined,
  time: TimeSource,
): number | undefined {
  return within === undefined ? undefined : epochsOf("confirmWithin", within, time);
}

/**
 * Gives a role its own derived `off` signal, because Node warns of a leak when one signal has many
 * listeners.
 */
function withOwnOff<Role extends Pick<RoleOptions, "off">>(role: Role): Role {
  return role.off === undefined ? role : { ...role, off: anySignal([role.off]) };
}
