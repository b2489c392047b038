/** The hash of an account's state, made of a hash for each named part. */
import { labelled, toHex } from "../crypto/hash.ts";
import { getOrMake } from "../get-or-make.ts";
import { encode } from "../value/cbor.ts";

/** @param known the hex hashes of unchanged parts, to which the others are added */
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
