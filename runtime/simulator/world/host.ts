/**
 * Hosts a simulated device's roles in one session, on the `SessionHost` that real devices use to
 * run roles and to keep, undo or report their side effects. A crash loses that object's state, so
 * each restart of the device gets a new one.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { hasSegments, hasStream, hasUndoSteps } from "../../monitor/local-types.ts";
import type { HostOptions } from "../../session/host/session-host.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { passedUndosIn } from "../../session/finish/idle-steps.ts";
import { SessionHost } from "../../session/host/session-host.ts";
import type { Hosting } from "../../session/journal/hosting.ts";
import { PEERS, PRESETS } from "../../session/journal/hosting.ts";
import type { Orphan, OrphanHandlers } from "../../session/journal/orphan.ts";
import type { Observer } from "../../session/observe/notices.ts";
import { withSealingSecret } from "../../session/parties/sealing.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import type { Outcome } from "../../session/run/outcome-type.ts";
import { renewKey } from "../../session/sealing/one-time-keys.ts";
import type { Task } from "../../task.ts";
import type { Trial } from "../trial.ts";
import type { Begun } from "./begin-trial.ts";
import type { SimulatedDevice } from "./device.ts";
import { retryOnFullDisk } from "./full-disk.ts";
import type { SimulatedGroup } from "./group.ts";
import { sealingSecretOf } from "./parties.ts";
import type { SimulationScheduler } from "./scheduler.ts";
import { withStreamsCut } from "./streams.ts";

export interface HostHooks {
  /** Receives every notice of every role. */
  readonly notice?: Observer;
  /**
   * Receives each orphan: a side effect that no session's result accounts for. By default orphans
   * are ignored.
   */
  readonly onOrphan?: (orphan: Orphan, device: string) => void;
  /** @internal Receives the errors that a device reports outside a role's result. */
  readonly onError?: (error: ProtocolError, device: string) => void;
  /** @internal Overrides options of a role, each time that it starts. */
  readonly roleOptions?: (options: RoleOptions) => Partial<RoleOptions>;
  /** @internal Called with each new `SessionHost`. */
  readonly onHost?: (host: SessionHost) => void;
}

/** The session that a host plays, with its scripts and simulated group. */
export type Part = Begun &
  Pick<Trial, "scripts" | "streamIterations"> & { readonly group: SimulatedGroup };

/**
 * The longest wait, in epochs, of a role that has aborted and cannot tell yet whether to undo its
 * steps. It is short because a simulation must end, and idle epochs cost heartbeats.
 */
const MAX_DOUBT = 300;
/** The most epochs for which a role stays to veto another role's overdue sleep. */
const MAX_VETO_STAY = 600;

export class SimulatedHost {
  readonly part: Part;
  readonly #device: SimulatedDevice;
  readonly #scheduler: SimulationScheduler;
  readonly #hooks: HostHooks;
  /** The host of each process, keyed by the account's ledger object, which a restart replaces. */
  readonly #hosts = new WeakMap<Ledger, SessionHost>();

  constructor(
    device: SimulatedDevice,
    part: Part,
    scheduler: SimulationScheduler,
    hooks: HostHooks,
  ) {
    this.part = part;
    this.#device = device;
    this.#scheduler = scheduler;
    this.#hooks = hooks;
  }

  /**
   * Starts or resumes a role. If the session has steps with `undo` or a stream, a role that fails
   * on a full disk is run again once there is space.
   */
  play(script: Script, signal: AbortSignal): Task<Outcome> {
    const { disk } = this.#device;
    const needsEndRecord = this.#hasUndo || Object.values(this.part.scripts).some(hasSegments);
    if (disk === undefined || !needsEndRecord) return this.#attempt(script, { signal });
    const options = { ...this.#optionsOf(script, undefined), maxDoubt: MAX_DOUBT };
    return retryOnFullDisk(disk, options, (observe) => this.#attempt(script, { signal, observe }));
  }

  /** Runs a device's startup clean-up for a role that ended before the restart. */
  settle(script: Script): void {
    const host = this.#hostFor(this.#optionsOf(script, undefined));
    // Ignore a failed clean-up, because the next start tries again.
    if (this.#haveAllRolesEnded)
      host.settlement.settleIfOver(this.part.session.id).catch(() => undefined);
    this.#propagateAbortsToCalls(host);
  }

  get #hasUndo(): boolean {
    return Object.values(this.part.scripts).some(hasUndoSteps);
  }

  get #haveAllRolesEnded(): boolean {
    return this.#device.roles.every(({ end }) => end !== undefined);
  }

  *#attempt(
    script: Script,
    overrides: Partial<RoleOptions> & { readonly signal: AbortSignal },
  ): Task<Outcome> {
    const { id, keys, time, keeper } = this.#device;
    const { inputs, group, streamIterations } = this.part;
    const options = this.#optionsOf(script, inputs(keys, time, keeper));
    const host = this.#hostFor(options);
    const role = { ...options, group, drafts: group.draftsOf(id), ...overrides };
    try {
      return yield* host.task(hasStream(script) ? withStreamsCut(role, streamIterations) : role);
    } finally {
      this.#propagateAbortsToCalls(host);
    }
  }

  #optionsOf(script: Script, inputs: unknown): RoleOptions {
    const { notice: observe, roleOptions } = this.#hooks;
    const { session, scripts } = this.part;
    const options = {
      ...deviceContextIn(this.#device, this.part),
      session,
      script,
      scripts,
      inputs,
      maxVetoStay: MAX_VETO_STAY,
      ...present({ observe }),
    };
    return { ...options, ...roleOptions?.(options) };
  }

  #hostFor(options: RoleOptions): SessionHost {
    const device = this.#device;
    const { id, ledger } = device;
    const { onOrphan, onError, onHost } = this.#hooks;
    // Reports from a process that has crashed are discarded.
    const isAlive = (): boolean =>
      device.state !== "off" && device.disk?.hasPower !== false && device.ledger === ledger;
    const handlers: OrphanHandlers = {
      onOrphan: (orphan) => {
        // Throwing makes the journal keep the orphan for the next start.
        if (!isAlive()) throw new Error("the device has crashed");
        onOrphan?.(orphan, id);
      },
      onError: (error) => void (isAlive() && onError?.(error, id)),
    };
    return getOrMake(this.#hosts, ledger, () => {
      const { rule, settings } = hostingIn(device, this.part);
      const host = new SessionHost(
        { ...handlers, ...options },
        { rule, settings: { ...settings, maxDoubt: MAX_DOUBT } },
        { renewKey },
      );
      // No ended session is joined again to run its `undo`, so settling one reports its steps as
      // orphans.
      host.settlement.endJoining();
      onHost?.(host);
      return host;
    });
  }

  /**
   * Once the device's roles have ended, records their abort in the nested calls that they never
   * entered. Only aborts of other sessions than the host's own are followed.
   */
  #propagateAbortsToCalls(host: SessionHost): void {
    if (!this.#hasUndo) return;
    const device = this.#device;
    const { ledger } = device;
    host.settlement.followAborts((session, work) => {
      const run = (): void => void (device.ledger === ledger && this.#haveAllRolesEnded && work());
      if (session !== this.part.session.id)
        this.#scheduler.plan({ kind: "resume", actor: device.id }, () => device.act(run));
    });
  }
}

/**
 * Returns the keys, ledger and clock that the device's current process uses for the session. If the
 * participants share no account, `between` is the roster of their private ledger, and the device
 * gets the secret for its sealing key in that roster.
 */
export function deviceContextIn(
  { keys, time, ledgers, ledger }: SimulatedDevice,
  { session, between, dealer }: Begun,
): Pick<HostOptions, "device" | "ledger" | "time" | "keyHolder"> {
  const device = between === undefined ? keys : withSealingSecret(keys, sealingSecretOf(keys.id));
  const keyHolder = dealer.holderFor(keys.id);
  return { device, ledger: ledgers.get(session.id) ?? ledger, time, keyHolder };
}

/**
 * Returns who decides whether a session's steps are undone (all peers, or the server), and the
 * device's host settings. A simulated server acts like `serve` with a store, and its clients like
 * `connect` with a folder on disk.
 */
export function hostingIn({ id }: SimulatedDevice, { server, scripts, session }: Begun): Hosting {
  if (server === undefined) return { rule: PEERS, settings: PRESETS.agent };
  const rule = { decider: "server", server } as const;
  if (id !== server) return { rule, settings: PRESETS.folder };
  const passedUndos = (client: string): readonly string[] =>
    passedUndosIn(
      rolesPlayedBy(session.participants, client).flatMap((role) => scripts[role] ?? []),
    );
  return { rule: { ...rule, passedUndos }, settings: PRESETS.store };
}
