/**
 * Whole `Home`s in the simulator. A seed determines the run. An epoch is a second, and time passes only inside
 * `run`, `until`, `within`, `pass` and `settle`, of which one may be active at a time.
 */
import { setImmediate as drainMicrotasks } from "node:timers/promises";
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import type { DeviceRecovery, OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Member } from "../../../../runtime/index.ts";
import { WorldClock } from "./clock.ts";
import { SimulatedHome } from "./device.ts";
import type { Backup } from "./disk.ts";
import { MemoryRelay } from "./relay.ts";

export const HOUR = 3600;
export const DAY = 24 * HOUR;
/** Epochs until every peer has noticed that a device has gone silent. */
const DISCONNECT = 40;

export class World {
  readonly seed: number | string;
  /** The recovery cooldown in every device's policy. */
  readonly cooldown: number;
  readonly clock = new WorldClock();
  readonly relay = new MemoryRelay(() => this.clock.now);
  readonly devices = new Map<string, SimulatedHome>();

  constructor(seed: number | string = 1, { cooldown = 2 * DAY } = {}) {
    [this.seed, this.cooldown] = [seed, cooldown];
  }

  /** The machine of this name, created on first use. */
  device(name: string): SimulatedHome {
    return getOrMake(this.devices, name, () => new SimulatedHome(name, this));
  }

  home(name: string): Home {
    const { home } = this.device(name);
    if (home === undefined) throw new Error(`${name} is not open`);
    return home;
  }

  /** What `onError` has received on all devices. */
  get errors(): readonly string[] {
    return [...this.devices].flatMap(([name, { errors }]) =>
      errors.map((error) => `${name}: ${String(error)}`),
    );
  }

  /** Creates an account on the first device, which invites the others. Returns the first. */
  async account(
    [first = "laptop", ...others]: readonly string[],
    guardians: readonly string[] = [],
  ): Promise<Home> {
    await this.run(createAccount(this.device(first).options(), first, "ws://relay.invalid"));
    const home = await this.open(first);
    for (const name of others) await this.add(first, name);
    for (const name of guardians) await this.add(first, name, "guardian");
    return home;
  }

  /** Invites, joins and opens a device. */
  async add(inviter: string, name: string, kind: Member["kind"] = "device"): Promise<Home> {
    const { code, withdraw } = await this.run(this.home(inviter).invite(kind));
    try {
      await this.run(this.join(name, code));
    } finally {
      await this.run(withdraw());
    }
    return this.open(name);
  }

  /** Starts a recovery on a guardian, and joins and opens the new device. Pass `recovered` to `run`. */
  async recover(guardian: string, name: string, lost?: readonly string[]): Promise<DeviceRecovery> {
    const recovery = await this.run(this.home(guardian).recover(lost));
    await this.run(this.join(name, recovery.code));
    await this.open(name);
    return recovery;
  }

  /** Calls `joinAccount`. Pass the result to `run`. */
  join(name: string, code: string, id = name): Promise<void> {
    const options = this.device(name).options();
    return joinAccount(options, id, code, options.time);
  }

  async open(name: string, options: Partial<OpenHomeOptions> = {}): Promise<Home> {
    const device = this.device(name);
    return this.run(
      Home.open({ ...device.options(), ...options }).then((home) => (device.home = home)),
    );
  }

  async close(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      await this.run(this.home(name).close());
      this.device(name).home = undefined;
    }
  }

  /** Cuts the power now, or after so many more disk writes. `open` starts the device again. */
  crash(name: string, afterWrites?: number): void {
    if (afterWrites === undefined) this.device(name).crash();
    else this.device(name).writesUntilCrash = afterWrites;
    this.clock.markBusy(DISCONNECT);
  }

  /** The devices keep running without a network. */
  offline(...names: readonly string[]): void {
    for (const name of names) this.device(name).isOnline = false;
    this.clock.markBusy(DISCONNECT);
  }

  online(...names: readonly string[]): void {
    for (const name of names) this.device(name).isOnline = true;
    this.clock.markBusy(DISCONNECT);
  }

  /** Stops the process, as closing a laptop's lid does. */
  suspend(name: string): void {
    this.device(name).isSuspended = true;
    this.clock.markBusy(DISCONNECT);
  }

  /** The process continues, with overdue timers and with sockets that it does not know to be dead. */
  resume(name: string): void {
    this.device(name).isSuspended = false;
    this.relay.killSockets(this.device(name));
    this.clock.markBusy(DISCONNECT);
  }

  /** Sets how many epochs the device's clock is ahead; negative for behind. */
  skew(name: string, epochs: number): void {
    this.device(name).skew = epochs;
    this.clock.markBusy();
  }

  /** Copies the device's folder, open or not. */
  backup(name: string): Backup {
    return this.device(name).disk.backup();
  }

  /**
   * Stops the machine and replaces its folder. Under a new name, the copy runs beside the original.
   * A disk image keeps the files' change times, so the device cannot tell that it was restored.
   */
  restore(name: string, backup: Backup, { isImage = false } = {}): void {
    this.crash(name);
    this.device(name).disk.restore(backup, isImage);
  }

  /** Resolves after so many epochs, without driving the world: for a user who answers late. */
  sleep(epochs: number): Promise<void> {
    const time = this.clock.source({ skew: () => 0, isAlive: () => true });
    return new Promise((resolve) => time.at(time.epoch() + epochs, resolve, "deadline"));
  }

  /** Runs the world until the promise settles. Throws if it is still pending after `limit` epochs. */
  async run<T>(promise: Promise<T>, limit = 30 * DAY): Promise<T> {
    let isSettled = false;
    const settle = (): void => void (isSettled = true);
    promise.then(settle, settle);
    await this.until(() => isSettled, limit);
    return promise;
  }

  async until(condition: () => boolean, limit = 30 * DAY): Promise<void> {
    if (!(await this.within(condition, limit)))
      throw new Error([`still pending after ${limit} epochs`, ...this.errors].join("\n"));
  }

  async pass(epochs: number): Promise<void> {
    await this.within(() => false, epochs);
  }

  /** Runs until no device has written to its disk for a few seconds. */
  settle(): Promise<void> {
    return this.until(() => this.clock.isIdle, HOUR);
  }

  /** Runs until the condition holds, for at most so many epochs. Returns whether it holds. */
  async within(condition: () => boolean, epochs: number): Promise<boolean> {
    const { clock, relay } = this;
    const end = clock.now + epochs;
    for (clock.markBusy(); ; clock.advance(end)) {
      let rounds = 0;
      do {
        await drainMicrotasks();
        if ((rounds += 1) > 3000) throw new Error("livelock: the devices never wait for time");
      } while (relay.deliver() || clock.fire());
      if (condition()) return true;
      if (clock.now >= end) return false;
    }
  }
}
