/**
 * No signature from `signBytes` passes for one of this package's own, and no consent to a statement
 * yields one. A Byzantine coordinator opens the sessions itself, and so skips the caller's checks.
 */
import { readFileSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { accepted } from "../../../../dsl/index.ts";
import {
  NonceVault,
  aboutKey,
  linkStatement,
  memoryMarks,
  signingProtocol,
  statementBytes,
} from "../../../../protocols/index.ts";
import { groupKeyOf } from "../../../../protocols/shared-key.ts";
import { signingPackage } from "../../../../protocols/signing/signing-package.ts";
import type { SigningDevice } from "../../../../protocols/index.ts";
import { bytesSigning } from "../../../../protocols/signing/bytes-signing.ts";
import type { SigningProtocol } from "../../../../protocols/signing/statement-signing.ts";
import { labelled } from "../../../../runtime/crypto/hash.ts";
import { signEvent } from "../../../../runtime/event/envelope.ts";
import { groupEventBytes } from "../../../../runtime/event/group-signed.ts";
import { found } from "../../../runtime/stage.ts";
import { LOGIN, of } from "../account/scene.ts";
import type { Scene } from "../account/scene.ts";
import { DEVICES, MESSAGE, isValid, withToken } from "./scene.ts";

const yes = (): typeof accepted => accepted;

interface Cheat {
  readonly protocol?: SigningProtocol;
  readonly keyset?: string;
  readonly message?: Uint8Array;
  readonly inputs?: Partial<SigningDevice>;
}

/** The laptop asks the phone, whose user approves of everything. */
async function coordinate(
  w: Scene,
  {
    protocol = bytesSigning,
    keyset = "token",
    message = MESSAGE,
    inputs = { approveBytes: yes },
  }: Cheat,
) {
  const laptop = w.on("laptop");
  const key = found(await laptop.key(keyset));
  const nonces = new NonceVault({ marks: memoryMarks(), random: laptop.agent.device.random });
  const { session, result } = laptop.agent.start(protocol, {
    participants: { coordinator: "laptop", signer: ["laptop", "phone"] },
    params: { ...aboutKey(key.publicPackage), attempts: 1, purpose: "", message, until: 0 },
    inputs: { key, nonces, approve: yes, ...inputs },
  });
  const outcome: unknown = await w.run(result).catch((error: unknown) => error);
  const steps = laptop.agent.ledger
    .events({ session: session.id, authors: ["phone"] })
    .map(({ step }) => step);
  return { outcome, steps, publicKey: signingPackage(key.publicPackage).groupKey };
}

/** Expects the caller to refuse, and also the signer, without a question or a nonce. */
async function expectRefusal(
  w: Scene,
  keyset: string,
  message: Uint8Array,
  cause: string,
): Promise<void> {
  w.takeQuestions("phone");
  const error = { message: expect.stringContaining(cause), blamed: [] };
  await expect(w.run(w.home("laptop").signBytes(keyset, message), 0)).rejects.toMatchObject({
    ...error,
    code: "InvalidInput",
  });
  const { outcome, steps } = await coordinate(w, { keyset, message });
  expect(outcome).toMatchObject({ ...error, reason: "Declined" });
  expect(steps).not.toContain("Commit");
  expect(w.takeQuestions("phone")).toEqual([]);
}

it("refuses the built-in keys", async () => {
  const w = await withToken();
  expect(await coordinate(w, {})).toMatchObject({ outcome: { signature: expect.any(Uint8Array) } });
  for (const keyset of ["sig", "dkd", "link"]) {
    await w.run(w.home("laptop").makeKey(keyset, of(2, ...DEVICES)));
    await expectRefusal(w, keyset, MESSAGE, `the ${keyset} key`);
    await expect(w.home("laptop").verifyingKey(keyset)).rejects.toThrow("is reserved");
  }
});

it("refuses a key that the account also lists as sig", async () => {
  const w = await withToken();
  const { publicPackage } = found(await w.on("laptop").key("token"));
  await w.run(
    w.on("laptop").change({ keys: [{ ...groupKeyOf(publicPackage, 0), keyset: "sig" }] }),
  );
  await w.settle();
  await expectRefusal(w, "token", MESSAGE, "the sig key");
});

it("refuses the bytes of a statement, a link offer and a group-signed event", async () => {
  const w = await withToken();
  const { ledger } = w.on("laptop").agent;
  const { account } = ledger;
  const event = found(ledger.events({ session: account, type: "OfferSealingKey" })[0]);
  const point = new Uint8Array(32);
  for (const message of [
    statementBytes({ ...LOGIN, until: 2 ** 32, account }),
    statementBytes(linkStatement({ account, linkKey: point, ephemeral: point, until: 1 })),
    groupEventBytes(event),
  ])
    await expectRefusal(w, "token", message, "a length and aura/");
});

it("signs a bare hash, which makes no event or vote unless a member has that key", async () => {
  const w = await withToken();
  const { ledger, device } = w.on("laptop").agent;
  const signingKey = await w.home("laptop").verifyingKey("token");
  for (const type of ["AdoptConstitution", "OfferSealingKey"]) {
    const [event] = ledger.events({ session: ledger.account, type, authors: ["laptop"] });
    const { hash: _hash, bytes: _bytes, ...body } = found(event);
    const signedWith = (tag: (hash: Uint8Array) => Uint8Array) =>
      signEvent(body, device.signing.secretKey, { ...device.signing, tag });
    let hash: Uint8Array = new Uint8Array();
    signedWith((given) => ((hash = given), new Uint8Array(64)));
    const { signature } = await w.run(w.home("laptop").signBytes("token", hash));
    expect([hash.length, isValid(signingKey, hash, signature)]).toEqual([32, true]);
    const forged = Uint8Array.from(signedWith(() => signature).bytes);
    expect(ledger.append(forged)).toMatchObject({ status: "quarantined", reason: "BadSignature" });
  }

  await w.run(w.on("laptop").change({ add: [{ id: "mole", kind: "guardian", signingKey }] }));
  await w.settle();
  await expectRefusal(w, "token", labelled("any label"), "the guardian mole's key");
});

it("gives no plain signature to a coordinator whose signers consent to a statement", async () => {
  const w = await withToken();
  const raw = await coordinate(w, { protocol: signingProtocol });
  expect(w.takeQuestions("phone")).toEqual(["sign"]);
  // The phone's share is for the statement, so it is useless for the coordinator's bytes.
  expect(raw.steps).toContain("Share");
  expect(raw.outcome).toBeInstanceOf(Error);

  const { outcome, publicKey } = await coordinate(w, { protocol: signingProtocol, inputs: {} });
  const { signature } = outcome as { readonly signature: Uint8Array };
  const statement = {
    account: w.on("phone").agent.ledger.account,
    purpose: "",
    message: MESSAGE,
    until: 0,
  };
  expect(isValid(publicKey, statementBytes(statement), signature)).toBe(true);
  expect(isValid(publicKey, MESSAGE, signature)).toBe(false);
});

it("gives no statement to a coordinator whose signers consent to plain bytes", async () => {
  const w = await withToken();
  const { outcome, steps } = await coordinate(w, { inputs: {} });
  expect(w.takeQuestions("phone")).toEqual(["signBytes"]);
  expect(steps).toContain("Share");
  expect(outcome).toBeInstanceOf(Error);
});

it("knows every verifier of Ed25519 signatures. Check that `bytesFault` refuses the messages of a new one", () => {
  const verifiers = ["runtime", "protocols", "hosts", "cli"]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    .filter(
      (file) => file.endsWith(".ts") && readFileSync(file, "utf8").includes("signatures.verify"),
    );
  const ofLabelledBytes = [
    "protocols/link/checks.ts",
    "protocols/signing/checks.ts",
    "protocols/signing/statement.ts",
    "runtime/event/group-signed.ts",
  ];
  const ofHashes = [
    "hosts/device/contacts/card.ts",
    "hosts/device/contacts/messages.ts",
    "hosts/device/documents/pieces.ts",
    "hosts/device/network/channel/key-request.ts",
    "hosts/device/network/channel/moves.ts",
    "hosts/device/network/channel/notice.ts",
    "hosts/device/network/invitation.ts",
    "runtime/crypto/voting-key.ts",
    "runtime/event/envelope.ts",
    "runtime/ledger/sync/secure-channel.ts",
    "runtime/membership/loss.ts",
  ];
  expect(verifiers.toSorted()).toEqual([...ofLabelledBytes, ...ofHashes].toSorted());
});
