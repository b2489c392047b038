/**
 * Simulates the default run, which the explorer shows if the user names none. Its devices are named
 * after their roles.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { familiesIn } from "../../runtime/simulator/trial.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { deviceNames } from "../../runtime/simulator/world/device.ts";
import type { Lane, PlayedWorld, ShownRun } from "./model.ts";
import { faultFreeWorld, play } from "./play.ts";

/**
 * Simulates the trial (the protocol's simulation fixture) twice: once to learn which device plays
 * which role, and again with devices renamed after their roles, so that payloads and errors use
 * those names too. Returns the first run if the second fails or ends differently.
 * @param isContract true if the roles pass their actions at run time
 */
export async function firstRun(trial: Trial, isContract: boolean): Promise<ShownRun> {
  const { server, parties = isContract || server !== undefined } = trial;
  const world = defaultScenario(trial);
  const { devices } = world.scenario;
  const run = await play(trial, world);
  // One account's devices keep their default names if any of them plays several roles. Separate
  // `parties` are always renamed.
  if (!parties && devices.some((device) => rolesOf(device, run.lanes).length > 1)) return run;
  try {
    const ids = idsByRole(devices, run.lanes, server);
    // If placeholders were used, let `play` choose them again, so that its title says why.
    const chosen = run.world?.usesPlaceholders === false ? run.world : world;
    const named = await play(trial, withDevices(chosen, ids));
    return outcomeSignature(named) === outcomeSignature(run) ? named : run;
  } catch (error) {
    // A trial or its params may refer to the default device ids, in which case the renamed run
    // fails.
    if (error instanceof ProtocolError) return run;
    throw error;
  }
}

/**
 * Returns a fault-free scenario with three devices, or more if the roles need them: one for each
 * single role, and one for all role families together. The devices are named phone, laptop and so
 * on. They get the names of `aura simulate` (alice, bob and so on) if those run out, or if the
 * trial's `server` is one of the latter.
 */
function defaultScenario({ scripts, roles, server }: Trial): PlayedWorld {
  const families = familiesIn(scripts, roles).size;
  const count = Math.max(3, Object.keys(scripts).length - families + Math.min(families, 1));
  const world = faultFreeWorld(count);
  const simulated = deviceNames(count);
  const hasTooFewNames = world.scenario.devices.length < count;
  return hasTooFewNames || simulated.includes(server ?? "") ? withDevices(world, simulated) : world;
}

function withDevices(world: PlayedWorld, devices: readonly string[]): PlayedWorld {
  return { ...world, scenario: { ...world.scenario, devices } };
}

function rolesOf(device: string, lanes: readonly Lane[]): readonly string[] {
  return lanes.flatMap((lane) => (lane.device === device ? lane.role : []));
}

/**
 * Derives a unique device id from each device's roles. An id has at most 32 lowercase letters,
 * digits and hyphens.
 */
function idsByRole(devices: readonly string[], lanes: readonly Lane[], server?: string): string[] {
  const stems = devices.map((device) => {
    if (device === server) return server;
    const words = rolesOf(device, lanes).flatMap((role) => role.match(/[A-Z]*[a-z\d]*/g) ?? []);
    return words.filter(Boolean).join("-").toLowerCase().slice(0, 28) || "bystander";
  });
  return stems.map((stem, at) => {
    if (stems.indexOf(stem) === stems.lastIndexOf(stem)) return stem;
    return `${stem}-${stems.slice(0, at + 1).filter((each) => each === stem).length}`;
  });
}

/**
 * Summarizes how a run ended, for comparison: the numbers of completed roles and of violated
 * properties.
 */
function outcomeSignature({ moments, broken }: ShownRun): string {
  return `${moments.filter(({ kind }) => kind === "returned").length} ${broken.length}`;
}
