/**
 * Simulates a protocol for the explorer in one `PlayedWorld`: a scenario (devices, network and
 * faults), and the branches to force at choices. This code runs both in the CLI and in the page's
 * worker.
 */
import type { Script } from "../../dsl/projection/script.ts";
import { cheaterText, cheatersOf } from "../../runtime/simulator/cheaters.ts";
import { forceBranches } from "../../runtime/simulator/edit.ts";
import { runScenario } from "../../runtime/simulator/index.ts";
import type { Scenario, Trial } from "../../runtime/simulator/index.ts";
import { durationText } from "../output/duration.ts";
import { missingParams, rolesNeedingActions, requireActions } from "../loading/contract-actions.ts";
import { Cast } from "./cast.ts";
import { withPlaceholders } from "./placeholder-trial.ts";
import type { ShownRun, PlayedWorld } from "./model.ts";
import { Recorder } from "./recorder.ts";
import { withDurations } from "./reworded.ts";

/**
 * Simulates a trial (the protocol's simulation fixture) and records the run.
 * `world.usesPlaceholders` chooses between the real actions and empty placeholder payloads. If it
 * is unset, the real actions run, with two exceptions: actions or params are missing, or the run
 * violates a property and the trial has no `begin` to supply inputs.
 */
export async function play(trial: Trial, world: PlayedWorld): Promise<ShownRun> {
  const { scenario, branches, usesPlaceholders } = world;
  const lacksActions = rolesNeedingActions(trial.scripts).length > 0;
  if (usesPlaceholders === undefined) {
    if (lacksActions || missingParams(trial) !== undefined)
      return play(trial, { ...world, usesPlaceholders: true });
    const run = await play(trial, { ...world, usesPlaceholders: false });
    const isUsable = trial.begin !== undefined || run.broken.length === 0;
    if (isUsable) return run;
    const substitute = await play(trial, { ...world, usesPlaceholders: true });
    return {
      ...substitute,
      title: `${substitute.title}, and with the real actions ${run.broken[0]}`,
    };
  }
  if (!usesPlaceholders) requireActions(trial.scripts, Object.keys(trial.scripts));
  const { streamIterations } = trial;
  const played = usesPlaceholders
    ? {
        scripts: mapScripts(trial, withPlaceholders),
        ...(streamIterations !== undefined && { streamIterations }),
      }
    : trial;
  const scripts = mapScripts(played, (script) => forceBranches(script, branches));
  const recorder = new Recorder(new Cast(scripts, usesPlaceholders ? undefined : trial.server));
  const { broken } = await runScenario({ ...played, scripts }, scenario, recorder);
  const run = recorder.run(scenario.devices);
  const note = usesPlaceholders ? [`placeholder payloads: ${placeholderReason(trial)}`] : [];
  const idle = idleCheaters(scenario, run.moments);
  const title = [titleOf(scenario, run.lanes), ...quorumIn(run.waits), ...idle, ...note].join("; ");
  const cheaters = cheatersOf(played).map(({ role, name }) => ({ role, name }));
  const violations = broken.map(({ what }) => withDurations(what));
  return { ...run, title, broken: violations, world, ...(cheaters.length > 0 && { cheaters }) };
}

function placeholderReason(trial: Trial): string {
  if (rolesNeedingActions(trial.scripts).length > 0) return "there are no actions; pass --actions";
  return missingParams(trial) === undefined
    ? "there is no trial.ts"
    : "there is no trial.ts or --params";
}

/** Names the scenario's cheaters that did nothing, so that the run is not taken for their defeat. */
function idleCheaters({ faults }: Scenario, moments: ShownRun["moments"]): readonly string[] {
  return faults
    .flatMap(({ cheater }) => (cheater === undefined ? [] : cheaterText(cheater.name)))
    .filter((cheater) => !moments.some(({ text }) => text.includes(cheater)))
    .map((cheater) => `${cheater} never ran`);
}

/**
 * Describes the run's quorum for its title, based on the first wait for a message that needs fewer
 * than all senders.
 */
function quorumIn(waits: ShownRun["waits"]): readonly string[] {
  const wait = waits.find(
    ({ step, need, have, missing }) => step !== "" && need < have + missing.length,
  );
  return wait === undefined ? [] : [`${wait.step} needs a quorum of ${wait.need}`];
}

function mapScripts({ scripts }: Trial, change: (script: Script) => Script): Trial["scripts"] {
  return Object.fromEntries(
    Object.entries(scripts).map(([role, script]) => [role, change(script)]),
  );
}

function titleOf({ network: { latency = [0, 0] } }: Scenario, lanes: ShownRun["lanes"]): string {
  const { size } = new Set(lanes.map(({ device }) => device));
  const span = [...new Set(latency)].map((each) => durationText(each)).join(" to ");
  return `simulated: ${size} participants; a message takes ${span}`;
}

/** Returns a fault-free scenario with enough latency to make the waits visible. */
export function faultFreeWorld(devices: number): PlayedWorld {
  const scenario: Scenario = {
    seed: 1,
    devices: deviceNames.slice(0, devices),
    threshold: Math.floor(devices / 2) + 1,
    strategy: "in-order",
    network: { latency: [1, 2] },
    faults: [],
    healed: 5000,
  };
  return { scenario, branches: {} };
}

const deviceNames = ["phone", "laptop", "tablet", "desktop", "watch", "reader", "server", "camera"];
