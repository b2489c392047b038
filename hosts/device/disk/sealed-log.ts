/**
 * The file of a secret that grows: a series of records, framed as in the ledger and each encrypted. Adding one costs a
 * single flush. The first record is written atomically, and at most the last two are not flushed, so only those can be torn.
 */
import type { RandomBytes } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import { equalBytes, joinBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import { HEADER_BYTES, encodeRecord, readRecords } from "../../../runtime/ledger/store/record.ts";

/** The unit in which a disk writes, in any order until the flush. */
const SECTOR_BYTES = 512;

export interface LogKey {
  readonly name: string;
  readonly key: Uint8Array;
}

/** @param index the number of records before this one */
export function sealLogRecord(
  { name, key }: LogKey,
  index: number,
  part: Uint8Array,
  random: RandomBytes,
): Uint8Array {
  return encodeRecord("encrypted", sealAtRest(part, key, aadOf(name, index), random));
}

/**
 * The secret, without the last parts if a crash interrupted their write.
 *
 * @throws ProtocolError `Storage` for any other damage
 */
export function openLog({ name, key }: LogKey, file: Uint8Array): Uint8Array {
  const { records, damaged, zeroFilledAt } = readRecords(file);
  const parts: Uint8Array[] = [];
  let end = 0;
  for (const { payload } of records) {
    const at = end + HEADER_BYTES;
    // It follows a damaged record.
    if (!equalBytes(payload, file.subarray(at, at + payload.length))) break;
    parts.push(openAtRest(payload, key, aadOf(name, parts.length)));
    end = at + payload.length;
  }
  const isTorn = zeroFilledAt !== undefined || hasUnwrittenSector(file, end);
  const isIntact = damaged === 0 || (isTorn && records.length <= parts.length + 1);
  if (parts.length > 0 && isIntact) return joinBytes(parts);
  throw new ProtocolError({
    code: "Storage",
    what: "sealed data cannot be opened: it is corrupted",
    todo: "restore it from a backup",
  });
}

function hasUnwrittenSector(file: Uint8Array, from: number): boolean {
  for (let at = from - (from % SECTOR_BYTES); at < file.length; at += SECTOR_BYTES)
    if (file.subarray(Math.max(at, from), at + SECTOR_BYTES).every((byte) => byte === 0))
      return true;
  return false;
}

/** No secret's name has a slash. */
function aadOf(name: string, index: number): Uint8Array {
  return utf8ToBytes(`${name}/${index}`);
}
