import { expect, it } from "vitest";
import { utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { recentEvents, recentSessions } from "../../../../runtime/ledger/live.ts";
import { makeReceipt } from "../../../../runtime/receipt/make.ts";
import { DAY, World } from "../world/world.ts";
import { replies } from "../../../../hosts/device/account/key-change/quorums.ts";
import { sealedShares } from "../../../../hosts/device/account/kit-records.ts";
import { lose, recoverWith, withKit } from "../kits/scene.ts";

const world = new World("ageing", { cooldown: 60 });
const members = ["laptop", "phone"];
const mail = { application: "mail", context: "inbox" };
const ledgerOf = (id: string) => world.home(id).account.agent.ledger;
const stores = (id: string, text: string | Uint8Array): boolean =>
  [...world.backup(id).folders.values()]
    .flatMap((files) => [...files.values()])
    .some((bytes) => Buffer.from(bytes).includes(text));

async function restart(
  id: string,
  options: { retention?: "1d" | "5d"; passphrase?: string },
): Promise<void> {
  await world.close(id);
  await world.open(id, options);
  await world.settle();
}

async function nextToken(id: string): Promise<number> {
  const { token, release } = await world.run(world.home(id).lock("backup"));
  release();
  return token;
}

it("archives, expires and encrypts history, and the account stays recoverable", async () => {
  const laptop = await world.account(members, ["bob"]);
  await world.run(laptop.makeKey("dkd", { members, threshold: 2 }));
  await world.run(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
  const key = await world.run(laptop.derive(mail));
  const ciphertext = await world.run(laptop.encrypt(utf8ToBytes("diary")));
  await nextToken("phone");
  const session = ledgerOf("phone").state.lock("backup")?.session ?? "";
  await world.settle();
  const events = ledgerOf("phone").events({ session });
  const storesSession = (id: string): boolean => events.some(({ bytes }) => stores(id, bytes));
  expect(storesSession("bob")).toBe(true);
  const backup = world.backup("phone");
  await world.close("bob");
  for (let left = 14; left > 0; left -= 1) await nextToken("laptop");

  await restart("laptop", { retention: "1d" });
  await world.pass(3 * DAY);
  expect((await world.home("laptop").status()).pending).toMatchObject([
    { kind: "retention", waitingFor: ["phone"] },
  ]);
  expect(
    ledgerOf("laptop")
      .recentSessions?.()
      .map(({ id }) => id),
  ).not.toContain(session);
  await restart("phone", { retention: "5d" });
  expect(makeReceipt(ledgerOf("laptop"), session).protocol).toBe("take-lock");

  await world.pass(4 * DAY);
  await world.open("bob");
  await world.settle();
  for (const id of [...members, "bob"]) {
    expect(() => makeReceipt(ledgerOf(id), session)).toThrow("retention");
    expect(storesSession(id)).toBe(false);
  }

  world.restore("phone", backup);
  await world.pass(60);
  await world.open("phone", { restored: true });
  await world.settle();
  expect(await nextToken("phone")).toBe(16);

  expect(stores("bob", "laptop")).toBe(true);
  await world.run(world.home("bob").setPassphrase("correct horse"));
  expect(stores("bob", "laptop")).toBe(false);
  await restart("bob", { passphrase: "correct horse" });

  await world.close(...members);
  await world.run((await world.recover("bob", "tablet")).recovered);
  await world.settle();
  expect(await world.run(world.home("tablet").derive(mail))).toEqual(key);
  expect(await world.run(world.home("tablet").decrypt(ciphertext))).toEqual(utf8ToBytes("diary"));
  expect(ledgerOf("tablet").state.hash()).toEqual(ledgerOf("bob").state.hash());
  expect(stores("bob", "laptop")).toBe(false);
  expect(world.errors).toEqual([]);
});

it("refuses a retention that looks like a number of days", async () => {
  await expect(world.open("watch", { retention: "30s" })).rejects.toThrow('from "1d"');
});

it("archives the sessions and proposals of superseded keys, and never deletes them", async () => {
  const aged = new World("key changes", { cooldown: 60 });
  const laptop = await aged.account(members, ["bob"]);
  const ledger = () => aged.home("laptop").account.agent.ledger;
  const inMemory = (protocol: string) =>
    recentSessions(ledger()).flatMap((one) => (one.protocol === protocol ? one.id : []));
  const proposals = { session: ledger().account, type: "ProposeConstitution" };
  for (const keyset of ["dkd", "sig"])
    await aged.run(laptop.makeKey(keyset, { members, threshold: 2, entrust: false }));
  await aged.run(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
  const key = await aged.run(laptop.derive(mail));
  const lasting = [...inMemory("key-change"), ...inMemory("resharing")];
  const change = async (): Promise<void> => {
    await aged.run(laptop.reshare("dkd"));
    await aged.run(laptop.replaceKey("sig"));
  };
  const all = () => ["genesis", "key-change", "resharing", "protected-resharing"].flatMap(inMemory);
  await change();
  const superseded = all().filter((id) => !lasting.includes(id));
  const [withCalls = ""] = inMemory("protected-resharing");
  await aged.settle();
  const receipt = laptop.receipt(withCalls);
  for (const _ of [2, 3]) await change();
  await aged.settle();
  await aged.close(...members);
  for (const id of members) await aged.open(id, { retention: "1d" });
  expect(all().filter((id) => superseded.includes(id))).toEqual([]);
  expect(all()).toEqual(expect.arrayContaining(lasting));
  expect(aged.home("laptop").receipt(withCalls)).toEqual(receipt);
  const { length } = ledger().events(proposals);
  expect(recentEvents(ledger(), proposals).length).toBeLessThan(length);

  await aged.pass(3 * DAY);
  expect(ledger().events(proposals)).toHaveLength(length);
  for (const session of superseded) expect(ledger().events({ session })).not.toEqual([]);
  for (const id of members) aged.crash(id);
  await aged.pass(60);
  await aged.run((await aged.recover("bob", "new")).recovered);
  expect(await aged.run(aged.home("new").derive(mail))).toEqual(key);
  expect(aged.errors).toEqual([]);
});

it("archives the answers and sealed shares of past changes, which a new device still gets", async () => {
  const { world: aged, home, words } = await withKit(["laptop", "phone"], { threshold: 2 });
  const key = await aged.run(home.derive(mail));
  for (let change = 0; change < 6; change += 1) await aged.run(home.reshare("dkd"));
  await aged.settle();
  await aged.close("laptop", "phone");
  for (const id of ["laptop", "phone"]) await aged.open(id);
  const tablet = await aged.add("laptop", "tablet");
  await aged.settle();
  const { ledger } = aged.home("laptop").account.agent;
  for (const [{ session }, type] of [
    [replies, "AnswerKeyChange"],
    [sealedShares, "SealedShare"],
  ] as const) {
    const all = ledger.events({ session, type });
    expect(recentEvents(ledger, { session, type }).length).toBeLessThan(all.length);
    expect(ledger.events({ session })).toEqual(expect.arrayContaining([...all]));
    expect(tablet.account.agent.ledger.events({ session, type })).toHaveLength(all.length);
  }

  await aged.run(aged.home("phone").reshare("dkd"));
  await aged.settle();
  expect(ledger.forks(replies.session)).toEqual([]);
  for (const id of ["laptop", "phone", "tablet"]) await lose(aged, id);
  expect(await aged.run((await recoverWith(aged, "new", words)).derive(mail))).toEqual(key);
  expect(aged.errors).toEqual([]);
});
