/** The `aura device` commands for plain Ed25519 signatures, and the question that they put to other devices. */
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { BytesAsked } from "../../protocols/index.ts";
import { MAX_SIGNED_BYTES } from "../../protocols/signing/bytes-signing.ts";
import { toHex } from "../../runtime/index.ts";
import { toBase64Url } from "./command.ts";
import type { CommandContext, Commands } from "./command.ts";

export function signBytesCommands({ home, cwd, print }: CommandContext): Commands {
  const show = (label: string, bytes: Uint8Array): void => {
    print(`${label} (hex): ${toHex(bytes)}`);
    print(`${label} (base64url): ${toBase64Url(bytes)}`);
  };
  return {
    "sign-bytes": {
      methods: ["signBytes"],
      usage: "<key> <text|hex|file> <value>",
      summary:
        "make a plain Ed25519 signature of text, hex digits or a file, with a key other than sig, dkd and link",
      run: async ({ words: [keyset = "", form = ""], text, signal }) => {
        const message = bytesOf(form, text.replace(/^\s*\S+\s+\S+\s/, ""), cwd);
        const { signature } = await home.signBytes(keyset, message, { signal });
        print(`Signed ${message.length} bytes with the ${keyset} key.`);
        show("Signature", signature);
      },
    },
    "verifying-key": {
      methods: ["verifyingKey"],
      usage: "<key>",
      summary: "show the Ed25519 public key that verifies sign-bytes",
      run: async ({ words: [keyset = ""] }) => show("Public key", await home.verifyingKey(keyset)),
    },
  };
}

/** Shows all of the bytes, since the user consents to each of them: as text if they are UTF-8, and otherwise in hex. */
export function signBytesQuestion({ coordinator, keyset, message }: BytesAsked): string {
  const text = Buffer.from(message).toString();
  const shown = Buffer.from(text).equals(message)
    ? `text ${JSON.stringify(text)}`
    : `hex ${toHex(message)}`;
  // The request comes last, so that a long message cannot push it off the screen.
  return `Bytes to sign: ${shown}. ${coordinator} wants the ${keyset} key to sign these ${message.length} bytes. The signature does not expire.`;
}

/** @param value the rest of the line, as typed */
function bytesOf(form: string, value: string, cwd: string): Uint8Array {
  if (form === "text") return new TextEncoder().encode(value);
  if (form === "file") return fileBytes(resolve(cwd, value.trim()));
  if (form !== "hex")
    throw invalid(
      `sign-bytes cannot read ${JSON.stringify(form)}`,
      "Type text, hex or file after the key's name, and then the value",
    );
  const digits = value.replaceAll(/\s/g, "");
  if (digits.length % 2 === 0 && !/[^\da-f]/i.test(digits)) return Buffer.from(digits, "hex");
  throw invalid("the value is not hexadecimal", "Type two digits for each byte, without 0x");
}

/** The file is small, and a synchronous read keeps the console on its injected clock. */
function fileBytes(path: string): Uint8Array {
  const reading = <Value>(read: () => Value): Value => {
    try {
      return read();
    } catch (error) {
      throw invalid(`${path} cannot be read (${String(error)})`, "Name the file to sign");
    }
  };
  const stats = reading(() => statSync(path));
  if (!stats.isFile()) throw invalid(`${path} is not a regular file`, "Name the file to sign");
  if (stats.size > MAX_SIGNED_BYTES)
    throw invalid(
      `${path} has more than ${MAX_SIGNED_BYTES} bytes`,
      "Sign its SHA-512 hash as hex, and have the verifier hash it too",
    );
  return reading(() => readFileSync(path));
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
