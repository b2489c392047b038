/** The trials of the house, each run by real devices on a perfect ledger. */
import { describe, expect, it } from "vitest";
import { trial as adder } from "../../fixtures/protocols/adder/trial.ts";
import { trial as lottery } from "../../../examples/09-lottery/trial.ts";
import { trial as twoPhaseCommit } from "../../fixtures/protocols/two-phase-commit/trial.ts";
import { trial as secretSharing } from "../../fixtures/protocols/secret-sharing/trial.ts";
import { trial as dkd } from "../../../protocols/dkd/trial.ts";
import { trial as genesis } from "../../../protocols/genesis/trial.ts";
import { trial as link } from "../../../protocols/link/trial.ts";
import { trial as rewrap } from "../../../protocols/rewrap/trial.ts";
import { trial as signing } from "../../../protocols/signing/trial.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { participantsOf } from "../../../runtime/simulator/trial.ts";
import type { End, Trial } from "../../../runtime/simulator/trial.ts";
import { beginTrial } from "../../../runtime/simulator/world/begin-trial.ts";
import { outcomeOf, sealingKeysOf, stageOf, untilOver, keeperIn } from "../stage.ts";

const trials: Readonly<Record<string, Trial>> = {
  genesis,
  dkd,
  signing,
  link,
  rewrap,
  adder,
  lottery,
  twoPhaseCommit,
  secretSharing,
};

async function run(trial: Trial, threshold: number, size: number, seed = 1) {
  const stage = stageOf(size);
  const { devices, roster } = stage;
  const setting = { devices, roster, threshold, random: seededEntropy(seed, "trial") };
  if (isSealed(Object.values(trial.scripts))) sealingKeysOf(stage);
  const { session, inputs } = await beginTrial(trial, setting, stage.ledger("alice"));
  const parts = devices.flatMap((device) => {
    const brought = inputs(device, stage.clock, keeperIn(stage, device.id));
    return Object.entries(trial.scripts)
      .filter(([role]) => membersOf(session.participants, role).includes(device.id))
      .map(([role, script]) => ({ role, script, device: device.id, inputs: brought }));
  });
  const playing = parts.map((part) => stage.play({ ...part, scripts: trial.scripts, session }));
  await untilOver(stage);
  const ends: readonly End[] = (await Promise.all(playing)).map((ending, index) => ({
    device: parts[index]?.device ?? "",
    role: parts[index]?.role ?? "",
    ...outcomeOf(ending),
  }));
  return { session, ends, results: ends.map(({ result }) => result) };
}

describe.each(Object.entries(trials))("the trial of %s", (name, trial) => {
  it("ends alike on all devices, and the same again for the same seed", async () => {
    const first = await run(trial, 2, 3);
    expect(await run(trial, 2, 3)).toEqual(first);
    const { ends, results } = first;
    const devices = new Set(ends.map(({ device }) => device));
    expect(devices.size).toBe(name === "adder" ? 2 : 3);
    for (const result of results) expect(result).toEqual(results[0]);
    expect(trial.holds?.(ends, [])).toBeUndefined();
  });
});

it("finds a transaction that is committed by one device and rolled back by another", async () => {
  const { ends } = await run(twoPhaseCommit, 2, 3);
  const split = ends.map((end, index) => ({
    ...end,
    facts: index === 0 ? { RollBack: {} } : { Commit: {} },
  }));
  expect(trials["twoPhaseCommit"]?.holds?.(split, [])).toMatch(
    /committed what another rolled back/,
  );
});

describe("without a word of the trial", () => {
  const { scripts } = twoPhaseCommit;

  it("a role of one device gets its own, and a family the others", () => {
    expect(participantsOf(scripts, stageOf(4))).toEqual({
      coordinator: "alice",
      participant: ["bob", "carol", "dave"],
    });
    expect(participantsOf(adder.scripts, stageOf(3))).toEqual({ client: "alice", server: "bob" });
  });

  it("devices play several roles where they are too few", () => {
    expect(participantsOf(scripts, stageOf(1))).toEqual({
      coordinator: "alice",
      participant: ["alice"],
    });
    expect(participantsOf(adder.scripts, stageOf(1))).toEqual({ client: "alice", server: "alice" });
  });
});

it("judges a run in which a device does not count what others do", async () => {
  const { broken } = await runScenario(dkd, swarm(45));
  expect(broken).toEqual([]);
});
