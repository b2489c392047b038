/** What an idle device sends, and how soon it notices a peer that is gone. */
import { expect, it } from "vitest";
import { contact } from "../../../../hosts/device/index.ts";
import type { TopicListener } from "../../../../hosts/wire/relay-client.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { inProcessChannel } from "../../../../runtime/index.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { found } from "../../../runtime/stage.ts";
import { World } from "../world/world.ts";
import { LinkedHomes } from "./links.ts";

const SILENT = { up: 0, down: 0 };
const question = protocolOf({
  asker: scriptOf("asker", say("Ask", "well?"), hear("Answer", "asked")),
  asked: scriptOf("asked", hear("Ask", "asker"), say("Answer", "yes")),
});

/** @param changes to the phone's listeners */
async function pair(changes: Partial<TopicListener> = {}) {
  const homes = await LinkedHomes.start();
  homes.alter = (id, listener) => (id === "phone" ? { ...listener, ...changes } : listener);
  const laptop = await homes.add("laptop");
  const phone = await homes.add("phone", laptop.home);
  await homes.pass(40);
  homes.changes.length = 0;
  const peers = (): number => [laptop, phone].flatMap(({ home }) => home.network.connected).length;
  return { homes, laptop, phone, peers };
}

it("an idle device has one exchange in 25 s, whatever its peers, contacts and sessions", async () => {
  const { homes, laptop, phone } = await pair();
  const tablet = await homes.add("tablet", laptop.home);
  const guardian = await homes.add("guardian", laptop.home, "guardian");
  const shop = await homes.add("shop");
  for (const asked of ["phone", contact(await shop.home.card())]) {
    const options = {
      participants: { asker: "laptop", asked },
      params: {},
      pace: 3600,
    };
    laptop.home.start(question, options).result.catch(() => undefined);
  }
  await homes.pass(60);
  const links = [laptop, phone, tablet, guardian, shop].map(({ link }) => link);
  for (const { counts } of links) [counts.packets, counts.bytes] = [0, 0];
  homes.changes.length = 0;
  await homes.pass(500);
  const bytes = Math.max(...links.map(({ counts }) => counts.bytes));
  console.info(`idle: a device exchanges ${(bytes / 500) * 86_400} bytes a day`);
  expect(links.map(({ counts }) => counts.packets)).toEqual([40, 40, 40, 40, 40]);
  expect([laptop.home.network.connected.length, homes.changes, homes.errors]).toEqual([3, [], []]);
});

it("both ends notice a link that goes silent within 35 s, and meet again", async () => {
  const { homes, phone, peers } = await pair();
  const waits = [];
  for (const idle of [0, 5, 10, 15, 20]) {
    const { packets } = phone.link.counts;
    await homes.until(() => phone.link.counts.packets > packets);
    await homes.pass(idle);
    phone.link.rate = SILENT;
    waits.push(await homes.until(() => peers() === 0));
    phone.link.rate = { up: Infinity, down: Infinity };
    expect(await homes.until(() => peers() === 2)).toBeLessThan(15);
    await homes.pass(150);
  }
  console.info(`idle: a silent peer is noticed after ${waits.join(", ")} s`);
  expect(Math.max(...waits)).toBeLessThan(35);
});

it.each([7, 12, 19])(
  "a link that stalls for %i s loses no message, whenever it does",
  async (stall) => {
    const { homes, laptop, phone, peers } = await pair();
    const heard = { laptop: new Array<number>(), phone: new Array<number>() };
    const [down, up] = [laptop.home.network.connect("phone"), phone.home.network.connect("laptop")];
    down.onMessage((message) => heard.laptop.push(...message));
    up.onMessage((message) => heard.phone.push(...message));
    const seconds = Array.from({ length: stall }, (_, second) => second);
    for (const [idle, isBothWays] of [
      [24, false],
      [24, true],
      [15, false],
      [4, true],
    ] as const) {
      const { packets, connections } = phone.link.counts;
      await homes.until(() => phone.link.counts.packets > packets);
      await homes.pass(idle);
      phone.link.rate = SILENT;
      for (const second of seconds) {
        down.send(Uint8Array.of(second));
        if (isBothWays) up.send(Uint8Array.of(second));
        await homes.pass(1);
      }
      phone.link.rate = { up: Infinity, down: Infinity };
      await homes.pass(1);
      expect([heard.phone.splice(0), heard.laptop.splice(0)]).toEqual([
        seconds,
        isBothWays ? seconds : [],
      ]);
      expect([peers(), phone.link.counts.connections]).toEqual([2, connections]);
      await homes.pass(60);
    }
  },
);

it("a dead connection is replaced within 45 s, and within 30 s if it is in use", async () => {
  for (const [isInUse, limit] of [
    [false, 46],
    [true, 31],
  ] as const) {
    const { homes, phone } = await pair();
    const { packets, connections } = phone.link.counts;
    await homes.until(() => phone.link.counts.packets > packets);
    phone.link.rate = SILENT;
    if (isInUse) phone.home.network.connect("laptop").send(Uint8Array.of(1));
    // The second beyond the limit is the pause before the next attempt.
    expect(
      await homes.until(() => phone.link.counts.connections > connections),
    ).toBeLessThanOrEqual(limit);
    phone.link.rate = { up: Infinity, down: Infinity };
  }
});

it("a peer whose notice was lost is noticed within 25 s of the relay's report of a gap", async () => {
  const homes = await LinkedHomes.start();
  const junk = Uint8Array.of(1);
  const listeners: TopicListener[] = [];
  homes.alter = (id, listener) => {
    if (id === "laptop") listeners.push(listener);
    return { ...listener, notices: { busy: junk, closed: junk, silent: junk } };
  };
  const laptop = await homes.add("laptop");
  const phone = await homes.add("phone", laptop.home);
  await homes.add("tablet", laptop.home);
  await homes.pass(40);
  phone.link.rate = SILENT;
  for (const { onMessage } of listeners) onMessage(new Uint8Array());
  await homes.pass(25);
  expect(laptop.home.network.connected).toEqual(["tablet"]);
});

it("a peer whose connection closes for good is noticed within 30 s", async () => {
  const { homes, laptop, phone } = await pair();
  phone.link.cut();
  phone.link.rate = SILENT;
  expect(await homes.until(() => laptop.home.network.connected.length === 0)).toBeLessThanOrEqual(
    30,
  );
});

it("a peer stays online while its connection is replaced", async () => {
  const { homes, phone } = await pair();
  phone.link.cut();
  phone.link.rate = SILENT;
  await homes.pass(15);
  phone.link.rate = { up: Infinity, down: Infinity };
  await homes.pass(100);
  expect([homes.changes, phone.link.counts.connections]).toEqual([[], 3]);
});

it("a peer that leaves no notices stays online until it is silent", async () => {
  const { homes, phone, peers } = await pair({ notices: undefined });
  await homes.pass(200);
  expect(homes.changes).toEqual([]);
  phone.link.rate = SILENT;
  expect(await homes.until(() => peers() === 0)).toBeLessThanOrEqual(35);
});

it("a peer whose notice was lost is noticed once it is needed", async () => {
  const junk = Uint8Array.of(1);
  const { homes, laptop, phone } = await pair({
    notices: { busy: junk, closed: junk, silent: junk },
  });
  phone.link.rate = SILENT;
  await homes.pass(100);
  expect(laptop.home.network.connected).toEqual(["phone"]);
  const participants = { asker: "laptop", asked: "phone" };
  laptop.home.start(question, { participants, params: {} }).result.catch(() => undefined);
  expect(await homes.until(() => laptop.home.network.connected.length === 0)).toBeLessThanOrEqual(
    35,
  );
});

it("devices meet and fall quiet after any series of outages", async () => {
  const { homes, laptop, phone } = await pair();
  const devices = [laptop, phone, await homes.add("tablet", laptop.home)];
  const random = seededEntropy("outages");
  for (let round = 0; round < 8; round += 1) {
    for (let fault = 0; fault < 4; fault += 1) {
      const [who = 0, how = 0, seconds = 0] = random(3);
      const { link } = found(devices[who % 3]);
      if (how & 4) link.cut();
      link.rate = { up: how & 1 ? 0 : Infinity, down: how & 2 ? 0 : Infinity };
      await homes.pass(seconds % 45);
    }
    for (const { link } of devices) link.rate = { up: Infinity, down: Infinity };
    await homes.pass(40);
    expect(devices.map(({ home }) => home.network.connected.length)).toEqual([2, 2, 2]);
    // The relay pings a connection that a device has abandoned for three minutes.
    await homes.pass(180);
    for (const { link } of devices) link.counts.packets = 0;
    await homes.pass(25);
    expect(devices.map(({ link }) => link.counts.packets)).toEqual([2, 2, 2]);
  }
});

it("a message sent just before closing takes the relay if the idle direct line is dead", async () => {
  const { homes, laptop, phone } = await pair();
  let isDead = false;
  const [near, far] = inProcessChannel();
  phone.home.network.add({ ...near, send: (bytes) => isDead || near.send(bytes) }, "direct");
  laptop.home.network.add(far, "direct");
  await homes.until(() => phone.home.network.wayTo("laptop") === "direct");
  await homes.pass(50);
  const heard: number[] = [];
  laptop.home.network.connect("phone").onMessage((message) => heard.push(...message));
  isDead = true;
  phone.home.network.connect("laptop").send(Uint8Array.of(7));
  await homes.run(phone.home.close());
  await homes.pass(1);
  expect(heard).toEqual([7]);
});

it("a call finds a peer that has been idle, at once", async () => {
  const { homes, laptop, phone } = await pair();
  await homes.pass(200);
  const start = homes.time.epoch();
  phone.home.handle(question, () => ({}));
  const participants = { asker: "laptop", asked: "phone" };
  const run = laptop.home.start(question, { participants, params: {} });
  expect([await homes.run(run.result), homes.time.epoch() - start]).toEqual([{ text: "yes" }, 0]);
});

it("an invitation keeps the connection that it shares, when the account moves to another relay", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const { code, joined, withdraw } = await world.run(laptop.invite());
  await world.run(laptop.moveRelay("ws://other.invalid"));
  await world.pass(60);
  await world.run(world.join("phone", code));
  expect(await world.run(joined)).toBe("phone");
  await world.run(withdraw());
  expect(world.relay.hasClients("relay.invalid")).toBe(false);
});
