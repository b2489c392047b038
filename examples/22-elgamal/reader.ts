/** Hashed ElGamal: anyone encrypts to the public key, and the reader combines a quorum's answers. */
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { sha256 } from "@noble/hashes/sha2.js";
import type { Collected, RandomBytes, SharedKey } from "aura-choreography/dsl";
import { BASE, Fn, Point, scalar } from "./proof.ts";
import type { Element, PartialDecryption } from "./proof.ts";

type Ciphertext = { point: Uint8Array; box: Uint8Array };

/** Each key encrypts one message, so the nonce can be zero. */
const cipher = (point: Uint8Array, shared: Element) =>
  chacha20poly1305(sha256(Uint8Array.of(...point, ...shared.toBytes())), new Uint8Array(12));

export function encrypt(groupKey: Uint8Array, text: string, random: RandomBytes): Ciphertext {
  const r = scalar(random);
  const point = BASE.multiply(r).toBytes();
  const shared = Point.fromBytes(groupKey).multiply(r);
  return { point, box: cipher(point, shared).encrypt(new TextEncoder().encode(text)) };
}

/** Everyone can read the partial decryptions, so the reader asks for those of a blinded point. */
export function blind(point: Uint8Array, random: RandomBytes): Uint8Array {
  return Point.fromBytes(point).multiply(scalar(random)).toBytes();
}

/** Interpolates the partial decryptions, removes the blind, and decrypts. */
export function open(
  { point, box }: Ciphertext,
  partials: Collected<PartialDecryption>,
  key: SharedKey,
  blinding: RandomBytes,
): string {
  const blinded = partials
    .map(({ author, payload }) =>
      Point.fromBytes(payload.point).multiply(key.lagrange(author, partials)),
    )
    .reduce((sum, term) => sum.add(term));
  const shared = blinded.multiply(Fn.inv(scalar(blinding)));
  return new TextDecoder().decode(cipher(point, shared).decrypt(box));
}
