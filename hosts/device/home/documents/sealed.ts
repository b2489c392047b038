/** Decrypts and decodes bytes that may be anything. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { openAtRest } from "../../../../runtime/crypto/vault.ts";
import { readCbor } from "../../../../runtime/value/cbor.ts";

/** Returns nothing for another key or changed bytes. */
export function tryOpening(
  sealed: Uint8Array,
  key: Uint8Array,
  aad: Uint8Array,
): Uint8Array | undefined {
  try {
    return openAtRest(sealed, key, aad);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** Returns nothing for bytes that are not CBOR. The caller has bounded their length. */
export function tryDecoding(bytes: Uint8Array | undefined): unknown {
  const reading = bytes && readCbor(bytes, { maxBytes: Infinity, maxDepth: 16 });
  return reading?.ok === true ? reading.value : undefined;
}
