/** The keys that devices of an account were given, one for each membership, as plain data. */
import { equalBytes, labelled, toHex } from "../../runtime/crypto/hash.ts";
import { bytes, list, record, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";

/** Secret. Whoever has the present key has the earlier ones, too: so nothing is encrypted anew when a device joins. */
export interface MemberKeys {
  /** Hex hash of the constitution whose devices were given the present key. */
  readonly constitution: string;
  /** 32 bytes. */
  readonly present: Uint8Array;
  readonly earlier: readonly Uint8Array[];
}

/** So many fit into one event. Beyond that, the oldest are not handed out. */
export const MAX_EARLIER = 1200;

export const memberKeys: Schema<MemberKeys> = record<MemberKeys>({
  constitution: text(),
  present: bytes(32),
  earlier: list(bytes(32), { max: MAX_EARLIER }),
});

/** By its name a key is found, and nothing is known of it. */
export function nameOfKey(key: Uint8Array): Uint8Array {
  return labelled("aura/member-key/v1", key).slice(0, 16);
}

/**
 * What a device has once it is given more. Two devices can make a key for one membership at once: all go on with the one
 * of the lower name.
 */
export function merged(own: MemberKeys | undefined, given: MemberKeys): MemberKeys {
  const { constitution } = given;
  const rivals = [given, ...(own?.constitution === constitution ? [own] : [])];
  const [present = given.present] = rivals
    .map((each) => each.present)
    .toSorted((a, b) => (hexName(a) < hexName(b) ? -1 : 1));
  // Who hands out more than there is space for pushes nothing out that this device has.
  const keys = [own?.present ?? [], given.present, own?.earlier ?? [], given.earlier].flat();
  const all = new Map(keys.map((key) => [hexName(key), key]));
  all.delete(hexName(present));
  return { constitution, present, earlier: [...all.values()].slice(0, MAX_EARLIER) };
}

/** The key of this name; nothing where it is not among them. */
export function keyNamed(keys: MemberKeys | undefined, name: Uint8Array): Uint8Array | undefined {
  return keysOf(keys).find((key) => equalBytes(nameOfKey(key), name));
}

function keysOf(keys: MemberKeys | undefined): readonly Uint8Array[] {
  return keys === undefined ? [] : [keys.present, ...keys.earlier];
}

function hexName(key: Uint8Array): string {
  return toHex(nameOfKey(key));
}
