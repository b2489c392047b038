/**
 * A deterministic simulation of an account's devices, each with its own clock, disk and ledger
 * replica, on an unreliable network. The devices run the production runtime, and one seed
 * determines the run.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { seededEntropy } from "../../crypto/entropy.ts";
import type { Device } from "../../event/device.ts";
import { memorySecrets } from "../../event/erasable.ts";
import type { ErasableSecrets } from "../../event/erasable.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { keepSecret } from "../../membership/voting-memory.ts";
import type { Outcome } from "../../session/run/outcome-type.ts";
import { isSealed } from "../../session/sealing/offers.ts";
import { offerKey } from "../../session/sealing/one-time-keys.ts";
import { announce } from "../../session/send/write.ts";
import { replicate } from "../../ledger/sync/replicator.ts";
import type { Replicator } from "../../ledger/sync/replicator.ts";
import { flushMicrotasks, drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { End, Trial } from "../trial.ts";
import { beginTrial } from "./begin-trial.ts";
import type { Begun } from "./begin-trial.ts";
import { Chance } from "./chance.ts";
import { Dealer } from "./dealer.ts";
import { SimulatedDevice, unknownDevice } from "./device.ts";
import { SimulatedDisk } from "./disk.ts";
import { SimulatedGroup } from "./group.ts";
import type { HostHooks } from "./host.ts";
import { SimulatedHost } from "./host.ts";
import { keysOf, rosterOf, votingSecretOf } from "./keys.ts";
import { SimulatedNetwork } from "./network.ts";
import type { NetworkOptions, NetworkStats } from "./network.ts";
import type { Patience } from "./real-work.ts";
import { RealWork } from "./real-work.ts";
import { SimulatedRole } from "./role.ts";
import type { Waiter } from "./role.ts";
import { SimulatedTimeSource, SimulationScheduler } from "./scheduler.ts";
import type { Strategy } from "./scheduler.ts";
import { strategies } from "./strategies.ts";

/** @tier advanced */
export interface SimulationOptions extends HostHooks {
  /** Orders the work that is due in the same epoch. Defaults to `in-order`. */
  readonly strategy?: Strategy;
  readonly network?: NetworkOptions;
  /**
   * Stores the ledgers on simulated disks, which lose unsynced data in a crash. Without them, a
   * crash loses no events.
   */
  readonly disks?: boolean;
  /**
   * Replaces signatures with keyed tags, for speed. A tag cannot be verified once its event is
   * copied, so this excludes disks and Byzantine devices.
   */
  readonly tags?: boolean;
  /**
   * Starts a real-time timeout for an action, and returns a function that cancels it. The timeout
   * calls `onTimeout`, which ends the run with an error. Without this option, the simulation waits
   * until the action answers.
   */
  readonly patience?: (onTimeout: () => void) => () => void;
  /**
   * @internal The real time for which simulated time waits for an action that has read its abort
   * signal. Such an action is taken to be waiting for input, so simulated time then moves on
   * without it.
   */
  readonly signalPatience?: Patience;
  /** @internal Deals the threshold keys, for simulations that must have the same ones. */
  readonly dealer?: Dealer;
  /** Called with a device's key shares and all random bytes that it draws, so that they can be tracked as secrets. */
  readonly drawn?: (device: string, secret: Uint8Array) => void;
  /**
   * Lets time pass while any user function runs, and not only one that has read its abort signal.
   * The functions must then wait only on their device's clock.
   */
  readonly slowFunctions?: boolean;
  /**
   * Replaces the script that a device runs for a role, for example to make the device Byzantine.
   */
  readonly scriptOf?: (script: Script, device: SimulatedDevice, session: Session) => Script;
}

/**
 * The connection between two devices, with a replicator at each end for each ledger that they
 * share.
 */
interface SimulatedLink {
  ends: readonly [SimulatedDevice, SimulatedDevice];
  replicators: readonly Replicator[];
}

/** The epochs between two anti-entropy syncs of a pair of replicas, which recover lost messages. */
const SYNC_EVERY = 3;

/** @tier advanced */
export class Simulation {
  readonly seed: number | string;
  readonly scheduler: SimulationScheduler;
  readonly network: SimulatedNetwork;
  readonly #options: SimulationOptions;
  readonly #devices = new Map<string, SimulatedDevice>();
  readonly #links: SimulatedLink[] = [];
  readonly #twins: SimulatedDevice[] = [];
  /** The pending user functions for which simulated time waits, up to `signalPatience`. */
  readonly #runningActions = new RealWork();
  #roster: AccountRoster | undefined;
  #dealer: Dealer | undefined;
  #sessions = 0;
  /**
   * The number of roles that are blocked on real asynchronous work. The simulation pauses until it
   * is 0.
   */
  #blockedRoles = 0;
  /** The roles with a pending action that may answer in response to simulated events. */
  readonly #asking = new Set<SimulatedRole>();
  /** True while replicas sync periodically, which is how they recover lost messages. */
  #syncsPeriodically = true;
  /** Ends the current wait of `#untilFree`. */
  #wake = (): void => undefined;

  constructor(seed: number | string, options: SimulationOptions = {}) {
    const { network = {}, strategy = strategies["in-order"](seed) } = options;
    this.seed = seed;
    this.#options = options;
    this.scheduler = new SimulationScheduler(strategy);
    this.network = new SimulatedNetwork(seed, this.scheduler, network, options.tags !== true);
  }

  /** Creates the simulation's only account, with fully connected devices of the given names. */
  addAccountWithDevices(names: readonly string[]): readonly SimulatedDevice[] {
    if (this.#roster !== undefined) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "this simulation already has an account",
        todo: "make another simulation for another account",
      });
    }
    const { tags = false, disks = false } = this.#options;
    if (tags && disks) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: "simulated signatures (tags) cannot be used with simulated disks",
        todo: "leave out one of the options tags and disks",
      });
    }
    const keys = names.map((name) => ({
      ...keysOf(name, tags),
      ...this.#createRandomAndStorage("device", name),
    }));
    const roster = rosterOf(keys);
    this.#roster = roster;
    for (const { id, erasable } of keys) void keepSecret(erasable, votingSecretOf(id));
    for (const each of keys) this.#devices.set(each.id, this.#makeDevice(each, roster));
    const devices = [...this.#devices.values()];
    devices.forEach((left, index) => {
      for (const right of devices.slice(index + 1)) {
        this.#links.push({ ends: [left, right], replicators: [] });
      }
    });
    for (const link of this.#links) this.#connect(link);
    return devices;
  }

  get roster(): AccountRoster {
    if (this.#roster !== undefined) return this.#roster;
    throw new ProtocolError({
      code: "InvalidState",
      what: "this simulation has no account yet",
      todo: "call addAccountWithDevices first",
    });
  }

  get devices(): readonly SimulatedDevice[] {
    return [...this.#devices.values()];
  }

  device(id: string): SimulatedDevice {
    const device = this.#devices.get(id);
    if (device === undefined) throw unknownDevice(id, [...this.#devices.keys()]);
    return device;
  }

  /**
   * Adds a twin of a device, with the same keys but different randomness. The devices in `heardBy`
   * are connected to the twin instead of the original (Bano and others, "Twins: BFT systems made
   * robust", 2021).
   */
  addTwin(id: string, heardBy: readonly string[]): void {
    const first = this.device(id);
    const own = this.#createRandomAndStorage("twin", id);
    // Share the sealing keys, so that the twin can decrypt messages sealed to the original.
    const load: ErasableSecrets["load"] = (name) =>
      (name.startsWith("sealing-") ? first.keys : own).erasable.load(name);
    const keys = { ...first.keys, ...own, erasable: { ...own.erasable, load } };
    const twin = this.#makeDevice(keys, this.roster);
    this.#twins.push(twin);
    for (const link of this.#links) {
      const [left, right] = link.ends;
      const other = left === first ? right : left;
      if ((left !== first && right !== first) || !heardBy.includes(other.id)) continue;
      link.ends = [twin, other];
      this.#connect(link);
    }
  }

  /**
   * Starts a session on all participating devices, and returns their roles. Pass those to `run` to
   * execute it.
   * @param threshold the number of devices needed to act for the group, if the protocol has a
   * threshold; defaults to a majority
   */
  async start(trial: Trial, threshold?: number): Promise<readonly SimulatedRole[]> {
    const begun = await this.open(trial, threshold);
    const parts = [...this.devices, ...this.#twins].flatMap((device) =>
      Object.entries(trial.scripts)
        .filter(([role]) => membersOf(begun.session.participants, role).includes(device.id))
        .map(([, script]) => ({ device, script })),
    );
    const [first] = parts;
    if (first !== undefined) {
      // One device announces the session, and the others join it.
      const { keys, ledgers, time } = first.device;
      const ledger = ledgers.get(begun.session.id) ?? first.device.ledger;
      announce({ session: begun.session, device: keys, ledger, time });
    }
    const part = { ...trial, ...begun, group: new SimulatedGroup(begun.threshold) };
    const hosts = new Map<SimulatedDevice, SimulatedHost>();
    return parts.map(({ device, script }) => {
      const host = getOrMake(
        hosts,
        device,
        () => new SimulatedHost(device, part, this.scheduler, this.#options),
      );
      return this.#play(device, host, script);
    });
  }

  /** @internal Creates the session and its ledgers, without starting any role. */
  async open(trial: Trial, threshold?: number): Promise<Begun & { readonly threshold: number }> {
    this.#sessions += 1;
    const devices = this.devices.map(({ keys }) => keys);
    // An account's devices need each other's sealing keys for encrypted steps. A private ledger
    // lists the keys in its roster instead.
    if (trial.parties !== true && isSealed(Object.values(trial.scripts))) await this.#offerKeys();
    const setting = {
      devices,
      roster: this.roster,
      threshold: threshold ?? Math.floor(devices.length / 2) + 1,
      random: seededEntropy(this.seed, "session", String(this.#sessions)),
    };
    const dealer = (this.#dealer ??=
      this.#options.dealer ?? new Dealer(devices.map(({ id }) => id)));
    const begun = await beginTrial(trial, setting, this.devices[0]?.ledger, { dealer, threshold });
    for (const { id } of devices)
      for (const { secret } of dealer.holderFor(id).shares()) this.#options.drawn?.(id, secret);
    // The participants share no account, so they open and replicate a private ledger for this
    // session.
    if (begun.between !== undefined) {
      const ids = new Set(Object.values(begun.session.participants).flat());
      const players = new Set([...this.devices, ...this.#twins].filter(({ id }) => ids.has(id)));
      for (const device of players) device.openPrivateLedger(begun.session.id, begun.between);
      for (const link of this.#links)
        if (link.ends.every((end) => players.has(end))) this.#connect(link);
    }
    return { ...begun, threshold: setting.threshold };
  }

  /**
   * Makes each device publish a sealing key, for payloads encrypted to it, and copies those events
   * to all replicas.
   */
  async #offerKeys(): Promise<void> {
    const { devices, roster } = this;
    for (const { keys: device, ledger, time } of devices)
      await drive(offerKey({ device, ledger, time }));
    const type = "OfferSealingKey";
    const offers = devices.flatMap(({ ledger }) =>
      ledger.events({ session: roster.account, type }),
    );
    for (const { ledger } of devices) for (const { bytes } of offers) ledger.append(bytes);
  }

  /**
   * Runs until all the given roles have ended, or nothing more can happen. Returns the outcomes of
   * those that ended.
   * @param until the last epoch to simulate
   */
  async run(roles: readonly SimulatedRole[], until?: number): Promise<readonly End[]> {
    // If the scheduler is idle, any unfinished roles are on devices that are off.
    const canProgress = () => !this.scheduler.isIdle && roles.some(({ end }) => end === undefined);
    await this.#runWhile(canProgress, until);
    return roles.flatMap(({ end }) => end ?? []);
  }

  /** Runs until only background work, such as heartbeats, is pending. */
  async runUntilIdle(): Promise<void> {
    await this.#runWhile(() => !this.scheduler.isIdle);
  }

  /** Advances time by a number of epochs, and runs all work that is due in them. */
  async advanceTime(epochs: number): Promise<void> {
    const end = this.scheduler.epoch + epochs;
    await this.#runWhile(() => true, end);
    this.scheduler.advanceTo(end);
  }

  /** Advances time by one epoch. */
  async tick(): Promise<void> {
    await this.advanceTime(1);
  }

  /** Lists the waiting roles, each with its step, the missing senders and the start of its wait. */
  waiting(): readonly Waiter[] {
    return this.devices.flatMap(({ roles }) => roles.flatMap((role) => role.waiting()));
  }

  networkStats(): NetworkStats {
    return this.network.stats;
  }

  /** Crashes a device, and closes its connections. */
  crash(id: string): void {
    const device = this.device(id);
    device.crash();
    for (const link of this.#links) if (link.ends.includes(device)) disconnect(link);
  }

  restart(id: string): void {
    const device = this.device(id);
    device.restart();
    for (const link of this.#links) if (link.ends.includes(device)) this.#connect(link);
  }

  /** Removes message loss and latency, and turns off the periodic sync. Partitions remain. */
  perfect(): void {
    this.network.set({});
    this.#syncsPeriodically = false;
    for (const link of this.#links) this.#connect(link);
  }

  /**
   * Removes all network faults, restarts or resumes all devices, and runs until the replicas have
   * converged.
   */
  async heal(): Promise<void> {
    this.network.heal();
    for (const device of this.devices) {
      device.resume();
      if (device.state === "off") this.restart(device.id);
    }
    this.perfect();
    await this.runUntilIdle();
  }

  /**
   * Runs scheduled work while `shouldContinue` holds, up to the epoch `until`. Nothing runs while a
   * role is blocked on real asynchronous work. While a tracked user function is pending, only the
   * current epoch's work runs.
   */
  async #runWhile(shouldContinue: () => boolean, until?: number): Promise<void> {
    for (;;) {
      // The previous step may have made a pending action answer, so let that answer arrive.
      if (this.#asking.size > 0) await flushMicrotasks();
      // A function's result may still be passing through the runtime's promises, so let it arrive
      // before time moves.
      if (this.#options.slowFunctions === true) await flushMicrotasks().then(flushMicrotasks);
      if (this.#blockedRoles > 0) await this.#untilFree();
      else if (this.#runningActions.isRunning) {
        if (!this.scheduler.step(this.scheduler.epoch)) await this.#runningActions.next();
      } else if (!shouldContinue() || !this.scheduler.step(until)) return;
    }
  }

  /**
   * Waits until no role is blocked on real asynchronous work.
   * @throws ProtocolError `ActionFailed` if an action does not answer in time
   */
  async #untilFree(): Promise<void> {
    let cancel: (() => void) | undefined;
    const isFree = await new Promise<boolean>((resolve) => {
      this.#wake = () => resolve(true);
      cancel = this.#options.patience?.(() => resolve(false));
    });
    cancel?.();
    if (isFree) return;
    const acting = this.devices.flatMap(({ roles }) => roles.flatMap((role) => role.acting ?? []));
    throw new ProtocolError({
      code: "ActionFailed",
      what: "the action never returned, and simulated time is paused while it runs",
      todo: "Make it return. If it waits for a user, read its signal so that time advances to the deadline",
      where: acting[0] ?? {},
    });
  }

  /**
   * Creates a device's random source and erasable storage. Unlike its keys, these are specific to
   * this simulation.
   */
  #createRandomAndStorage(kind: string, id: string): Pick<Device, "erasable" | "random"> {
    const draw = seededEntropy(this.seed, kind, id);
    const { drawn } = this.#options;
    const random: Device["random"] = (length) => {
      const bytes = draw(length);
      drawn?.(id, bytes);
      return bytes;
    };
    return { erasable: memorySecrets(), random };
  }

  #makeDevice(keys: Device, roster: AccountRoster): SimulatedDevice {
    const time = new SimulatedTimeSource(this.scheduler, keys.id);
    if (this.#options.disks !== true) return new SimulatedDevice({ keys, roster, time });
    const chance = new Chance(this.seed, "disk", keys.id);
    const disk = new SimulatedDisk(() => chance.draw());
    const crash = (): void => {
      // The device may have restarted since this was scheduled.
      if (!disk.hasPower) this.crash(keys.id);
    };
    disk.onLoss = () => void this.scheduler.plan({ kind: "fault", actor: keys.id }, crash);
    return new SimulatedDevice({ keys, roster, time, disk });
  }

  #play(device: SimulatedDevice, host: SimulatedHost, given: Script): SimulatedRole {
    const { keys, time } = device;
    const { scriptOf, slowFunctions, signalPatience } = this.#options;
    const { part } = host;
    const script = scriptOf?.(given, device, part.session) ?? given;
    const play = (signal: AbortSignal): Task<Outcome> => host.play(script, signal);
    const { scheduler } = this;
    const played = new SimulatedRole({ device: device.id, role: script.role }, play, {
      isSlow: slowFunctions === true,
      cleanUp: () => host.settle(script),
      hasPower: () => device.disk?.hasPower ?? true,
      resume: (run) => {
        scheduler.plan({ kind: "resume", actor: device.id }, () => device.act(run));
      },
      asks: (role, isAsking) => {
        if (isAsking) this.#asking.add(role);
        else this.#asking.delete(role);
      },
      calls: (promises) => signalPatience && this.#runningActions.add(promises, signalPatience),
      busy: (until, run) => {
        this.#blockedRoles += 1;
        until(() => {
          this.#blockedRoles -= 1;
          run();
          if (this.#blockedRoles === 0) this.#wake();
        });
      },
    });
    const cancelAt = part.cancels(keys);
    // Use a background timer, so that a pending cancellation does not keep the simulation running.
    if (cancelAt !== undefined) time.idle().at(cancelAt, () => played.cancel());
    device.roles.push(played);
    played.begin();
    return played;
  }

  /** Closes a link's connections, and opens new ones unless one of its devices is off. */
  #connect(link: SimulatedLink): void {
    disconnect(link);
    const [left, right] = link.ends;
    if (left.state === "off" || right.state === "off") return;
    const periodicSync = ({ time }: SimulatedDevice) =>
      this.#syncsPeriodically ? { every: { time: time.idle(), epochs: SYNC_EVERY } } : {};
    link.replicators = [...left.ledgers].flatMap(([name, ledger]) => {
      const other = right.ledgers.get(name);
      if (other === undefined) return [];
      const [near, far] = this.network.connect(left.id, right.id);
      return [
        replicate(ledger, near, right.id, periodicSync(left)),
        replicate(other, far, left.id, periodicSync(right)),
      ];
    });
  }
}

function disconnect(link: SimulatedLink): void {
  for (const each of link.replicators) each.close();
  link.replicators = [];
}
