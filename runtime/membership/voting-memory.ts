/**
 * A device's voting key, as the device keeps it. What it has voted on or left behind is overwritten before anybody
 * hears of the vote; the vote is written with it, so that a crash between the two loses neither. A device
 * that is restored from a backup must catch up before it votes, as `Home` does.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { DeviceMember } from "../event/device.ts";
import { forgetBelow, makeVotingSecret, votingKeyOf } from "../crypto/voting-key.ts";
import type { VotingKey, VotingSecret } from "../crypto/voting-key.ts";
import { fromHex, toHex } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import { publicSide } from "../event/device.ts";
import type { Device } from "../event/device.ts";
import { loadValues } from "../event/erasable.ts";
import type { ErasableSecrets } from "../event/erasable.ts";
import { bytes, list, number, optional, record, text } from "../schema.ts";

const name = "voting-key";
const lastCast = "last-vote";
const abandonedEnds = "abandoned-ends";
const ends = record<{ readonly version: number; readonly hashes: readonly string[] }>({
  version: number(),
  hashes: list(text()),
});

interface Kept {
  readonly secret: VotingSecret;
  /** The event of the last vote, which may not have reached the ledger. */
  readonly vote?: Uint8Array;
}

const kept = record<Kept>({
  secret: record<VotingSecret>({
    from: number(),
    height: number(),
    seed: bytes(),
    keys: bytes(),
    renewals: optional(bytes()),
  }),
  vote: optional(bytes()),
});
const damaged = {
  what: "this device's voting key is damaged",
  todo: "remove this device, and join again under a new name",
};

/**
 * Makes the device's voting key, in place of any that it had.
 *
 * @param from the height of the constitution that is to name it
 * @tier advanced
 */
export async function makeVotingKey(
  { erasable, random }: Pick<Device, "erasable" | "random">,
  from: number,
): Promise<VotingKey> {
  const secret = makeVotingSecret(random(32), from);
  await keepSecret(erasable, secret);
  return votingKeyOf(secret);
}

/**
 * Makes the device's voting key, in place of any that it had; what its account has to know of it.
 *
 * @param from the height of the constitution that is to name it: 0 in a new account, and one more than now in another
 * @tier advanced
 */
export async function makeMember(device: Device, from: number): Promise<DeviceMember> {
  return { ...publicSide(device), votingKey: await makeVotingKey(device, from) };
}

/**
 * The same for a device that may have been taken in, and does not know it: a voting key that it has made stays.
 *
 * @throws ProtocolError `Storage` where what is kept is damaged
 * @tier advanced
 */
export async function memberAgain(device: Device, from: number): Promise<Required<DeviceMember>> {
  const before = await votingKeyMade(device);
  const isGood = before !== undefined && before.from <= from;
  return { ...publicSide(device), votingKey: isGood ? before : await makeVotingKey(device, from) };
}

/** The voting key that the device has made, as its account is to know it. @tier advanced */
export async function votingKeyMade({
  erasable,
}: Pick<Device, "erasable">): Promise<VotingKey | undefined> {
  const made = await new VotingMemory(erasable).load();
  return made && votingKeyOf(made.secret);
}

/** Keeps a voting key that was made before. */
export function keepSecret(erasable: ErasableSecrets, secret: VotingSecret): Awaitable<void> {
  return erasable.save(name, encode({ secret }));
}

export class VotingMemory {
  readonly #secrets: ErasableSecrets;

  constructor(secrets: ErasableSecrets) {
    this.#secrets = secrets;
  }

  /**
   * Nothing where the device has no voting key.
   *
   * @throws ProtocolError `Storage` where what is kept is damaged
   */
  load(): Promise<Kept | undefined> {
    return loadValues(this.#secrets, name, kept, damaged);
  }

  /** Hex hash of the last vote that is on the ledger; what {@link keepVote} keeps is apart. */
  async lastCast(): Promise<string | undefined> {
    const stored = await this.#secrets.load(lastCast);
    return stored === undefined ? undefined : toHex(stored);
  }

  /** Remembered apart from the ledger, which may be put back to an earlier state. */
  async noteCast(hash: string): Promise<void> {
    await this.#secrets.save(lastCast, fromHex(hash));
  }

  async abandonedEnds(): Promise<readonly string[]> {
    return (await loadValues(this.#secrets, abandonedEnds, ends, damaged))?.hashes ?? [];
  }

  /** After a restored device has caught up: accepts that its events have these ends, so that it votes again. */
  async abandon(hashes: readonly string[]): Promise<void> {
    await this.#secrets.save(abandonedEnds, encode({ version: 2, hashes }));
  }

  /** The account stands at this height now: votes for those before are over. Returns what is kept afterwards. */
  async forgetBelow(height: number): Promise<Kept | undefined> {
    const before = await this.load();
    if (before === undefined || before.secret.height >= height) return before;
    const secret = forgetBelow(before.secret, height);
    await keepSecret(this.#secrets, secret);
    return { secret };
  }

  /**
   * Keeps the vote in place of the key that it was signed with.
   *
   * @throws ProtocolError `InvalidState` where another process that runs for this device has voted meanwhile
   */
  async keepVote({ secret }: Kept, height: number, vote: Uint8Array): Promise<void> {
    const now = await this.load();
    if (now === undefined || now.secret.height > secret.height) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "another process voted for this device at the same time",
        todo: "open the device in one process at a time",
      });
    }
    await this.#secrets.save(name, encode({ secret: forgetBelow(secret, height + 1), vote }));
  }
}
