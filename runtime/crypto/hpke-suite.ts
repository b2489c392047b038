/**
 * The HPKE suite with X-Wing, HKDF-SHA256 and ChaCha20-Poly1305: the library's, but for HKDF. The library's own asks
 * WebCrypto, which answers from a thread pool, in an order that no seed fixes; this one settles in microtasks, so that
 * a simulator can tell a busy device from an idle one.
 */

import { HkdfSha256Native, toArrayBuffer, toUint8Array } from "@hpke/common";
import { XWing } from "@hpke/hybridkem-x-wing";
import { expand, extract } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { AeadId, type AeadInterface, CipherSuite } from "@hpke/core";

type Bytes = ArrayBufferLike | ArrayBufferView;

class Hkdf extends HkdfSha256Native {
  override async extract(salt: Bytes, ikm: Bytes): Promise<ArrayBuffer> {
    return toArrayBuffer(extract(sha256, toUint8Array(ikm), toUint8Array(salt)));
  }
  override async expand(prk: Bytes, info: Bytes, length: number): Promise<ArrayBuffer> {
    return toArrayBuffer(expand(sha256, toUint8Array(prk), toUint8Array(info), length));
  }
  override async extractAndExpand(
    salt: Bytes,
    ikm: Bytes,
    info: Bytes,
    length: number,
  ): Promise<ArrayBuffer> {
    return this.expand(await this.extract(salt, ikm), info, length);
  }
}

/** hpke-js ships a copy of this cipher, which a page would load beside the original. */
const aead: AeadInterface = {
  id: AeadId.Chacha20Poly1305,
  keySize: 32,
  nonceSize: 12,
  tagSize: 16,
  createEncryptionContext: (key) => {
    const secret = toUint8Array(key).slice();
    const run =
      (operation: "encrypt" | "decrypt") =>
      async (nonce: Bytes, data: Bytes, aad: Bytes): Promise<ArrayBuffer> => {
        const cipher = chacha20poly1305(secret, toUint8Array(nonce), toUint8Array(aad));
        return toArrayBuffer(cipher[operation](toUint8Array(data)));
      };
    return { seal: run("encrypt"), open: run("decrypt") };
  },
};

export const kem = new XWing();
export const suite = new CipherSuite({ kem, kdf: new Hkdf(), aead });
