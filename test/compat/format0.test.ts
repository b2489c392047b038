/** What format 0 stored. The fixture and every expected value come from the build of commit 00287dc. */
import { rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import {
  KeyStore,
  deriveFormat0Key,
  evaluateFormat0Share,
  format0Account,
  keptDevice,
} from "../../hosts/device/index.ts";
import { systemEntropy, toHex } from "../../runtime/index.ts";
import { inspectLedger, openLedger, readFormat0Ledger, readLedger } from "../../runtime/node.ts";
import { ROSTER } from "../runtime/ledger/fixtures.ts";
import { unpacked } from "./fixture.ts";
import { contentsOf } from "./tools/archive.ts";

function storeIn(folder: string, passphrase?: string): KeyStore {
  return new KeyStore({
    folder,
    random: systemEntropy,
    ...(passphrase === undefined ? {} : { passphrase }),
  });
}

function deviceStores(): readonly KeyStore[] {
  const folder = unpacked(0);
  return ["phone", "laptop", "tablet"].map((id) => storeIn(join(folder, "key-stores/2-of-3", id)));
}

describe("a key store", () => {
  it("opens unchanged, and takes new records", () => {
    const folder = join(unpacked(0), "key-stores/2-of-3/phone");
    const before = contentsOf(folder);
    expect(storeIn(folder).load("device")).toMatchObject({
      signing: keptDevice(storeIn(folder), "phone").signing.secretKey,
    });
    expect(() => storeIn(folder, "any").load("device")).toThrow("has no passphrase");
    expect(contentsOf(folder)).toEqual(before);
    storeIn(folder).save("later", 1);
    expect(storeIn(folder).load("later")).toBe(1);
    writeFileSync(join(folder, "machine.key"), new Uint8Array(32));
    expect(() => storeIn(folder).save("later", 2)).toThrow("damaged machine.key");
  });

  it("opens with its passphrase only", () => {
    const folder = join(unpacked(0), "key-stores/passphrase");
    expect(() => storeIn(folder).load("note")).toThrow("needs a passphrase");
    expect(() => storeIn(folder, "wrong").save("note", 1)).toThrow("Check the passphrase");
    expect(storeIn(folder, "fixture only").load("note")).toEqual({ text: "kept" });
  });
});

describe("a derived key", () => {
  it.each([
    [
      "mail",
      "mail@example.org",
      "ee1ed3885a20d247e3f2b6308da82502a891cc3e95a18c321c4e49a486239cab",
      "0ab493a83df6cb3b9e3f5c7543e9754b",
    ],
    [
      "notes",
      "café ☕",
      "a0f7204b3c9947d824cfa20a01c603840570c0158d8a3d42d200d0c0c8bf6508",
      "002fb007a49173057ad4e038729ae299",
    ],
  ])("for %s is the same from every quorum", (application, context, ...expected) => {
    const stores = deviceStores();
    const request = { account: format0Account(stores), application, context };
    const all = stores.map((store) => evaluateFormat0Share(store.load("dkd-share"), request));
    for (const absent of [0, 1, 2, 3]) {
      const { publicKey, checkValue } = deriveFormat0Key(all.toSpliced(absent, 1), request);
      expect([toHex(publicKey), toHex(checkValue)]).toEqual(expected);
    }
  });

  it("is refused when it would be wrong", () => {
    const stores = deviceStores();
    expect(() => format0Account(stores.slice(1))).toThrow("every device");
    const request = { account: format0Account(stores), application: "mail", context: "a" };
    const all = stores.map((store) => evaluateFormat0Share(store.load("dkd-share"), request));
    for (const few of [[], all.slice(2), [...all.slice(2), ...all.slice(2)]])
      expect(() => deriveFormat0Key(few, request)).toThrow("fewer evaluations");
    expect(() => deriveFormat0Key(all, { ...request, context: "b" })).toThrow("another request");
    expect(() => evaluateFormat0Share({}, request)).toThrow("not a format 0 key share");
  });
});

describe("a ledger", () => {
  it("is read whole, and never opened for writing", () => {
    const folder = join(unpacked(0), "ledgers/phone");
    const before = contentsOf(folder);
    expect(inspectLedger(folder)).toMatchObject({
      account: "7d51fea18b764c37b59eb6df9a417d5859b23a96caf6b14533cc3c571a588fd4",
      events: 15,
      sessions: [{ status: "Completed" }],
      problems: [],
      quarantine: [],
      lost: 0,
    });
    expect(readLedger(folder).ledger.size).toBe(15);
    expect(() => openLedger(folder, { roster: ROSTER, device: "phone" })).toThrow(
      "format 0 ledger",
    );
    expect(contentsOf(folder)).toEqual(before);
  });

  it("shows its membership events without applying them", () => {
    const folder = join(unpacked(0), "ledgers/changed");
    expect(readFormat0Ledger(folder).events.slice(5)).toMatchObject([
      { type: "AddDevice", payload: { device: "frank" }, authorization: { kind: "threshold" } },
      { author: "frank" },
      { author: "alice" },
      { type: "RemoveDevice", payload: { device: "bob" } },
    ]);
    expect(inspectLedger(folder).sessions.flatMap(({ events }) => events)).toHaveLength(9);
    expect(readLedger(folder).ledger.state.member("frank")).toBeUndefined();
  });

  it("reports damage", () => {
    const folder = join(unpacked(0), "ledgers/phone");
    truncateSync(join(folder, "events-1-0"), 11_300);
    expect(readFormat0Ledger(folder)).toMatchObject({ lost: 1, problems: [{ fault: "Torn" }] });
    rmSync(join(folder, "events-1-0"));
    expect(() => readFormat0Ledger(folder)).toThrow("holds no format 0 ledger");
  });
});
