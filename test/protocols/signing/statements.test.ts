/** What a group signs says whose it is, what for, and until when: it is good for nothing else. */
import { createPublicKey, verify } from "node:crypto";
import { describe, expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import {
  aboutKey,
  signThreshold,
  signingSession,
  statementBytes,
  verifyStatement,
} from "../../../protocols/index.ts";
import { signByOne, signingScripts } from "../../../protocols/signing/sign-threshold.ts";
import { signingPackage } from "../../../protocols/signing/signing-package.ts";
import type { PublicPackage, Statement } from "../../../protocols/index.ts";
import type { VerifyEd25519 } from "../../../protocols/signing/statement.ts";
import { frostAggregate } from "../../../runtime/crypto/frost.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { sha256 } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { DeviceAgent, openSession } from "../../../runtime/index.ts";
import { errorOf, found, untilOver } from "../../runtime/stage.ts";
import { dealShares } from "../fleet.ts";
import { silentAt } from "../lying.ts";
import * as scenes from "./scene.ts";

const { everyone, groupKey, key, play, scene, sessionOf, shares, statement, vault, written } =
  scenes;
const three = everyone.slice(0, 3);
const before = statement.until - 1;

/** OpenSSL's, which knows nothing of us. */
const outsiders: VerifyEd25519 = (publicKey, message, signature) => {
  const x = Buffer.from(publicKey).toString("base64url");
  const jwk = createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
  return verify(null, message, jwk, signature);
};

async function signed(about: Statement): Promise<Uint8Array> {
  const { stage } = scene(three);
  const at = { stage, session: sessionOf(stage, three, about) };
  const endings = three.map((device) => play(at, device));
  await untilOver(stage);
  return scenes.signatureOf(await found(endings[1]));
}

describe("a key that takes one device", () => {
  const dealt = found(dealShares(1, 1)[0]);

  it("signs statements without a session, and no other", () => {
    const random = seededEntropy("one");
    const signature = signByOne(statementBytes(statement), dealt, random);
    const { groupKey: own } = signingPackage(dealt.publicPackage);
    expect(verifyStatement(statement, signature, own, before, outsiders)).toBe(true);
    expect(verifyStatement(statement, signature, groupKey, before, outsiders)).toBe(false);
    const spec = {
      ...statement,
      key: dealt.publicPackage,
      coordinator: "alice",
      signers: ["alice"],
    };
    const open = () =>
      signingSession({ ...spec, roster: scene().stage.roster, nonce: new Uint8Array(16) });
    expect(open).toThrow("a signing session needs a threshold of at least 2");
  });
});

describe("a login challenge", () => {
  // What whoever asks for a login could choose: the hash of something else that the group may sign.
  const challenge = sha256(new TextEncoder().encode("add the thief's device"));
  const login = { ...statement, purpose: "login", message: challenge };

  it("is signed as such, and as nothing else", async () => {
    const signature = await signed(login);
    expect(signatures.verify(groupKey, challenge, signature)).toBe(false);
    expect(outsiders(groupKey, challenge, signature)).toBe(false);
    for (const check of [outsiders, signatures.verify]) {
      const holds = (about: Statement, now = before, by = groupKey) =>
        verifyStatement(about, signature, by, now, check);
      expect(holds(login)).toBe(true);
      expect(holds({ ...login, purpose: "account" })).toBe(false);
      expect(holds({ ...login, account: "another" })).toBe(false);
      expect(holds({ ...login, message: statement.message })).toBe(false);
      expect(holds({ ...login, until: login.until + 1 })).toBe(false);
      expect(holds(login, login.until)).toBe(false);
    }
  });

  it("cannot be cut so that it reads as another statement", () => {
    const text = (word: string) => new TextEncoder().encode(word);
    const cut = [
      { ...login, purpose: "log", message: text("in") },
      { ...login, purpose: "login", message: text("") },
      { ...login, purpose: "", message: text("login") },
    ];
    expect(new Set(cut.map((each) => statementBytes(each).join())).size).toBe(cut.length);
  });
});

describe("a session that failed for everyone", () => {
  it("can be completed later by one member: what it signs has run out by then", async () => {
    const at = scene(three);
    // Alice has all shares, and keeps the signature to herself.
    const mute = { scripts: { coordinator: silentAt(signingScripts.coordinator, "Finalize") } };
    const endings = three.map((device) => play(at, device, device === "alice" ? mute : {}));
    await untilOver(at.stage);
    for (const ending of await Promise.all(endings)) errorOf(ending);
    type Pin = { readonly signers: readonly { device: string; commitment: Uint8Array }[] };
    const identifier = (device: string) => everyone.indexOf(device) + 1;
    const pinned = found(written<Pin>(at, "Attempt").get("alice")).signers;
    const given = [...written<{ share: Uint8Array }>(at, "Share")];
    const late = frostAggregate(
      signingPackage(key),
      pinned.map(({ device, commitment }) => ({ identifier: identifier(device), commitment })),
      statementBytes(statement),
      given.map(([device, { share }]) => ({ identifier: identifier(device), share })),
    );
    expect(verifyStatement(statement, late, groupKey, before)).toBe(true);
    expect(verifyStatement(statement, late, groupKey, statement.until)).toBe(false);
    expect(signatures.verify(groupKey, statement.message, late)).toBe(false);
  });

  it("leaves no nonces behind", async () => {
    const at = scene(three);
    const nonces = vault();
    const device = at.stage.device("bob");
    const agent = new DeviceAgent({ device, ledger: at.stage.ledger("bob"), time: at.stage.clock });
    const running = signThreshold(agent, at.session, {
      key: found(shares[1]),
      nonces,
      approve: () => accepted,
    });
    const failed = running.catch((error: unknown) => error);
    await at.stage.settle();
    const { commitment } = found(written<{ commitment: Uint8Array }>(at, "Commit").get("bob"));
    at.stage.clock.advance(100);
    expect(await failed).toMatchObject({ code: "Timeout" });
    expect(await nonces.spend(at.session.id, 0, commitment)).toBeUndefined();
  });
});

describe("a session that is not about the key that the signers hold", () => {
  it.each<[string, Partial<PublicPackage>]>([
    ["a threshold of 1", { threshold: 1, commitments: key.commitments.slice(0, 1) }],
    ["the members in another order", { members: key.members.toReversed() }],
    ["an outsider among them", { members: [...key.members.slice(1), "mallory"] }],
  ])("with %s: they leave, and blame nobody", async (_, changes) => {
    const at = scene(three);
    const publicPackage = { ...key, ...changes };
    const params = { ...statement, ...aboutKey(publicPackage), attempts: 1 };
    const participants = { coordinator: "alice", signer: three };
    const script = signingScripts.coordinator;
    const { roster } = at.stage;
    const nonce = new Uint8Array(16);
    const session = openSession({ roster, script, params, participants, nonce });
    const alice = { key: { ...found(shares[0]), publicPackage } };
    const endings = three.map((device) =>
      play({ ...at, session }, device, device === "alice" ? alice : {}),
    );
    await untilOver(at.stage);
    const [, bob, carol] = await Promise.all(endings);
    for (const ending of [bob, carol]) {
      expect(errorOf(ending)).toMatchObject({ code: "InvalidInput", blamed: [] });
    }
    expect([...written({ ...at, session }, "Commit").keys()]).not.toContain("bob");
  });
});
