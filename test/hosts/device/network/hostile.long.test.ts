/** Whatever strangers send: nothing ends a process, nothing gets in, and honest devices go on. */
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join as pathOf } from "node:path";
import { cbor } from "@automerge/automerge-repo";
import { afterEach, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { DeviceNetwork } from "../../../../hosts/device/network/network.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { listenForDevices } from "../../../../hosts/device/network/listen.ts";
import { dialDevice } from "../../../../hosts/device/network/web-socket.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  inProcessChannel,
  virtualClock,
  wallClock,
} from "../../../../runtime/index.ts";
import type { Device } from "../../../../runtime/index.ts";
import { deviceOf, drawDeviceSecrets, publicSide } from "../../../../runtime/index.ts";
import { RelaySocket } from "../../../../hosts/device/transport/automerge/relay-socket.ts";
import { concatBytes } from "../../../../runtime/crypto/hash.ts";
import { encodeFrame } from "../../../../runtime/ledger/sync/sync-frames.ts";
import { secureChannel } from "../../../../runtime/ledger/sync/secure-channel.ts";
import { forge } from "../../../runtime/forge.ts";
import { gather, hear, say, scriptOf, sessionOf } from "../../../runtime/scripts.ts";
import { found, stageOf } from "../../../runtime/stage.ts";
import { seedOfRun } from "../../../seed.ts";
import {
  CBOR_BOMBS,
  OTHER_DOCUMENT,
  about,
  changeOf,
  joined,
  syncOf,
  until,
  visit,
} from "./wire.ts";

const random = seededEntropy(seedOfRun(), "hostile");
const frames = Number(process.env["SOAK"] ?? 300);
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).toReversed()) await close();
});

/** Says all this, one after the other is heard, and joins anew whenever it is put out. */
async function pester(url: string, messages: Iterable<Uint8Array>): Promise<void> {
  let socket = await joined(url);
  for (const message of messages) {
    if (socket.readyState !== WebSocket.OPEN) socket = await joined(url);
    socket.send(message);
    socket.ping();
    await new Promise((resolve) => socket.once("pong", resolve).once("close", resolve));
    socket.removeAllListeners("close");
  }
  socket.terminate();
}

/** With one bit wrong. */
function flipped(bytes: Uint8Array): Uint8Array {
  const bit = Buffer.from(random(4)).readUInt32BE() % (8 * bytes.length);
  return bytes.with(bit >> 3, found(bytes[bit >> 3]) ^ (1 << (bit % 8)));
}

/** Bytes at random, and messages of the relay's own language with one part wrong. */
function* nonsense(count = frames): Iterable<Uint8Array> {
  const join = { type: "join", senderId: "mallory", supportedProtocolVersions: ["1"] };
  const sync = { type: "sync", ...about };
  const letter = syncOf({ changes: [changeOf("noise")] });
  const values = [null, 1, [], "", {}, { type: "peer" }, { ...join, peerMetadata: 5 }];
  for (let at = 0; at < count; at += 1) {
    const data = random(1 + (at % 90));
    const kinds = [...values, join, { ...sync, data }, { ...sync, documentId: data, data }, sync];
    const odd = { ...sync, type: ["ephemeral", "request", "doc-unavailable"][at % 3], data };
    if (at % 4 === 0) yield data;
    else if (at % 4 === 1) yield cbor.encode([...kinds, odd][(at >> 2) % 12]);
    else yield flipped(letter);
  }
}

const patience = 60_000 + 20 * frames;

it("a relay hears nonsense, and goes on", { timeout: patience }, async () => {
  const folder = mkdtempSync(pathOf(tmpdir(), "relay-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  closers.push(relay.close);
  const refused = new WebSocket(relay.url.slice(0, -1));
  const error = await new Promise<Error>((resolve) => refused.once("error", resolve));
  expect(error.message).toMatch(/401/);
  const alice = visit(relay.url);
  await pester(relay.url, nonsense());
  alice.leave("for bob");
  await visit(relay.url).hears("for bob");
});

it("a device hears nonsense from its relay, and goes on", { timeout: patience }, async () => {
  const folder = mkdtempSync(pathOf(tmpdir(), "relay-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  closers.push(relay.close);
  const socket = new RelaySocket(relay.url, console.error, virtualClock());
  const bob = visit(socket);
  await until(() => bob.repo.peers.length > 0);
  socket.receiveMessage(syncOf({}, { documentId: OTHER_DOCUMENT }));
  for (const message of [...CBOR_BOMBS, ...nonsense()]) {
    socket.receiveMessage(message);
    await new Promise((resolve) => setImmediate(resolve));
  }
  visit(relay.url).leave("for bob");
  await bob.hears("for bob");
  expect(bob.heard.filter((text) => text !== "noise")).toEqual(["aura/mailbox/v1", "for bob"]);
  expect(Object.keys(bob.repo.handles)).toEqual([about.documentId]);
});

const scripts = {
  leader: scriptOf("leader", say("Ask", "?"), gather("Votes", "crowd", "all"), say("Tally", "1")),
  crowd: scriptOf("crowd", hear("Ask", "leader"), say("Votes", "!"), hear("Tally", "leader")),
};

it(
  "a member forges and sends nonsense, and a session ends well",
  { timeout: patience },
  async () => {
    const { device, ledger, roster, clock: time } = stageOf(3, "own");
    const of = (id: string) => ({ device: device(id), ledger: ledger(id), time });
    const [alice, bob] = [new DeviceNetwork(of("alice")), new DeviceNetwork(of("bob"))];
    const here = { host: "127.0.0.1", port: 0 };
    const { address, close } = await listenForDevices(here, (each) => alice.add(each, "direct"));
    closers.push(close, () => [alice, bob].forEach((each) => each.close()));
    const { channel: carol } = await secureChannel(await dialDevice(address), of("carol"));
    const session = sessionOf(roster, { leader: "alice", crowd: ["bob"] });
    const run = (id: string) => new DeviceAgent(of(id)).run(session, scripts, undefined);
    const outcomes = Promise.all([run("alice"), run("bob")]);
    const authors = ["bob", "mallory"].map((author) => ({ author }));
    const forged = authors.map((as) =>
      forge(device("carol"), session, "Votes", { name: "Said" }, 1, as),
    );
    const events = encodeFrame({
      kind: "events",
      events: forged.map(({ bytes }) => bytes),
      sentTo: [],
    });
    let heard = (): void => undefined;
    alice.connect("carol").onMessage(() => heard());
    const send = async (kind: number, frame: Uint8Array): Promise<void> => {
      carol.send(concatBytes(Uint8Array.of(kind), frame));
      carol.send(Uint8Array.of(1));
      await new Promise<void>((resolve) => (heard = resolve));
    };
    for (const frame of [events, events, ...CBOR_BOMBS]) await send(0, frame);
    const reasons = ledger("alice")
      .quarantined()
      .map(({ reason }) => reason);
    expect(new Set(reasons)).toEqual(new Set(["BadSignature", "UnknownAuthor", "BadFrame"]));
    for (let at = 0; at < frames; at += 1)
      await (at % 4 === 0 ? send(0, flipped(events)) : send(at % 7, random(1 + (at % 90))));
    const admitted = ledger("alice")
      .shared()
      .below("")
      .map((hash) => ledger("alice").find(hash)?.author);
    expect(new Set(admitted)).toEqual(new Set(["alice"]));
    bob.add(await dialDevice(address), "direct");
    const result = { text: "1" };
    expect(await outcomes).toMatchObject([{ leader: { result } }, { crowd: { result } }]);
  },
);

/** Alice, who listens, and bob, who knows where. */
async function listeningTo(epochMs: number) {
  const make = (id: string) => deviceOf(id, drawDeviceSecrets(random));
  const [alice, bob] = [make("alice"), make("bob")];
  const roster = accountRoster([publicSide(alice), publicSide(bob)]);
  const time = wallClock({ epochMs });
  const refusals: unknown[] = [];
  const networkOf = (device: Device): DeviceNetwork => {
    const onRefusal = (error: unknown): void => void refusals.push(error);
    return new DeviceNetwork({ device, ledger: new MemoryLedger(roster), time, onRefusal });
  };
  const [at, to] = [networkOf(alice), networkOf(bob)];
  const listening = await listenForDevices({ host: "127.0.0.1", port: 0 }, (channel) =>
    at.add(channel, "direct"),
  );
  closers.push(
    listening.close,
    () => at.close(),
    () => to.close(),
  );
  const meet = async (): Promise<void> => {
    to.add(await dialDevice(listening.address), "direct");
    const both = () => expect([at.connected, to.connected]).toEqual([["bob"], ["alice"]]);
    await vi.waitFor(both, 20_000);
  };
  return { address: listening.address, refusals, meet };
}

it("a device hears nonsense, and the others are with it", { timeout: patience }, async () => {
  const { address, refusals, meet } = await listeningTo(1000);
  // A stranger is put out after its first frame: the others come while the connection closes.
  for (let sent = 0; sent < frames; sent += 20) {
    const socket = new WebSocket(address);
    await once(socket, "open");
    for (const message of nonsense(20)) socket.send(message);
    await once(socket, "close");
  }
  await meet();
  expect(refusals.length).toBeGreaterThan(0);
});

it("strangers who take all places and say nothing are put out, and make space for the others", async () => {
  const { address, meet } = await listeningTo(300);
  const silent = Array.from({ length: 300 }, () => new WebSocket(address));
  for (const each of silent) each.on("error", () => undefined);
  closers.push(() => silent.forEach((each) => each.terminate()));
  await vi.waitFor(() => {
    const isOut = ({ readyState }: WebSocket): boolean => readyState === WebSocket.CLOSED;
    expect(silent.every(isOut)).toBe(true);
  }, 30_000);
  await meet();
});

it("a device connects once, however often another one says where it is", async () => {
  const make = (id: string) => deviceOf(id, drawDeviceSecrets(random));
  const [alice, bob] = [make("alice"), make("bob")];
  const roster = accountRoster([publicSide(alice), publicSide(bob)]);
  const time = wallClock({ epochMs: 1000 });
  const dialled: string[] = [];
  const dial = (address: string): Promise<never> => {
    dialled.push(address);
    return new Promise(() => undefined);
  };
  const at = new DeviceNetwork({ device: alice, ledger: new MemoryLedger(roster), time, dial });
  closers.push(() => at.close());
  const ledger = new MemoryLedger(roster);
  let heard = 0;
  at.connect("bob").onMessage(() => (heard += 1));
  for (const address of ["ws://one", "ws://two", "ws://three"]) {
    const to = new DeviceNetwork({ device: bob, ledger, time, address });
    closers.push(() => to.close());
    const [near, far] = inProcessChannel();
    at.add(near, "relayed");
    to.add(far, "relayed");
    await vi.waitFor(() => expect(to.connected).toEqual(["alice"]), 20_000);
    // This message follows the address on the same connection.
    const before = heard;
    to.connect("alice").send(Uint8Array.of(1));
    await until(() => heard > before);
  }
  expect(dialled).toEqual(["ws://one"]);
});

it("a connection is over as soon as a device closes it, though the other end does not answer", async () => {
  let [isClosed, heard] = [false, 0];
  const { address, close } = await listenForDevices({ host: "127.0.0.1", port: 0 }, (channel) => {
    channel.onClose(() => (isClosed = true));
    channel.onMessage(() => {
      heard += 1;
      channel.close();
    });
  });
  const socket = new WebSocket(address);
  closers.push(close, () => socket.terminate());
  await once(socket, "open");
  socket.pause();
  for (const message of nonsense(5)) socket.send(message);
  await until(() => heard > 0);
  expect([isClosed, heard]).toEqual([true, 1]);
});
