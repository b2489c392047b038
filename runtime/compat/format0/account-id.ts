/** The id of a format 0 account. */
import { labelled, toHex } from "../../crypto/hash.ts";
import { encode } from "../../value/cbor.ts";

export interface Format0Device {
  readonly id: string;
  readonly signingKey: Uint8Array;
  readonly sealingKey: Uint8Array;
}

/** The hash of its first devices. */
export function format0AccountId(devices: readonly Format0Device[]): string {
  const sorted = devices.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return toHex(labelled("aura/account/genesis/v1", encode(sorted)));
}
