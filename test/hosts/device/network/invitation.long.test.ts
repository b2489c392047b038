/** A new device comes by a code, and others have the code too. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join as pathOf } from "node:path";
import { Repo } from "@automerge/automerge-repo";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { documentId } from "../../../../hosts/device/transport/automerge/automerge-client.ts";
import {
  Home,
  KeyStore,
  createAccount,
  joinAccount,
  keptDevice,
  recoverAccount,
} from "../../../../hosts/device/index.ts";
import type { Policy } from "../../../../hosts/device/index.ts";
import { join } from "../../../../hosts/device/network/invitation.ts";
import { invitationCode } from "../../../../hosts/device/network/invitation-code.ts";
import { meetAtRelay } from "../../../../hosts/device/network/invitation-meeting.ts";
import type { RelayPlace } from "../../../../hosts/device/transport/place.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { RelayChannel } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { accepted } from "../../../../dsl/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { toHex, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import { decode, encode } from "../../../../runtime/value/cbor.ts";
import { keyFingerprint } from "../../../../runtime/index.ts";
import { bytes, fits, integer, record, text } from "../../../../runtime/schema.ts";
import type { Channel } from "../../../../runtime/ledger/sync/channel.ts";
import { documentOf } from "../../../../runtime/ledger/sync/document.ts";
import { idleClock } from "../../../idle-clock.ts";
import { World } from "../world/world.ts";
import { wordsOf } from "../../../../hosts/device/kits/paper/words.ts";

const time = idleClock(100);
const random = seededEntropy("invitation");
const root = mkdtempSync(pathOf(tmpdir(), "invitation-"));
const errors: unknown[] = [];
const onError = (error: unknown): void => void errors.push(error);
const closers: (() => unknown)[] = [];
let laptop: Home;

beforeAll(async () => {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
  closers.push(relay.close);
  await createAccount({ folder: `${root}/laptop` }, "laptop", relay.url);
  laptop = await open("laptop");
});
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

async function open(id: string, change: Policy["change"] = () => true): Promise<Home> {
  const home = await Home.open({
    folder: `${root}/${id}`,
    time,
    policy: { change, derive: () => accepted, reshare: () => accepted },
    onError,
  });
  closers.push(() => home.close());
  return home;
}

const place = record({ url: text(), roomKey: bytes(32) });

/** Where a code has two devices meet. */
function placeOf(code: string): RelayPlace {
  const read = decode(new Uint8Array(Buffer.from(code, "base64url")), {
    maxBytes: 1024,
    maxDepth: 1,
  });
  if (fits(place, read)) return { url: read.url, channelKey: read.roomKey };
  throw new Error("the test does not know this code");
}

/** The secret of the account's relay channel, as a device has it. */
function secretIn(id: string): Uint8Array {
  const kept = storeOf(id).load("account");
  const accountPlace = record({ url: text(), roomKey: bytes(32), left: integer() });
  if (fits(record({ version: integer(), id: text(), roster: bytes(), place: accountPlace }), kept))
    return kept.place.roomKey;
  throw new Error("the test does not know what a device keeps");
}

function storeOf(id: string): KeyStore {
  return new KeyStore({ folder: `${root}/${id}/keys`, random });
}

it("whoever sees the code and records all that is said does not learn the account's secret", async () => {
  const { code, joined, withdraw } = await laptop.invite();
  const { url, channelKey } = placeOf(code);
  const relayChannel = new RelayChannel(channelKey, random);
  const repo = new Repo({ network: [new WebSocketClientAdapter(url, 1000)] });
  onTestFinished(() => repo.shutdown());
  const heard: string[] = [];
  const empty = documentOf([{ bytes: utf8ToBytes("aura/meeting/v1") }]);
  repo
    .import<unknown>(empty, { docId: documentId(relayChannel.document("meeting")) })
    .on("ephemeral-message", ({ message }) => {
      const opened = message instanceof Uint8Array ? relayChannel.open(message) : undefined;
      if (opened !== undefined) heard.push(toHex(opened));
    });
  await vi.waitFor(() => expect(heard).not.toEqual([]), 10_000);
  // The relay cannot address Automerge clients, so the listener gets every message to and from this one.
  const relayAdapter = () => new WebSocketClientAdapter(url, 1000);
  await joinAccount({ folder: `${root}/phone`, relayAdapter }, "phone", code, time);
  expect(await joined).toBe("phone");
  await withdraw();
  expect(heard.length).toBeGreaterThan(3);
  expect(heard.join(" ")).not.toContain(toHex(secretIn("phone")));
});

it("whoever finds the code does not get in: the holder compares the new device's fingerprint", async () => {
  const other = await laptop.invite();
  await other.withdraw();
  await createAccount({ folder: `${root}/alone` }, "alone", placeOf(other.code).url);
  let shown = "";
  const alone = await open("alone", ({ added }) =>
    added.every((one) => keyFingerprint(one) === shown),
  );
  const { code } = await alone.invite();
  await expect(joinAccount({ folder: `${root}/finder` }, "second", code, time)).rejects.toThrow(
    /refused second/,
  );
  expect(String(errors.splice(0))).toMatch(/refused second/);
  const onFingerprint = (digits: string): void => void (shown = digits);
  await joinAccount({ folder: `${root}/second`, onFingerprint }, "second", code, time);
  expect(alone.constitution.members.map(keyFingerprint)).toContain(shown);
  await alone.close();
});

it("a device that went off before it knew that it was taken in comes again, and has its vote", async () => {
  await open("phone");
  const lost = await laptop.invite();
  await join(lost.code, keptDevice(storeOf("tablet"), "tablet"), time);
  await lost.withdraw();
  const { code, joined, withdraw } = await laptop.invite();
  await joinAccount({ folder: `${root}/tablet` }, "tablet", code, time);
  expect(await joined).toBe("tablet");
  // That has used the code up.
  await expect(join(code, keptDevice(storeOf("eve"), "eve"), time)).rejects.toThrow(
    /another device has already used/,
  );
  errors.splice(0);
  await withdraw();
  await open("tablet");
  expect(laptop.constitution).toMatchObject({ height: 2, quorum: 3 });
  // So it takes the tablet's vote, too.
  await laptop.account.change({ remove: ["phone"] });
});

it("the second device with a code is refused, and both holders hear of it", async () => {
  const { code, joined, withdraw } = await laptop.invite();
  await join(code, keptDevice(storeOf("watch"), "watch"), time);
  expect(await joined).toBe("watch");
  const refusal = /another device has already used this invitation/;
  await expect(join(code, keptDevice(storeOf("eve"), "eve"), time)).rejects.toThrow(refusal);
  await vi.waitFor(() => expect(String(errors.splice(0))).toMatch(refusal), 20_000);
  await withdraw();
  expect(laptop.constitution.devices.map(({ id }) => id)).toEqual(["laptop", "tablet", "watch"]);
});

it("nobody comes back in the place of a device whose keys it does not have", async () => {
  const { code, withdraw } = await laptop.invite();
  const { signing, ...eve } = keptDevice(storeOf("eve"), "eve");
  const { publicKey } = laptop.account.agent.device.signing;
  const impostor = { ...eve, id: "laptop", signing: { ...signing, publicKey } };
  await expect(join(code, impostor, time)).rejects.toMatchObject({ code: "Aborted" });
  expect(String(errors.splice(0))).toMatch(/laptop sent an invalid signature for its keys/);
  await withdraw();
});

it("whoever answers in the place of the device that invites is found out", async () => {
  const real = await laptop.invite();
  await real.withdraw();
  // A code whose inviter is offline.
  const code = invitationCode({ ...placeOf(real.code), channelKey: random(32) });
  const key = await sealingKeyOf(random(32));
  const found = (channel: Channel): void => channel.send(encode({ height: 1, key }));
  closers.push(await meetAtRelay(placeOf(code), { time, random, found, onError }));
  const joining = join(code, keptDevice(storeOf("eve"), "eve"), time);
  await expect(joining).rejects.toThrow(/the inviter's key does not match the code/);
});

it("greets with a version that a device older than 0.5 refuses", async () => {
  const { code, withdraw } = await laptop.invite();
  const heard: unknown[] = [];
  const found = (channel: Channel): void =>
    void channel.onMessage((message) =>
      heard.push(decode(message, { maxBytes: 4096, maxDepth: 2 })),
    );
  const leave = await meetAtRelay(placeOf(code), { time, random, found, onError });
  await expect.poll(() => heard[0]).toMatchObject({ version: 2 });
  await leave();
  await withdraw();
});

it("what was lost on the way is said again", async () => {
  const { code, withdraw } = await laptop.invite();
  const heard: string[] = [];
  const found = (channel: Channel): void =>
    void channel.onMessage((message) => heard.push(toHex(message)));
  const leave = await meetAtRelay(placeOf(code), { time, random, found, onError });
  await vi.waitFor(() => expect(heard.length).toBeGreaterThan(1), 10_000);
  expect(new Set(heard).size).toBe(1);
  await leave();
  await withdraw();
});

it("a device with another token is told so, and so is one that it invites", async () => {
  const { url } = placeOf((await laptop.invite()).code);
  await createAccount({ folder: `${root}/desktop` }, "desktop", `${url}0`);
  const desktop = await open("desktop");
  const closed = /cannot connect to the relay at 127.0.0.1:\d+.*including the token/;
  await vi.waitFor(() => expect(String(errors.splice(0))).toMatch(closed), 10_000);
  const { code } = await desktop.invite();
  const joining = joinAccount({ folder: `${root}/watch` }, "watch", code, time);
  await expect(joining).rejects.toThrow(closed);
  await expect(joining).rejects.toMatchObject({ code: "InvalidState", reason: "WrongToken" });
  const words = wordsOf(random(32));
  await expect(
    recoverAccount({ folder: `${root}/watch` }, "watch", { relay: `${url}0`, words }, time),
  ).rejects.toMatchObject({ code: "InvalidState", reason: "WrongToken" });
});

it("who has no share of the key is told so before anybody joins to recover it", async () => {
  await expect(laptop.recover()).rejects.toThrow(/laptop is not a guardian/);
  const world = new World();
  await world.account(["phone"], ["bob"]);
  await expect(world.run(world.home("bob").recover())).rejects.toThrow(
    /the account has no key, and has not entrusted its data/,
  );
});
