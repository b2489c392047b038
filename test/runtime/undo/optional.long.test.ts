/** Optional calls and messages in the simulator: exactly what the agency continued with stays booked. */
import { expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { faultKinds } from "../../../runtime/simulator/runs/scenario.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { firstQuote } from "../../fixtures/protocols/saga/generated/first-quote.protocol.ts";
import { firstRoom } from "../../fixtures/protocols/saga/generated/first-room.protocol.ts";
import { maybeRoom } from "../../fixtures/protocols/saga/generated/maybe-room.protocol.ts";
import { tryBooking } from "../../fixtures/protocols/saga/generated/try-booking.protocol.ts";
import { tryHandover } from "../../fixtures/protocols/saga/generated/try-handover.protocol.ts";
import { seedOfRun, sized } from "../../seed.ts";

const faults = faultKinds.filter((kind) => kind !== "corrupt");

async function play(scripts: Record<string, Script>, devices: number, seed: number) {
  const booked = new Set<string>();
  let saw: unknown;
  const trial: Trial = {
    scripts,
    begin: () => ({
      cancels: ({ id }) => (new Chance(seed, "cancel", id).happens(0.1) ? seed % 12 : undefined),
      inputs: ({ id }, time) => ({
        book: (step: string) => {
          const [booking, chance] = [`${step}@${id}`, new Chance(seed, step, id)];
          if (chance.happens(0.1)) throw new Error("sold out");
          booked.add(booking);
          if (chance.happens(0.5)) return booking;
          const due = time.epoch() + chance.between(1, 3);
          return new Promise((resolve) => time.at(due, () => resolve(booking)));
        },
        cancel: (booking: string) => booked.delete(booking),
        saw: (value: unknown) => void (saw = value),
      }),
    }),
  };
  const scenario = swarm(seed, { devices, threshold: devices, faults });
  const { ends, trace, broken } = await runScenario(trial, scenario);
  const story = trace.map(({ epoch, device, text }) => `${epoch} ${device} ${text}`).join("; ");
  const agency = ends.find(({ role }) => role === "agency");
  const isOpen = ends.length < devices || ends.some(({ error }) => error?.reason === "InDoubt");
  // A fault can outlast the 300 epochs for which a simulated role waits in doubt.
  const isCutOff = trace.some(
    ({ epoch, text }) => epoch >= 300 && /again$|^can receive|^resumes|^restarts/.test(text),
  );
  expect(isOpen && !isCutOff, `${seed} stays undecided: ${story}`).toBe(false);
  expect(broken.filter(({ property }) => property !== "reasons")).toEqual([]);
  const isDone = agency?.error === undefined;
  return { isOpen, isDone, saw, booked: [...booked].toSorted(), story: `${seed}: ${story}` };
}

async function* runs(scripts: Record<string, Script>, devices: number) {
  const first = seedOfRun();
  for (let seed = first; seed < first + sized(30, 1000); seed += 1) {
    const run = await play(scripts, devices, seed);
    if (!run.isOpen) yield run;
  }
}

it.each([
  [maybeRoom, 2],
  [firstRoom, 4],
  [firstQuote, 4],
] as const)("keeps only the rooms that were counted (%#)", async ({ scripts }, devices) => {
  const sizes = new Set<number>();
  for await (const { isDone, saw, booked, story } of runs(scripts, devices)) {
    expect(booked, story).toEqual(isDone ? [saw ?? []].flat().map(String).toSorted() : []);
    sizes.add(booked.length);
  }
  expect(sizes.size).toBeGreaterThan(1);
});

it.each([
  [tryBooking, 3],
  [tryHandover, 2],
] as const)("keeps all steps of an optional call or none (%#)", async ({ scripts }, all) => {
  const sizes = new Set<number>();
  for await (const { isDone, saw, booked, story } of runs(scripts, 2)) {
    expect(isDone && saw !== undefined ? [all] : [0, all], story).toContain(booked.length);
    sizes.add(booked.length);
  }
  expect(sizes.size).toBe(2);
});
