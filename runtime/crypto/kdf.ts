/** HKDF over SHA-256. */
import { hkdf as nobleHkdf } from "@noble/hashes/hkdf.js";
import { sha256 as nobleSha256 } from "@noble/hashes/sha2.js";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { bytesOf } from "./hash.ts";

const HKDF_SHA256_LIMIT = 255 * 32;

/**
 * HKDF-SHA256, extract then expand (RFC 5869).
 *
 * @param secret input keying material
 * @param salt public; separates uses that share a secret
 * @param info public; names the purpose of the output
 * @param length bytes of output, 1 to 8160
 * @throws ProtocolError `InvalidInput` for a length outside the range
 */
export function hkdf(
  secret: Uint8Array,
  salt: string | Uint8Array,
  info: string | Uint8Array,
  length: number,
): Uint8Array {
  if (!Number.isInteger(length) || length < 1 || length > HKDF_SHA256_LIMIT) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `HKDF-SHA256 cannot give ${length} bytes`,
      todo: `ask for 1 to ${HKDF_SHA256_LIMIT} bytes`,
    });
  }
  return nobleHkdf(nobleSha256, secret, bytesOf(salt), bytesOf(info), length);
}
