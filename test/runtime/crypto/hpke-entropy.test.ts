/** Why passing hpke-js our own randomness, as `ekm`, is safe. Read the library's `encap` again before changing its version. */
import { webcrypto } from "node:crypto";
import { XWing } from "@hpke/hybridkem-x-wing";
import * as v from "valibot";
import { expect, it, onTestFinished, vi } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { deriveEntropy } from "../../../runtime/crypto/entropy.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { seal, sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { sealPayload } from "../../../runtime/event/sealed.ts";
import { inProcessChannel, systemEntropy } from "../../../runtime/index.ts";
import { secureChannel } from "../../../runtime/ledger/sync/secure-channel.ts";
import { Said, sessionOf } from "../scripts.ts";
import { stageOf } from "../stage.ts";

const recipient = await sealingKeyOf(systemEntropy(32));
/** The ML-KEM ciphertext and the X25519 key. Each depends on one half of the entropy. */
const halvesOf = (sealed: Uint8Array): string[] =>
  [sealed.subarray(0, 1088), sealed.subarray(1088, 1120)].map(toHex);

it("depends on the exact versions whose source was read", () => {
  expect(manifest.dependencies).toMatchObject({
    "@hpke/core": "1.10.1",
    "@hpke/hybridkem-x-wing": "0.7.1",
  });
});

it("encapsulates as the library's supported path does when it draws the same bytes", async () => {
  const entropy = systemEntropy(64);
  const message = { recipient, info: "", aad: new Uint8Array(), plaintext: Uint8Array.of(1) };
  const ours = await seal({ ...message, entropy });
  const kem = new XWing();
  const recipientPublicKey = await kem.deserializePublicKey(recipient);
  const draws = [entropy.subarray(32), entropy.subarray(0, 32)];
  const spy = vi.spyOn(webcrypto, "getRandomValues").mockImplementation((array) => {
    new Uint8Array(array.buffer).set(draws.shift() ?? []);
    return array;
  });
  onTestFinished(() => spy.mockRestore());
  const { enc } = await kem.encap({ recipientPublicKey });
  expect([halvesOf(new Uint8Array(enc)), spy.mock.calls.length]).toEqual([halvesOf(ours), 2]);
});

it("repeats a payload's encapsulation only for the same secret, place and content", async () => {
  const session = sessionOf(stageOf(2, "own").roster, { leader: "alice", crowd: ["bob"] });
  const place = { session, step: "Ask", iteration: 0, event: Said, from: "alice", to: "bob" };
  const secret = systemEntropy(32);
  const sealWith = async (text: string, at = place, key = secret): Promise<string[]> => {
    const wire = await sealPayload(
      { text },
      at,
      (...path) => deriveEntropy(key, ...path),
      recipient,
    );
    return halvesOf(v.parse(v.object({ sealed: v.instance(Uint8Array) }), wire).sealed);
  };
  const elsewhere = [
    { step: "Tell" },
    { iteration: 1 },
    { to: "carol" },
    { session: { ...session, id: "00".repeat(32) } },
  ];
  const all = await Promise.all([
    sealWith("yes"),
    sealWith("no"),
    sealWith("yes", place, systemEntropy(32)),
    ...elsewhere.map((change) => sealWith("yes", { ...place, ...change })),
  ]);
  expect(new Set(all.flat()).size).toBe(2 * all.length);
  expect(await sealWith("yes")).toEqual(all[0]);
});

it("draws fresh bytes from the system for each handshake of a device", async () => {
  const { device, ledger } = stageOf(2, "own");
  const handshake = async (): Promise<string[]> => {
    const [near, far] = inProcessChannel();
    const heard: Uint8Array[] = [];
    const alice = { ...device("alice"), random: systemEntropy };
    const linking = secureChannel(near, { device: alice, ledger: ledger("alice") });
    const proof = new Promise<void>((resolve) =>
      far.onMessage((bytes) => heard.push(bytes) === 2 && resolve()),
    );
    far.send(recipient);
    await proof;
    far.close();
    await expect(linking).rejects.toMatchObject({ code: "Aborted" });
    return heard.slice(1).flatMap(halvesOf);
  };
  const halves = [await handshake(), await handshake()].flat();
  expect(new Set(halves).size).toBe(4);
});
