/** Devices advertise their format, and features wait for the devices that they need. */
import { expect, it } from "vitest";
import {
  FORMAT_SESSION,
  formatOf,
  mayReadComputed,
  releaseOf,
  requireFormat,
  requireRelease,
  supportsFormat,
} from "../../runtime/ledger/format-support.ts";
import { signEvent } from "../../runtime/event/envelope.ts";
import { FORMAT } from "../../runtime/format.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  factEvent,
  localAgents,
  publicSide,
  virtualClock,
} from "../../runtime/index.ts";
import type { Device } from "../../runtime/index.ts";
import { hasOwnHistory } from "../../runtime/membership/cast-vote.ts";
import { Simulation } from "../../runtime/simulator/index.ts";

const laptop = deviceOf("laptop", { signing: new Uint8Array(32).fill(1) });
const phone = deviceOf("phone", { signing: new Uint8Array(32).fill(2) });
const roster = accountRoster([laptop, phone].map(publicSide));
const both = ["laptop", "phone"];

function startOn(ledger: MemoryLedger, device: Device): DeviceAgent {
  return new DeviceAgent({ device, ledger, time: virtualClock() });
}

it("names the devices to upgrade until they have advertised", () => {
  const ledger = new MemoryLedger(roster);
  startOn(ledger, laptop);
  expect(supportsFormat(ledger, both, FORMAT)).toBe(false);
  expect(() => requireFormat(ledger, both, FORMAT, "this")).toThrow(
    expect.objectContaining({ code: "Outdated", missing: ["phone"], blamed: [] }),
  );
  startOn(ledger, phone);
  expect(supportsFormat(ledger, both, FORMAT)).toBe(true);
});

it("advertises once, and opens no session", () => {
  const ledger = new MemoryLedger(roster);
  startOn(ledger, laptop);
  startOn(ledger, laptop);
  expect(ledger.events({ session: FORMAT_SESSION })).toHaveLength(1);
  expect(ledger.state.sessions()).toEqual([]);
});

it("names a device of 0.4 until it upgrades, which is no equivocation", () => {
  const ledger = new MemoryLedger(roster);
  const slot = { session: FORMAT_SESSION, step: "SupportFormat.computed", iteration: 2 };
  const first = { version: 1, nonce: 0, parents: [], epoch: 0, payload: {} } as const;
  const body = { ...slot, ...first, account: ledger.account, type: "SupportFormat" };
  const author = { author: "phone", authorization: { kind: "device" } } as const;
  ledger.append(signEvent({ ...body, ...author }, phone.signing.secretKey).bytes);
  startOn(ledger, laptop);
  expect(() => requireRelease(ledger, both, 5, "this")).toThrow(
    expect.objectContaining({
      code: "Outdated",
      what: "this needs version 0.5, which phone has not advertised",
      missing: ["phone"],
      blamed: [],
    }),
  );
  startOn(ledger, phone);
  startOn(ledger, phone);
  expect(both.map((id) => releaseOf(ledger, id))).toEqual([5, 5]);
  // Version 0.4 has the same function.
  expect(both.map((id) => mayReadComputed(ledger, id))).toEqual([true, true]);
  const events = ledger.events({ session: FORMAT_SESSION });
  expect(events.map((event) => ledger.equivocation(event))).toEqual([[], [], []]);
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
  for (const { ledger } of devices) expect(supportsFormat(ledger, both, FORMAT)).toBe(true);
});
