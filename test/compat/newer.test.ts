/** Data of a newer format is refused by name and left untouched. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { BurnFolder, Home, KeyStore, keptDevice } from "../../hosts/device/index.ts";
import { Mailbox } from "../../hosts/device/network/channel/mailbox.ts";
import { PeerDiscovery } from "../../hosts/device/network/channel/peer-discovery.ts";
import { RelayChannel } from "../../hosts/device/network/channel/relay-channel.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import { accepted } from "../../dsl/index.ts";
import { KeptShares, readOffer } from "../../protocols/index.ts";
import { readRecords } from "../../runtime/ledger/store/record-file.ts";
import { encode } from "../../runtime/value/cbor.ts";
import { signEvent } from "../../runtime/event/envelope.ts";
import type { EventBody } from "../../runtime/event/envelope.ts";
import { FORMAT, FORMAT_SESSION } from "../../runtime/format.ts";
import {
  checkReceipt,
  deviceOf,
  inProcessChannel,
  readEvidence,
  readRoster,
  replicate,
  systemEntropy,
  virtualClock,
} from "../../runtime/index.ts";
import { ENCRYPTED_VERSION } from "../../runtime/receipt/keys.ts";
import { readLedger } from "../../runtime/node.ts";
import { SimulatedDisk } from "../../runtime/simulator/world/disk.ts";
import { encodeRecord } from "../../runtime/ledger/store/record.ts";
import { secureChannel } from "../../runtime/ledger/sync/secure-channel.ts";
import { MemoryRelay } from "../hosts/device/world/relay.ts";
import { World } from "../hosts/device/world/world.ts";
import { bodyOf, emptyLedger, eventOf } from "../runtime/ledger/fixtures.ts";
import { openAlice } from "../runtime/ledger/store/fixtures.ts";
import { unpacked } from "./fixture.ts";
import { contentsOf } from "./tools/archive.ts";

const version = FORMAT + 1;
const future = { version, nested: [[[[[["deeper than any message of today"]]]]]] };
const message = encode(future);
const named = expect.stringContaining("newer version of aura-choreography");
const refusal = expect.objectContaining({ code: "Outdated", message: named });
const random = systemEntropy;

const storeOf = (home: string): KeyStore => new KeyStore({ folder: join(home, "keys"), random });
const logOf = (home: string): string => join(home, "ledger/events-1-0");
const logEvent = (home: string, bytes: Uint8Array): void =>
  appendFileSync(logOf(home), encodeRecord("event", bytes));

function logSigned(home: string, fields: Partial<EventBody>): void {
  const { account } = readLedger(join(home, "ledger")).ledger;
  const body = bodyOf({ account, session: account, author: "laptop", ...fields });
  logEvent(home, signEvent(body, keptDevice(storeOf(home), "laptop").signing.secretKey).bytes);
}

function rewrite(path: string, change: (bytes: Uint8Array) => Uint8Array): void {
  writeFileSync(path, change(new Uint8Array(readFileSync(path))));
}

const upgrades: Readonly<Record<string, (home: string) => void>> = {
  "ledger folder": (home) => writeFileSync(join(home, "ledger/format"), `${version}\r\n`),
  "ledger state": (home) =>
    writeFileSync(join(home, "ledger/state"), encodeRecord("state", message)),
  "record field": (home) =>
    appendFileSync(logOf(home), encodeRecord("closed", encode({ added: 1 }))),
  "record kind": (home) =>
    appendFileSync(logOf(home), encodeRecord("event", message).with(4, 9).fill(7, 9, 25)),
  "record framing": (home) =>
    rewrite(logOf(home), (bytes) =>
      Buffer.concat(
        readRecords(bytes).records.map(({ kind, payload }) =>
          encodeRecord(kind, payload).with(3, 0xa2),
        ),
      ),
    ),
  "event version": (home) => logEvent(home, message),
  "event field": (home) =>
    logEvent(home, encode({ ...bodyOf(), signature: new Uint8Array(64), added: 1 })),
  "account event": (home) => logSigned(home, { type: "LaterRule" }),
  advertisement: (home) =>
    logSigned(home, { session: FORMAT_SESSION, type: "SupportFormat", iteration: version }),
  "burn folder": (home) => writeFileSync(join(home, "burnt/format"), "2"),
  "vault key": (home) => writeFileSync(join(home, "keys/vault.key"), message),
  "sealed file": (home) =>
    rewrite(join(home, "keys/key-shares.sealed"), (bytes) => bytes.with(4, 2)),
  "account record": (home) => storeOf(home).save("account", future),
  "device record": (home) => storeOf(home).save("device", future),
};

function noRelay(): never {
  throw new Error("the device must not get as far as connecting");
}

describe("stored data", () => {
  it.each(Object.entries(upgrades))("a newer %s stops Home.open", async (_, upgrade) => {
    const folder = join(unpacked(1), "laptop");
    upgrade(folder);
    const before = contentsOf(folder);
    const yes = (): typeof accepted => accepted;
    const policy = { change: () => true, reshare: yes, derive: yes, sign: yes };
    const options = {
      folder,
      policy,
      time: virtualClock(),
      onError: console.error,
      relayAdapter: noRelay,
    };
    await expect(Home.open(options)).rejects.toEqual(refusal);
    expect(contentsOf(folder)).toEqual(before);
  });

  it("is refused in burn marks, key shares and the relay's folder", async () => {
    const root = unpacked(1);
    const [burnt, relay] = [join(root, "laptop/burnt"), join(root, "relay")];
    mkdirSync(burnt, { recursive: true });
    for (const folder of [burnt, relay]) writeFileSync(join(folder, "format"), "2");
    const store = storeOf(join(root, "laptop"));
    store.save("key-shares", message);
    const before = contentsOf(root);
    expect(() => new BurnFolder(burnt)).toThrow(refusal);
    await expect(new KeptShares(store.erasable).latest("dkd")).rejects.toEqual(refusal);
    await expect(startRelay({ host: "127.0.0.1", port: 0, folder: relay })).rejects.toEqual(
      refusal,
    );
    expect(contentsOf(root)).toEqual(before);
  });

  it("keeps a record that it does not admit when logs are merged", () => {
    const disk = new SimulatedDisk(() => 0);
    openAlice(disk).close();
    disk.append(
      "ledger/events-1-0",
      encodeRecord("event", eventOf({ author: "alice" }, "bob").bytes),
    );
    for (let opens = 0; opens < 20; opens += 1) {
      const { report, close } = openAlice(disk);
      close();
      expect(report.refused).toBe(1);
    }
  });
});

describe("messages", () => {
  it("are refused as receipts, rosters, offers, evidence and invitation codes", async () => {
    const receipt = JSON.stringify({ ...future, version: ENCRYPTED_VERSION + 1 });
    expect(() => checkReceipt(receipt)).toThrow(refusal);
    expect(() => readRoster(message)).toThrow(refusal);
    expect(() => readOffer(message)).toThrow(refusal);
    expect(readEvidence(encode({ version }))).toMatchObject({ ok: false, detail: named });
    await expect(
      new World().join("phone", Buffer.from(message).toString("base64url")),
    ).rejects.toEqual(refusal);
  });

  it("are quarantined as frames", async () => {
    const [ledger, [near, far]] = [emptyLedger(), inProcessChannel()];
    replicate(ledger, near, "bob");
    far.send(message);
    await expect
      .poll(() => ledger.quarantined())
      .toMatchObject([{ reason: "UnknownVersion", detail: named }]);
  });

  it("end a handshake", async () => {
    const [near, far] = inProcessChannel();
    const link = secureChannel(near, {
      device: deviceOf("alice", { signing: random(32) }),
      ledger: emptyLedger(),
    });
    far.send(message);
    await expect(link).rejects.toEqual(refusal);
  });

  it("are reported once by the mailbox and once by the meeting", () => {
    const [server, relayChannel] = [new MemoryRelay(), new RelayChannel(random(32), random)];
    const errors: unknown[] = [];
    const common = {
      relay: server.connect(() => true),
      relayChannel,
      time: virtualClock(),
      onError: (error: unknown) => errors.push(error),
    };
    const parts = [
      new Mailbox({ ...common, ledger: emptyLedger(), device: "alice" }),
      new PeerDiscovery({ ...common, random, found: noRelay }),
    ];
    const peer = server.connect(() => true);
    const topic = peer.topic(relayChannel.document("meeting"), {
      onMessage: () => undefined,
      onConnect: () => undefined,
    });
    for (const sealed of [relayChannel.seal(message), relayChannel.seal(message)]) {
      peer.log(relayChannel.document("letters 0")).append(sealed);
      topic.publish(sealed);
    }
    server.deliver();
    for (const part of parts) part.close();
    expect(errors).toEqual([refusal, refusal]);
  });
});
