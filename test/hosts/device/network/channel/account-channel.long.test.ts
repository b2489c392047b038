/** A device leaves the account, and knows where it has met: those who stay go elsewhere, and those who were off follow. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join as pathOf } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import {
  Home,
  KeyStore,
  createAccount,
  joinAccount,
  keptDevice,
} from "../../../../../hosts/device/index.ts";
import { connectRelay } from "../connect-relay.ts";
import { startRelay } from "../../../../../hosts/relay/server.ts";
import { accepted } from "../../../../../dsl/index.ts";
import { seededEntropy } from "../../../../../runtime/crypto/entropy.ts";
import { toHex } from "../../../../../runtime/crypto/hash.ts";
import { MemoryLedger } from "../../../../../runtime/index.ts";
import { accountSays } from "../../../../../runtime/membership/account-says.ts";
import { factEvent } from "../../../../../runtime/membership/propose.ts";
import {
  anything,
  bytes,
  fits,
  integer,
  optional,
  record,
  text,
} from "../../../../../runtime/schema.ts";
import { idleClock } from "../../../../idle-clock.ts";

const time = idleClock(50);
const random = seededEntropy("channels");
const root = mkdtempSync(pathOf(tmpdir(), "channels-"));
const errors: unknown[] = [];
const onError = (error: unknown): void => void errors.push(error);
const closers: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

async function open(id: string): Promise<Home> {
  const policy = { change: () => true, derive: () => accepted, reshare: () => accepted };
  return Home.open({ folder: `${root}/${id}`, time, policy, onError });
}

async function joins(id: string, host: Home): Promise<Home> {
  const { code, joined, withdraw } = await host.invite();
  await joinAccount({ folder: `${root}/${id}` }, id, code, time);
  await joined;
  await withdraw();
  return open(id);
}

const storeOf = (id: string) => new KeyStore({ folder: `${root}/${id}/keys`, random });
const kept = record({
  version: integer(),
  id: text(),
  roster: bytes(),
  place: record({
    url: text(),
    roomKey: bytes(32),
    left: integer(),
    boardKey: optional(anything()),
  }),
});

/** Where a device meets the others, as it keeps that. */
function placeOf(id: string) {
  const read = storeOf(id).load("account");
  if (fits(kept, read)) return { url: read.place.url, channelKey: read.place.roomKey, left: 0 };
  throw new Error("the test does not know what a device keeps");
}
const secretOf = (id: string): string => toHex(placeOf(id).channelKey);

/** Something that the account's ledger has from now on. */
function writes({ account: { agent } }: Home, serial: number): string {
  const offer = { serial, key: random(1216) };
  const event = factEvent(agent.ledger, agent.device, "OfferSealingKey", offer, time.epoch());
  agent.ledger.append(event.bytes);
  return event.hash;
}

const has = ({ account: { agent } }: Home, news: string): boolean =>
  agent.ledger.events({ session: agent.ledger.account }).some(({ hash }) => hash === news);

it("who has left hears no more, and who was off for long finds the others' letters", async () => {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
  closers.push(relay.close);
  await createAccount({ folder: `${root}/laptop` }, "laptop", relay.url);
  const laptop = await open("laptop");
  const phone = await joins("phone", laptop);
  const tablet = await joins("tablet", laptop);
  const old = await joins("old", laptop);
  const all = ["laptop", "phone", "tablet", "old"];
  await laptop.account.agent.whenSealable(all);
  await phone.account.agent.whenSealable(all);
  await tablet.close();

  await laptop.account.change({ remove: ["old"] });
  await accountSays(old.account.agent.ledger, () => old.constitution.height === 4);
  await old.close();
  await vi.waitFor(() => expect(secretOf("laptop")).not.toBe(secretOf("old")), 20_000);
  await vi.waitFor(() => expect(secretOf("phone")).toBe(secretOf("laptop")), 20_000);
  await vi.waitFor(() => expect(laptop.network.connected).toEqual(["phone"]), 20_000);
  const news = writes(laptop, 90);
  await expect.poll(() => has(phone, news)).toBe(true);
  await laptop.close();
  await phone.close();

  // It knows what it knew: with that, it reads in the old relay channel.
  const { ledger } = old.account.agent;
  const reading = new MemoryLedger(ledger.state.roster);
  const device = keptDevice(storeOf("old"), "old");
  const options = { device, ledger: reading, time, onError, keep: () => undefined };
  const spy = await connectRelay(placeOf("old"), { ...options, found: () => undefined });
  await vi.waitFor(() => expect(reading.size).toBeGreaterThan(0), 20_000);

  // Nobody else is on.
  const late = await open("tablet");
  closers.push(() => late.close());
  await vi.waitFor(() => expect(has(late, news)).toBe(true), 20_000);
  expect(secretOf("tablet")).toBe(secretOf("laptop"));
  // Closing posts all that a device still has to post.
  await late.close();
  spy.check();
  await expect.poll(() => spy.accountChannel.mailboxes.isBehind()).toBe(false);
  expect(reading.find(news)).toBeUndefined();
  await spy.leave();
  expect(errors).toEqual([]);
});
