/** X25519 key agreement (RFC 7748), and a key-confirmation proof for each direction. */
import { x25519 } from "@noble/curves/ed25519.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import { accepted, rejected } from "aura-choreography/dsl";
import type { ActionContext, Verdict } from "aura-choreography/dsl";

export type Exchange = ActionContext<object, unknown>;

/** Returns this device's key pair. `entropy` makes it the same on every call within a session. */
export function ownPair({ entropy }: Pick<Exchange, "entropy">) {
  const secretKey = entropy("key")(32);
  return { secretKey, publicKey: x25519.getPublicKey(secretKey) };
}

/** Rejects a public key of small order, which would make the shared secret predictable. */
export function usableKey(
  { publicKey }: { readonly publicKey: Uint8Array },
  context: Pick<Exchange, "entropy">,
): Verdict {
  try {
    x25519.getSharedSecret(ownPair(context).secretKey, publicKey);
    return accepted;
  } catch {
    return rejected("BadPublicKey", "it is of small order");
  }
}

/** Derives the shared key by hashing the session id, the shared point and both public keys. */
export function sharedKey(
  { session, entropy }: Pick<Exchange, "session" | "entropy">,
  alice: Uint8Array,
  bob: Uint8Array,
  theirs: Uint8Array,
): Uint8Array {
  const point = x25519.getSharedSecret(ownPair({ entropy }).secretKey, theirs);
  return sha256(concatBytes(utf8ToBytes(`diffie-hellman ${session}`), point, alice, bob));
}

/** Returns an HMAC of the sender's name, which proves that the sender knows the key. */
export function proofOf(key: Uint8Array, by: "alice" | "bob"): Uint8Array {
  return hmac(sha256, key, utf8ToBytes(by));
}
