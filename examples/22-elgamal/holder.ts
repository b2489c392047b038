/** A holder multiplies the request by its share, and proves that it has used that share. */
import type { RandomBytes } from "aura-choreography/dsl";
import { BASE, Fn, Point, challengeOf, scalar } from "./proof.ts";
import type { PartialDecryption } from "./proof.ts";

export function partialOf(
  share: Uint8Array,
  request: Uint8Array,
  session: string,
  random: RandomBytes,
): PartialDecryption {
  const [x, k, R] = [Fn.fromBytes(share), scalar(random), Point.fromBytes(request)];
  const D = R.multiply(x);
  const c = challengeOf(session, BASE.multiply(x), R, D, BASE.multiply(k), R.multiply(k));
  const response = Fn.toBytes(Fn.sub(k, Fn.mul(c, x)));
  return { point: D.toBytes(), challenge: Fn.toBytes(c), response };
}
