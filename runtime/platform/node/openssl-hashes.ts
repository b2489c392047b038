/** SHA-256 and scrypt by Node's OpenSSL. */
import { nodeModule } from "../node-module.ts";

interface ScryptOptions {
  readonly N: number;
  readonly r: number;
  readonly p: number;
  readonly dkLen: number;
  readonly maxmem: number;
}

type Scrypt<Key> = (secret: Uint8Array, salt: Uint8Array, options: ScryptOptions) => Key;

interface Hashes {
  readonly sha256: (message: Uint8Array) => Uint8Array;
  readonly scrypt: Scrypt<Uint8Array>;
  /** Runs in Node's thread pool. */
  readonly scryptAsync: Scrypt<Promise<Uint8Array>>;
}

/** Returns OpenSSL's functions, or `undefined` if the host lacks Node's `crypto`. */
export function opensslHashes(): Hashes | undefined {
  const crypto = nodeModule("node:crypto");
  if (crypto === undefined) return undefined;
  return {
    sha256: (message) => new Uint8Array(crypto.hash("sha256", message, "buffer")),
    scrypt: (secret, salt, { dkLen, N, r, p, maxmem }) =>
      new Uint8Array(crypto.scryptSync(secret, salt, dkLen, { N, r, p, maxmem })),
    scryptAsync: (secret, salt, { dkLen, N, r, p, maxmem }) =>
      new Promise((resolve, reject) => {
        crypto.scrypt(secret, salt, dkLen, { N, r, p, maxmem }, (error, key) =>
          error === null ? resolve(new Uint8Array(key)) : reject(error),
        );
      }),
  };
}
