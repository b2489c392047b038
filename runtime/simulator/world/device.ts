/** A simulated device: its keys, its clock, its disk, its replica of the ledger, and the roles it plays. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Device } from "../../event/device.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { MemoryLedger } from "../../ledger/memory.ts";
import { AccountKeeper } from "../../membership/keeper.ts";
import { openFolder } from "../../ledger/store/open.ts";
import type { SimulatedDisk } from "./disk.ts";
import { fixSealingKeys } from "../../session/parties/sealing.ts";
import type { PrivateRoster } from "./parties.ts";
import type { SimulatedRole } from "./role.ts";
import type { SimulatedTimeSource } from "./scheduler.ts";

const ACCOUNT_LEDGER = "ledger";

export interface DeviceOptions {
  readonly keys: Device;
  readonly roster: AccountRoster;
  readonly time: SimulatedTimeSource;
  /** The device's disk. Without one, a crash loses none of the ledger's events. */
  readonly disk?: SimulatedDisk;
}

/** @tier advanced */
export class SimulatedDevice {
  readonly keys: Device;
  readonly time: SimulatedTimeSource;
  readonly disk: SimulatedDisk | undefined;
  readonly roles: SimulatedRole[] = [];
  readonly #roster: AccountRoster;
  /** The work that was due while the device was paused. */
  readonly #delayed: (() => void)[] = [];
  /**
   * The private ledgers by session id. Each session between parties, devices that share no account,
   * has its own.
   */
  readonly #private = new Map<string, PrivateRoster & { readonly ledger: MemoryLedger }>();
  #ledger: MemoryLedger;
  #keeper: AccountKeeper | undefined;
  #state: "on" | "paused" | "off" = "on";

  constructor({ keys, roster, time, disk }: DeviceOptions) {
    this.keys = keys;
    this.time = time;
    this.disk = disk;
    this.#roster = roster;
    this.#ledger = this.#open(ACCOUNT_LEDGER, roster);
  }

  get id(): string {
    return this.keys.id;
  }

  get state(): "on" | "paused" | "off" {
    return this.#state;
  }

  /**
   * The device's replica of the account's ledger. While the device is off, it is the replica from
   * before the crash.
   */
  get ledger(): MemoryLedger {
    return this.#ledger;
  }

  /**
   * All of the device's replicas: the account's, then each private ledger under its session's id.
   */
  get ledgers(): ReadonlyMap<string, MemoryLedger> {
    const all = new Map([[ACCOUNT_LEDGER, this.#ledger]]);
    for (const [session, { ledger }] of this.#private) all.set(session, ledger);
    return all;
  }

  /**
   * Opens the replica for a session between parties. A device that is off uses an empty one until
   * it restarts.
   */
  openPrivateLedger(session: string, { roster, parties }: PrivateRoster): void {
    const ledger =
      this.#state === "off"
        ? new MemoryLedger(roster).assumeCurrentFormat()
        : this.#open(session, roster, this.#private.get(session)?.ledger);
    fixSealingKeys(ledger, parties);
    this.#private.set(session, { roster, parties, ledger });
  }

  /** The `AccountKeeper` of the device's current process. */
  get keeper(): AccountKeeper {
    this.#keeper ??= new AccountKeeper({
      device: this.keys,
      ledger: this.#ledger,
      time: this.time,
      approve: () => false,
      // Ignore errors, because the disk can lose power at any moment. Peers notice that the device
      // is silent.
      onError: () => undefined,
    });
    return this.#keeper;
  }

  /**
   * Runs `work` on the device. It is deferred if the device is paused, and dropped if the device is
   * off.
   */
  act(work: () => void): void {
    if (this.#state === "paused") this.#delayed.push(work);
    else if (this.#state === "on") work();
  }

  pause(): void {
    if (this.#state === "on") this.#state = "paused";
  }

  resume(): void {
    if (this.#state !== "paused") return;
    this.#state = "on";
    for (const work of this.#delayed.splice(0)) work();
  }

  /** Simulates a power loss, which discards all state that is not on the disk. */
  crash(): void {
    if (this.#state === "off") return;
    this.#state = "off";
    this.#keeper?.close();
    this.#keeper = undefined;
    this.#delayed.length = 0;
    for (const role of this.roles) role.stop();
  }

  /** Restarts the device from the contents of its disk, and resumes its roles. */
  restart(): void {
    if (this.#state !== "off") return;
    this.disk?.reboot();
    this.#ledger = this.#open(ACCOUNT_LEDGER, this.#roster, this.#ledger);
    this.#state = "on";
    for (const [session, between] of this.#private) this.openPrivateLedger(session, between);
    for (const role of this.roles) role.begin();
  }

  /**
   * Opens a ledger from the disk. Without a disk, it copies the events of `before`, the replica
   * from before the restart.
   */
  #open(folder: string, roster: AccountRoster, before?: MemoryLedger): MemoryLedger {
    if (this.disk !== undefined) {
      return openFolder(this.disk, folder, {
        roster,
        device: this.id,
      }).ledger.assumeCurrentFormat();
    }
    const ledger = new MemoryLedger(roster).assumeCurrentFormat();
    for (const session of before?.sessions() ?? []) {
      for (const { bytes } of before?.events({ session }) ?? []) ledger.restore(bytes);
    }
    return ledger;
  }
}

/** Builds the error for a device id that is not in the simulation. */
export function unknownDevice(id: string, known: readonly string[]): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `there is no device '${id}' in this simulation`,
    todo: `name one of ${known.join(", ")}`,
    where: { device: id },
  });
}

const names = ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "judy"];

/** Returns `count` device names: alice, bob, carol and so on. */
export function deviceNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => names[index] ?? `device-${index + 1}`);
}
