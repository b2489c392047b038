import fc from "fast-check";
import { expect, it } from "vitest";
import { sivDecrypt, sivEncrypt } from "../../../runtime/crypto/siv.ts";

const key = fc.uint8Array({ minLength: 32, maxLength: 32 });
const bytes = fc.uint8Array({ maxLength: 200, size: "max" });

it("decrypts what it has encrypted, always to the same padded bytes", () => {
  fc.assert(
    fc.property(key, bytes, bytes, (secret, aad, plaintext) => {
      const ciphertext = sivEncrypt(secret, aad, plaintext);
      expect(sivDecrypt(secret, aad, ciphertext)).toEqual(plaintext);
      expect(sivEncrypt(secret, aad, plaintext)).toEqual(ciphertext);
      expect(ciphertext).toHaveLength(32 + 64 * (Math.floor(plaintext.length / 64) + 1));
    }),
  );
});

it("refuses a change to any bit of the key, the associated data or the ciphertext", () => {
  fc.assert(
    fc.property(key, bytes, fc.nat(), (secret, plaintext, bit) => {
      const flipped = (given: Uint8Array): Uint8Array =>
        given.map((byte, at) =>
          at === (bit >> 3) % given.length ? byte ^ (1 << (bit & 7)) : byte,
        );
      const aad = Uint8Array.of(1, 2);
      const ciphertext = sivEncrypt(secret, aad, plaintext);
      expect(sivDecrypt(flipped(secret), aad, ciphertext)).toBeUndefined();
      expect(sivDecrypt(secret, flipped(aad), ciphertext)).toBeUndefined();
      expect(sivDecrypt(secret, aad, flipped(ciphertext))).toBeUndefined();
      expect(
        sivDecrypt(secret, aad, ciphertext.subarray(0, bit % ciphertext.length)),
      ).toBeUndefined();
    }),
  );
});

it("uses another keystream for each plaintext", () => {
  const [secret, aad] = [new Uint8Array(32), new Uint8Array()];
  const [one, other] = [0, 1].map((first) => sivEncrypt(secret, aad, Uint8Array.of(first)));
  expect(one?.subarray(-32)).not.toEqual(other?.subarray(-32));
});
