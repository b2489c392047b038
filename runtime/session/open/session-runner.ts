/** Runs one device's roles in sessions. A web client, which neither starts sessions nor gets invitations, needs only this. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { Duration } from "../../../dsl/duration.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { PassingSome } from "../../../dsl/passing.ts";
import type { Prompt, PromptsIn, Values, ValuesIn } from "../../../dsl/prompt.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Device } from "../../event/device.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { drive } from "../../task.ts";
import type { Pause } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Backlog } from "../../wait/backlog.ts";
import { Effects } from "../journal/effects.ts";
import type { EffectsOptions } from "../journal/effects.ts";
import type { Orphan, OrphanHandlers } from "../journal/orphan.ts";
import type { Notice, Observer } from "../observe/notices.ts";
import { Progress } from "../observe/progress.ts";
import type { FollowedRun } from "../observe/progress.ts";
import { Cancellation } from "../run/cancel.ts";
import { eraseRoleSecrets, roleTask } from "../run/driver.ts";
import type { DriverOptions } from "../run/options.ts";
import type { Outcome } from "../run/outcome-type.ts";
import { requireRunnable } from "../run/preconditions.ts";
import { groupKeyFault } from "../send/group.ts";
import type { Group } from "../send/group.ts";
import { announce } from "../send/write.ts";
import { bindRoles, ownActions, unattended } from "./passed-actions.ts";
import type { Versioned } from "./passed-actions.ts";

export interface RunnerOptions extends EffectsOptions {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly observe?: Observer;
  /** Shuts the agent down. It writes nothing more, and its sessions can be resumed after a restart. */
  readonly off?: AbortSignal;
  /** Tells the agent while events that were sent to it are still being fetched. */
  readonly backlog?: Backlog | undefined;
  /** @internal A wait that resumes after a restart ends at its first deadline, instead of beginning again. */
  readonly keepsDeadlines?: boolean | undefined;
  /** @internal Told why a role waits, and that it has stopped. */
  readonly onPause?: ((role: string, pause?: Pause) => void) | undefined;
}

/** The outcomes of the roles that a device played. */
export type OutcomesByRole<Scripts extends ScriptsByRole> = {
  readonly [Role in keyof Scripts]?: Outcome<Scripts[Role]>;
};

/** This device's options for a session. `About` is what `onOrphan` learns beside the orphan. */
export type Joining<Inputs, Result, About = unknown, Actions = unknown> = {
  /** Cancels this device's roles. A string reason is written to the ledger, where every participant can read it. */
  readonly signal?: AbortSignal;
  /**
   * Stores the result before this device completes its roles. If the device stops before completing and joins again, it
   * is called again with the same result.
   */
  readonly save?: (result: Result) => Awaitable<void>;
  /**
   * Receives each action of this session whose answer is in no result: a `once` action if the session fails, and any
   * action that answers when it is no longer awaited. It replaces the device's `onOrphan` for this run.
   */
  readonly onOrphan?: ((orphan: Orphan & About) => Awaitable<void>) | undefined;
  /**
   * In a session with `expires`, waits for required events until then, whatever the steps' `within`. Unlike `pace`, it
   * lengthens no `wait` step. At the end, this device does not wait for devices that never took part.
   */
  readonly untilExpiry?: boolean;
} & (unknown extends Inputs
  ? { readonly inputs?: undefined }
  : {
      /** This device's private inputs, of the choreography's `device` type. They are never sent. */
      readonly inputs: Inputs;
    }) &
  PassingSome<Actions>;

type RunOptions<Result> = Pick<
  Joining<unknown, Result>,
  "signal" | "save" | "onOrphan" | "untilExpiry"
> & {
  readonly inputs?: unknown;
  readonly actions?: unknown;
  /** Of a run that was handed out before its session began. Its maker ends it. */
  readonly progress?: Progress | undefined;
  /** The application does not get the run. */
  readonly isUnattended?: boolean;
};

/** The options of a new session: its params, its participants, and this device's own options. */
export type Starting<Params, Who, Inputs, Result, Actions = unknown> = Joining<
  Inputs,
  Result,
  unknown,
  Actions
> & {
  readonly participants: Who;
  /** When every unfinished role aborts: a duration from now such as `"1h"`, or an epoch (not a count of epochs). By default, never. */
  readonly expires?: number | Duration;
  /**
   * Multiplies every wait and deadline, for devices that are seldom online together. For example, 3600 turns seconds
   * into hours.
   */
  readonly pace?: number;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params });

/** A session that this device is running. */
export interface SessionRun<Result> extends Pick<FollowedRun, "events"> {
  readonly session: Session;
  /**
   * The session's result, the same on all devices. It rejects with a `ProtocolError` that gives the step, the cause and
   * any blame.
   */
  readonly result: Promise<Result>;
  /** The most recent notice. */
  readonly latest: () => Notice | undefined;
  /** Aborts this device's roles. The reason is written to the ledger, where every participant can read it. */
  readonly cancel: (reason?: string) => void;
}

/** What `start` and `join` return: a {@link SessionRun} with its prompts. */
export interface PromptingRun<Result, Asked = Prompt, Known = Values>
  extends SessionRun<Result>, FollowedRun<Asked, Known> {}

/** The work of a role for its device's account. */
type AccountHooks = Pick<DriverOptions, "drafts" | "renewKey">;

export class SessionRunner {
  /** Signs threshold events. It is set after construction, because it needs the agent. */
  group: Group | undefined;
  /** The running sessions, by id. */
  readonly playing = new Map<string, PromptingRun<unknown>>();
  readonly effects: Effects;
  readonly #options: RunnerOptions;
  readonly #account: AccountHooks;

  constructor(options: RunnerOptions, account: AccountHooks = {}) {
    this.#account = account;
    this.effects = new Effects(options);
    this.#options = options;
  }

  /** Runs the roles that this device plays concurrently, and erases their secrets once all have ended. */
  async run<const Scripts extends ScriptsByRole>(
    session: Session,
    scripts: Scripts,
    inputs: unknown,
    more: {
      readonly signal?: AbortSignal;
      readonly observe?: Observer;
      readonly progress?: Progress;
      readonly save?: (result: unknown) => Awaitable<void>;
      readonly onOrphan?: OrphanHandlers["onOrphan"];
      readonly waitUntil?: number | undefined;
      readonly isDeclined?: boolean;
    },
    own = this.#bound(scripts, session, undefined),
  ): Promise<OutcomesByRole<Scripts>> {
    requireRunnable(Object.values(scripts), session);
    const { off, onPause } = this.#options;
    if (own.length > 0) announce({ ...this.#options, session });
    const refusal = await groupKeyFault(session, this.#options);
    const refused =
      refusal === undefined
        ? {}
        : { signal: AbortSignal.abort(new Cancellation("Declined", refusal)) };
    const common = {
      ...this.#options,
      ...more,
      ...refused,
      onOrphan: more.onOrphan,
      effects: this.effects,
      group: this.group,
      ...this.#account,
      // A derived signal: Node warns of a leak when one signal has many listeners.
      ...(off === undefined ? {} : { off: AbortSignal.any([off]) }),
    };
    const roleOptions = own.map((script) => ({ ...common, session, script, scripts, inputs }));
    const endings = await Promise.allSettled(
      roleOptions.map((role) => {
        const tell = (pause?: Pause): void => {
          onPause?.(role.script.role, pause);
          more.progress?.pause(role.script.role, pause);
        };
        return drive(roleTask(role), off, tell).finally(tell);
      }),
    );
    const failures = endings.filter((ending) => ending.status === "rejected");
    // The role that failed has the cause. The device's other roles only heard of its abort.
    const failure = failures.find(({ reason }) => !isAborted(reason)) ?? failures[0];
    const outcomes = endings.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
    if (off?.aborted !== true) for (const role of roleOptions) await drive(eraseRoleSecrets(role));
    if (failure !== undefined) throw failure.reason;
    const byRole = own.map(({ role }, index) => [role, outcomes[index]] as const);
    return Object.fromEntries<unknown>(byRole) as OutcomesByRole<Scripts>;
  }

  /** Like `run`, but registers the session as running, and returns a handle on it. */
  play<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    session: Session,
    options: RunOptions<Result>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>>;
  // The implementation is untyped: every role returns the result of the protocol.
  play(protocol: Versioned, session: Session, options: RunOptions<unknown>): PromptingRun<unknown> {
    const { inputs, signal, save, onOrphan, untilExpiry, actions } = options;
    const { scripts } = protocol;
    requireRunnable(Object.values(scripts), session);
    this.requireFreeRole(session);
    // A device that declines runs no action, and may have none.
    const isDeclined = signal?.reason instanceof Cancellation;
    const own = this.#bound(scripts, session, ownActions(protocol, actions), isDeclined);
    if (options.isUnattended === true) unattended(own);
    const { progress = new Progress() } = options;
    progress.begin(session.participants);
    const observe = (notice: Notice): void => {
      progress.tell(notice);
      this.#options.observe?.(notice);
    };
    const cancelling = new AbortController();
    const run: PromptingRun<unknown> = {
      session,
      get result() {
        return result;
      },
      ...progress.followed,
      latest: () => progress.latest,
      cancel: (reason) => cancelling.abort(reason),
    };
    // Registered before the session is announced, so that it never appears as an invitation.
    this.playing.set(session.id, run);
    let saving: Promise<void> | undefined;
    const signals = [cancelling.signal, ...(signal === undefined ? [] : [signal])];
    const running = this.run(
      session,
      scripts,
      inputs,
      {
        observe,
        progress,
        onOrphan,
        isDeclined,
        signal: AbortSignal.any(signals),
        waitUntil: untilExpiry === true ? session.expires : undefined,
        // All of this device's roles have the same result, so it is saved once.
        ...(save && { save: (made: unknown) => (saving ??= Promise.resolve(save(made))) }),
      },
      own,
    );
    const result = running
      .then((outcomes) => Object.values(outcomes)[0]?.result)
      .finally(() => {
        this.playing.delete(session.id);
        if (options.progress === undefined) progress.end();
      });
    // Avoids an unhandled rejection if the application never reads `result`.
    result.catch(() => undefined);
    return run;
  }

  /** The scripts of this device's roles, with their actions. */
  #bound(
    scripts: ScriptsByRole,
    { participants }: Session,
    actions: unknown,
    isDeclined = false,
  ): readonly Script[] {
    const roles = rolesPlayedBy(participants, this.#options.device.id);
    return isDeclined
      ? roles.flatMap((role) => scripts[role] ?? [])
      : bindRoles(scripts, roles, actions);
  }

  requireFreeRole({ id: session, protocol, participants }: Session): void {
    const { id } = this.#options.device;
    if (this.playing.has(session)) {
      throw new ProtocolError({
        code: "InvalidState",
        what: `${id} takes part in the session already`,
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

function isAborted(error: unknown): boolean {
  return error instanceof ProtocolError && error.code === "Aborted";
}
