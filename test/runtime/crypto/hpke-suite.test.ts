/** The key schedule of `hpke-suite.ts` against that of hpke-js, with WebCrypto's HKDF and Node's cipher. */
import { createCipheriv } from "node:crypto";
import { toArrayBuffer, toUint8Array } from "@hpke/common";
import { AeadId, type AeadInterface, CipherSuite, HkdfSha256 } from "@hpke/core";
import { XWing } from "@hpke/hybridkem-x-wing";
import { expect, it } from "vitest";
import { toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { open, seal, sealingKeyOf } from "../../../runtime/crypto/hpke.ts";

const aead: AeadInterface = {
  id: AeadId.Chacha20Poly1305,
  keySize: 32,
  nonceSize: 12,
  tagSize: 16,
  createEncryptionContext: (key) => ({
    seal: async (nonce, data, aad) => {
      const plaintext = toUint8Array(data);
      const cipher = createCipheriv("chacha20-poly1305", toUint8Array(key), toUint8Array(nonce), {
        authTagLength: 16,
      }).setAAD(toUint8Array(aad), { plaintextLength: plaintext.length });
      const parts = [cipher.update(plaintext), cipher.final(), cipher.getAuthTag()];
      return toArrayBuffer(Uint8Array.from(Buffer.concat(parts)));
    },
    open: () => Promise.reject(new Error("the reference only seals")),
  }),
};
const reference = new CipherSuite({ kem: new XWing(), kdf: new HkdfSha256(), aead });

const bytesOf = (length: number, seed: number) =>
  Uint8Array.from({ length }, (_, at) => at * 31 + seed);

it.each([
  ["", 0, 0],
  ["aura/test/v1", 0, 1],
  ["", 40, 64],
  ["é".repeat(200), 300, 5000],
])("seals to the same bytes as hpke-js, and opens them (%#)", async (info, aadLength, length) => {
  const secret = bytesOf(32, length);
  const recipient = await sealingKeyOf(secret);
  const [aad, plaintext, ekm] = [bytesOf(aadLength, 1), bytesOf(length, 2), bytesOf(64, length)];
  const recipientPublicKey = await reference.kem.deserializePublicKey(recipient);
  const sender = { recipientPublicKey, info: utf8ToBytes(info), ekm };
  const { enc, ct } = await reference.seal(sender, plaintext, aad);
  const sealed = Uint8Array.from([...new Uint8Array(enc), ...new Uint8Array(ct)]);
  expect(toHex(await seal({ recipient, info, aad, plaintext, entropy: ekm }))).toBe(toHex(sealed));
  expect(await open(secret, { info, aad, sealed })).toEqual(plaintext);
});
