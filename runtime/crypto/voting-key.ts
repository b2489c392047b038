/**
 * The forward-secure voting key: one Ed25519 key per height (the sequence number of the account's
 * membership configuration), with all public keys under one Merkle root. The only secret is a seed
 * that is hashed forward, so stealing it does not allow signing for earlier heights.
 *
 * A tree covers 1,024 heights. Before its last key is erased, that key certifies the root of the
 * next tree, which continues the same seed. The certificates travel at the start of a key's path,
 * so the published root never changes.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { nextTask } from "../time/next-task.ts";
import { joinBytes, labelled } from "./hash.ts";
import { inclusionProof, isIncluded, merkleRoot } from "./merkle.ts";
import { signatures } from "./signature.ts";
import { CERTIFICATE, DEPTH, MAX_RENEWALS, MAX_TREE_PATH } from "./voting-path.ts";

/** A device's public voting key, as the constitution lists it. @tier advanced */
export interface VotingKey {
  /** The Merkle root of the per-height public keys, 32 bytes. */
  readonly root: Uint8Array;
  /** The first constitution height that the key signs for. */
  readonly from: number;
}

/** The public voting key for one height, with its Merkle path to the root. */
export interface HeightKey {
  readonly key: Uint8Array;
  readonly path: readonly Uint8Array[];
}

/**
 * A device's stored voting secret. `from` is the first height of the whole key. `seed` belongs to
 * `height`, the lowest that it can still sign for, and the seeds of earlier heights are erased.
 */
export interface VotingSecret {
  readonly from: number;
  readonly height: number;
  readonly seed: Uint8Array;
  /** The public keys of the current Merkle tree, one for each membership height, concatenated. */
  readonly keys: Uint8Array;
  /**
   * Present after the first Merkle tree of voting keys is used up: that tree's root, followed by
   * the certificates of the later trees.
   */
  readonly renewals?: Uint8Array;
}

export const HEIGHTS = 2 ** DEPTH;
const KEY_BYTES = 32;
/** This many keys take about 10 ms in JavaScript. */
const KEYS_PER_SLICE = 32;

/**
 * Generates a voting secret.
 * @param seed 32 secret random bytes, of which the caller must keep no copy
 * @param from the height of the constitution that names the key
 * @param heights the number of heights in the tree, a power of two
 */
export function makeVotingSecret(seed: Uint8Array, from: number, heights = HEIGHTS): VotingSecret {
  const keys = joinBytes([...publicKeysFrom(seed, heights)]);
  return Object.freeze({ from, height: from, seed, keys });
}

/**
 * Like {@link makeVotingSecret}, but lets a page respond meanwhile.
 */
export async function makeVotingSecretInSlices(
  seed: Uint8Array,
  from: number,
): Promise<VotingSecret> {
  const keys: Uint8Array[] = [];
  for (const key of publicKeysFrom(seed, HEIGHTS))
    if (keys.push(key) % KEYS_PER_SLICE === 0) await nextTask();
  return Object.freeze({ from, height: from, seed, keys: joinBytes(keys) });
}

function* publicKeysFrom(seed: Uint8Array, count: number): Generator<Uint8Array> {
  for (let at = 0, next = seed; at < count; at += 1, next = nextSeed(next))
    yield signatures.keyPair(signingSeed(next)).publicKey;
}

/** Returns the public voting key of a secret, for the constitution. */
export function votingKeyOf(secret: VotingSecret): VotingKey {
  const root = secret.renewals?.slice(0, KEY_BYTES) ?? merkleRoot(splitInto32Bytes(secret.keys));
  return Object.freeze({ root, from: secret.from });
}

/**
 * Advances a voting secret to `height`, dropping the keys of earlier heights. Past the end of a
 * full-size tree it moves to the next, at most `MAX_RENEWALS` times. The caller must overwrite the
 * stored secret with the result.
 * @param nextTree the result of {@link makeNextTree} for this secret, which saves generating that tree here
 */
export function forgetBelow(
  secret: VotingSecret,
  height: number,
  nextTree?: Uint8Array,
): VotingSecret {
  if (needsRenewal(secret, height)) return forgetBelow(renewTree(secret, nextTree), height);
  let { seed } = secret;
  for (let at = secret.height; at < height; at += 1) seed = nextSeed(seed);
  return Object.freeze({ ...secret, seed, height: Math.max(height, secret.height) });
}

/** Whether advancing the secret to `height` moves it to its next tree. */
export function needsRenewal(secret: VotingSecret, height: number): boolean {
  const last = lastHeightOf(secret);
  return (
    height > last &&
    secret.keys.length === HEIGHTS * KEY_BYTES &&
    secret.height <= last &&
    last - secret.from < MAX_RENEWALS * HEIGHTS
  );
}

/** Generates the public keys of the secret's next tree, in slices. */
export async function makeNextTree(secret: VotingSecret): Promise<Uint8Array> {
  const last = lastHeightOf(secret);
  const { seed } = forgetBelow(secret, last);
  return (await makeVotingSecretInSlices(nextSeed(seed), last + 1)).keys;
}

/** Generates and certifies the next tree of keys, and returns the secret for its first height. */
function renewTree(secret: VotingSecret, keys: Uint8Array | undefined): VotingSecret {
  const from = lastHeightOf(secret) + 1;
  const { seed } = forgetBelow(secret, from - 1);
  const next =
    keys === undefined
      ? makeVotingSecret(nextSeed(seed), from)
      : { from, height: from, seed: nextSeed(seed), keys };
  const { root } = votingKeyOf(next);
  const renewals = joinBytes([
    secret.renewals ?? votingKeyOf(secret).root,
    root,
    signatures.sign(signingSeed(seed), renewalMessage(root)),
    secret.keys.slice(-KEY_BYTES),
    ...inclusionProof(splitInto32Bytes(secret.keys), HEIGHTS - 1).path,
  ]);
  return Object.freeze({ ...next, from: secret.from, renewals });
}

/** Returns the renewal certificates of all later trees, as one list of 32-byte words. */
function certificatesOf({ renewals }: VotingSecret): readonly Uint8Array[] {
  return renewals === undefined ? [] : splitInto32Bytes(renewals).slice(1);
}

/**
 * Returns the first height that the secret's current tree covers. Each certificate, of
 * `CERTIFICATE` words, stands for one used-up tree.
 */
function firstHeightOf(secret: VotingSecret): number {
  return secret.from + (certificatesOf(secret).length / CERTIFICATE) * HEIGHTS;
}

function lastHeightOf(secret: VotingSecret): number {
  return firstHeightOf(secret) + HEIGHTS - 1;
}

function renewalMessage(root: Uint8Array): Uint8Array {
  return labelled("aura/vote/renew/v1", root);
}

/**
 * Returns the voting key pair and Merkle path for one height, the sequence number of a membership
 * configuration.
 * @throws ProtocolError `InvalidState` if the height's key is erased, or beyond the last
 */
export function heightKey(secret: VotingSecret, height: number) {
  const current = forgetBelow(secret, height);
  const index = height - firstHeightOf(current);
  const keys = splitInto32Bytes(current.keys);
  const key = keys[index];
  if (height < secret.height || key === undefined) {
    throw new ProtocolError({
      code: "InvalidState",
      what: `this device has no voting key for height ${height} of the account`,
      todo: "let the other devices vote, or remove this one and join again under a new name",
    });
  }
  const path: readonly Uint8Array[] = [
    ...certificatesOf(current),
    ...inclusionProof(keys, index).path,
  ];
  const secretKey = signingSeed(current.seed);
  return { key, path, secretKey };
}

/**
 * Verifies that a public key belongs to this voting key at this height. The key's path may begin
 * with renewal certificates, each made of the next tree's root, a signature (two words), the
 * certifying key and that key's Merkle path.
 */
export function isHeightKey({ root, from }: VotingKey, height: number, one: HeightKey): boolean {
  const { key, path } = one;
  if (path.length <= MAX_TREE_PATH)
    return isIncluded(key, { index: height - from, size: 2 ** path.length, path }, root);
  const [next, , , signer] = path;
  if (next === undefined || signer === undefined) return false;
  const proof = { index: HEIGHTS - 1, size: HEIGHTS, path: path.slice(4, CERTIFICATE) };
  return (
    isIncluded(signer, proof, root) &&
    signatures.verify(signer, renewalMessage(next), joinBytes(path.slice(1, 3))) &&
    isHeightKey({ root: next, from: from + HEIGHTS }, height, {
      key,
      path: path.slice(CERTIFICATE),
    })
  );
}

function nextSeed(seed: Uint8Array): Uint8Array {
  return labelled("aura/vote/next/v1", seed);
}

function signingSeed(seed: Uint8Array): Uint8Array {
  return labelled("aura/vote/key/v1", seed);
}

function splitInto32Bytes(keys: Uint8Array): readonly Uint8Array[] {
  return Array.from({ length: keys.length / KEY_BYTES }, (_, at) =>
    keys.slice(at * KEY_BYTES, (at + 1) * KEY_BYTES),
  );
}
