/** A device in this process, as it would run on a desk of its own: with its keys, its ledger, and its holder's word. */
import { accepted } from "../../../dsl/index.ts";
import { AccountDevice } from "../../../hosts/device/index.ts";
import type { RecoveryPolicy } from "../../../hosts/device/index.ts";
import { memoryMarks } from "../../../protocols/index.ts";
import {
  MemoryLedger,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  makeMember,
  publicSide,
  replicate,
  systemEntropy,
} from "../../../runtime/index.ts";
import { accountSays } from "../../../runtime/membership/account-says.ts";
import type {
  AccountRoster,
  Constitution,
  Device,
  DeviceMember,
  GuardianMember,
  Observer,
  TimeSource,
} from "../../../runtime/index.ts";

export class InMemoryDevice {
  readonly device: Device;
  readonly #time: TimeSource;
  readonly #observe: Observer;
  /** Each with what parts the two. */
  readonly #connected = new Map<InMemoryDevice, () => void>();
  /** What its holder says to a recovery. */
  isWanted: RecoveryPolicy["isWanted"] = () => false;
  /** Fulfilled once a recovery has given this device the account. */
  readonly recovered: Promise<void>;
  #recovered: () => void = () => undefined;
  #ledger: MemoryLedger | undefined;
  #account: AccountDevice | undefined;

  constructor(id: string, time: TimeSource, observe: Observer) {
    this.device = deviceOf(id, drawDeviceSecrets(systemEntropy));
    [this.#time, this.#observe] = [time, observe];
    this.recovered = new Promise((resolve) => (this.#recovered = resolve));
  }

  get isOn(): boolean {
    return this.#account !== undefined;
  }

  get id(): string {
    return this.device.id;
  }

  get ledger(): MemoryLedger {
    return present(this.#ledger, this.id);
  }

  get account(): AccountDevice {
    return present(this.#account, this.id);
  }

  get guardian(): GuardianMember {
    return { ...publicSide(this.device), kind: "guardian" };
  }

  /**
   * What the others have to know of it.
   *
   * @param from height of the constitution that is to name it
   */
  card(from: number): Promise<DeviceMember> {
    return makeMember(this.device, from);
  }

  /** Begins where its holder puts it, with what it had, in touch with the others. */
  open(roster: AccountRoster, others: readonly InMemoryDevice[]): void {
    const before = this.#ledger;
    this.close();
    const ledger = new MemoryLedger(roster);
    const sessions = before === undefined ? [] : [before.account, ...before.sessions()];
    for (const session of sessions) {
      for (const { bytes } of before?.events({ session }) ?? []) ledger.append(bytes);
    }
    this.#ledger = ledger;
    for (const other of others) this.#connect(other);
    this.#account = new AccountDevice({
      device: this.device,
      ledger,
      time: this.#time,
      observe: this.#observe,
      marks: memoryMarks(),
      policy: {
        change: () => true,
        reshare: () => accepted,
        derive: () => accepted,
        recovery: { cooldown: "8s", isWanted: (...asked) => this.isWanted(...asked) },
      },
      onRoster: (next) => {
        this.open(next, [...this.#connected.keys()]);
        this.#recovered();
      },
      onError: (error) => {
        throw error;
      },
    });
  }

  /** Waits until the account is, here, what it is there. */
  async follows(there: Constitution): Promise<void> {
    await accountSays(this.ledger, () => this.account.constitution.hash === there.hash);
  }

  /** Is off from now on. */
  close(): void {
    this.#account?.close();
    for (const part of this.#connected.values()) part();
    this.#connected.clear();
  }

  #connect(other: InMemoryDevice): void {
    const [near, far] = inProcessChannel();
    const ends = [
      replicate(this.ledger, near, other.id),
      replicate(other.ledger, far, this.id),
      near,
    ];
    const part = (): void => ends.forEach((end) => end.close());
    this.#connected.set(other, part);
    other.#connected.set(this, part);
  }
}

function present<T>(value: T | undefined, id: string): T {
  if (value === undefined) throw new Error(`${id} is off`);
  return value;
}
