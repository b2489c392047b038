/**
 * The file format of an append-only secret: a series of encrypted records, framed as in the ledger,
 * so that appending costs one flush. The first record is written atomically. At most the last two
 * are unflushed, so only those can be torn.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { joinBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import { isSound, readRecords } from "../../../runtime/ledger/store/record-file.ts";
import { encodeRecord } from "../../../runtime/ledger/store/record.ts";

export interface LogKey {
  readonly name: string;
  readonly key: Uint8Array;
}

/**
 * Encrypts and frames one record.
 * @param index the number of records before this one
 */
export function sealLogRecord(
  { name, key }: LogKey,
  index: number,
  part: Uint8Array,
  random: RandomBytes,
): Uint8Array {
  return encodeRecord("encrypted", sealAtRest(part, key, aadOf(name, index), random));
}

/**
 * Decrypts and joins a file's records, omitting the last ones if a crash interrupted their write.
 * @throws ProtocolError `Storage` for any other damage
 */
export function openLog({ name, key }: LogKey, file: Uint8Array): Uint8Array {
  const reading = readRecords(file, true);
  if (isSound(reading))
    return joinBytes(
      reading.records.map(({ payload }, index) => openAtRest(payload, key, aadOf(name, index))),
    );
  throw new ProtocolError({
    code: "Storage",
    what: "sealed data cannot be opened: it is corrupted",
    todo: "restore it from a backup",
  });
}

/**
 * Binds a record to its secret's name and its index. The encoding is unambiguous because no name
 * contains a slash.
 */
function aadOf(name: string, index: number): Uint8Array {
  return utf8ToBytes(`${name}/${index}`);
}
