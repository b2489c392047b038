/**
 * The contents of a keyring as plain data, and the rule for merging two of them. A data key is a
 * symmetric key that all devices of an account share, to encrypt its data and documents. Each
 * constitution (membership configuration) has its own.
 */
import { equalBytes, labelled, toHex } from "../../runtime/crypto/hash.ts";
import { bytes, list, record, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";

/**
 * The current and earlier data keys, all secret. A device always receives the earlier keys too, so
 * nothing is re-encrypted when it joins.
 */
export interface MemberKeys {
  /**
   * Hex hash of the constitution (membership configuration) that the current data key belongs to.
   */
  readonly constitution: string;
  /** The current data key, 32 bytes. */
  readonly present: Uint8Array;
  readonly earlier: readonly Uint8Array[];
}

/** The number of earlier keys that fit in one event. Older keys are not distributed. */
export const MAX_EARLIER = 1200;

export const memberKeys: Schema<MemberKeys> = record<MemberKeys>({
  constitution: text(),
  present: bytes(32),
  earlier: list(bytes(32), { max: MAX_EARLIER }),
});

/** Returns a key's public id, a 16-byte hash that reveals nothing about the key. */
export function nameOfKey(key: Uint8Array): Uint8Array {
  return labelled("aura/member-key/v1", key).slice(0, 16);
}

/**
 * Merges received keys into a device's own. If two devices generated a key for one constitution
 * concurrently, the key with the lower id becomes current everywhere.
 */
export function mergeKeys(own: MemberKeys | undefined, given: MemberKeys): MemberKeys {
  const { constitution } = given;
  const candidates = [given, ...(own?.constitution === constitution ? [own] : [])];
  const [present = given.present] = candidates
    .map((each) => each.present)
    .toSorted((a, b) => (hexKeyId(a) < hexKeyId(b) ? -1 : 1));
  // Own keys come first, so that an overlong received list cannot push them out.
  const keys = [own?.present ?? [], given.present, own?.earlier ?? [], given.earlier].flat();
  const all = new Map(keys.map((key) => [hexKeyId(key), key]));
  all.delete(hexKeyId(present));
  return { constitution, present, earlier: [...all.values()].slice(0, MAX_EARLIER) };
}

/** Returns the key with this id, or `undefined` if there is none. */
export function keyNamed(keys: MemberKeys | undefined, name: Uint8Array): Uint8Array | undefined {
  return keysOf(keys).find((key) => equalBytes(nameOfKey(key), name));
}

function keysOf(keys: MemberKeys | undefined): readonly Uint8Array[] {
  return keys === undefined ? [] : [keys.present, ...keys.earlier];
}

function hexKeyId(key: Uint8Array): string {
  return toHex(nameOfKey(key));
}
