/** Letters in a row of documents, without any network: two devices that have the same documents, one after the other. */
import * as Automerge from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import { expect, it } from "vitest";
import { automergeClient } from "../../../../../hosts/device/transport/automerge/automerge-client.ts";
import { Mailbox } from "../../../../../hosts/device/network/channel/mailbox.ts";
import { RelayChannel } from "../../../../../hosts/device/network/channel/relay-channel.ts";
import { seededEntropy } from "../../../../../runtime/crypto/entropy.ts";
import {
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  publicSide,
  virtualClock,
} from "../../../../../runtime/index.ts";
import { factEvent } from "../../../../../runtime/membership/propose.ts";
import { RelaySocket } from "../../../../../hosts/device/transport/automerge/relay-socket.ts";
import { found } from "../../../../runtime/stage.ts";

const random = seededEntropy("mailbox");
const alice = deviceOf("alice", drawDeviceSecrets(random), undefined, random);
const roster = accountRoster([publicSide(alice)]);
const time = virtualClock();
const relayChannel = new RelayChannel(random(32), random);

/** Mailboxes that share a Repo behave as if a relay connected them. */
const connected = (repo: Repo) => ({ ...automergeClient(repo), isConnected: () => true });

it("goes on in the next document where one is full, and in the dark whoever has another secret finds none", () => {
  const repo = new Repo();
  const ledger = new MemoryLedger(roster);
  const mailbox = new Mailbox({
    relay: connected(repo),
    relayChannel,
    ledger,
    device: "alice",
    time,
  });
  for (let serial = 0; serial < 300; serial += 1) {
    const offer = { serial, key: random(1216) };
    ledger.append(factEvent(ledger, alice, "OfferSealingKey", offer, serial).bytes);
    time.advance(1);
  }
  mailbox.close();
  expect(Object.keys(repo.handles)).toHaveLength(3);

  const later = new MemoryLedger(roster);
  new Mailbox({ relay: connected(repo), relayChannel, ledger: later, device: "bob", time }).close();
  expect(later.shared().below("")).toEqual(ledger.shared().below(""));

  const elsewhere = new MemoryLedger(roster);
  const other = new RelayChannel(random(32), random);
  new Mailbox({
    relay: connected(repo),
    relayChannel: other,
    ledger: elsewhere,
    device: "eve",
    time,
  }).close();
  expect(elsewhere.size).toBe(0);
});

it("whatever is done to a document, its letters are read, and more are left in it", () => {
  const repo = new Repo();
  const ledger = new MemoryLedger(roster);
  const mailbox = new Mailbox({
    relay: connected(repo),
    relayChannel,
    ledger,
    device: "alice",
    time,
  });
  const write = (serial: number): void => {
    const offer = { serial, key: random(1216) };
    ledger.append(factEvent(ledger, alice, "OfferSealingKey", offer, serial).bytes);
    time.advance(1);
  };
  write(0);
  const [letters] = Object.values(repo.handles);
  const spoil = (change: (doc: Record<string, unknown>) => void): void =>
    letters?.update((doc) =>
      Automerge.change(doc, (draft) => {
        const fields: Record<string, unknown> = Object(draft);
        change(fields);
      }),
    );
  spoil((doc) => {
    for (const key of Object.keys(doc)) delete doc[key];
  });
  write(1);
  spoil((doc) => {
    for (const key of Object.keys(doc)) doc[key] = random(40);
    doc["letters"] = { in: ["a", "list", new Date(0), "x".repeat(1_000_000)] };
  });
  write(2);
  mailbox.close();
  const later = new MemoryLedger(roster);
  new Mailbox({ relay: connected(repo), relayChannel, ledger: later, device: "bob", time }).close();
  expect(later.size).toBe(3);
  expect(later.quarantined()).toEqual([]);
});

function withOneEvent(): MemoryLedger {
  const ledger = new MemoryLedger(roster);
  ledger.append(
    factEvent(ledger, alice, "OfferSealingKey", { serial: 0, key: random(1216) }, 0).bytes,
  );
  return ledger;
}

it("a letter that comes while the disk is full is stored when there is space", () => {
  const common = { relay: connected(new Repo()), relayChannel, time };
  let isFull = true;
  const ledger = new MemoryLedger(roster, () => {
    if (isFull) throw new Error("ENOSPC");
  });
  const reader = new Mailbox({ ...common, ledger, device: "bob" });
  const writer = new Mailbox({ ...common, ledger: withOneEvent(), device: "alice" });
  time.advance(10);
  isFull = false;
  time.advance(1);
  for (const each of [reader, writer]) each.close();
  expect(ledger.size).toBe(1);
});

it("a device that starts without its relay does not post all that it has once more", () => {
  const absent = new RelaySocket("ws://nowhere.invalid", console.error);
  absent.disconnect();
  const repo = new Repo({ network: [absent] });
  const mailbox = new Mailbox({
    relay: automergeClient(repo),
    relayChannel,
    ledger: withOneEvent(),
    device: "alice",
    time,
  });
  time.advance(100);
  mailbox.close();
  expect(Object.keys(found(Object.values(repo.handles)[0]).doc())).toHaveLength(1);
});
