/** Ed25519 by Node's OpenSSL, without the checks that `signature.ts` adds. */
import { hexToBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import { boundedCache } from "../../bounded-cache.ts";
import { nodeModule } from "../node-module.ts";

interface Ed25519 {
  readonly keyPair: (seed: Uint8Array) => { publicKey: Uint8Array; secretKey: Uint8Array };
  readonly sign: (secretKey: Uint8Array, message: Uint8Array) => Uint8Array;
  readonly verify: (publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array) => boolean;
}

/** DER before the 32 bytes of a private key (RFC 8410). */
const PKCS8_PREFIX = hexToBytes("302e020100300506032b657004220420");

/** The number of imported keys to cache. Importing a key costs as much as verifying with it. */
const CACHED_KEYS = 1024;
const CACHE_LABEL = utf8ToBytes("aura/signature/cache/v1");

/**
 * Returns OpenSSL's Ed25519, or `undefined` if the host lacks Node's `crypto`. Its `verify` throws
 * for a key that is not a point of the curve.
 */
export function opensslEd25519(): Ed25519 | undefined {
  const crypto = nodeModule("node:crypto");
  if (crypto === undefined) return undefined;
  type KeyObject = ReturnType<typeof crypto.createPublicKey>;
  const publicKeys = boundedCache<KeyObject>(CACHED_KEYS);
  const privateKeys = boundedCache<KeyObject>(CACHED_KEYS);

  const publicKeyOf = (bytes: Uint8Array): KeyObject =>
    publicKeys.getOrMake(base64url(bytes), () =>
      crypto.createPublicKey({ key: publicJwk(bytes), format: "jwk" }),
    );
  const importPrivateKey = (seed: Uint8Array): KeyObject => {
    try {
      // Node 20 reads a JWK ten times as fast as DER, and works out the public key `x` itself.
      const key = { kty: "OKP", crv: "Ed25519", d: base64url(seed), x: "" };
      return crypto.createPrivateKey({ key, format: "jwk" });
    } catch {
      // Node 26 insists on `x`, and reads DER fast.
      return crypto.createPrivateKey({
        key: der(PKCS8_PREFIX, seed),
        format: "der",
        type: "pkcs8",
      });
    }
  };
  // Cache by a hash of the seed, because a seed used as a string key could not be wiped.
  const privateKeyOf = (seed: Uint8Array): KeyObject =>
    privateKeys.getOrMake(
      crypto.createHash("sha256").update(CACHE_LABEL).update(seed).digest("base64"),
      () => importPrivateKey(seed),
    );

  return {
    keyPair: (seed) => {
      // Bypass the cache: a voting key generates 1,024 key pairs, each of which must be erasable.
      const { x = "" } = crypto.createPublicKey(importPrivateKey(seed)).export({ format: "jwk" });
      return {
        publicKey: Uint8Array.from(Buffer.from(x, "base64url")),
        secretKey: Uint8Array.from(seed),
      };
    },
    sign: (secretKey, message) =>
      new Uint8Array(crypto.sign(null, message, privateKeyOf(secretKey))),
    verify: (publicKey, message, signature) =>
      crypto.verify(null, message, publicKeyOf(publicKey), signature),
  };
}

/** OpenSSL reads a public key far faster in this form than as DER. */
function publicJwk(publicKey: Uint8Array): { kty: string; crv: string; x: string } {
  return { kty: "OKP", crv: "Ed25519", x: base64url(publicKey) };
}

function der(prefix: Uint8Array, key: Uint8Array): Buffer {
  return Buffer.concat([prefix, key]);
}

function base64url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}
