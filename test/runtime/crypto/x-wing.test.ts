/** Browsers and devices of version 0.2 run the library's X-Wing, so Node's must give the same bytes and verdicts. */
import { describe, expect, it } from "vitest";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { concatBytes, fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import { kem as library } from "../../../runtime/crypto/x-wing.browser.ts";
import { kem } from "../../../runtime/crypto/x-wing.ts";

const random = seededEntropy("x-wing");
const hex = (bytes: ArrayBuffer): string => toHex(new Uint8Array(bytes));

/** With `point`, that replaces the X25519 half of the public key and of the ciphertext. */
async function transcript(of: typeof kem, seed: Uint8Array, ekm: Uint8Array, point?: Uint8Array) {
  const altered = (bytes: ArrayBuffer): Uint8Array =>
    concatBytes(new Uint8Array(bytes).slice(0, -32), point ?? new Uint8Array(bytes).slice(-32));
  const { privateKey, publicKey } = await of.generateKeyPairDerand(seed);
  const key = await of.serializePublicKey(publicKey);
  const { enc } = await of.encap({ recipientPublicKey: publicKey, ekm });
  const recipientPublicKey = await of.deserializePublicKey(altered(key));
  const sent = of.encap({ recipientPublicKey, ekm }).then(({ sharedSecret }) => sharedSecret);
  const received = of.decap({ recipientKey: privateKey, enc: altered(enc) });
  const secrets = [sent, received].map((secret) => secret.then(hex, () => "refused"));
  return { key: hex(key), enc: hex(enc), secrets: await Promise.all(secrets) };
}

async function agreed(point?: Uint8Array): Promise<readonly string[]> {
  const [seed, ekm] = [random(32), random(64)];
  const ours = await transcript(kem, seed, ekm, point);
  expect(ours).toEqual(await transcript(library, seed, ekm, point));
  return ours.secrets;
}

it("uses OpenSSL on Node", () => {
  expect(kem.constructor).not.toBe(library.constructor);
});

describe("agrees with the library", () => {
  it("on keys, ciphertexts and shared secrets", async () => {
    for (let run = 0; run < 5; run += 1) {
      const [sent, received] = await agreed();
      expect([sent?.length, received]).toEqual([64, sent]);
    }
  });

  it.each([
    ["on the twist", `02${"00".repeat(31)}`],
    ["with the unused bit set", `09${"00".repeat(30)}80`],
    ["that is not reduced", `f6${"ff".repeat(30)}7f`],
  ])("on a point %s", async (_, point) => {
    expect(await agreed(fromHex(point))).not.toContain("refused");
  });

  // https://cr.yp.to/ecdh.html#validate
  it.each([
    "00".repeat(32),
    `01${"00".repeat(31)}`,
    `01${"00".repeat(30)}80`,
    "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
    "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
    ...["ec", "ed", "ee"].map((low) => `${low}${"ff".repeat(30)}7f`),
  ])("in refusing the point of small order %s", async (point) => {
    expect(await agreed(fromHex(point))).toEqual(["refused", "refused"]);
  });
});
