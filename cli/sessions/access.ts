/** The store and the keys of `aura sessions`. No error repeats a value that may be a secret. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { onDisk, readSource } from "../../codegen/text-file.ts";
import { ProtocolError } from "../../dsl/errors.ts";
import { isPostgresUrl } from "../../hosts/database/connection.ts";
import { fromHex } from "../../runtime/crypto/hash.ts";

export function storeOf(argument: string, cwd: string): string {
  if (isPostgresUrl(argument)) return argument;
  if (argument.trim() !== "" && !/\w\w:\/|:[^\\/].*@|password\s*=/i.test(argument))
    return resolve(cwd, argument);
  throw invalid(
    "the store is invalid",
    "Pass the path of a folder, or a URL that begins with postgres://",
  );
}

export function secretKeys(file: string | undefined, cwd: string): readonly Uint8Array[] {
  const given = keysIn(process.env["AURA_SECRET_KEY"] ?? "", "AURA_SECRET_KEY");
  if (file === undefined) return given;
  const path = resolve(cwd, file);
  const text = onDisk("the file of --key-file", () =>
    statSync(path, { throwIfNoEntry: false }) === undefined ? undefined : readSource(path),
  );
  if (text === undefined)
    throw invalid("--key-file does not name a file", "Pass the file's path, not the key");
  return [...given, ...keysIn(text, "the file of --key-file")];
}

function keysIn(text: string, source: string): readonly Uint8Array[] {
  return (text.match(/\S+/g) ?? []).map((word) => {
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
