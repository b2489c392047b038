/**
 * The record that carries an encrypted session's secret. It is *wrapped* under a key that its author
 * keeps, such as the account's data key, and sealed to the participants that lack that key.
 */
import { isBytes } from "../../dsl/support/built-ins.ts";
import { toHex, utf8ToBytes } from "../crypto/hash.ts";
import { keyedHash, sivDecrypt, sivEncrypt } from "../crypto/siv.ts";
import { isComputedPayload } from "./computed.ts";
import type { SignedEvent } from "./envelope.ts";

export interface WrappingKey {
  /** The key's name in a record's `sealed`, which no member's id can equal. */
  readonly name: string;
  readonly key: Uint8Array;
}

/** Derives the key that wraps session secrets from a long-term secret, which has other uses too. */
export function wrappingKey(secret: Uint8Array): WrappingKey {
  const key = keyedHash(secret, "aura/session/wrapping-key/v1");
  return { name: `key.${toHex(keyedHash(key, "aura/session/key-name/v1").subarray(0, 16))}`, key };
}

/** Returns a wrapped copy of the secret, as an entry of a record's `sealed`. */
export function wrapSecret(
  session: string,
  secret: Uint8Array,
  { name, key }: WrappingKey,
): Readonly<Record<string, Uint8Array>> {
  return { [name]: sivEncrypt(key, utf8ToBytes(session), secret) };
}

/** Returns the secrets that these keys unwrap. Only the session's origin shows which one is right. */
export function unwrapSecrets(
  record: SignedEvent,
  keys: ReadonlyMap<string, Uint8Array>,
): readonly Uint8Array[] {
  return [...copiesIn(record)].flatMap(([name, wrapped]) => {
    const key = keys.get(name);
    const secret = key && sivDecrypt(key, utf8ToBytes(record.session), wrapped);
    return secret === undefined ? [] : [secret];
  });
}

/** Returns how many devices and kits had been removed before the data key that a record uses, if it uses one. */
export function removalsBefore({ payload }: SignedEvent): number | undefined {
  const count = isComputedPayload(payload) ? payload.hashes["removals"] : undefined;
  return count === undefined ? undefined : Number(count);
}

/** Returns a record's copies of the secret, by member id or by the name of a wrapping key. */
export function copiesIn({ payload }: SignedEvent): ReadonlyMap<string, Uint8Array> {
  const entries = Object.entries((isComputedPayload(payload) ? payload.sealed : undefined) ?? {});
  return new Map(entries.flatMap(([name, copy]) => (isBytes(copy) ? [[name, copy] as const] : [])));
}
