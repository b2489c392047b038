/** Power goes, or a call fails, at every single operation on the files: what was acknowledged stays. */

import { describe, expect, test } from "vitest";

import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { OpenLedger } from "../../../../runtime/ledger/store/open.ts";
import { seedOfRun } from "../../../seed.ts";
import { FOLDER, drawing, heldBy, openAlice, someEvents } from "./fixtures.ts";
import { SimulatedDisk, type Plan, PowerLoss } from "../../../../runtime/simulator/world/disk.ts";

const seed = seedOfRun();
const EVENTS = someEvents(6);

/** What a program knows when the power goes. */
interface Progress {
  readonly acknowledged: Set<string>;
  readonly incarnations: number[];
}

/** Opens, writes, flushes and closes twice. A failed call is tried once more. */
function life(files: SimulatedDisk, { acknowledged, incarnations }: Progress): void {
  for (const part of [0, 3]) {
    const open = twice(() => openAlice(files));
    incarnations.push(open.report.incarnation);
    for (const { hash, bytes } of EVENTS.slice(part, part + 3)) {
      const admission = twice(() => open.ledger.append(bytes));
      if (admission.status !== "quarantined") acknowledged.add(hash);
      if (hash === EVENTS[part]?.hash) twice(() => open.flush());
    }
    twice(() => closed(open));
  }
}

/** A close that fails has let go of the folder, so it is not repeated. */
function closed(open: OpenLedger): void {
  open.close();
}

function twice<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (isPowerLoss(error)) throw error;
    return run();
  }
}

function isPowerLoss(error: unknown): boolean {
  const cause = error instanceof ProtocolError ? error.cause : error;
  return cause instanceof PowerLoss;
}

/** Runs a life with a plan, comes back, and checks what is there. */
function survive(plan: Plan, draw: () => number): number {
  const files = new SimulatedDisk(draw);
  files.plan = plan;
  const progress: Progress = { acknowledged: new Set(), incarnations: [] };
  try {
    life(files, progress);
  } catch (error) {
    if (!isPowerLoss(error)) throw error;
  }
  const calls = files.calls;
  files.reboot();
  // Coming back can be interrupted as well.
  if (draw() < 0.7) {
    files.plan = { at: files.calls + Math.floor(draw() * 12), kind: "power" };
    try {
      progress.incarnations.push(openAlice(files).report.incarnation);
    } catch (error) {
      if (!isPowerLoss(error)) throw error;
    }
    files.reboot();
  }
  const back = openAlice(files);
  const held = heldBy(back.ledger);
  expect([...progress.acknowledged].filter((hash) => !held.includes(hash))).toEqual([]);
  expect(back.report.incarnation).toBeGreaterThan(Math.max(0, ...progress.incarnations));
  expect(back.report.lost).toBe(0);
  for (const { bytes } of EVENTS) back.ledger.append(bytes);
  back.close();
  files.reboot();
  const again = openAlice(files);
  expect(heldBy(again.ledger)).toHaveLength(EVENTS.length);
  expect(again.report.problems).toEqual([]);
  return calls;
}

describe("a store", () => {
  const calls = survive({ at: Number.POSITIVE_INFINITY, kind: "power" }, () => 0.9);

  test("has operations to interrupt", () => {
    expect(calls).toBeGreaterThan(40);
    console.info(`${calls} operations, each interrupted twice in 2 ways`);
  });

  test.each(["power", "error"] as const)("survives a loss at every operation: %s", (kind) => {
    for (let at = 0; at < calls; at += 1) {
      for (const run of [0, 1]) {
        const number = seed + at * 8 + run;
        try {
          survive({ at, kind }, drawing(number));
        } catch (error) {
          throw new Error(`operation ${at}, run ${run}`, { cause: error });
        }
      }
    }
  });

  test("does not open on a full disk, says so, and loses nothing", () => {
    const files = new SimulatedDisk();
    const first = openAlice(files);
    for (const { bytes } of EVENTS) first.ledger.append(bytes);
    const hashes = heldBy(first.ledger);
    first.close();
    files.isFull = true;
    const error = expect.objectContaining({ code: "Storage" });
    expect(() => openAlice(files)).toThrow(error);
    expect(() => openAlice(files)).toThrow("no space");
    files.isFull = false;
    expect(heldBy(openAlice(files).ledger)).toEqual(hashes);
  });

  test.each([0, 10])(
    "brings no event back whose write failed, %i bytes cut off the last",
    (torn) => {
      const files = new SimulatedDisk();
      // So many that they are merged when the folder is opened again.
      for (let times = 0; times < 15; times += 1) openAlice(files).close();
      const { ledger } = openAlice(files);
      const [failed, stored] = EVENTS.map(({ bytes, hash }) => ({ bytes, hash }));
      if (failed === undefined || stored === undefined) throw new Error("no events");
      files.plan = { at: files.calls + 1, kind: "error" };
      expect(() => ledger.append(failed.bytes)).toThrow("ENOSPC");
      files.plan = undefined;
      ledger.append(stored.bytes);
      const disk = files.snapshot();
      const last = `${FOLDER}/events-16-1`;
      disk.set(last, (disk.get(last) ?? new Uint8Array()).slice(0, -torn || undefined));
      const whole = new SimulatedDisk();
      whole.restore(disk);
      openAlice(whole);
      for (let run = 0; run < 4 * whole.calls; run += 1) {
        const copy = new SimulatedDisk(drawing(run));
        copy.restore(disk);
        copy.plan = { at: run % whole.calls, kind: "power" };
        expect(() => openAlice(copy)).toThrow("no power");
        copy.reboot();
        const held = heldBy(openAlice(copy).ledger);
        expect(held, `run ${run}`).toEqual(torn === 0 ? [stored.hash] : []);
      }
    },
  );
});
