/**
 * Stores a device's forward-secure voting key, which has one subkey per height: the sequence number
 * of a constitution (membership configuration). A device erases the current subkey before it
 * publishes its vote on the next constitution, so it can never vote for another. The vote is saved
 * in the same write, so that a crash cannot lose it. A device that is restored from a backup must
 * catch up before it votes, as `Home` does.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { DeviceMember } from "../event/device.ts";
import { portableSignatures, signatures } from "../crypto/signature.ts";
import {
  HEIGHTS,
  forgetBelow,
  makeNextTree,
  makeVotingSecret,
  makeVotingSecretInSlices,
  needsRenewal,
  votingKeyOf,
} from "../crypto/voting-key.ts";
import type { VotingKey, VotingSecret } from "../crypto/voting-key.ts";
import { equalBytes, fromHex, toHex } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import { publicSide } from "../event/device.ts";
import type { Device } from "../event/device.ts";
import { loadValues, unguarded } from "../event/erasable.ts";
import type { ErasableSecrets } from "../event/erasable.ts";
import { bytes, list, number, optional, record, text } from "../schema.ts";

const VOTING_KEY_ENTRY = "voting-key";
const LAST_VOTE_ENTRY = "last-vote";
const ABANDONED_ENTRY = "abandoned-ends";
/**
 * Whether a tree of keys is generated in slices. Native Ed25519 is fast enough without, so a
 * simulation in Node never waits for a real task.
 */
const IS_SLICED = signatures === portableSignatures;
const endsSchema = record<{
  readonly version: number;
  readonly hashes: readonly string[];
}>({
  version: number(),
  hashes: list(text()),
});

interface StoredVotingKey {
  readonly secret: VotingSecret;
  /**
   * The event of this device's last vote on a membership change, which may not have reached the
   * ledger.
   */
  readonly vote?: Uint8Array;
}

const storedKeySchema = record<StoredVotingKey>({
  secret: record<VotingSecret>({
    from: number(),
    height: number(),
    seed: bytes(),
    keys: bytes(),
    renewals: optional(bytes()),
  }),
  vote: optional(bytes()),
});
const DAMAGED = {
  what: "this device's voting key is damaged",
  todo: "remove this device, and join again under a new name",
};

/**
 * Generates and stores the device's voting key, replacing any existing one.
 * @param from the height of the constitution that will list the key
 * @tier advanced
 */
export async function makeVotingKey(
  { erasable, random }: Pick<Device, "erasable" | "random">,
  from: number,
): Promise<VotingKey> {
  const secret = IS_SLICED
    ? await makeVotingSecretInSlices(random(32), from)
    : makeVotingSecret(random(32), from);
  await keepSecret(erasable, secret);
  return votingKeyOf(secret);
}

/**
 * Generates the device's voting key, replacing any existing one, and returns the device's entry for
 * a constitution.
 * @param from the height of the constitution that will list the key: 0 for a new account, otherwise
 * the current height plus one
 * @tier advanced
 */
export async function makeMember(device: Device, from: number): Promise<DeviceMember> {
  return { ...publicSide(device), votingKey: await makeVotingKey(device, from) };
}

/**
 * Like {@link makeMember}, but keeps an existing voting key unless that key starts at a height
 * after `from`. Use it to retry a join that may already have succeeded.
 * @throws ProtocolError `Storage` if the stored key is damaged
 */
export async function memberAgain(device: Device, from: number): Promise<Required<DeviceMember>> {
  const before = await votingKeyMade(device);
  const isReusable = before !== undefined && before.from <= from;
  return {
    ...publicSide(device),
    votingKey: isReusable ? before : await makeVotingKey(device, from),
  };
}

/** Returns the device's public voting key, or `undefined` if it has not generated one. */
export async function votingKeyMade({
  erasable,
}: Pick<Device, "erasable">): Promise<VotingKey | undefined> {
  const made = await new VotingMemory(erasable).load();
  return made && votingKeyOf(made.secret);
}

/** Stores an existing voting secret. */
export function keepSecret(erasable: ErasableSecrets, secret: VotingSecret): Awaitable<void> {
  return unguarded(erasable).save(VOTING_KEY_ENTRY, encode({ secret }));
}

/**
 * A voter's durable state outside the ledger: its voting key, its last vote, and its abandoned
 * branches.
 */
export class VotingMemory {
  readonly #secrets: ErasableSecrets;
  /** The public keys of the tree that follows the tree `after`. */
  #nextTree: { readonly after: Uint8Array; readonly keys: Uint8Array } | undefined;

  constructor(secrets: ErasableSecrets) {
    this.#secrets = unguarded(secrets);
  }

  /**
   * Loads the stored voting secret, or returns `undefined` if the device has none.
   * @throws ProtocolError `Storage` if it is damaged
   */
  load(): Promise<StoredVotingKey | undefined> {
    return loadValues(this.#secrets, VOTING_KEY_ENTRY, storedKeySchema, DAMAGED);
  }

  /**
   * Returns the hex hash that {@link noteCast} stored last: that of a vote on a lock, counter or
   * the like. Votes on a constitution are stored by {@link keepVote} instead.
   */
  async lastCast(): Promise<string | undefined> {
    const stored = await this.#secrets.load(LAST_VOTE_ENTRY);
    return stored === undefined ? undefined : toHex(stored);
  }

  /**
   * Records the hash of a vote outside the ledger, so that a rollback of the ledger can be
   * detected.
   */
  async noteCast(hash: string): Promise<void> {
    await this.#secrets.save(LAST_VOTE_ENTRY, fromHex(hash));
  }

  /**
   * Returns the last hashes of the abandoned branches of this device's event chain, as
   * {@link abandon} stored them.
   */
  async abandonedEnds(): Promise<readonly string[]> {
    return (await loadValues(this.#secrets, ABANDONED_ENTRY, endsSchema, DAMAGED))?.hashes ?? [];
  }

  /**
   * Stores the hashes of the last events of branches that the device's own event chain has left
   * behind, as after a restore from a backup. A fork otherwise stops the device from voting.
   */
  async abandon(hashes: readonly string[]): Promise<void> {
    await this.#secrets.save(ABANDONED_ENTRY, encode({ version: 2, hashes }));
  }

  /**
   * Generates the key's next tree in slices, if advancing to `height` will need it. A vote cannot
   * pause for that, because no other event of this device may come between its signing and its
   * append. Stores nothing, and returns `undefined` if there is nothing to wait for.
   */
  prepareRenewal(height: number): Promise<void> | undefined {
    return IS_SLICED && height >= HEIGHTS ? this.#makeNextTree(height) : undefined;
  }

  async #makeNextTree(height: number): Promise<void> {
    const secret = (await this.load())?.secret;
    if (secret && needsRenewal(secret, height) && this.#treeAfter(secret) === undefined)
      this.#nextTree = { after: secret.keys, keys: await makeNextTree(secret) };
  }

  #treeAfter({ keys }: VotingSecret): Uint8Array | undefined {
    const next = this.#nextTree;
    return next !== undefined && equalBytes(next.after, keys) ? next.keys : undefined;
  }

  /**
   * Erases the voting keys for all heights below this one. Returns the stored secret afterwards.
   */
  async forgetBelow(height: number): Promise<StoredVotingKey | undefined> {
    const before = await this.load();
    if (before === undefined || before.secret.height >= height) return before;
    const secret = forgetBelow(before.secret, height, this.#treeAfter(before.secret));
    await keepSecret(this.#secrets, secret);
    return { secret };
  }

  /**
   * Stores a vote on the successor of the constitution at `height`, and erases the key that signed
   * it, in one write.
   * @throws ProtocolError `InvalidState` if another process has voted for this device meanwhile
   */
  async keepVote({ secret }: StoredVotingKey, height: number, vote: Uint8Array): Promise<void> {
    const now = await this.load();
    if (now === undefined || now.secret.height > secret.height) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "another process voted for this device at the same time",
        todo: "open the device in one process at a time",
      });
    }
    await this.#secrets.save(
      VOTING_KEY_ENTRY,
      encode({ secret: forgetBelow(secret, height + 1, this.#treeAfter(secret)), vote }),
    );
  }
}
