/**
 * The simulation behind `fleet.start`. Its devices run as in production, on a clock that the test
 * controls.
 */
import { isDate } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Device } from "../../event/device.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { AccountKeeper } from "../../membership/keeper.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { bindRoles, actionsForVersion } from "../../session/host/passed-actions.ts";
import { requireOnFailure } from "../../session/host/stall.ts";
import { openingParams, requireProtocol, requireRoles } from "../../session/open/arguments.ts";
import { epochsOf } from "../../time/durations.ts";
import { Notifier } from "../../time/notifier.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { virtualClock } from "../../time/virtual-clock.ts";
import type { Backlog } from "../../wait/backlog.ts";
import type { Trial } from "../trial.ts";
import type { Dealer } from "../world/dealer.ts";
import { defaultFailureRule } from "../../session/journal/stalls.ts";
import { SimulatedGroup } from "../world/group.ts";
import { patienceOf } from "../world/real-work.ts";
import { Simulation } from "../world/simulation.ts";
import { DeviceRun } from "./device-run.ts";
import type { DeviceRunOptions, FleetRun } from "./device-run.ts";
import { FleetMailbox } from "./mailbox.ts";
import { Timekeeper } from "./timekeeper.ts";
import { requireDeclaredUndos } from "../../session/open/stream-undos.ts";

/** The options of `Fleet.start` without their type parameters. `../testing.ts` documents each. */
export interface AnyStart {
  readonly participants: Participants;
  readonly params?: unknown;
  readonly actions?: unknown;
  readonly inputs?: ((device: string, keeper: AccountKeeper) => unknown) | undefined;
  readonly parties?: boolean;
  readonly server?: string;
  readonly onFailure?: DeviceRunOptions["onFailure"];
  readonly actionTimeout?: number | Duration;
  readonly confirmWithin?: number | Duration;
  readonly save?: (result: unknown, device: string) => Awaitable<void>;
}

export type AnyProtocol = DeviceRunOptions["protocol"];

/**
 * Validates the options of `play` or `start`, and converts them to a `Trial`: the simulator's
 * description of how a session starts.
 * @param bind returns the scripts with their actions bound
 */
export function trialFor(
  protocol: AnyProtocol,
  options: AnyStart,
  bind: () => ScriptsByRole,
): Trial {
  const { participants, inputs, parties, server } = options;
  requireProtocol(protocol);
  requireRoles(protocol, participants);
  requireOnFailure(options.onFailure, "server", server !== undefined);
  const params = openingParams(protocol, options.params ?? {});
  const begin = () => ({
    participants,
    params,
    inputs: ({ id }: Device, _: TimeSource, keeper: AccountKeeper) => inputs?.(id, keeper),
  });
  return { scripts: bind(), begin, ...present({ parties, server }) };
}

export class FleetWorld {
  readonly #simulation: Simulation;
  /**
   * Advances virtual time. That happens by itself only while the test awaits a run, and no prompt
   * waits for the test's answer. The prompt of a stopped device does not count once its session has
   * aborted.
   */
  readonly #time: Timekeeper;
  readonly #runs: DeviceRun[] = [];
  /**
   * The mailbox of each ledger, which stands in for the relay or server that delivers its events.
   * The key is the ledger's name, which for a session's private ledger is the session id.
   */
  readonly #mailboxes = new Map<string, FleetMailbox>();
  /** The server's device id for each session, by session id. */
  readonly #servers = new Map<string, string | undefined>();
  readonly #offline = new Set<string>();
  readonly #connections = new Notifier();

  constructor(ids: readonly string[], dealer: Dealer) {
    const simulation = new Simulation(1, { dealer });
    this.#simulation = simulation;
    // Disable the simulated network, because the mailboxes carry all events.
    simulation.network.cut(ids, ids);
    simulation.addAccountWithDevices(ids);
    simulation.perfect();
    this.#time = new Timekeeper({
      scheduler: simulation.scheduler,
      deliver: () => this.#deliver(),
      mayMove: () =>
        this.#runs.some((run) => run.isAwaited) &&
        !this.#runs.some(
          (run) => run.hasPrompt && (run.device.state === "on" || !this.#hasFailed(run)),
        ),
    });
  }

  start(
    protocol: AnyProtocol,
    options: AnyStart,
  ): Promise<Readonly<Record<string, FleetRun<unknown>>>> {
    return this.#time.command(async () => {
      const { participants, actions, save, confirmWithin, actionTimeout = 2 } = options;
      const trial = trialFor(protocol, options, () => {
        const scripts = bindRoles(
          protocol.scripts,
          Object.keys(protocol.scripts),
          actionsForVersion(protocol, actions),
        );
        requireDeclaredUndos(scripts);
        return Object.fromEntries(scripts.map((script) => [script.role, script]));
      });
      const devices = [...new Set(Object.values(participants).flat())].map((id) =>
        this.#simulation.device(id),
      );
      // With an `actionTimeout` of 0, virtual time waits for no action, but still up to 2 seconds
      // for other asynchronous work.
      const patience = patienceOf(actionTimeout === 0 ? 2 : actionTimeout);
      const drive = this.#time.driver(actionTimeout === 0 ? undefined : patience, patience);
      const begun = await this.#simulation.open(trial);
      const { session, server, threshold } = begun;
      const isOffline = (id: string): boolean => !this.#isConnected(id, session.id);
      const stallChanges = new Notifier();
      const common = {
        protocol,
        begun,
        drive,
        isOffline,
        group: new SimulatedGroup(threshold),
        onChange: this.#time.wake,
        onStallChange: () => stallChanges.notify(),
        command: (work: () => boolean) => this.#time.command(work),
      };
      // A session without clients can only be one of `service.start`.
      const begunBy = devices.length === 1 ? "server" : "client";
      const serverRun = (): DeviceRun | undefined => runs.find((run) => run.device.id === server);
      const runs: readonly DeviceRun[] = devices.map((device) => {
        const { id } = device;
        const isClient = server !== undefined && id !== server;
        const saving =
          save === undefined || isClient ? {} : { save: (result: unknown) => save(result, id) };
        return new DeviceRun(device, {
          ...common,
          onFailure: isClient ? undefined : options.onFailure,
          defaultRule: id === server ? defaultFailureRule(protocol.scripts, begunBy) : "abort",
          backlog: isClient
            ? withStalls(this.#backlogOf(id, session.id), serverRun, stallChanges)
            : undefined,
          onLeave: () => {
            // The server learns that its only client has left, provided that they are connected.
            if (runs.length === 2 && !isOffline(id)) serverRun()?.loseClient();
          },
          joining: { actions, ...saving, ...present({ confirmWithin }) },
        });
      });
      this.#servers.set(session.id, server);
      this.#connect();
      for (const run of runs) if (run.device.state === "on") run.open();
      this.#runs.push(...runs);
      return Object.fromEntries(runs.map(({ device, handle }) => [device.id, handle]));
    });
  }

  async skip(duration: number | Duration | Date): Promise<void> {
    if (isDate(duration)) return this.#time.skip((now) => epochAt(duration, now));
    const epochs = duration === 0 ? 0 : epochsOf("the duration of skip", duration, virtualClock());
    return this.#time.skip((now) => now + epochs);
  }

  stop(id: string): Promise<void> {
    return this.#time.command(() => {
      this.#simulation.crash(id);
      for (const run of this.#runs) if (run.device.id === id) run.stop();
      this.#connect();
    });
  }

  async restart(id: string): Promise<void> {
    const start = (): void => {
      this.#simulation.restart(id);
      this.#connect();
      for (const run of this.#runs) if (run.device.id === id) run.open();
    };
    await Promise.all([this.stop(id), this.#time.command(start)]);
  }

  setOnline(id: string, isOnline: boolean): Promise<void> {
    return this.#time.command(() => {
      this.#offline[isOnline ? "delete" : "add"](this.#simulation.device(id).id);
      this.#connect();
    });
  }

  /**
   * Returns a client's backlog, which tells its roles whether messages may still be undelivered. It
   * counts as unread while the client is disconnected, so that no step times out when the server
   * may have answered in time.
   */
  #backlogOf(client: string, session: string): Backlog {
    return {
      isUnread: () => !this.#isConnected(client, session),
      lateDelivery: () => this.#mailboxes.get(session)?.lateDeliveryOf(client) ?? -Infinity,
      watch: this.#connections.watch,
    };
  }

  /**
   * Attaches every ledger to its mailbox and delivers the pending events, so that a device reads
   * them before it acts.
   */
  #connect(): void {
    for (const { id, ledgers } of this.#simulation.devices)
      for (const [name, ledger] of ledgers)
        getOrMake(this.#mailboxes, name, () => new FleetMailbox(this.#time.wake)).attach(
          id,
          ledger,
        );
    this.#deliver();
    this.#connections.notify();
  }

  /**
   * Checks whether the run's session has aborted on any device, because a stopped device has not
   * seen the abort yet.
   */
  #hasFailed({ handle }: DeviceRun): boolean {
    const { id } = handle.session;
    return this.#runs.some(
      ({ device }) =>
        (device.ledgers.get(id) ?? device.ledger).state.session(id)?.status === "Aborted",
    );
  }

  /** Delivers the pending events to the connected devices. Returns true if there were any. */
  #deliver(): boolean {
    const { epoch } = this.#simulation.scheduler;
    return [...this.#mailboxes]
      .map(([name, mailbox]) => mailbox.deliver((id) => this.#isConnected(id, name), epoch))
      .includes(true);
  }

  /**
   * Checks that the device is running and online, and so is the server of the ledger's session, if
   * it has one.
   */
  #isConnected(device: string, ledger: string): boolean {
    return [device, this.#servers.get(ledger) ?? device].every(
      (id) => this.#simulation.device(id).state === "on" && !this.#offline.has(id),
    );
  }
}

/**
 * Converts a date to an epoch, which is one second of virtual time. Throws if it is invalid or
 * before the epoch `now`.
 */
function epochAt(date: Date, now: number): number {
  const epoch = Math.ceil(date.getTime() / 1000);
  if (epoch >= now) return epoch;
  throw new ProtocolError({
    code: "InvalidInput",
    what: Number.isNaN(epoch) ? "skip got an invalid date" : "skip cannot move time back",
    todo: `Pass a date from ${new Date(now * 1000).toISOString()}`,
  });
}

/**
 * Extends a client's backlog with its server's stalls: the periods in which a failed step waits for
 * the test to retry it.
 */
function withStalls(
  backlog: Backlog,
  server: () => DeviceRun | undefined,
  changes: Notifier,
): Backlog {
  return {
    ...backlog,
    lastStall: () => server()?.lastStall ?? -Infinity,
    isStalled: () => server()?.isPaused === true,
    stallPeriods: () => server()?.stallPeriods ?? [],
    watch: (wake) => {
      const stops = [backlog.watch(wake), changes.watch(wake)];
      return () => stops.forEach((stop) => stop());
    },
  };
}
