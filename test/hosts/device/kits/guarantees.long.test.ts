/** Who can make a kit, what a dishonest holder or a thief achieves, and what `status()` counts. */
import { expect, it, vi } from "vitest";
import { sealedShares, issuedKits } from "../../../../hosts/device/account/kit-records.ts";
import { openDataKeys, openKey } from "../../../../hosts/device/kits/reading/open-keys.ts";
import { kitSecrets } from "../../../../hosts/device/kits/paper/secrets.ts";
import { eventsIn } from "../../../../hosts/device/kits/stored/succession.ts";
import { seedOf } from "../../../../hosts/device/kits/paper/words.ts";
import { findCard, openChannelKeys } from "../../../../hosts/device/kits/stored/card-log.ts";
import { isRecoveryKit } from "../../../../index.ts";
import { readBatch } from "../../../../hosts/device/network/channel/event-batch.ts";
import { sealNotice } from "../../../../hosts/device/network/channel/notice.ts";
import { RelayChannel, logIdOf } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { systemEntropy } from "../../../../runtime/crypto/system-entropy.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { scalars } from "../../../../runtime/crypto/ristretto.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";
import { found } from "../../../runtime/stage.ts";
import { DAY, HOUR, World } from "../world/world.ts";
import { enter, fill, hasSeed, lose, makeKit, recoverWith, statusOf, withKit } from "./scene.ts";
import { deviceOf } from "../parts.ts";
import { KitSponsor } from "../../../../hosts/device/kits/recovery/sponsor.ts";

const THREE = ["laptop", "phone", "tablet"];
const never = () => new Promise<boolean>(() => undefined);
const sealers = (world: World, name: string) =>
  [
    ...new Set(
      sealedShares.read(world.home(name).account.agent.ledger).map(({ author }) => author),
    ),
  ].toSorted();

it("does not let one device of three make a kit", async () => {
  const world = new World();
  const laptop = await world.account(THREE);
  await world.run(laptop.makeKey("dkd", { members: THREE, threshold: 2 }));
  const asked: boolean[] = [];
  world.device("phone").policy = {
    change: ({ added }) => asked.push(...added.map(isRecoveryKit)) > 0,
  };
  for (const policy of [{ change: () => false }, { reshare: () => false }]) {
    world.device("tablet").policy = policy;
    await expect(makeKit(world, "laptop")).rejects.toMatchObject({
      code: "Aborted",
      reason: "Declined",
    });
  }
  expect(asked).toEqual([true, true]);
  await world.close("phone", "tablet");
  await expect(makeKit(world, "laptop")).rejects.toMatchObject({
    code: "Timeout",
    missing: ["phone", "tablet"],
  });
  expect(await statusOf(world, "laptop")).toMatchObject({ kits: [], recoverable: false });
  expect(sealers(world, "laptop")).toEqual([]);
}, 120_000);

it("asks a holder that has not voted before its share moves", async () => {
  const world = new World();
  const members = [...THREE, "watch"];
  const laptop = await world.account(members);
  await world.run(laptop.makeKey("dkd", { members, threshold: 4 }));
  await world.close("watch");
  const { id, words } = await makeKit(world, "laptop");
  const asked: unknown[] = [];
  const keyChange = (change: unknown) => asked.push(change) > 1;
  await world.open("watch", { policy: { keyChange } });
  await world.pass(HOUR);
  expect(asked).toEqual([
    {
      operation: "entrust",
      proposer: "laptop",
      remove: [],
      kits: [id],
      keys: [{ keyset: "dkd", after: { members: [id], threshold: 1 } }],
    },
  ]);
  expect(sealers(world, "laptop")).toEqual(THREE);
  expect(await statusOf(world, "laptop")).toMatchObject({
    recoverable: false,
    pending: [{ kind: "kit", waitingFor: ["watch"] }],
  });
  expect(await world.run(laptop.checkKit(words))).toBe(false);
  await world.close("watch");
  await world.open("watch", { policy: { keyChange } });
  await world.settle();
  expect(await statusOf(world, "laptop")).toMatchObject({ recoverable: true, pending: [] });
}, 120_000);

it("recovers although one holder seals a wrong share and a wrong data key", async () => {
  const world = new World();
  const laptop = await world.account(THREE);
  await world.run(laptop.makeKey("dkd", { members: THREE, threshold: 2 }));
  const check = await fill(world, "phone");
  const { shares, dataKeys } = deviceOf(laptop).account;
  const wrong = scalars.toBytes(7n);
  const [all, keys] = [await shares.all(), await dataKeys.all()];
  shares.all = async () => all.map((share) => ({ ...share, secret: wrong }));
  dataKeys.all = async () => keys.map(({ id }) => ({ id, key: wrong }));
  const { words, id } = await makeKit(world, "laptop");
  // It also describes a sharing in which it has the whole key.
  const { publicPackage } = found(all[0]);
  const whole = { keyset: "dkd", members: ["laptop"], commitments: [publicPackage.groupKey] };
  sealedShares.write(deviceOf(laptop).account, { ...whole, to: id, sealed: wrong });
  expect(await world.run(world.home("phone").checkKit(words))).toBe(true);
  await lose(world, "phone", "laptop", "tablet");
  await recoverWith(world, "new", words);
  await check("new");
}, 120_000);

it("gives a revoked kit nothing new, whatever it decrypts at the relay", async () => {
  const { world, home, words, id } = await withKit(["laptop", "phone"], { threshold: 2 });
  await fill(world, "laptop");
  const secrets = kitSecrets(seedOf(words));
  /** Tries every key that the words give on every message that the relay stores. */
  const steal = async () => {
    const opened = (key: Uint8Array) =>
      world.relay
        .stored()
        .flatMap((message) => new RelayChannel(key, systemEntropy).open(message) ?? []);
    const atAddress = opened(secrets.address);
    const channels = await openChannelKeys(atAddress, found(findCard(atAddress, secrets)), secrets);
    const messages = channels.flatMap(({ channelKey, boardKey }) =>
      [channelKey, boardKey].flatMap(opened),
    );
    const events = eventsIn(messages.flatMap((message) => readBatch(message) ?? [message]));
    const { ledger } = home.account.agent;
    const loot = {
      id,
      sealing: secrets.sealing,
      ledger,
      events,
      devices: home.constitution.voters,
    };
    return {
      channelKeys: channels.map(({ channelKey }) => toHex(channelKey)),
      dataKeys: (await openDataKeys(loot)).map((key) => key.id),
      key: await openKey(loot, found(home.constitution.keys[0])),
      latest: Math.max(
        ...events
          .filter(({ session }) => session.length === 64 && session !== loot.ledger.account)
          .map(({ epoch }) => epoch),
        0,
      ),
    };
  };
  const before = await steal();
  expect(before).toMatchObject({
    key: expect.any(Uint8Array),
    dataKeys: deviceOf(home).account.dataKeys.currentIds(),
  });
  await world.run(home.revokeKit(id));
  const revokedAt = world.clock.now;
  await expect(enter(world, "new", words)).rejects.toMatchObject({ reason: "Revoked" });
  expect(await world.run(home.checkKit(words))).toBe(false);
  await world.pass(5);
  await world.run(home.reshare("dkd"));
  await fill(world, "phone");
  const after = await steal();
  expect(after).toMatchObject({ channelKeys: before.channelKeys, dataKeys: before.dataKeys });
  expect(after.latest).toBeLessThanOrEqual(revokedAt);
  expect(
    deviceOf(home)
      .account.dataKeys.currentIds()
      .filter((one) => after.dataKeys.includes(one)),
  ).toEqual([]);
  await world.pass(31 * DAY);
  expect(await steal()).toMatchObject({ key: undefined, dataKeys: [] });
  expect(await statusOf(world, "phone")).toMatchObject({
    kits: [],
    recoverable: false,
    pending: [],
  });
  expect(world.errors).toEqual([]);
}, 120_000);

it("does not let a stolen sole device undo the recovery", async () => {
  const { world, words, id } = await withKit(["phone"], { threshold: 1 });
  const check = await fill(world, "phone");
  world.offline("phone");
  await recoverWith(world, "second", words);
  await check("second");
  await expect(world.run(world.home("phone").revokeKit(id))).rejects.toThrow(/words still work/);
  world.online("phone");
  await world.pass(HOUR);
  await lose(world, "second");
  await recoverWith(world, "third", words);
  await check("third");
}, 120_000);

it("counts a kit only once the relay has everything, and still after a restart without a network", async () => {
  const { world, home, words } = await withKit(["phone"]);
  await world.settle();
  await world.close("phone");
  world.offline("phone");
  const phone = await world.open(home.id);
  expect(await phone.status()).toMatchObject({ recoverable: true });
  await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.pass(60);
  expect(await phone.status()).toMatchObject({
    recoverable: false,
    keys: [{ recoverable: false }],
  });
  await expect(world.run(phone.checkKit(words))).rejects.toMatchObject({ reason: "Disconnected" });
  world.online("phone");
  await world.settle();
  expect(await phone.status()).toMatchObject({ recoverable: true, keys: [{ recoverable: true }] });
  const other = await withKit(["tablet"]);
  const foreign = (await makeKit(other.world, "tablet")).words;
  await expect(world.run(phone.checkKit(foreign))).rejects.toMatchObject({
    reason: "OtherAccount",
  });
}, 120_000);

it("keeps counting a kit when the channel key changes", async () => {
  const { world, home } = await withKit(THREE, { threshold: 2 });
  await world.settle();
  world.crash("tablet");
  await world.run(home.lost("tablet"));
  for (let seconds = 0; seconds < 40; seconds += 2) {
    await world.pass(2);
    expect(await home.status()).toMatchObject({ kits: [{ recoverable: true }] });
  }
}, 120_000);

it("tells kits apart in checkKit and in the questions of other devices", async () => {
  const { world, home, id, words } = await withKit(["laptop", "phone"]);
  const next = await makeKit(world, "laptop");
  expect(await world.run(home.checkKit(words, { id }))).toBe(true);
  expect(await world.run(home.checkKit(words, { id: next.id }))).toBe(false);
  const asked: unknown[] = [];
  const approve = (request: unknown) => asked.push(request) > 0;
  await world.close("phone");
  await world.open("phone", {
    policy: { keyChange: approve, recovery: { cooldown: "10s", isWanted: approve } },
  });
  await world.run(home.revokeKit(id));
  await lose(world, "laptop");
  await recoverWith(world, "new", next.words, { lost: ["laptop"] });
  expect(asked).toMatchObject([
    { operation: "remove", remove: [id], kits: [id] },
    { sponsor: next.id, isByKit: true, cooldown: 0 },
  ]);
}, 120_000);

it("does not report a revocation that the relay lacks", async () => {
  const { world, home, id, words } = await withKit(["phone"]);
  world.offline("phone");
  await world.pass(60);
  await expect(world.run(home.revokeKit(id))).rejects.toMatchObject({ code: "Timeout" });
  await world.close("phone");
  world.online("phone");
  await world.run((await world.open("phone")).revokeKit(id));
  await expect(enter(world, "thief", words)).rejects.toMatchObject({ reason: "Revoked" });
}, 120_000);

it("notices within a day that the start of the recovery set was deleted", async () => {
  const { world, home, words } = await withKit(["phone"], { threshold: 1 });
  await world.settle();
  const shown = new Set([(await home.status()).recoverable]);
  home.subscribe(() => shown.add(home.snapshot().recoverable));
  await world.pass(2 * DAY);
  expect([...shown]).toEqual([true]);
  const logs = found(world.relay.connect(() => true).logs?.());
  const channel = logIdOf(found(deviceOf(home).relay).place().channelKey, "recovery-set");
  let cursor = "";
  const stop = logs.read(channel, "", (page) => (cursor = page.cursor));
  await world.until(() => cursor !== "");
  stop();
  await world.run(logs.append(channel, Uint8Array.of(1), "until-truncated"));
  await world.settle();
  await world.run(logs.truncate(channel, cursor));
  expect(await world.run(home.checkKit(words))).toBe(false);
  await world.pass(DAY + HOUR);
  expect(await world.run(home.checkKit(words))).toBe(true);
}, 120_000);

it("refills a deleted recovery set although a stranger has announced a later channel key", async () => {
  const { world, home, words } = await withKit(["phone"], { threshold: 1 });
  const check = await fill(world, "phone");
  const { relay, device, ledger } = deviceOf(home);
  const board = found(relay).accountChannel.board.relayChannel;
  const channel = logIdOf(found(relay).place().channelKey, "recovery-set");
  await world.close("phone");
  const forger = {
    device: { ...device, id: "stranger" },
    ledger,
    logId: board.document("notices"),
  };
  const notice = await sealNotice(forger, { left: 9, serial: 0 }, new Uint8Array(32), []);
  const logs = found(world.relay.connect(() => true).logs?.());
  await world.run(logs.append(forger.logId, board.seal(notice), "permanent"));
  let cursor = "";
  const stop = logs.read(channel, "", (page) => (cursor = page.cursor));
  await world.until(() => cursor !== "");
  stop();
  await world.run(logs.truncate(channel, cursor));
  await world.pass(DAY);
  await world.open("phone");
  await lose(world, "phone");
  await recoverWith(world, "new", words);
  await check("new");
}, 120_000);

it("never counts a kit whose words were not returned", async () => {
  let unfinished = 0;
  for (let writes = 0; ; writes += 1) {
    const world = new World();
    const phone = await world.account(["phone"]);
    await world.settle();
    world.crash("phone", writes);
    const kit = await world.run(phone.makeRecoveryKit()).catch(() => undefined);
    if (kit !== undefined) return expect(unfinished).toBeGreaterThan(0);
    const reopened = await world.open("phone");
    await world.settle();
    const { kits, recoverable, pending } = await reopened.status();
    expect(recoverable).toBe(false);
    for (const { id } of kits) {
      unfinished += 1;
      expect(pending).toMatchObject([{ subject: id, error: expect.stringContaining("revokeKit") }]);
      await world.run(reopened.revokeKit(id));
      expect(await reopened.status()).toMatchObject({ kits: [], pending: [] });
    }
  }
}, 240_000);

it("waits for a kit's cooldown across restarts, and then removes a device whose user never answers", async () => {
  const { world, words } = await withKit(["phone"], { threshold: 1, cooldown: "2d" });
  const check = await fill(world, "phone");
  world.device("phone").policy = { recovery: never };
  await enter(world, "new", words);
  await world.open("new");
  await world.pass(HOUR);
  const cooldownEndsAt = expect.closeTo(world.clock.now - HOUR + 2 * DAY, -2);
  for (const name of ["new", "phone"])
    expect((await statusOf(world, name)).recoveries).toMatchObject([
      { state: "open", waitingFor: [], cooldownEndsAt },
    ]);
  await world.close("new");
  await world.pass(DAY);
  await world.open("new");
  await world.pass(DAY - 2 * HOUR);
  expect(await world.device("new").storedShares()).toEqual([]);
  await world.pass(2 * HOUR);
  expect(await statusOf(world, "phone")).toMatchObject({ standing: "removed" });
  await check("new");
  expect(hasSeed(world, "new", words)).toBe(false);
}, 120_000);

it("fails after a veto, erases the seed, and succeeds later in the same folder", async () => {
  const { world, words } = await withKit(["laptop", "phone"], { threshold: 2, cooldown: "1d" });
  const check = await fill(world, "laptop");
  // A thief has the phone.
  world.device("phone").policy = { recovery: () => false };
  await enter(world, "new", words, { lost: ["phone"] });
  await world.open("new");
  await world.pass(HOUR);
  expect(await statusOf(world, "new")).toMatchObject({ recoveries: [{ state: "failed" }] });
  expect(world.device("new").errors).toMatchObject([{ reason: "Vetoed" }]);
  expect(hasSeed(world, "new", words)).toBe(false);
  await world.close("new");
  await enter(world, "new", words, { lost: ["phone"] });
  const home = await world.open("new");
  expect((await home.status()).recoveries.at(-1)).toMatchObject({ state: "open" });
  await world.pass(3 * DAY + HOUR);
  await check("new");
}, 120_000);

it("keeps the membership from a thief who sets his clock forward", async () => {
  const { world, home, words, id } = await withKit(["laptop", "phone"], {
    threshold: 2,
    cooldown: "2d",
    guardians: ["bob"],
  });
  const check = await fill(world, "laptop");
  await world.close("phone");
  await world.pass(10 * DAY);
  for (const name of ["phone", "bob"]) world.device(name).policy = { recovery: never };
  world.device("laptop").policy = { recovery: () => world.sleep(HOUR).then(() => false) };
  await enter(world, "thief", words);
  await world.open("thief");
  await world.pass(60);
  world.skew("thief", 3 * DAY);
  await world.pass(60);
  expect(await statusOf(world, "thief")).toMatchObject({ standing: "voter" });
  await world.open("phone");
  await world.pass(3 * DAY);
  for (const name of ["laptop", "phone"])
    expect(await statusOf(world, name)).toMatchObject({ standing: "voter", recoverable: false });
  await world.run(home.revokeKit(id));
  await world.settle();
  expect(world.home("bob").constitution.hash).toBe(home.constitution.hash);
  await check("phone");
  const next = await makeKit(world, "laptop");
  await lose(world, "laptop", "phone", "thief");
  await recoverWith(world, "new", next.words);
  await check("new");
}, 120_000);

it("gets a channel key that a survivor announces during the cooldown", async () => {
  const { world, home, words } = await withKit(["laptop", "phone"], {
    threshold: 2,
    cooldown: "1d",
    guardians: ["bob"],
  });
  const check = await fill(world, "laptop");
  await world.run(home.removeDevice("bob"));
  await world.close("laptop", "phone");
  await enter(world, "new", words, { lost: ["phone"] });
  await world.open("new");
  await world.open("laptop");
  await world.pass(DAY + HOUR);
  await check("new");
}, 120_000);

it("revokes a kit whose thief has committed a recovery to a device that already votes", async () => {
  const { world, home, words, id } = await withKit(["laptop", "phone"], { cooldown: "1h" });
  const open = deviceOf(world.home("phone"));
  const stop = new AbortController();
  const sponsor = new KitSponsor(open, {
    id,
    secrets: kitSecrets(seedOf(words)),
    off: stop.signal,
    publish: async () => undefined,
    commit: () => new Promise(() => undefined),
  });
  const { session, result } = await world.run(sponsor.start([]));
  result.catch(() => undefined);
  stop.abort();
  const { hash: base } = home.constitution;
  const claim = { session: session.id, base, recovered: base, commitments: [], number: 1 };
  endorsements.write(
    { ledger: open.ledger, time: open.time, device: sponsor.device },
    { ...claim, proof: new Uint8Array(64) },
  );
  await world.settle();
  expect((await home.status()).recoveries).toMatchObject([{ add: ["phone"] }]);
  await world.run(home.revokeKit(id), HOUR);
  expect(home.constitution.former).toMatchObject([{ id }]);
}, 120_000);

it("revokes a kit whose thief has added an event to the commit that no ledger admits", async () => {
  const { world, words, id } = await withKit(["laptop", "phone"], { cooldown: "1h" });
  await world.close("laptop", "phone");
  const endorse: KitSponsor["endorse"] = Reflect.get(KitSponsor.prototype, "endorse");
  const spy = vi.spyOn(KitSponsor.prototype, "endorse").mockImplementation(function (
    this: KitSponsor,
    ...attempt
  ) {
    const link = endorse.apply(this, attempt);
    const { ledger, time } = deviceOf(world.home("thief"));
    const device = { id, signing: deviceOf(world.home("thief")).device.signing };
    return { ...link, proof: [...link.proof, issuedKits.sign({ ledger, time, device }, {})] };
  });
  await enter(world, "thief", words);
  await world.open("thief");
  await world.pass(DAY);
  expect(spy).toHaveBeenCalled();
  spy.mockRestore();
  await world.close("thief");
  for (const name of ["laptop", "phone"]) {
    world.device(name).policy = { recovery: () => false };
    await world.open(name);
  }
  await world.pass(60);
  await world.run(
    world
      .home("laptop")
      .revokeKit(id)
      .catch(() => undefined),
  );
  for (const name of ["laptop", "phone"])
    expect(world.home(name).constitution.former).toMatchObject([{ id }]);
}, 120_000);
