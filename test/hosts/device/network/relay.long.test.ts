/** Devices that are seldom there together, over a relay that knows nothing of them. */
import { mkdtempSync } from "node:fs";
import net, { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it, vi } from "vitest";
import { readBatch } from "../../../../hosts/device/network/channel/event-batch.ts";
import { RelayChannel } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import { DeviceNetwork } from "../../../../hosts/device/network/network.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { connectRelay } from "./connect-relay.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  publicSide,
  replicate,
} from "../../../../runtime/index.ts";
import { clientOf, relayWith } from "../../relay/harness.ts";
import { atOnce } from "../../../../runtime/platform/files.ts";
import type { Device } from "../../../../runtime/index.ts";
import { idleClock } from "../../../idle-clock.ts";

const devices = Object.fromEntries(
  ["alice", "bob", "carol"].map((id) => {
    const random = seededEntropy("relay", id);
    return [id, deviceOf(id, drawDeviceSecrets(random), undefined, random)] as const;
  }),
);
const roster = accountRoster(Object.values(devices).map(publicSide));
/** A new agent advertises its format and offers a key. */
const WRITTEN = 2;
const channelKey = new Uint8Array(32).fill(5);
const time = idleClock(50);
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).toReversed()) await close();
});

async function startServer(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "relay-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  closers.push(relay.close);
  return relay.url;
}

function deviceNamed(id: string): Device {
  const device = devices[id];
  if (device === undefined) throw new Error("no such device");
  return device;
}

async function comes(
  id: string,
  url: string,
  ledger = new MemoryLedger(roster),
  afterWriting = atOnce,
) {
  const device = deviceNamed(id);
  const network = new DeviceNetwork({ device, ledger, time });
  const found = (channel: Parameters<DeviceNetwork["add"]>[0]): void =>
    network.add(channel, "relayed");
  const { leave, client, accountChannel } = await connectRelay(
    { url, channelKey, left: 0 },
    { device, ledger, time, found, keep: () => undefined, onError: console.error, afterWriting },
  );
  const close = async (): Promise<void> => {
    network.close();
    await leave();
  };
  closers.push(close);
  return { network, ledger, device, close, client, mailboxes: accountChannel.mailboxes };
}

/** How many events the account's mailbox holds. Unlike a device, this reader asks nobody to post. */
function posted(url: string): () => number {
  const channel = new RelayChannel(channelKey, seededEntropy("relay", "reader"));
  const hashes = new Set<string>();
  clientOf(url).read(channel.document("events"), "", ({ messages }) => {
    for (const message of messages)
      for (const event of readBatch(channel.open(message)) ?? []) hashes.add(eventHash(event));
  });
  return () => hashes.size;
}

it("devices that are there together find each other", async () => {
  const url = await startServer();
  const [alice, bob, carol] = [
    await comes("alice", url),
    await comes("bob", url),
    await comes("carol", url),
  ];
  await vi.waitFor(
    () => expect(alice.network.connected.toSorted()).toEqual(["bob", "carol"]),
    10_000,
  );
  await vi.waitFor(
    () => expect(carol.network.connected.toSorted()).toEqual(["alice", "bob"]),
    10_000,
  );
  const heard: string[] = [];
  bob.network
    .connect("alice")
    .onMessage((message) => heard.push(new TextDecoder().decode(message)));
  alice.network.connect("bob").send(new TextEncoder().encode("hello"));
  await vi.waitFor(() => expect(heard).toEqual(["hello"]), 10_000);
});

it("a relay hears nothing of a device before that has written what it rests on", async () => {
  const url = await startServer();
  const held: (() => void)[] = [];
  const alice = await comes("alice", url, undefined, (send) => held.push(send));
  const bob = await comes("bob", url);
  await new DeviceAgent({ ...alice, time }).offerSealingKey();
  await expect
    .poll(() => [alice.mailboxes.isBehind(), bob.mailboxes.isBehind()])
    .toEqual([false, false]);
  alice.mailboxes.flush();
  // The relay answers each read after whatever came before it on that connection.
  for (const { mailboxes } of [alice, bob]) {
    mailboxes.check();
    await expect.poll(() => mailboxes.isBehind()).toBe(false);
  }
  expect([bob.network.connected, bob.ledger.shared().below("")]).toEqual([[], []]);
  const letOut = setInterval(() => held.splice(0).forEach((send) => send()), 10);
  await vi.waitFor(() => expect(bob.ledger.shared().below("")).toHaveLength(WRITTEN), 10_000);
  clearInterval(letOut);
});

it("what a device wrote reaches those that come when it has gone, and no other account", async () => {
  const url = await startServer();
  const alice = await comes("alice", url);
  await new DeviceAgent({ ...alice, time }).offerSealingKey();
  const written = alice.ledger.shared().below("");
  expect(written).toHaveLength(WRITTEN);
  await expect.poll(posted(url)).toBe(WRITTEN);
  await alice.close();
  const bob = await comes("bob", url);
  await vi.waitFor(() => expect(bob.ledger.shared().below("")).toEqual(written), 10_000);
  expect(bob.network.connected).toEqual([]);
});

it("a device posts what one has told it that knows no relay", async () => {
  const url = await startServer();
  const alice = await comes("alice", url);
  const bob = { device: deviceNamed("bob"), ledger: new MemoryLedger(roster), time };
  const [near, far] = inProcessChannel();
  replicate(alice.ledger, near, "bob");
  replicate(bob.ledger, far, "alice");
  await new DeviceAgent(bob).offerSealingKey();
  await expect.poll(posted(url)).toBe(WRITTEN);
  await alice.close();
  const carol = await comes("carol", url);
  await vi.waitFor(() => expect(carol.ledger.size).toBe(WRITTEN), 10_000);
});

it("a device posts what it had before it knew the relay", async () => {
  const url = await startServer();
  const ledger = new MemoryLedger(roster);
  await new DeviceAgent({ device: deviceNamed("alice"), ledger, time }).offerSealingKey();
  const alice = await comes("alice", url, ledger);
  await expect.poll(posted(url)).toBe(WRITTEN);
  await alice.close();
  const carol = await comes("carol", url);
  await vi.waitFor(() => expect(carol.ledger.size).toBe(WRITTEN), 10_000);
});

/** Counts the connections that this process makes from now on. */
function watchSockets() {
  const connect = vi.spyOn(net, "connect");
  closers.push(() => connect.mockRestore());
  const { results } = connect.mock;
  return {
    opened: () => results.length,
    closed: () => results.filter((each) => each.type === "return" && each.value.closed).length,
  };
}

it("a relay that turns a device away, or is left before it answers, ends no process", async () => {
  const url = await startServer();
  const sockets = watchSockets();
  // An unhandled error of a socket fails the run.
  const alice = await comes("alice", url.slice(0, -1));
  await expect.poll(sockets.closed).toBeGreaterThan(0);
  await alice.close();
  const before = sockets.opened();
  await (await comes("bob", url)).close();
  expect(sockets.opened()).toBeGreaterThan(before);
  await expect.poll(() => sockets.opened() - sockets.closed()).toBe(0);
  expect(alice.network.connected).toEqual([]);
});

/** Breaks each connection during its handshake. */
async function startHangingUp() {
  let calls = 0;
  const server = createServer((socket) => {
    calls += 1;
    socket.once("data", () => socket.resetAndDestroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  closers.push(() => new Promise((resolve) => server.close(resolve)));
  const address = server.address();
  const at = typeof address === "object" ? address?.port : undefined;
  return { url: `ws://127.0.0.1:${at}/`, calls: () => calls };
}

it("a relay that hangs up, or is gone, ends no device: it tries again", async () => {
  const broken = await startHangingUp();
  const gone = await relayWith();
  await gone.close();
  await comes("bob", gone.url);
  await comes("carol", broken.url);
  await expect.poll(broken.calls).toBeGreaterThan(1);
});

it("a device that is closed while its relay is gone does not look for it any more", async () => {
  // `vi.waitFor` advances these timers.
  vi.useFakeTimers({ toFake: ["Date", "performance", "setTimeout", "clearTimeout"] });
  closers.push(() => vi.useRealTimers());
  const folder = mkdtempSync(join(tmpdir(), "relay-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  const alice = await comes("alice", relay.url);
  await vi.waitFor(() => expect(alice.client.isConnected()).toBe(true), 20_000);
  const sockets = watchSockets();
  await relay.close();
  await vi.waitFor(() => expect(sockets.closed()).toBeGreaterThan(0), 20_000);
  await alice.close();
  const attempts = sockets.opened();
  await vi.advanceTimersByTimeAsync(120_000);
  expect(sockets.opened()).toBe(attempts);
});

it("a relay whose port is taken says so", async () => {
  const { host, hostname, port } = new URL(await startServer());
  const folder = mkdtempSync(join(tmpdir(), "relay-"));
  await expect(startRelay({ host: hostname, port: Number(port), folder })).rejects.toMatchObject({
    code: "InvalidInput",
    what: expect.stringContaining(host),
  });
});

it("what a device writes just before it is closed is at the relay", async () => {
  const url = await startServer();
  const [alice, bob] = [await comes("alice", url), await comes("bob", url)];
  await expect.poll(() => alice.network.connected).toEqual(["bob"]);
  await bob.close();
  await new DeviceAgent({ ...alice, time }).offerSealingKey();
  await alice.close();
  const carol = await comes("carol", url);
  await expect.poll(() => carol.ledger.size).toBe(WRITTEN);
});
