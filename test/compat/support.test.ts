/** Devices advertise their release, and features wait for the devices that they need. */
import { expect, it } from "vitest";
import {
  FORMAT_SESSION,
  formatOf,
  outdatedAmong,
  releaseOf,
  requireRelease,
} from "../../runtime/ledger/format-support.ts";
import { signEvent } from "../../runtime/event/envelope.ts";
import { FORMAT } from "../../runtime/format.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  localAgents,
  openSession,
  publicSide,
  virtualClock,
} from "../../runtime/index.ts";
import { factEvent } from "../../runtime/membership/propose.ts";
import type { Device } from "../../runtime/index.ts";
import { hasOwnHistory } from "../../runtime/membership/cast-vote.ts";
import { awaitedUpgrades } from "../../runtime/session/host/outdated-peers.ts";
import { announce } from "../../runtime/session/send/write.ts";
import { cooldown } from "../../examples/10-cooldown/generated/cooldown.protocol.ts";
import { bookseller } from "../fixtures/protocols/bookseller/generated/bookseller.protocol.ts";
import { Simulation } from "../../runtime/simulator/index.ts";

const laptop = deviceOf("laptop", { signing: new Uint8Array(32).fill(1) });
const phone = deviceOf("phone", { signing: new Uint8Array(32).fill(2) });
const roster = accountRoster([laptop, phone].map(publicSide));
const both = ["laptop", "phone"];

function startOn(ledger: MemoryLedger, device: Device): DeviceAgent {
  return new DeviceAgent({ device, ledger, time: virtualClock() });
}

/** A ledger with the advertisement that an earlier release of the phone has stored. */
function withPhone(step: string, payload: object): MemoryLedger {
  const ledger = new MemoryLedger(roster);
  const slot = { session: FORMAT_SESSION, step, iteration: 2 };
  const first = { version: 1, nonce: 0, parents: [], epoch: 0, payload } as const;
  const body = { ...slot, ...first, account: ledger.account, type: "SupportFormat" };
  const author = { author: "phone", authorization: { kind: "device" } } as const;
  ledger.append(signEvent({ ...body, ...author }, phone.signing.secretKey).bytes);
  return ledger;
}

it("names the devices to upgrade until they have advertised", () => {
  const ledger = new MemoryLedger(roster);
  startOn(ledger, laptop);
  expect(() => requireRelease(ledger, both, 6, "this")).toThrow(
    expect.objectContaining({ code: "Outdated", missing: ["phone"], blamed: [] }),
  );
  startOn(ledger, phone);
  expect(() => requireRelease(ledger, both, 6, "this")).not.toThrow();
});

it("advertises once, and opens no session", () => {
  const ledger = new MemoryLedger(roster);
  startOn(ledger, laptop);
  startOn(ledger, laptop);
  expect(ledger.events({ session: FORMAT_SESSION })).toHaveLength(1);
  expect(ledger.state.sessions()).toEqual([]);
});

it.each([
  ["0.2", "SupportFormat", {}, ["phone"]],
  ["0.4", "SupportFormat.computed", {}, ["phone"]],
  ["0.5", "SupportFormat.computed", { release: 5 }, []],
])("knows a device of %s, whose upgrade is no equivocation", (_, step, payload, outdated) => {
  const ledger = withPhone(step, payload);
  startOn(ledger, laptop);
  expect(outdatedAmong(ledger, both)).toEqual(outdated);
  expect(() => requireRelease(ledger, both, 6, "this")).toThrow(
    expect.objectContaining({
      code: "Outdated",
      what: "this needs version 0.6 or later, which phone has not advertised",
      missing: ["phone"],
      blamed: [],
    }),
  );
  startOn(ledger, phone);
  startOn(ledger, phone);
  expect(both.map((id) => releaseOf(ledger, id))).toEqual([6, 6]);
  expect(outdatedAmong(ledger, both)).toEqual([]);
  const events = ledger.events({ session: FORMAT_SESSION });
  expect(events.map((event) => ledger.equivocation(event))).toEqual([[], [], []]);
  // Version 0.5 waits for this step.
  const computed = events.filter((event) => event.step === "SupportFormat.computed");
  expect(computed.map((event) => event.author).toSorted()).toEqual(both);
});

const order = { protocol: bookseller, participants: { buyer: "phone", seller: "laptop" } };
const vetoed = { protocol: cooldown, participants: { helper: "phone", owner: ["laptop"] } };

it.each([
  ["with 0.4 runs", "SupportFormat.computed", order, []],
  ["with 0.2 waits", "SupportFormat", order, ["phone"]],
  ["with 0.2 and a veto runs", "SupportFormat", vetoed, []],
])("refuses a new session, and an open one %s", (_, step, { protocol, participants }, awaited) => {
  const ledger = withPhone(step, {});
  const scripts = Object.values(protocol.scripts);
  const script = { ...scripts[0], params: undefined };
  const session = openSession({
    script,
    roster,
    participants,
    params: {},
    nonce: Uint8Array.of(1),
  });
  expect(awaitedUpgrades(ledger, session, scripts, "laptop")).toEqual(["phone"]);
  announce({ ledger, device: phone, time: virtualClock(), session });
  expect(awaitedUpgrades(ledger, session, scripts, "laptop")).toEqual(awaited);
});

const release = (ledger: MemoryLedger) =>
  factEvent(ledger, phone, "ReleaseOperationLock", { operation: "a", token: 1 }, 0).bytes;

it("knows a device of 0.1 by a history without an advertisement", () => {
  const ledger = new MemoryLedger(roster);
  expect(outdatedAmong(ledger, both)).toEqual([]);
  ledger.append(release(ledger));
  expect(outdatedAmong(ledger, both)).toEqual(["phone"]);
  startOn(ledger, phone);
  expect(outdatedAmong(ledger, both)).toEqual([]);
});

it("does not refuse a device whose advertisement was overtaken", () => {
  const [own, other] = [new MemoryLedger(roster), new MemoryLedger(roster)];
  startOn(own, phone);
  expect(other.append(release(own)).status).toBe("admitted");
  expect(outdatedAmong(other, both)).toEqual([]);
});

it("advertises later if the disk was full", () => {
  let isFull = true;
  const ledger = new MemoryLedger(roster, () => {
    if (isFull) throw new Error("ENOSPC");
  });
  startOn(ledger, laptop);
  expect(formatOf(ledger, "laptop")).toBe(1);
  isFull = false;
  startOn(ledger, phone);
  expect(formatOf(ledger, "laptop")).toBe(FORMAT);
});

it.each([1, 2, 3, 4, 5, 6])("keeps its vote if it advertises before catching up (%i)", (token) => {
  const ledger = new MemoryLedger(roster);
  const earlier = factEvent(ledger, laptop, "ReleaseOperationLock", { operation: "a", token }, 0);
  startOn(ledger, laptop);
  ledger.append(earlier.bytes);
  expect(ledger.ends("laptop")[0]).toBe(earlier.hash);
  expect(hasOwnHistory(ledger, "laptop", undefined)).toBe(true);
});

it("knows at once that local and simulated devices are current", () => {
  const world = new Simulation(1);
  const devices = [...localAgents(...both), ...world.addAccountWithDevices(both)];
  world.crash("phone");
  world.restart("phone");
  for (const { ledger } of devices) expect(both.map((id) => releaseOf(ledger, id))).toEqual([6, 6]);
});
