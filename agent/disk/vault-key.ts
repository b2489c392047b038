/**
 * The key of a key store, and how it is protected: one file says both. The first process that needs
 * it makes it, and nobody replaces it, so that what is under it stays readable.
 */
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors.ts";
import type { RandomBytes } from "../../dsl/action.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { openAtRest, passphraseKey, sealAtRest } from "../../runtime/crypto/vault.ts";
import { encode, readCbor } from "../../runtime/event/cbor.ts";
import { createWhole } from "../../runtime/store/files.ts";
import type { Files } from "../../runtime/store/files.ts";
import { format0Key } from "./format0-key.ts";

export interface Protected {
  readonly folder: string;
  readonly passphrase?: string;
  readonly random: RandomBytes;
}

const FILE = "vault.key";
/** Ends the names of what is under the key. */
export const SEALED = ".sealed";

const bytes = v.custom<Uint8Array>((value) => value instanceof Uint8Array, "not bytes");
const shape = v.strictObject({
  by: v.picklist(["machine", "passphrase"]),
  /** The key itself, or the salt of the passphrase. */
  value: bytes,
  /** Nothing, sealed under the key: another key does not open it. */
  check: bytes,
});
type Record = v.InferOutput<typeof shape>;

const purpose = new TextEncoder().encode("aura/vault/check/v1");
const limits = Object.freeze({ maxBytes: 1024, maxDepth: 2 });

/**
 * The key that the store's files are under; made where there is neither a key nor a file.
 *
 * @throws ProtocolError `Storage` for a store that is protected in another way, or by another passphrase, and for
 *   a key that is missing or damaged
 */
export function vaultKey(files: Files, options: Protected): Uint8Array {
  const { folder, passphrase, random } = options;
  // In this order: whoever saved something had the key first.
  const isUsed = files.list(folder).some((name) => name.endsWith(SEALED));
  if (!files.list(folder).includes(FILE)) {
    const old = format0Key(files, folder, passphrase);
    if (old !== undefined) return old;
    if (isUsed) throw refused(options, "is missing", "Put it back: nothing opens without it");
    const by = passphrase === undefined ? "machine" : "passphrase";
    const value = random(by === "machine" ? 32 : 16);
    const check = sealAtRest(new Uint8Array(), keyOf({ by, value }, passphrase), purpose, random);
    // Where another process was faster, its key is the one.
    createWhole(files, folder, FILE, encode({ by, value, check }), `.${toHex(random(8))}`);
    files.syncFolder(`${folder}/..`);
  }
  const reading = readCbor(files.read(`${folder}/${FILE}`), limits);
  if (!reading.ok || !v.is(shape, reading.value)) {
    throw refused(options, "is damaged", "Restore it from a backup");
  }
  return checkedKey(reading.value, options);
}

function checkedKey(record: Record, options: Protected): Uint8Array {
  const { passphrase } = options;
  if (record.by === "machine" && passphrase !== undefined) {
    const todo = "Open it without one, or keep new secrets in another folder";
    throw refused(options, "holds a key, and a passphrase was given", todo);
  }
  if (record.by === "passphrase" && passphrase === undefined) {
    throw refused(options, "asks for a passphrase, and none was given", "Give the passphrase");
  }
  const key = keyOf(record, passphrase);
  try {
    openAtRest(record.check, key, purpose);
    return key;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    throw record.by === "passphrase"
      ? refused(options, "is of another passphrase", "Check the passphrase")
      : refused(options, "is damaged", "Restore it from a backup");
  }
}

function keyOf({ by, value }: Pick<Record, "by" | "value">, passphrase = ""): Uint8Array {
  return by === "machine" ? value : passphraseKey(passphrase, value);
}

function refused({ folder }: Protected, what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Storage", what: `${folder}/${FILE} ${what}`, todo });
}
