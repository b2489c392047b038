/**
 * Reads the store argument and the server keys for `aura sessions`. No error prints a value that
 * may be a secret.
 */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { onDisk, readSource } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { isPostgresUrl } from "../../hosts/database/connection.ts";
import { serverKey } from "../../hosts/server/store/server-keys.ts";
import type { ServerKey } from "../../hosts/server/store/server-keys.ts";
import type { ReaderKeys } from "../../hosts/server/store/store-reader.ts";
import { isConnectionString } from "../../hosts/database/connection-string.ts";
import { SQLITE_FILE } from "../../hosts/server/store/session-database.ts";
import { fromHex } from "../../runtime/crypto/hash.ts";

export interface GivenKey extends ServerKey {
  /** The name of the environment variable or file that the key came from. */
  readonly source: string;
}

/**
 * Returns a PostgreSQL URL unchanged, or resolves a folder's path. Refuses any other connection
 * string.
 */
export function storeOf(argument: string, cwd: string): string {
  if (isPostgresUrl(argument)) return argument;
  if (argument.trim() !== "" && !isConnectionString(argument, SQLITE_FILE, cwd))
    return resolve(cwd, argument);
  throw invalid(
    "the store is invalid",
    "Pass the path of a folder, or a URL that begins with postgres://",
  );
}

/**
 * Collects the server's secret keys from the environment and `--key-file`. `usesStoredKey` says
 * whether to also try the key that a server keeps in its store. Setting `AURA_PREVIOUS_KEYS`, even
 * to "", turns that off, as the server option `previousKeys` does.
 */
export function secretKeys(
  file: string | undefined,
  cwd: string,
): { readonly given: readonly GivenKey[] } & ReaderKeys {
  const inEnvironment = ["AURA_SECRET_KEY", "AURA_PREVIOUS_KEYS"].flatMap((name) =>
    keysIn(process.env[name] ?? "", name),
  );
  return {
    given: [...inEnvironment, ...(file === undefined ? [] : keysInFile(file, cwd))],
    usesStoredKey: process.env["AURA_PREVIOUS_KEYS"] === undefined,
  };
}

function keysInFile(file: string, cwd: string): readonly GivenKey[] {
  const path = resolve(cwd, file);
  const text = onDisk("the file of --key-file", () =>
    statSync(path, { throwIfNoEntry: false }) === undefined ? undefined : readSource(path),
  );
  if (text === undefined)
    throw invalid("--key-file does not name a file", "Pass the file's path, not the key");
  return keysIn(text, "the file of --key-file");
}

function keysIn(text: string, source: string): readonly GivenKey[] {
  return secretsIn(text, source).map((secret, at, { length }) => ({
    ...serverKey(secret),
    source: length === 1 ? source : `${source} #${at + 1}`,
  }));
}

function secretsIn(text: string, source: string): readonly Uint8Array[] {
  return (text.match(/[^\s,]+/g) ?? []).map((word) => {
    if (/^[\da-f]{64}$/i.test(word)) return fromHex(word.toLowerCase());
    if (/^[\w+/-]{43}=?$/.test(word)) return new Uint8Array(Buffer.from(word, "base64"));
    throw invalid(
      `${source} holds no valid key`,
      "Write the 32 bytes of secretKey in hex or base64",
    );
  });
}

export function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
