/**
 * Derives the server's keys, from a secret that the application passes or from one kept in the
 * store.
 */
import { existsSync, linkSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { fromHex, labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import type { SignatureKeyPair } from "../../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { nodeFiles } from "../../../runtime/platform/node-files.ts";
import type { SessionTables } from "./session-tables.ts";

export interface ServerKey {
  readonly signing: SignatureKeyPair;
  /** The public signing key, in hex. */
  readonly publicKey: string;
  /** The symmetric key that encrypts sessions in the store. */
  readonly vault: Uint8Array;
  /** A cache of the key pairs that `memberKey` has derived, by party. */
  readonly members: Map<string, SignatureKeyPair>;
}

const KEY_FILE = "server.key";

export function serverKey(secret: Uint8Array): ServerKey {
  const signing = signatures.keyPair(secret);
  const vault = labelled("aura/web/store/v1", secret);
  return { signing, publicKey: toHex(signing.publicKey), vault, members: new Map() };
}

/**
 * Derives the signing key for a family member that the server plays. Each needs its own, because a
 * roster cannot list a key twice.
 */
export function memberKey({ signing, members }: ServerKey, party: string): SignatureKeyPair {
  return getOrMake(members, party, () =>
    signatures.keyPair(labelled("aura/web/member/v1", signing.secretKey, party)),
  );
}

/**
 * Creates the store's folder if it is missing.
 * @throws ProtocolError `Storage`
 */
export function makeStoreFolder(folder: string): void {
  inFolder(folder, () => nodeFiles.makeFolder(folder));
}

/**
 * Reads the server key from a store's folder, or returns `undefined` if there is none.
 * @param createsIfMissing true to create a key if there is none
 * @throws ProtocolError `Storage`
 */
export function folderKey(folder: string, createsIfMissing: boolean): ServerKey | undefined {
  const path = join(folder, KEY_FILE);
  return inFolder(folder, () => {
    if (createsIfMissing && !existsSync(path)) createKeyFile(path);
    // Sync even for an existing file, since the process that created it may have crashed before
    // doing so.
    if (createsIfMissing) nodeFiles.syncFolder(folder);
    return existsSync(path) ? parseStoredKey(readFileSync(path, "utf8").trim(), path) : undefined;
  });
}

function inFolder<Result>(folder: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw fileError("Storage", `the server cannot keep its sessions in ${folder}`, error);
  }
}

/** Reads the server key from a shared database, like {@link folderKey}. */
export async function sharedKey(
  tables: SessionTables,
  createsIfMissing: boolean,
): Promise<ServerKey | undefined> {
  const hex = await tables.setting("server-key", createsIfMissing ? toHex(random(32)) : undefined);
  return hex === undefined ? undefined : parseStoredKey(hex, "the database's setting server-key");
}

/**
 * Creates the key file atomically through a hard link, which fails harmlessly if another process
 * was first.
 */
function createKeyFile(path: string): void {
  const draft = `${path}.${toHex(random(6))}`;
  try {
    writeFileSync(draft, `${toHex(random(32))}\n`, { mode: 0o600, flush: true });
    linkSync(draft, path);
  } catch (error) {
    if (!existsSync(path)) throw error;
  } finally {
    rmSync(draft, { force: true });
  }
}

function parseStoredKey(hex: string, place: string): ServerKey {
  if (/^[\da-f]{64}$/.test(hex)) return serverKey(fromHex(hex));
  throw new ProtocolError({
    code: "Storage",
    what: `the server's key in ${place} is damaged`,
    todo: "Restore it from a backup. Removing it makes a new key, which cannot read the stored sessions",
  });
}
