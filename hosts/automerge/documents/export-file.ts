/**
 * The format of the file that `documents(home).export` writes and `import` reads: a header, the
 * encoded documents (encrypted if there is a passphrase), and a checksum.
 * `docs/internals/documents.md` specifies it.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes, joinBytes, sha256, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { sealAtRest } from "../../../runtime/crypto/vault.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { boolean, bytes, fits, integer, list, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { documentId } from "../../device/documents/part.ts";
import type { Part } from "../../device/documents/part.ts";
import { tryDecoding, tryOpening } from "../../device/documents/sealed.ts";

export interface ExportedDocument {
  readonly id: string;
  /** The document's history, as opaque chunks of Automerge changes. */
  readonly parts: readonly Part[];
  /**
   * Chunks of Automerge changes whose place in the document's history is unknown, because the
   * changes that they build on are missing or inside a snapshot.
   */
  readonly detached: readonly Part[];
}

/** Derives the key of the caller's passphrase for a salt. */
export type KeyForSalt = (salt: Uint8Array) => Promise<Uint8Array>;

const MAGIC: Uint8Array = utf8ToBytes("AURADOCS");
/**
 * The file format's version. It also fixes the cost of the key derivation, so a file cannot demand
 * more.
 */
const VERSION = 1;
const PLAIN = 0;
const ENCRYPTED = 1;
const HEADER_BYTES = 10;
const SALT_BYTES = 16;
const CHECKSUM_BYTES = 32;

/**
 * The schema of a list of change hashes. It excludes the all-zero hash, which marks a deleted
 * document, so that importing a file cannot delete anything.
 */
const hashes: Schema<readonly string[]> = list(text({ matches: /^(?!0+$)[0-9a-f]{64}$/ }));
const parts: Schema<readonly Part[]> = list(
  record<Part>({
    heads: hashes,
    base: hashes,
    isWhole: boolean(),
    changes: integer({ min: 0 }),
    data: bytes(),
  }),
);
const contents: Schema<readonly ExportedDocument[]> = list(
  record<ExportedDocument>({ id: documentId, parts, detached: parts }),
);

/** Encodes the documents as an export file, which is encrypted if there is a `keyFor`. */
export async function writeExport(
  documents: readonly ExportedDocument[],
  keyFor: KeyForSalt | undefined,
  random: RandomBytes,
): Promise<Uint8Array<ArrayBuffer>> {
  const plain = encode(documents);
  if (keyFor === undefined) return withChecksum(Uint8Array.of(...MAGIC, VERSION, PLAIN), plain);
  const salt = random(SALT_BYTES);
  const header = joinBytes([MAGIC, Uint8Array.of(VERSION, ENCRYPTED), salt]);
  return withChecksum(header, sealAtRest(plain, await keyFor(salt), header, random));
}

/**
 * Verifies, decrypts and decodes an export file.
 * @throws ProtocolError `InvalidInput`, or `Outdated` if a newer release wrote the file
 */
export async function readExport(
  file: Uint8Array,
  keyFor: KeyForSalt | undefined,
): Promise<readonly ExportedDocument[]> {
  if (!equalBytes(file.subarray(0, MAGIC.length), MAGIC))
    throw invalid("is not an export of documents", "Pass the bytes that export returned");
  const [version = 0, protection] = file.subarray(MAGIC.length, HEADER_BYTES);
  if (version > VERSION) throw newerFormat("the file", version);
  const checked = file.subarray(0, -CHECKSUM_BYTES);
  if (version !== VERSION || !equalBytes(sha256(checked), file.subarray(-CHECKSUM_BYTES)))
    throw damaged();
  if (protection !== PLAIN && protection !== ENCRYPTED) throw damaged();
  // Refuse an unencrypted file if the caller passed a passphrase. Anyone can write such a file, and
  // the caller would take it as authenticated.
  if (protection === PLAIN && keyFor !== undefined)
    throw invalid(
      "has no passphrase",
      "If you expect that, import it without one",
      "WrongPassphrase",
    );
  const documents = tryDecoding(
    protection === PLAIN ? checked.subarray(HEADER_BYTES) : await decrypt(checked, keyFor),
  );
  if (fits(contents, documents)) return documents;
  throw damaged();
}

/**
 * Joins header and body, and appends their SHA-256. An encrypted file has a checksum too, to
 * distinguish damage from a wrong passphrase.
 */
function withChecksum(header: Uint8Array, body: Uint8Array): Uint8Array<ArrayBuffer> {
  const end = header.length + body.length;
  const file = new Uint8Array(end + CHECKSUM_BYTES);
  file.set(header);
  file.set(body, header.length);
  file.set(sha256(file.subarray(0, end)), end);
  return file;
}

async function decrypt(given: Uint8Array, keyFor: KeyForSalt | undefined): Promise<Uint8Array> {
  // Copy the bytes, since the caller may reuse its buffer while the key is being derived.
  const file = new Uint8Array(given);
  const todo = "Pass the `passphrase` that it was exported with";
  if (keyFor === undefined) throw invalid("needs a passphrase", todo, "WrongPassphrase");
  const header = file.subarray(0, HEADER_BYTES + SALT_BYTES);
  if (header.length === file.length) throw damaged();
  const key = await keyFor(header.subarray(HEADER_BYTES));
  const plain = tryOpening(file.subarray(header.length), key, header);
  if (plain === undefined) throw invalid("has another passphrase", todo, "WrongPassphrase");
  return plain;
}

function damaged(): ProtocolError {
  return invalid("is truncated or damaged", "Use another copy, and transfer it as binary data");
}

function invalid(what: string, todo: string, reason?: "WrongPassphrase"): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    reason,
    what: `the file ${what}`,
    todo: `${todo}. Nothing was imported`,
  });
}
