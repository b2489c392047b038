/** Devices of people, each with its keys, its ledger, and what its holder says to the others' wishes. */
import { onTestFinished } from "vitest";
import { accountRoster } from "../../../runtime/account/authority.ts";
import type { AccountRoster } from "../../../runtime/account/authority.ts";
import { encodeRoster, readRoster } from "../../../runtime/account/roster-encoding.ts";
import type { DeviceMember } from "../../../runtime/event/device.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { AccountKeeper } from "../../../runtime/membership/keeper.ts";
import type { Proposal } from "../../../runtime/membership/proceedings.ts";
import { keepSecret } from "../../../runtime/membership/voting-memory.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { makeVotingSecret, votingKeyOf } from "../../../runtime/crypto/voting-key.ts";
import type { VotingSecret } from "../../../runtime/crypto/voting-key.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { inProcessChannel } from "../../../runtime/ledger/sync/channel.ts";
import { replicate } from "../../../runtime/ledger/sync/replicator.ts";
import { found, makeDevice } from "../stage.ts";

const fail = (error: unknown): never => {
  throw error;
};

const votingSecrets = new Map<string, VotingSecret>();

/** A device of somebody who says yes to all, or what the test has them say. */
export class Phone {
  readonly id: string;
  readonly asked: Proposal[] = [];
  says: (proposal: Proposal) => boolean | Promise<boolean> = () => true;
  readonly #connected = new Map<Phone, () => void>();
  #ledger: MemoryLedger | undefined;
  #keeper: AccountKeeper | undefined;

  readonly device: Device;
  readonly clock = virtualClock();

  constructor(id: string) {
    this.id = id;
    this.device = { ...makeDevice(id), erasable: memorySecrets() };
  }

  get ledger(): MemoryLedger {
    return this.#ledger ?? fail(new Error(`${this.id} is off`));
  }

  get keeper(): AccountKeeper {
    return this.#keeper ?? fail(new Error(`${this.id} is off`));
  }

  get members(): readonly string[] {
    return this.ledger.state.constitution.members.map((member) => member.id);
  }

  async member(from: number): Promise<DeviceMember> {
    // Keys are slow to make: these last for few changes, and are the same in every test.
    const secret = getOrMake(votingSecrets, `${this.id} ${from}`, () =>
      makeVotingSecret(seededEntropy("phone", this.id)(32), from, 16),
    );
    await keepSecret(this.device.erasable, secret);
    return { ...publicSide(this.device), votingKey: votingKeyOf(secret) };
  }

  /** Begins where its holder puts it, with what it had. */
  begin(start: AccountRoster): void {
    const before = this.#ledger;
    this.#keeper?.close();
    this.#ledger = new MemoryLedger(start);
    for (const { bytes } of before?.events({ session: start.account }) ?? []) {
      this.#ledger.restore(bytes);
    }
    this.#keeper = new AccountKeeper({
      device: this.device,
      ledger: this.#ledger,
      time: this.clock,
      approve: (proposal) => {
        this.asked.push(proposal);
        return this.says(proposal);
      },
      onError: fail,
    });
  }

  meet(other: Phone): void {
    const [near, far] = inProcessChannel();
    const ends = [replicate(this.ledger, near, other.id), replicate(other.ledger, far, this.id)];
    const close = (): void => ends.forEach((end) => end.close());
    this.#connected.set(other, close);
    // Late events would wake this account's keepers during another test.
    onTestFinished(close);
  }

  part(other: Phone): void {
    this.#connected.get(other)?.();
  }
}

/** An account of one, which grows. */
export async function accountOf<const Ids extends readonly string[]>(...ids: Ids) {
  const phones = ids.map((id) => new Phone(id));
  const first = found(phones[0]);
  first.begin(accountRoster([await first.member(0)]));
  const here = [first];
  for (const phone of phones.slice(1)) {
    const { height } = first.ledger.state.constitution;
    await first.keeper.change({ add: [await phone.member(height + 1)] });
    phone.begin(readRoster(encodeRoster(first.ledger.state.roster)));
    for (const other of here) phone.meet(other);
    here.push(phone);
  }
  return phones as { readonly [At in keyof Ids]: Phone };
}

export async function quiet(phones: readonly Phone[]): Promise<void> {
  for (let round = 0; round < 20; round += 1) {
    for (const { keeper } of phones) await keeper.settled();
    await new Promise((resolve) => setTimeout(resolve, 0));
  }
}
