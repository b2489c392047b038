/**
 * The variant of the signing protocol that signs an application's bytes without wrapping them, and
 * the rule that keeps such a signature from passing for one of this package's own.
 */
import { equalBytes, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { signingScripts } from "./sign-threshold.ts";
import { statementSigning } from "./statement-signing.ts";
import type { SigningProtocol } from "./statement-signing.ts";

const name = "bytes-signing";

/**
 * The signing protocol under a separate name, which the session id covers. So no handler of
 * statements is ever invited to it. It has the params of a statement,
 * of which only `message` is signed.
 */
export const bytesSigning: SigningProtocol = Object.freeze({
  ...statementSigning,
  name,
  scripts: {
    coordinator: { ...signingScripts.coordinator, protocol: name },
    signer: { ...signingScripts.signer, protocol: name },
  },
});

/** The longest message. Encrypted and with 64 signers, it fits in the event that opens the session. */
export const MAX_SIGNED_BYTES = 60_000;

const LABEL_START = utf8ToBytes("aura/");

interface BytesFault {
  /** A noun phrase for the refused bytes. It quotes none of them. */
  readonly what: string;
  readonly todo: string;
}

/**
 * Returns why these bytes may not be signed, if so. Everything that this package verifies with
 * Ed25519 has one of two forms:
 * - `lengthPrefixed("aura/…", …)`: statements, link offers and group-signed events;
 * - `labelled(…)`, a bare SHA-256 hash: events, votes and all else that a single device signs. These
 *   are verified only under that device's own key, so the host refuses such a key instead.
 */
export function bytesFault(message: Uint8Array): BytesFault | undefined {
  if (message.length > MAX_SIGNED_BYTES)
    return {
      what: `more than ${MAX_SIGNED_BYTES} bytes`,
      todo: "Sign a hash of the data, and have the verifier hash it too",
    };
  const hasShortFirstPart = message.subarray(0, 3).every((byte) => byte === 0);
  if (hasShortFirstPart && equalBytes(message.subarray(4, 4 + LABEL_START.length), LABEL_START))
    return {
      what: "bytes that begin with a length and aura/, as statements and group-signed events do",
      todo: "Call sign for a statement, or begin the bytes with a label of your own",
    };
  return undefined;
}
