/** Counter values and lock tokens never repeat, whatever history is lost. */
import { expect, it } from "vitest";
import { createAccount } from "../../../../hosts/device/index.ts";
import { skipNotes } from "../../../../protocols/ballot/high-marks.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { DAY, World } from "../world/world.ts";
import { LOGIN, MAIL, Scene, of } from "./scene.ts";

async function next(w: World, name: string, size = 1): Promise<number> {
  return (await w.run(w.home(name).count("invoices", { size }))).first + size - 1;
}

async function token(w: World, name: string): Promise<number> {
  const lock = await w.run(w.home(name).lock("backup"));
  lock.release();
  return lock.token;
}

it("skips what a lost phone gave out offline, in each of two recoveries", async () => {
  const w = await Scene.create(["phone"], ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  let [value, last] = [0, 0];
  for (const [lost, found] of [
    ["phone", "second"],
    ["second", "third"],
  ] as const) {
    w.offline(lost);
    [value, last] = [await next(w, lost, 2 ** 20), await token(w, lost)];
    w.crash(lost);
    await w.run((await w.recover("bob", found)).recovered);
    expect(await next(w, found)).toBeGreaterThan(value);
    expect(await token(w, found)).toBeGreaterThan(last);
  }
  // Two skips, and the account's age.
  expect(await next(w, "third")).toBeLessThan(20_000_000 + 5 * DAY);
});

it("raises the mark of a counter that outgrows its gap, and is not recoverable until a guardian has it", async () => {
  const w = await Scene.create(["phone"], ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  await w.close("bob");
  for (let left = 12; left > 0; left -= 1) await next(w, "phone", 2 ** 20);
  expect((await w.home("phone").status()).recoverable).toBe(false);
  await w.pass(40 * DAY);
  await w.visit("bob");
  expect((await w.home("phone").status()).recoverable).toBe(true);
  w.offline("phone");
  const value = await next(w, "phone", 2 ** 20);
  w.crash("phone");
  w.relay.wipe();
  await w.open("bob");
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await next(w, "new")).toBeGreaterThan(value);
});

it.each([
  { isImage: false, guardians: [] },
  { isImage: true, guardians: [] },
  { isImage: false, guardians: ["bob"] },
])("skips on a sole device that is restored twice after the retention: %j", async (setUp) => {
  const w = await Scene.create(["phone"], setUp.guardians);
  await w.close(...setUp.guardians);
  await next(w, "phone");
  await w.settle();
  const backup = w.backup("phone");
  for (let left = 2; left > 0; left -= 1) {
    const [value, last] = [await next(w, "phone"), await token(w, "phone")];
    await w.close("phone");
    await w.pass(31 * DAY);
    w.restore("phone", backup, setUp);
    await w.open("phone");
    expect(await next(w, "phone")).toBeGreaterThan(value);
    expect(await token(w, "phone")).toBeGreaterThan(last);
  }
});

it("skips further at each restore of an account without a relay, but not for a folder declared current", async () => {
  const w = new World();
  await w.run(createAccount(w.device("till").options(), "till"));
  await w.open("till");
  await next(w, "till");
  const backup = w.backup("till");
  w.restore("till", backup);
  await w.open("till", { restored: false });
  let value = await next(w, "till");
  expect(value).toBe(2);
  for (let left = 2; left > 0; left -= 1) {
    w.restore("till", backup);
    await w.open("till");
    expect(await next(w, "till")).toBeGreaterThan(value);
    value = await next(w, "till");
  }
});

it("continues when one of two devices is restored or overridden, and skips when both are restored", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  const backups = { laptop: w.backup("laptop"), phone: w.backup("phone") };
  await next(w, "phone");
  w.restore("phone", backups.phone);
  await w.open("phone");
  expect([await next(w, "phone"), await next(w, "laptop")]).toEqual([2, 3]);

  await w.close("laptop", "phone");
  w.relay.wipe();
  for (const name of ["laptop", "phone"] as const) w.restore(name, backups[name]);
  await w.open("laptop");
  await w.open("phone");
  await w.pass(60);
  w.device("laptop").errors.length = 0;
  const value = await next(w, "laptop");
  expect(value).toBeGreaterThan(10_000_000);

  await w.close("phone");
  const laptop = w.home("laptop");
  await w.run(laptop.adopt(changedByHand(laptop.account.agent.ledger, { remove: ["phone"] })));
  expect(await next(w, "laptop")).toBe(value + 1);
});

it("restores a sole device from before a rotation of the channel key, with the data since", async () => {
  const w = await Scene.create(["phone", "laptop"]);
  await w.run(w.home("phone").makeKey("dkd", of(2, "phone", "laptop")));
  const backup = w.backup("phone");
  await w.run(w.home("phone").removeDevice("laptop"));
  await w.close("laptop");
  await w.pass(60);
  const ciphertext = await w.run(w.home("phone").encrypt(Uint8Array.of(7)));
  await w.close("phone");
  await w.pass(31 * DAY);
  w.restore("phone", backup);
  const phone = await w.open("phone");
  expect((await phone.status()).restoring).toBeUndefined();
  expect(await w.run(phone.decrypt(ciphertext))).toEqual(Uint8Array.of(7));
});

it("lets a copy without its relay do all that writes nothing, and says how to do the rest", async () => {
  const w = await Scene.create(["laptop"]);
  for (const keyset of ["dkd", "sig"])
    await w.run(w.home("laptop").makeKey(keyset, of(1, "laptop")));
  const derived = await w.run(w.home("laptop").derive(MAIL));
  await w.close("laptop");
  w.restore("moved", w.backup("laptop"));
  w.offline("moved");
  const home = await w.open("moved");
  const { size } = home.account.agent.ledger;
  expect(await w.run(home.derive(MAIL), 5)).toEqual(derived);
  expect(await w.run(home.account.derive(MAIL, ["laptop"]), 5)).toEqual(derived);
  const { statement } = await w.run(home.sign(LOGIN), 5);
  expect(statement).toMatchObject({ ...LOGIN, until: LOGIN.until.getTime() / 1000 });
  const ciphertext = await w.run(home.encrypt(Uint8Array.of(7)), 5);
  expect(await w.run(home.decrypt(ciphertext), 5)).toEqual(Uint8Array.of(7));
  const { account } = home;
  for (const call of [() => account.lock("backup"), () => account.reshare("dkd", {})])
    await expect(w.run<unknown>(call())).rejects.toThrow(/reaches its relay.*restored: false/s);
  expect(account.agent.ledger.size).toBe(size);
  expect(w.device("moved").errors.splice(0)).toMatchObject([{ code: "Storage" }]);
});

it.each(["a restore", "a recovery"])(
  "passes an earlier skip that has left no trace, in %s",
  async (how) => {
    const w = await Scene.create(["phone"], ["bob"]);
    await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
    await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
    await w.close("bob");
    const backup = w.backup("phone");
    w.restore("phone", backup);
    await w.open("phone");
    const [value, last] = [await next(w, "phone"), await token(w, "phone")];
    w.restore("phone", backup);
    w.relay.wipe();
    await w.open("bob");
    await w.settle();
    const name = how === "a restore" ? "phone" : "new";
    if (how === "a restore") await w.open("phone");
    else await w.run((await w.recover("bob", "new")).recovered);
    await w.pass(60);
    expect(await next(w, name)).toBeGreaterThan(value);
    expect(await token(w, name)).toBeGreaterThan(last);
  },
);

it("skips the tokens of a majority lock that the surviving device did not vote on", async () => {
  const w = await Scene.create(["a", "b", "c"]);
  await next(w, "a");
  await w.settle();
  await w.close("c");
  const { token: last } = await w.run(w.home("a").lock("backup", { majority: true }));
  for (const name of ["a", "b"]) w.crash(name);
  w.relay.wipe();
  const c = await w.open("c");
  await w.run(c.adopt(changedByHand(c.account.agent.ledger, { remove: ["a", "b"] })));
  expect(await token(w, "c")).toBeGreaterThan(last);
  expect(await next(w, "c")).toBe(2);
});

it("ignores a guardian's skip", async () => {
  const w = await Scene.create(["phone"], ["bob"]);
  skipNotes.write(w.home("bob").account.agent, {
    kind: "counters",
    count: 5,
    age: 0,
    constitution: "",
  });
  await w.settle();
  expect(await next(w, "phone")).toBe(1);
});
