import { labelled, toHex } from "../../runtime/crypto/hash.ts";

/**
 * Hashes a client's credential, so that either side can notice that it has changed without storing
 * it. The hash is salted with the session's token, which the server does not store.
 */
export function credentialHash(greeting: {
  readonly token: Uint8Array;
  readonly credential?: string | undefined;
}): string {
  const { token, credential = null } = greeting;
  return toHex(labelled("aura/web/credential/v1", token, JSON.stringify(credential)));
}
