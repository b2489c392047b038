/** A kit's words after other changes of the account, and twice. */
import { expect, it } from "vitest";
import { hasAccount } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { DAY } from "../world/world.ts";
import type { World } from "../world/world.ts";
import { enter, fill, hasSeed, lose, makeKit, recoverWith, statusOf, withKit } from "./scene.ts";
import { secretNotes } from "../../../../hosts/device/account/secret-records.ts";
import { found } from "../../../runtime/stage.ts";
import { logIdOf } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { deviceOf } from "../parts.ts";

async function storedSharings(world: World, name: string) {
  const sharings = (await world.device(name).storedShares()).map((one) => one.publicPackage);
  return sharings.toSorted((a, b) => a.keyset.localeCompare(b.keyset));
}

it("recovers an account without a key, a year later and then again", async () => {
  const { world, words, id } = await withKit(["phone"]);
  expect(hasSeed(world, "phone", words)).toBe(false);
  expect(await statusOf(world, "phone")).toMatchObject({
    recoverable: true,
    kits: [{ id, recoverable: true }],
    guardians: [],
    members: [{ id: "phone" }],
  });
  const checks = [];
  for (const [lost, name] of [
    ["phone", "second"],
    ["second", "third"],
    ["third", "fourth"],
  ] as const) {
    checks.push(await fill(world, lost));
    await lose(world, lost);
    await world.pass(365 * DAY);
    await recoverWith(world, name, words);
    for (const check of checks) await check(name);
    expect(world.device(name).questions).toEqual([]);
  }
  const { ledger } = deviceOf(world.home("fourth"));
  expect(ledger.sessions().flatMap((session) => ledger.forks(session))).toEqual([]);
  expect(await statusOf(world, "fourth")).toMatchObject({ recoverable: true, pending: [] });
  expect(world.errors).toEqual([]);
}, 120_000);

it("follows later devices, resharings, a loss and a replaced key", async () => {
  const { world, home, words } = await withKit(["laptop"], { threshold: 1 });
  const members = ["laptop", "phone", "tablet"];
  for (const name of members.slice(1)) await world.add("laptop", name);
  await world.run(home.replaceKey("dkd", { members, threshold: 2 }));
  await world.run(
    world.home("phone").makeKey("sig", { members: ["phone", "tablet"], threshold: 2 }),
  );
  await world.run(world.home("phone").reshare("sig", { members, threshold: 2 }));
  const before = await fill(world, "laptop");
  world.crash("laptop");
  await world.run(world.home("phone").lost("laptop"));
  const after = await fill(world, "tablet");
  expect(await world.run(world.home("phone").checkKit(words))).toBe(true);
  const { first: value } = await world.run(world.home("phone").count("bills"));
  await lose(world, "phone", "tablet");
  await world.pass(40 * DAY);
  const recovered = await recoverWith(world, "new", words);
  for (const check of [before, after]) await check("new");
  await world.run(recovered.sign({ purpose: "login", message: Uint8Array.of(1), until: "1m" }));
  expect((await world.run(recovered.count("bills"))).first).toBeGreaterThan(value);
  expect(world.errors).toEqual([]);
}, 120_000);

it("brings in a survivor that slept for a year, and never gives the new device the whole of a key that is still usable", async () => {
  const { world, home, words } = await withKit(["laptop", "phone"], { threshold: 2 });
  await world.run(home.makeKey("sig", { members: ["laptop"], threshold: 1 }));
  const check = await fill(world, "phone");
  await world.close("laptop");
  await lose(world, "phone");
  await world.pass(365 * DAY);
  await recoverWith(world, "new", words, { lost: ["phone"] });
  expect(await storedSharings(world, "new")).toMatchObject([{ keyset: "dkd", members: ["new"] }]);
  await world.close("new");
  await world.pass(365 * DAY);
  for (const name of ["laptop", "new"]) await world.open(name);
  await world.settle();
  await check("new");
  expect(await storedSharings(world, "new")).toMatchObject([
    { keyset: "dkd", members: ["laptop", "new"], threshold: 2 },
    { keyset: "sig", members: ["laptop", "new"], threshold: 2 },
  ]);
  expect(await statusOf(world, "laptop")).toMatchObject({ recoverable: true, pending: [] });
}, 120_000);

it("gives each device that is restored beside a survivor a share, and shows the wait for it", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1 });
  const check = await fill(world, "phone");
  await world.close("phone");
  for (const name of ["laptop", "tablet"]) await recoverWith(world, name, words, { lost: [] });
  await world.pass(DAY);
  for (const name of ["laptop", "tablet"])
    expect((await statusOf(world, name)).pending).toContainEqual({
      kind: "reshare",
      subject: "dkd",
      waitingFor: ["phone"],
    });
  await world.open("phone");
  await world.pass(120);
  for (const name of ["phone", "laptop", "tablet"])
    expect(await statusOf(world, name)).toMatchObject({
      keys: [{ hasShare: true, threshold: 2 }],
      recoverable: true,
      pending: [],
    });
  await check("laptop");
}, 120_000);

it("leaves a key with its holders if the new device was restored on version 0.5", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1 });
  await world.close("phone");
  const home = await recoverWith(world, "laptop", words, { lost: [] });
  const advertisements = noteType("format", "SupportFormat", record({ release: integer() }));
  advertisements.write(deviceOf(home).account, { release: 5 });
  await world.pass(60);
  await world.open("phone");
  await world.pass(120);
  for (const name of ["phone", "laptop"])
    expect(await statusOf(world, name)).toMatchObject({
      keys: [{ members: ["phone"], threshold: 1 }],
      pending: [],
    });
}, 120_000);

it("gives a recovered device no share of an intact key once the kit is revoked", async () => {
  // Three of the four voters can revoke the kit while the key's only holder is closed.
  const { world, home, words, id } = await withKit(["phone", "laptop", "tablet"]);
  await world.run(home.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await lose(world, "phone");
  const recovered = await recoverWith(world, "new", words, { lost: [] });
  const resharing = { kind: "reshare", subject: "dkd", waitingFor: ["phone"] };
  expect((await recovered.status()).pending).toContainEqual(resharing);
  await world.run(recovered.revokeKit(id));
  await world.open("phone");
  await world.pass(600);
  const unchanged = { keys: [{ members: ["phone"], threshold: 1 }], pending: [] };
  expect(await statusOf(world, "phone")).toMatchObject(unchanged);
  await makeKit(world, "phone");
  await world.pass(600);
  expect(await statusOf(world, "phone")).toMatchObject(unchanged);
}, 120_000);

it("works beside guardians in both orders, and returns a key that they lacked", async () => {
  const { world, home, words } = await withKit(["phone"], { threshold: 1, guardians: ["bob"] });
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await world.run(home.makeKey("token", { members: ["phone"], threshold: 1, entrust: false }));
  const check = await fill(world, "phone");
  await lose(world, "phone");
  await world.pass(40 * DAY);
  await world.run((await world.recover("bob", "second")).recovered);
  await world.settle();
  expect(await statusOf(world, "second")).toMatchObject({
    keys: [{ usable: true }, { usable: false, recoverable: true }],
    kits: [{ recoverable: true }],
  });
  await world.close("bob");
  await lose(world, "second");
  await world.pass(40 * DAY);
  const third = await recoverWith(world, "third", words);
  await check("third");
  await world.run(third.signBytes("token", Uint8Array.of(1)));
  await world.open("bob");
  await lose(world, "third");
  await world.run((await world.recover("bob", "fourth")).recovered);
  await check("fourth");
  expect(world.errors).toEqual([]);
}, 120_000);

it("ends a guardians' recovery that is still in its cooldown", async () => {
  const { world, home, words } = await withKit(["phone"], { threshold: 1, guardians: ["bob"] });
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await lose(world, "phone");
  const { recovered } = await world.recover("bob", "slow");
  await world.pass(DAY);
  const fast = await recoverWith(world, "fast", words);
  await expect(world.run(recovered)).rejects.toMatchObject({ reason: "Conflict" });
  await world.pass(3 * DAY);
  expect(world.home("bob").constitution.hash).toBe(fast.constitution.hash);
  expect(await world.device("slow").storedShares()).toEqual([]);
}, 120_000);

it.each(["ws://relay.invalid", "ws://second.invalid", "ws://third.invalid"])(
  "follows two moves, given %s",
  async (relay) => {
    const { world, home, words } = await withKit(["phone"], { threshold: 1 });
    for (const url of ["ws://second.invalid", "ws://third.invalid"])
      await world.run(home.moveRelay(url));
    await world.run(home.replaceKey("dkd"));
    const check = await fill(world, "phone");
    await lose(world, "phone");
    await recoverWith(world, "new", words, { relay });
    await check("new");
    expect(await makeKit(world, "new")).toMatchObject({ relay: "ws://third.invalid" });
  },
  120_000,
);

it("refuses a relay that the devices have left, or never used, and leaves the folder free", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1 });
  await world.close("phone");
  await world.open("phone", { relay: "ws://second.invalid" });
  const check = await fill(world, "phone");
  await lose(world, "phone");
  await expect(enter(world, "new", words)).rejects.toThrow("have left this relay");
  await expect(enter(world, "new", words, { relay: "ws://other.invalid" })).rejects.toMatchObject({
    reason: "UnknownKit",
    what: "the relay at other.invalid has no kit with these words",
  });
  const relay = "ws://second.invalid";
  await expect(enter(world, "new", words, { relay, lost: ["fone"] })).rejects.toThrow(
    "among phone",
  );
  await expect(enter(world, "phone-", words, { relay, lost: words })).rejects.toThrow("entry 1 of");
  world.offline("new");
  await expect(enter(world, "new", words, { relay })).rejects.toMatchObject({
    reason: "Disconnected",
  });
  world.online("new");
  expect(await hasAccount(world.device("new").options())).toBe(false);
  expect(hasSeed(world, "new", words)).toBe(false);
  await recoverWith(world, "new", words, { relay });
  await check("new");
}, 120_000);

it("posts everything again at a relay that has lost its database", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1 });
  const check = await fill(world, "phone");
  await lose(world, "phone");
  await world.pass(40 * DAY);
  await recoverWith(world, "second", words);
  await check("second");
  const third = await world.add("second", "third");
  await world.run(world.home("second").removeDevice("second"));
  await check("third");
  await world.close("second", "third");
  world.relay.wipe();
  await expect(enter(world, "new", words)).rejects.toMatchObject({ reason: "UnknownKit" });
  await world.open(third.id);
  await lose(world, "third");
  await recoverWith(world, "new", words);
  await check("new");
}, 120_000);

it("lets only one of two simultaneous uses succeed, and the other try again", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1 });
  const check = await fill(world, "phone");
  await lose(world, "phone");
  const names = ["one", "two"];
  for (const name of names) await enter(world, name, words);
  world.offline(...names);
  for (const name of names) await world.open(name);
  world.online(...names);
  await world.pass(120);
  const standings = await Promise.all(
    names.map(async (name) => (await statusOf(world, name)).standing),
  );
  expect(standings.toSorted()).toEqual(["awaiting-recovery", "voter"]);
  const [loser = "", winner = ""] = standings[0] === "voter" ? names.toReversed() : names;
  expect(hasSeed(world, loser, words)).toBe(false);
  expect(await world.device(loser).storedShares()).toEqual([]);
  expect(String(world.device(loser).errors)).toContain("call recoverAccount again");
  await world.close(loser);
  await recoverWith(world, loser, words, { lost: [] });
  expect(world.home(winner).constitution.hash).toBe(world.home(loser).constitution.hash);
  await check(winner);
}, 120_000);

it.each(["resumes", "is replaced"])(
  "survives a crash during the recovery, when the new device %s",
  async (how) => {
    for (let writes = 0; ; writes += writes < 120 ? 7 : 57) {
      const { world, words } = await withKit(["phone"], { threshold: 1 });
      const check = await fill(world, "phone");
      await lose(world, "phone");
      await enter(world, "new", words);
      world.crash("new", writes);
      await world.open("new").catch(() => undefined);
      await world.pass(60);
      if (world.device("new").writesUntilCrash !== Infinity)
        return expect(writes).toBeGreaterThan(20);
      world.crash("new");
      if (how === "is replaced") {
        await recoverWith(world, "other", words);
        await check("other");
      }
      await world.open("new");
      await world.pass(120);
      expect(hasSeed(world, "new", words), `after ${writes} writes`).toBe(false);
      const live = how === "resumes" ? "new" : "other";
      expect(await statusOf(world, live), `after ${writes} writes`).toMatchObject({
        recoverable: true,
        pending: [],
      });
      if (how === "resumes") await check("new");
      else
        expect((await statusOf(world, "new")).standing, `after ${writes} writes`).not.toBe("voter");
    }
  },
  600_000,
);

it("stops counting a kit after a manual override, until there is a new one", async () => {
  const { world, home, words, id } = await withKit(["laptop", "phone"]);
  world.crash("phone");
  await world.run(home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] })));
  const check = await fill(world, "laptop");
  expect(await statusOf(world, "laptop")).toMatchObject({
    recoverable: false,
    pending: [{ kind: "kit", subject: id, error: expect.stringContaining("Make a new kit") }],
  });
  expect(await world.run(home.checkKit(words))).toBe(false);
  await expect(enter(world, "new", words, { lost: ["phone"] })).rejects.toMatchObject({
    missing: ["laptop"],
  });
  const next = await makeKit(world, "laptop");
  await world.run(home.revokeKit(id));
  await lose(world, "laptop");
  await recoverWith(world, "new", next.words);
  await check("new");
}, 120_000);

it.each(["deleted", "left"])(
  "refuses a revoked kit that had fallen behind, if its recovery set is %s",
  async (set) => {
    const { world, home, words, id } = await withKit(["laptop", "phone"]);
    const { storage } = deviceOf(home);
    world.crash("phone");
    await world.run(home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] })));
    await world.settle();
    world.device("laptop").failsWrite = () => {
      if (set === "left" && storage.saved().place?.left === 2) world.crash("laptop");
      return false;
    };
    await world.run(Promise.allSettled([home.revokeKit(id)]));
    const refusal = { code: "NotAdmitted", reason: "Revoked", missing: ["laptop"] };
    await expect(enter(world, "new", words)).rejects.toMatchObject(refusal);
    // A thief with the laptop could have done all this.
    const overruled = enter(world, "new", words, { lost: ["laptop", "phone"] });
    expect(await overruled.catch(() => "refused")).toBe(set === "left" ? undefined : "refused");
  },
  120_000,
);

it.each([
  ["at once", 0, "removed"],
  ["after 40 days", 40, "removed"],
  // The restore has taken the proof of its removal, so it posts the former recovery set again.
  ["after a restore of the relay", 0, "voter"],
])(
  "refuses a revoked kit when a device that guardians have replaced returns %s",
  async (_, days, standing) => {
    const { world, home, words, id } = await withKit(["phone"], {
      threshold: 1,
      guardians: ["bob"],
    });
    await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
    await world.close("bob");
    // The kit cannot verify a recovery with the replaced key.
    await world.run(home.replaceKey("dkd"));
    await lose(world, "phone");
    const restore = world.relay.backup();
    await world.open("bob");
    await world.pass(60);
    await world.run((await world.recover("bob", "new", ["phone"])).recovered);
    await world.settle();
    await world.run(world.home("new").replaceKey("dkd"));
    await makeKit(world, "new");
    await world.run(world.home("new").revokeKit(id));
    await world.pass(60 + days * DAY);
    if (standing === "voter") {
      await world.close("new");
      restore();
      await world.open("new");
      await world.pass(120);
    }
    await world.open("phone");
    await world.pass(60);
    expect(await statusOf(world, "phone")).toMatchObject({ standing });
    await expect(enter(world, "other", words)).rejects.toMatchObject({ code: "NotAdmitted" });
    // The two devices do not keep undoing each other's work.
    const { up } = world.relay.traffic;
    await world.pass(600);
    expect(world.relay.traffic.up - up).toBe(0);
  },
  120_000,
);

it("deletes the former recovery set after a restart during the key rotation, and after a restore", async () => {
  const { world, home, id } = await withKit(["phone"], { threshold: 1 });
  await makeKit(world, "phone");
  const { relay, storage } = deviceOf(home);
  const channel = logIdOf(found(relay).place().channelKey, "recovery-set");
  const stored = () =>
    world.run(
      new Promise<number>((resolve) =>
        found(world.relay.connect(() => true).logs?.()).read(channel, "", ({ messages }) =>
          resolve(messages.length),
        ),
      ),
    );
  await world.settle();
  const restore = world.relay.backup();
  world.device("phone").failsWrite = () => {
    if (storage.saved().place?.left === 1) world.crash("phone");
    return false;
  };
  await world.run(home.revokeKit(id)).catch(() => undefined);
  world.device("phone").failsWrite = () => false;
  expect(await stored()).toBeGreaterThan(0);
  await world.open("phone");
  await world.settle();
  expect(await stored()).toBe(0);
  restore();
  await world.pass(120);
  expect(await stored()).toBe(0);
}, 120_000);

it("reaches a survivor that was closed between announcing a channel key and sealing it to the kit", async () => {
  const { world, home, words } = await withKit(["laptop", "phone"], {
    threshold: 2,
    guardians: ["bob"],
  });
  const check = await fill(world, "laptop");
  await world.run(home.removeDevice("bob"));
  world.crash("phone");
  const { relay, storage } = deviceOf(home);
  world.device("laptop").failsWrite = () => {
    if (
      storage.saved().place?.left === 0 &&
      relay?.accountChannel.board.hasMovedFrom(relay.place()) === true
    )
      world.crash("laptop");
    return false;
  };
  await world.until(() => world.device("laptop").home === undefined);
  world.device("laptop").failsWrite = () => false;
  await world.pass(40 * DAY);
  await recoverWith(world, "new", words, { lost: ["phone"] });
  await world.open("laptop");
  await world.pass(120);
  await check("new");
}, 120_000);

it.each([0, DAY])(
  "recovers an account that is over its quota, with a cooldown of %i",
  async (cooldown) => {
    const { world, words } = await withKit(["phone"], {
      threshold: 1,
      cooldown: `${BigInt(cooldown)}s`,
    });
    const check = await fill(world, "phone");
    await lose(world, "phone");
    world.relay.quota = world.relay.storedBytes() - 1;
    await enter(world, "new", words);
    await world.open("new");
    await world.pass(cooldown + 120);
    await check("new");
  },
  120_000,
);

it("recovers the account as it was before a manual override, if every device is lost", async () => {
  const { world, home, words } = await withKit(["laptop", "phone"], { cooldown: "1d" });
  const before = await fill(world, "laptop");
  world.crash("phone");
  await world.run(home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] })));
  const after = await fill(world, "laptop");
  world.crash("laptop");
  await enter(world, "new", words);
  await world.open("new");
  await world.pass(DAY + 120);
  for (const check of [before, after]) await check("new");
  expect(await statusOf(world, "new")).toMatchObject({ recoverable: true });
}, 120_000);

it.each(["a day", "checkKit"])("posts deleted documents again after %s", async (trigger) => {
  const { world, home, words } = await withKit(["phone"]);
  const check = await fill(world, "phone");
  const log = found(deviceOf(home).documents.start().logs.current);
  await world.run(log.truncate(log.cursor));
  if (trigger === "a day") await world.pass(DAY + 60);
  else expect(await world.run(home.checkKit(words))).toBe(true);
  world.crash("phone");
  await recoverWith(world, "new", words);
  await check("new");
});

it("fails checkKit while the relay refuses documents that it has deleted", async () => {
  const { world, home, words } = await withKit(["phone"]);
  await fill(world, "phone");
  const log = found(deviceOf(home).documents.start().logs.current);
  await world.run(log.truncate(log.cursor));
  world.relay.quota = 1;
  expect(await world.run(home.checkKit(words))).toBe(false);
  expect(await statusOf(world, "phone")).toMatchObject({ recoverable: false });
});

it.each(["is lost", "gets space"])(
  "keeps the documents for the other kit if the disk fills up during revokeKit, and the device %s",
  async (how) => {
    const { world, home, words } = await withKit(["phone"]);
    const { id } = await makeKit(world, "phone");
    const check = await fill(world, "phone");
    // The next data key is announced, and cannot be wrapped for the kit.
    deviceOf(home).ledger.subscribe((event) => {
      if (secretNotes.NewDataKey.matches(event)) world.device("phone").failsWrite = () => true;
    });
    await world.run(home.revokeKit(id));
    await world.pass(60);
    if (how === "is lost") world.crash("phone");
    else {
      world.device("phone").failsWrite = () => false;
      await world.pass(60);
      await lose(world, "phone");
    }
    await recoverWith(world, "new", words);
    await check("new");
  },
);
