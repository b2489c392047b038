/** Chaum-Pedersen proofs over ristretto255 that two discrete logarithms are equal (DLEQ). */
import { ristretto255, ristretto255_hasher } from "@noble/curves/ed25519.js";
import { bytesToNumberLE, concatBytes } from "@noble/curves/utils.js";
import type { RandomBytes } from "aura-choreography/dsl";
import * as z from "zod";

export const Point: typeof ristretto255.Point = ristretto255.Point;
export const BASE: Element = Point.BASE;
export const { Fn } = Point;
export type Element = InstanceType<typeof Point>;
export type PartialDecryption = { point: Uint8Array; challenge: Uint8Array; response: Uint8Array };

/** Without the annotation, Zod's type would refuse the byte arrays of `keys` and of `@noble`. */
export const bytes: z.ZodType<Uint8Array, Uint8Array> = z.instanceof(Uint8Array);
export const scalar = (random: RandomBytes): bigint => Fn.create(bytesToNumberLE(random(64)));

export function isPoint(encoded: Uint8Array): boolean {
  try {
    return !Point.fromBytes(encoded).is0();
  } catch {
    return false;
  }
}

export function challengeOf(session: string, ...points: readonly Element[]): bigint {
  const transcript = concatBytes(...points.map((each) => each.toBytes()));
  return ristretto255_hasher.hashToScalar(transcript, { DST: `elgamal-dleq ${session}` });
}

/** Malformed bytes give false, because an `accept` that throws blames nobody. */
export function isProven(
  { point, challenge, response }: PartialDecryption,
  verifyingShare: Uint8Array,
  request: Uint8Array,
  session: string,
): boolean {
  try {
    const [Y, R, D] = [
      Point.fromBytes(verifyingShare),
      Point.fromBytes(request),
      Point.fromBytes(point),
    ];
    const [c, s] = [Fn.fromBytes(challenge), Fn.fromBytes(response)];
    const commitment = (G: Element, H: Element) => G.multiplyUnsafe(s).add(H.multiplyUnsafe(c));
    return c === challengeOf(session, Y, R, D, commitment(BASE, Y), commitment(R, D));
  } catch {
    return false;
  }
}
