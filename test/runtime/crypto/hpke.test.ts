/** Sealing against a later quantum computer. */
import { createContext, runInContext } from "node:vm";
import { utf8ToBytes } from "@noble/hashes/utils.js";
import { buildSync } from "esbuild";
import { beforeAll, describe, expect, it } from "vitest";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import { kem } from "../../../runtime/crypto/hpke-suite.ts";
import * as hpke from "../../../runtime/crypto/hpke.ts";
import xwing from "../../vectors/xwing.json" with { type: "json" };
import { root } from "../../tidy/source.ts";
import { flipped, refusal } from "./refusal.ts";
import { settlesInMicrotasks } from "./settles.ts";

const { open, seal, sealingKeyOf } = hpke;
const seed = (fill: number, length = 32): Uint8Array => new Uint8Array(length).fill(fill);
const hex = (bytes: ArrayBuffer | Uint8Array) => toHex(new Uint8Array(bytes));

it.each(xwing.vectors)("is X-Wing: vector $seed", async ({ seed: secret, pk, eseed, ct, ss }) => {
  const key = await sealingKeyOf(fromHex(secret));
  expect(key).toHaveLength(1216);
  expect(hex(key).slice(0, 32)).toBe(pk);
  const recipientPublicKey = await kem.deserializePublicKey(key);
  const made = await kem.encap({ recipientPublicKey, ekm: fromHex(eseed) });
  expect(hex(made.sharedSecret)).toBe(ss);
  expect(made.enc.byteLength).toBe(1120);
  expect(hex(made.enc).slice(0, 32)).toBe(ct);
  const recipientKey = await kem.deserializePrivateKey(fromHex(secret));
  expect(hex(await kem.decap({ recipientKey, enc: made.enc }))).toBe(ss);
});

/** The same module in a bundle for browsers, where nothing of Node is. */
function inBrowser(): typeof hpke {
  const { outputFiles } = buildSync({
    absWorkingDir: root,
    entryPoints: ["runtime/crypto/hpke.ts"],
    bundle: true,
    write: false,
    platform: "browser",
    globalName: "bundled",
  });
  const browser: { bundled: typeof hpke } = { bundled: hpke };
  const globals = createContext(Object.assign(browser, { crypto, TextEncoder, Uint8Array }));
  for (const { text } of outputFiles) runInContext(text, globals);
  if (browser.bundled === hpke) throw new Error("the bundle did not run");
  return browser.bundled;
}

describe("what is sealed", () => {
  const message = {
    recipient: seed(0),
    info: "aura/test/v1",
    aad: utf8ToBytes("place"),
    plaintext: utf8ToBytes("a secret share"),
    entropy: seed(3, 64),
  };
  const { info, aad } = message;
  let sealed: Uint8Array;
  beforeAll(async () => {
    message.recipient = await sealingKeyOf(seed(1));
    sealed = await seal(message);
  });

  it("opens again, and is the same from the same entropy only", async () => {
    expect(await open(seed(1), { info, aad, sealed })).toEqual(message.plaintext);
    expect(sealed).toHaveLength(message.plaintext.length + 1136);
    expect(await seal(message)).toEqual(sealed);
    expect(await seal({ ...message, entropy: seed(4, 64) })).not.toEqual(sealed);
  });

  it("is the ciphertext that version 0.1 produced", () => {
    expect(sealed.subarray(1120)).toEqual(
      fromHex("558955f871723fd552c99ce1cbc5fbcf05ec7d197a84be87b17e982cd587"),
    );
  });

  it("is the same in a browser", async () => {
    expect(await inBrowser().seal(message)).toEqual(sealed);
  });

  it("settles without a turn of the event loop, so that a simulation can be replayed", async () => {
    expect(await settlesInMicrotasks(sealingKeyOf(seed(2)))).toBe(true);
    expect(await settlesInMicrotasks(seal(message))).toBe(true);
    expect(await settlesInMicrotasks(open(seed(1), { info, aad, sealed }))).toBe(true);
  });

  it("does not open with another key, purpose or place, nor when it is changed", async () => {
    // Both halves of the encapsulation count, and the ciphertext.
    const changed = [0, 1100, 1130].map((at) => ({ info, aad, sealed: flipped(sealed, at) }));
    const others = [
      { info: "aura/other/v1", aad, sealed },
      { info, aad: utf8ToBytes("elsewhere"), sealed },
      { info, aad, sealed: sealed.subarray(0, 1100) },
    ];
    for (const other of [...changed, ...others]) {
      expect((await refusal(() => open(seed(1), other))).code).toBe("Rejected");
    }
    const foreign = () => open(seed(2), { info, aad, sealed });
    expect((await refusal(foreign)).code).toBe("Rejected");
  });

  it("goes to no key of which one half is none", async () => {
    const [lattice, curve] = [message.recipient.slice(), message.recipient.slice()];
    lattice.fill(0xff, 0, 1184);
    curve.fill(0, 1184);
    for (const recipient of [lattice, curve]) {
      expect((await refusal(() => seal({ ...message, recipient }))).code).toBe("NotAdmitted");
    }
  });

  it("has keys and entropy of one length", async () => {
    for (const wrong of [
      () => sealingKeyOf(seed(1, 31)),
      () => open(seed(1, 31), { info, aad, sealed }),
      () => seal({ ...message, recipient: seed(1) }),
      () => seal({ ...message, entropy: seed(1) }),
    ]) {
      expect((await refusal(wrong)).code).toBe("InvalidInput");
    }
  });
});
