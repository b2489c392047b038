/** One simulated machine with its disk, clock, network and user. */
import { openKeyStore } from "../../../../hosts/device/folder/folder.ts";
import { PLATFORM } from "../../../../hosts/device/folder/platform.ts";
import type { Platform } from "../../../../hosts/device/folder/platform.ts";
import type {
  Home,
  OpenHomeOptions,
  Policy,
  RecoveryPolicy,
} from "../../../../hosts/device/index.ts";
import type { RandomBytes } from "../../../../dsl/model/action.ts";
import { accepted } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { KeptShares } from "../../../../protocols/index.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import type { TimeSource } from "../../../../runtime/index.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { atOnce } from "../../../../runtime/platform/files.ts";
import type { MessageContent } from "../../../../runtime/platform/files.ts";
import type { WorldClock } from "./clock.ts";
import { DeviceDisk } from "./disk.ts";
import type { MemoryRelay } from "./relay.ts";

/** The user's answers. A question without one is approved. */
type Answers = Partial<Omit<Policy, "recovery"> & { recovery: RecoveryPolicy["isWanted"] }>;

interface Environment {
  readonly seed: number | string;
  readonly clock: WorldClock;
  readonly relay: MemoryRelay;
  readonly cooldown: number;
}

export class SimulatedHome {
  readonly disk: DeviceDisk;
  /** Every question that the user was asked. */
  readonly questions: { readonly kind: keyof Answers; readonly about: unknown }[] = [];
  /** Everything that `onError` received. */
  readonly errors: unknown[] = [];
  /** Read at each question, so it can change while the device runs. */
  policy: Answers = {};
  /** Absent while the device is closed or crashed. */
  home: Home | undefined;
  isOnline = true;
  isSuspended = false;
  skew = 0;
  crashes = 0;
  /** The device crashes instead of making the next disk write after this many. */
  writesUntilCrash = Infinity;
  /** Asked before each disk write. True fails it, as a full disk does. */
  failsWrite: (operation: string, path: string) => boolean = () => false;
  /** Called before each disk write that succeeds. */
  onWrite: (operation: string, path: string) => void = () => undefined;
  /** Called as each message leaves for the relay or, through it, for a peer. */
  onSend: (content: MessageContent) => void = () => undefined;
  readonly #environment: Environment;
  readonly #random: RandomBytes;

  constructor(name: string, environment: Environment) {
    const chance = new Chance(environment.seed, "disk", name);
    this.#environment = environment;
    this.#random = seededEntropy(environment.seed, "device", name);
    this.disk = new DeviceDisk(() => chance.draw());
  }

  /** Options for `createAccount`, `joinAccount` and `Home.open`. They stop working at the next crash. */
  options(): OpenHomeOptions & { readonly time: TimeSource } {
    const { clock, relay } = this.#environment;
    const crashes = this.crashes;
    const isAlive = (): boolean => this.crashes === crashes;
    const isSuspended = (): boolean => this.isSuspended;
    const files = this.disk.mount(isAlive, (operation, path) => {
      clock.markBusy();
      this.writesUntilCrash -= 1;
      if (this.writesUntilCrash < 0) this.crash();
      else if (this.failsWrite(operation, path)) throw new Error("ENOSPC: no space left on device");
      else this.onWrite(operation, path);
    });
    const settle = async (): Promise<void> => undefined;
    const time = clock.source({ skew: () => this.skew, isAlive, isSuspended });
    const platform: Platform = {
      // It outlives a crash, so that closing the dead `Home` ends.
      clock: clock.source({ skew: () => 0, isAlive: () => true, isSuspended }),
      random: this.#random,
      changeTime: () => String(this.disk.generation),
      openDisk: async () => ({ files, afterWriting: atOnce, settle, close: settle }),
      connect: (url, afterWriting = atOnce) =>
        relay.connect(
          () => isAlive() && this.isOnline && !isSuspended(),
          url,
          this,
          (send, content = "data") =>
            afterWriting(() => {
              if (isAlive()) this.onSend(content);
              send();
            }, content),
        ),
    };
    return {
      [PLATFORM]: platform,
      folder: "/aura",
      time,
      policy: this.#policy(),
      onError: (error) => void (isAlive() && this.errors.push(error)),
    };
  }

  /** Reads a copy of the disk, so a closed device stays as it is. */
  storedShares(passphrase?: string): Promise<readonly KeyShare[]> {
    const copy = new DeviceDisk(() => 0);
    copy.restore(this.disk.backup(), true);
    const files = copy.mount(
      () => true,
      () => undefined,
    );
    return new KeptShares(
      openKeyStore({ folder: "/aura", ...present({ passphrase }) }, files).erasable,
    ).all();
  }

  /** Cuts the power. The dead `Home` is closed without disk or network, only so that its pending calls reject. */
  crash(): void {
    const { home } = this;
    this.crashes += 1;
    [this.home, this.writesUntilCrash] = [undefined, Infinity];
    this.disk.losePower();
    queueMicrotask(() => void home?.close().catch(() => undefined));
  }

  #policy(): Policy {
    const asked = (kind: keyof Answers, about: unknown): Answers => {
      this.questions.push({ kind, about });
      return this.policy;
    };
    return {
      change: (about, asking) => asked("change", about).change?.(about, asking) ?? true,
      derive: (about, asking) => asked("derive", about).derive?.(about, asking) ?? accepted,
      reshare: (about, asking) => asked("reshare", about).reshare?.(about, asking) ?? accepted,
      link: (about, asking) => asked("link", about).link?.(about, asking) ?? accepted,
      sign: (about, asking) => asked("sign", about).sign?.(about, asking) ?? accepted,
      signBytes: (about, asking) => asked("signBytes", about).signBytes?.(about, asking) ?? true,
      recovery: {
        cooldown: `${BigInt(this.#environment.cooldown)}s`,
        isWanted: (about, asking) => asked("recovery", about).recovery?.(about, asking) ?? true,
      },
    };
  }
}
