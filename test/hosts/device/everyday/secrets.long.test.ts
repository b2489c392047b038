import { afterEach, assert, expect, it } from "vitest";
import type { AccountDevice } from "../../../../hosts/device/index.ts";
import { Keyring, rewrapProtocol, verifyStatement } from "../../../../protocols/index.ts";
import { memorySecrets } from "../../../../runtime/event/erasable.ts";
import { labelled, toHex, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { SECRETS_SESSION } from "../../../../hosts/device/account/secret-records.ts";
import { expectedEscrow } from "../../../../hosts/device/account/secrets/old-escrow.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { anything } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { World } from "../world/world.ts";

const world = new World("secrets", { cooldown: 60 });
const on = (id: string): AccountDevice => world.home(id).account;
const members = ["laptop", "phone"];
const text = utf8ToBytes("pay 100 to Grace");
const mail = { application: "mail", context: "inbox" };
await world.account(members, ["bob"]);
for (const keyset of ["dkd", "sig", "link"])
  await world.run(on("laptop").makeKey(keyset, { members, threshold: 2 }));

afterEach(() => assert.deepEqual(world.errors, []));

it("derives at once on any device, and tells the helper that it learns the key", async () => {
  const before = world.clock.now;
  const [first, second] = await world.run(Promise.all(members.map((id) => on(id).derive(mail))));
  expect(world.clock.now).toBe(before);
  expect(first).toEqual(second);
  expect(world.device("laptop").questions.at(-1)).toMatchObject({
    about: { devices: expect.arrayContaining(members) },
  });
});

it("derives right after reconnecting, when its peer's one-time key is out of date", async () => {
  world.offline("phone");
  await world.run(
    on("laptop").agent.start(rewrapProtocol, {
      participants: { keeper: "laptop", member: ["laptop"] },
      params: { constitution: on("laptop").constitution.hash },
      inputs: { ring: new Keyring(memorySecrets()) },
    }).result,
  );
  void world.sleep(2).then(() => world.online("phone"));
  expect((await world.run(on("phone").derive(mail))).secretKey).toHaveLength(32);
});

it("hides the statement and the signature from a guardian", async () => {
  const asked = { purpose: "bank-transfer", message: text, until: new Date(4e12) };
  const { statement, signature, publicKey } = await world.run(on("laptop").sign(asked));
  expect(verifyStatement(statement, signature, publicKey, 0)).toBe(true);
  expect(world.device("phone").questions.at(-1)).toMatchObject({
    kind: "sign",
    about: { ...asked, until: 4e9 },
  });
  const { ledger } = on("bob").agent;
  const events = ledger.state.sessions().flatMap(({ id }) => ledger.events({ session: id }));
  expect(events.map(({ type }) => type)).toContain("FinalizeSignature");
  const seen = events.map(({ bytes }) => toHex(bytes)).join();
  const secrets = [
    text,
    utf8ToBytes(asked.purpose),
    signature.subarray(0, 32),
    signature.subarray(32),
  ];
  expect(secrets.filter((secret) => seen.includes(toHex(secret)))).toEqual([]);
});

it("links two accounts for all their devices, once per offer", async () => {
  await world.account(["grace"]);
  for (const keyset of ["sig", "link"])
    await world.run(on("grace").makeKey(keyset, { members: ["grace"], threshold: 1 }));
  const [ours, theirs] = await world.run(
    Promise.all([on("laptop").offerLink(), on("grace").offerLink()]),
  );
  const offers = { own: ours.offer, ...theirs };
  await expect(on("laptop").link({ ...offers, publicKey: ours.publicKey })).rejects.toThrow(
    "not signed",
  );
  const link = await world.run(on("laptop").link(offers));
  expect(await world.run(on("grace").link({ own: theirs.offer, ...ours }))).toMatchObject({
    secret: link.secret,
    shown: link.expected,
  });
  expect(await world.run(on("phone").links())).toEqual([link]);
  await expect(on("laptop").link(offers)).rejects.toThrow("already used");
});

it("says why a ticket is refused", async () => {
  const issue = (): Promise<Uint8Array> => world.run(on("phone").issueTicket({ lifetime: "20s" }));
  const check = (ticket: Uint8Array): Promise<unknown> => world.run(on("bob").checkTicket(ticket));
  const [first, second] = [await issue(), await issue()];
  expect(await check(second)).toMatchObject({ device: "phone" });
  await expect(check(first)).rejects.toThrow("replaced");
  await expect(check(text)).rejects.toThrow("not known");
  await world.pass(20);
  await expect(check(second)).rejects.toThrow("expired");
  const third = await issue();
  await world.run(on("laptop").revokeTickets());
  await expect(check(third)).rejects.toThrow("revoked");
});

it("encrypts offline, and rejects changed input and guardians", async () => {
  world.offline(...members);
  const options = { context: "note 7" };
  const sealed = await on("laptop").encrypt(text, options);
  expect(await on("phone").decrypt(sealed, options)).toEqual(text);
  await expect(on("phone").decrypt(sealed)).rejects.toThrow("context differs");
  await expect(on("phone").decrypt(sealed.subarray(0, -1), options)).rejects.toThrow("was changed");
  await expect(on("phone").decrypt(text)).rejects.toThrow("not a ciphertext");
  await expect(on("phone").decrypt(sealed.with(4, 3))).rejects.toMatchObject({ code: "Outdated" });
  await expect(world.run(on("bob").decrypt(sealed, options))).rejects.toThrow("bob is a guardian");
  world.online(...members);
  await world.settle();
});

it("opens an escrow of version 0.5 with two shares, but not one without a valid proof", async () => {
  const { groupKey } = found(on("laptop").constitution.keys[0]);
  const { agent } = on("laptop");
  const [valid, forged] = [1, 2].map((byte) => {
    const key = new Uint8Array(32).fill(byte);
    return expectedEscrow(
      toHex(labelled("aura/data-key/id/v1", key).subarray(0, 16)),
      key,
      groupKey,
    );
  });
  const escrows = noteType("secrets", "EscrowedDataKey", anything());
  const written = (type: string): number =>
    agent.ledger.events({ session: SECRETS_SESSION, type }).length;
  const wrapped = written("WrappedDataKey");
  escrows.write(agent, { ...forged, proof: valid?.proof });
  await world.settle();
  expect(written("DecryptionShare")).toBe(0);
  escrows.write(agent, valid);
  await world.settle();
  expect(written("WrappedDataKey")).toBeGreaterThanOrEqual(wrapped + members.length);
});

it("gives a new device the old keys, and a removed device no new ones", async () => {
  const before = await on("laptop").encrypt(text);
  await world.add("laptop", "tablet");
  expect(await world.run(on("tablet").decrypt(before))).toEqual(text);
  await world.run(on("laptop").removeDevice("tablet"));
  const after = await world.run(on("laptop").encrypt(text));
  expect(await world.run(on("phone").decrypt(after))).toEqual(text);
  for (const { bytes } of on("laptop").agent.ledger.events({ session: SECRETS_SESSION }))
    on("tablet").agent.ledger.append(bytes);
  await expect(world.run(on("tablet").decrypt(after))).rejects.toMatchObject({
    code: "InvalidState",
  });
  await world.close("tablet");
});

it("returns data and links after all devices are lost", async () => {
  await world.run(on("laptop").entrust("dkd", { members: ["bob"], threshold: 1 }));
  await world.settle();
  const links = await on("laptop").links();
  world.offline(...members);
  const sealed = await on("phone").encrypt(text);
  await world.close(...members);
  await world.run((await world.recover("bob", "new")).recovered);
  expect(await world.run(on("new").decrypt(sealed))).toEqual(text);
  expect(await world.run(on("new").links())).toEqual(links);
});
