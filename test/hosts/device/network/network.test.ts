/** Which of several lines two devices use. */
import { afterEach, expect, it, vi } from "vitest";
import { DeviceNetwork } from "../../../../hosts/device/network/network.ts";
import type { DeviceNetworkOptions, Way } from "../../../../hosts/device/network/network.ts";
import {
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  publicSide,
  systemEntropy,
} from "../../../../runtime/index.ts";
import type { Channel } from "../../../../runtime/index.ts";
import { Inbox } from "../../../../runtime/ledger/sync/inbox.ts";
import { write } from "../../../runtime/forge.ts";
import { sessionOf } from "../../../runtime/scripts.ts";
import { stageOf } from "../../../runtime/stage.ts";
import { until } from "./wire.ts";
import { idleClock } from "../../../idle-clock.ts";

const time = idleClock(100);
const [alice, bob] = ["alice", "bob"].map((id) => deviceOf(id, drawDeviceSecrets(systemEntropy)));
const networks: DeviceNetwork[] = [];
afterEach(() => networks.splice(0).forEach((network) => network.close()));

function networkOf(device = alice, more: Partial<DeviceNetworkOptions> = {}): DeviceNetwork {
  if (alice === undefined || bob === undefined || device === undefined)
    throw new Error("no device");
  const ledger = new MemoryLedger(accountRoster([alice, bob].map(publicSide)));
  const network = new DeviceNetwork({ device, ledger, time, ...more });
  networks.push(network);
  return network;
}

it("a device that comes back is heard at once, though nobody knows that it was gone", async () => {
  const here = networkOf(alice);
  const heard: string[] = [];
  for (const life of ["first", "second"]) {
    const there = networkOf(bob);
    there.connect("alice").onMessage((message) => heard.push(`${life} ${message.join()}`));
    const [near, far] = inProcessChannel();
    here.add(near, "relayed");
    there.add(far, "relayed");
    await vi.waitFor(() => {
      here.connect("bob").send(Uint8Array.of(1));
      expect(heard).toContain(`${life} 1`);
    }, 20_000);
  }
});

it("a message that is too long is refused where it is sent", () => {
  const channel = networkOf(alice).connect("bob");
  expect(() => channel.send(new Uint8Array(500_000))).not.toThrow();
  expect(() => channel.send(new Uint8Array(500_001))).toThrow(/has 500001 bytes/);
});

it("a device that could not be reached directly is tried again", async () => {
  const called: string[] = [];
  const dial = async (address: string) => {
    called.push(address);
    if (called.length === 1) throw new Error("nobody is there yet");
    const [near, far] = inProcessChannel();
    there.add(far, "direct");
    return near;
  };
  const [here, there] = [networkOf(alice, { dial }), networkOf(bob, { address: "bob's" })];
  const [near, far] = inProcessChannel();
  here.add(near, "relayed");
  there.add(far, "relayed");
  await vi.waitFor(() => expect(here.wayTo("bob")).toBe("direct"), 20_000);
  expect(called).toEqual(["bob's", "bob's"]);
});

/** Alice and bob on a virtual clock. */
function pair() {
  const { device, ledger, roster, clock, settle } = stageOf(2, "own");
  const of = (id: string) => networkOf(device(id), { ledger: ledger(id), time: clock });
  const [here, there] = [of("alice"), of("bob")];
  const link = (way: Way, theirs = way) => {
    const line = { isCut: false, isClosed: false, lingers: false, sent: 0 };
    const cuttable = (end: Channel): Channel => ({
      ...end,
      send: (message) => {
        line.sent += 1;
        if (!line.isCut) end.send(message);
      },
      close: () => (line.lingers ? (line.isCut = true) : end.close()),
    });
    const [near, far] = inProcessChannel();
    near.onClose(() => (line.isClosed = true));
    here.add(cuttable(near), way);
    there.add(cuttable(far), theirs);
    return Object.assign(line, { close: () => near.close() });
  };
  const pass = async (epochs: number): Promise<void> => {
    for (let left = epochs; left > 0; left -= 1) {
      clock.advance(1);
      await settle();
    }
  };
  const session = sessionOf(roster, { leader: "alice", crowd: ["bob"] });
  const tell = () => write(ledger("alice"), device("alice"), session, "Ask", { name: "Said" }, 1);
  const goBy = (way: Way) => until(() => here.wayTo("bob") === way && there.wayTo("alice") === way);
  return { here, there, link, pass, tell, goBy, bobs: ledger("bob") };
}

it("where a direct line is half-open, events go by the relay within eight epochs", async () => {
  const { here, link, pass, tell, goBy, bobs } = pair();
  link("relayed");
  await goBy("relayed");
  const direct = link("direct");
  await goBy("direct");
  await pass(30);
  expect(here.wayTo("bob")).toBe("direct");
  direct.isCut = true;
  tell();
  await pass(8);
  expect([here.wayTo("bob"), bobs.size]).toEqual(["relayed", 1]);
});

/** Both lines, idle for long enough that the direct one is not trusted. */
async function idlePair() {
  const devices = pair();
  const relayed = devices.link("relayed");
  await devices.goBy("relayed");
  const direct = devices.link("direct");
  await devices.goBy("direct");
  await devices.pass(40);
  return { ...devices, relayed, direct };
}

it("idle lines carry nothing, and an event that is lost afterwards is still found", async () => {
  const { relayed, direct, pass, tell, bobs } = await idlePair();
  const sent = relayed.sent + direct.sent;
  await pass(100);
  expect(relayed.sent + direct.sent).toBe(sent);
  direct.isCut = true;
  tell();
  await pass(1);
  direct.isCut = false;
  await pass(10);
  expect([bobs.size, direct.isClosed]).toEqual([1, false]);
});

it.each([true, false])(
  "a message arrives once after a direct line was idle (cut: %s)",
  async (isCut) => {
    const { here, there, direct, pass } = await idlePair();
    const heard: string[] = [];
    there.connect("alice").onMessage((message) => heard.push(message.join()));
    direct.isCut = isCut;
    for (const byte of [1, 2]) here.connect("bob").send(Uint8Array.of(byte));
    await pass(5);
    expect([heard, direct.isClosed]).toEqual([["1", "2"], isCut]);
  },
);

it.each(["neither", "direct", "relayed"] as const)(
  "messages sent on idle lines just before closing arrive once (cut: %s)",
  async (cut) => {
    const { here, there, pass, ...lines } = await idlePair();
    const heard: string[] = [];
    there.connect("alice").onMessage((message) => heard.push(message.join()));
    if (cut !== "neither") lines[cut].isCut = true;
    // A socket delivers what was sent before it closed, and an in-process channel does not.
    lines.direct.lingers = lines.relayed.lingers = true;
    for (const byte of [1, 1, 2]) here.connect("bob").send(Uint8Array.of(byte));
    here.close();
    await pass(1);
    expect(heard).toEqual(["1", "1", "2"]);
  },
);

it("an idle direct line does not keep a peer online that the relay has lost", async () => {
  const { here, relayed, direct, pass } = await idlePair();
  direct.isCut = true;
  relayed.close();
  await pass(3);
  expect(here.connected).toEqual([]);
});

it("a direct line that takes a minute for a message stays open", async () => {
  const { here, there, pass, goBy } = pair();
  const [near, far] = inProcessChannel();
  const queue: Uint8Array[] = [];
  let isSlow = false;
  here.add(
    { ...near, send: (bytes) => (isSlow ? void queue.push(bytes) : near.send(bytes)) },
    "direct",
  );
  there.add(far, "direct");
  await goBy("direct");
  await pass(1);
  const lengths: number[] = [];
  there.connect("alice").onMessage(({ length }) => lengths.push(length));
  isSlow = true;
  here.connect("bob").send(new Uint8Array(500_000));
  for (let [second, carried] = [1, 0]; second <= 70; second += 1) {
    for (
      let next = queue[0];
      next !== undefined && carried + next.length <= second * 8000;
      next = queue[0]
    ) {
      carried += next.length;
      near.send(next);
      queue.shift();
    }
    await pass(1);
  }
  expect([lengths, here.wayTo("bob")]).toEqual([[500_000], "direct"]);
});

it("two devices that take different lines for the best hear each other", async () => {
  const { link, tell, goBy, bobs } = pair();
  link("direct", "relayed");
  link("relayed", "direct");
  await goBy("direct");
  tell();
  await until(() => bobs.size === 1);
});

it("a device keeps four lines of a way to another, however many that one opens", async () => {
  const { link, tell, bobs } = pair();
  const lines = Array.from({ length: 6 }, () => link("direct"));
  await expect.poll(() => lines.filter(({ isClosed }) => !isClosed).length).toBeLessThanOrEqual(4);
  tell();
  await until(() => bobs.size === 1);
});

it("of messages that nobody reads, four megabytes are kept", () => {
  const inbox = new Inbox();
  for (let sent = 0; sent < 20; sent += 1) inbox.receive(new Uint8Array(512 * 1024));
  let kept = 0;
  inbox.onMessage(() => (kept += 1));
  expect(kept).toBe(8);
});
