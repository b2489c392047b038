/** Decrypts and decodes untrusted bytes without throwing. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { openAtRest } from "../../../runtime/crypto/vault.ts";
import { readCbor } from "../../../runtime/value/cbor.ts";

/** Decrypts, or returns `undefined` if the key is wrong or the bytes were changed. */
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

/**
 * Decodes CBOR, or returns `undefined` if the bytes are invalid. The caller must have bounded their
 * length.
 */
export function tryDecoding(bytes: Uint8Array | undefined): unknown {
  const reading = bytes && readCbor(bytes, { maxBytes: Infinity, maxDepth: 16 });
  return reading?.ok === true ? reading.value : undefined;
}
