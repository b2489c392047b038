/** The hash of an account's state, made of a hash for each named part. */
import { labelled, toHex } from "../crypto/hash.ts";
import { getOrMake } from "../get-or-make.ts";
import { encode } from "../value/cbor.ts";

/**
 * Hashes each part of the state, and then the sorted list of those hashes.
 * @param known a cache of hex hashes by part name. A cached part is not evaluated, and new hashes
 * are added
 */
export function stateHash(
  parts: readonly (readonly [name: string, value: () => unknown])[],
  known: Map<string, string> = new Map(),
): Uint8Array {
  const lines = parts.map(([name, value]) => {
    const hash = getOrMake(known, name, () => toHex(labelled("aura/part/v1", encode(value()))));
    return `${name} ${hash}`;
  });
  return labelled("aura/state/v1", lines.sort().join("\n"));
}
