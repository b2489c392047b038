/**
 * `@hpke/common` with OpenSSL's X25519, which gives the same bytes. `plugin.ts` hands it to X-Wing in the long
 * tests, where the library's JavaScript takes a quarter of a simulated account's time.
 */
import { createPrivateKey, createPublicKey, diffieHellman } from "node:crypto";
import type { KeyObject } from "node:crypto";

export * from "@hpke/common";

const CURVE = { kty: "OKP", crv: "X25519" };
/** DER before the 32 bytes of a private key (RFC 8410). */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b656e04220420", "hex");

const encoded = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64url");

/** Node 20 reads DER slowly, and Node 26 refuses a JWK without its public key. */
function privateKeyOf(secret: Uint8Array): KeyObject {
  try {
    return createPrivateKey({ key: { ...CURVE, d: encoded(secret), x: "" }, format: "jwk" });
  } catch {
    return createPrivateKey({
      key: Buffer.concat([PKCS8_PREFIX, secret]),
      format: "der",
      type: "pkcs8",
    });
  }
}

export const x25519 = {
  getPublicKey(secret: Uint8Array): Uint8Array {
    const { x = "" } = createPublicKey(privateKeyOf(secret)).export({ format: "jwk" });
    return Uint8Array.from(Buffer.from(x, "base64url"));
  },
  getSharedSecret(secret: Uint8Array, peer: Uint8Array): Uint8Array {
    const publicKey = createPublicKey({ key: { ...CURVE, x: encoded(peer) }, format: "jwk" });
    return Uint8Array.from(diffieHellman({ privateKey: privateKeyOf(secret), publicKey }));
  },
};
