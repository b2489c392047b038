/** Automerge's document ids. The `bs58check` package would add a decoder and a second SHA-256 to every page. */
import { concatBytes, sha256, toHex } from "../../../runtime/crypto/hash.ts";

const ALPHABET = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";

/** Base58Check: the bytes and four bytes of their double SHA-256 as a number, after a "1" for each leading zero byte. */
export function documentIdOf(bytes: Uint8Array): string {
  const checked = concatBytes(bytes, sha256(sha256(bytes)).subarray(0, 4));
  let digits = "";
  for (let rest = BigInt(`0x${toHex(checked)}`); rest > 0n; rest /= 58n)
    digits = ALPHABET.charAt(Number(rest % 58n)) + digits;
  return "1".repeat(checked.findIndex((byte) => byte !== 0)) + digits;
}
