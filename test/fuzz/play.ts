/** Runs a choreography on the simulated world, and compares with what it means. */
import { datesOf } from "../../dsl/model/dates.ts";
import type { StepDate } from "../../dsl/model/dates.ts";
import { allSteps } from "../../dsl/model/global.ts";
import { isRace } from "../../dsl/model/races.ts";
import type { Global } from "./steps.ts";
import { Pinned } from "../../dsl/model/pinned.ts";
import type { ProjectedBody } from "../../dsl/projection/local.ts";
import { project } from "../dsl/project.ts";
import { changedBody } from "../../dsl/projection/script.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { Recursion, Script, ScriptBody } from "../../dsl/projection/script.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { isComputedStep } from "../../runtime/event/computed.ts";
import { CONTINUED } from "../../runtime/event/continued.ts";
import { recordStep } from "../../runtime/event/record.ts";
import { VOTE } from "../../runtime/event/vote.ts";
import { Simulation, trialOf } from "../../runtime/simulator/index.ts";
import type { End } from "../../runtime/simulator/index.ts";
import { Chance } from "../../runtime/simulator/world/chance.ts";
import { strategies, strategyNames } from "../../runtime/simulator/world/strategies.ts";
import { GaveUp } from "../runtime/scripts.ts";
import { WITH_CHECKPOINTS, shortSegments } from "./checkpoints.ts";
import { valueText } from "./steps.ts";
import { Reference, pinning, wordsOf } from "./reference.ts";

type Scripts = Readonly<Record<string, Script>>;

export const players = { p: "alice", q: "bob", r: "carol", f: ["dave", "erin"] } as const;

/** The scripts of all roles, as the generator writes them. */
export function scriptsOf(global: Global, withCheckpoints = WITH_CHECKPOINTS): Scripts {
  const segments = withCheckpoints ? shortSegments(global) : undefined;
  return Object.fromEntries(
    Object.keys(global.roles).map((role) => {
      // What is projected from live code is a script, but for its calls.
      const steps = changedBody(project(global, role) as ScriptBody, linked);
      const recursions = recursionsOf(global, steps) as readonly Recursion[];
      const digest = "00".repeat(32);
      const plain = { protocol: global.name, role, digest, abort: GaveUp, steps, recursions };
      const script = { ...plain, ...present({ streams: segments?.get(role) }) };
      const dates = datesOf(global) as Readonly<Record<string, StepDate>>;
      return [role, Object.keys(dates).length === 0 ? script : { ...script, dates }];
    }),
  );
}

/** Calls name the script that they run. */
function linked(body: ScriptBody): ScriptBody {
  return (body as ProjectedBody<unknown>).map((node) => {
    if (node.instruction !== "RunSubProtocol") return node;
    const { choreography, as, ...call } = node;
    return { ...call, script: scriptsOf(choreography as Global)[as] };
  }) as ScriptBody;
}

/** What is different from the reference on this schedule; nothing where all is as it should be. */
export async function difference(
  global: Global,
  schedule: number,
  scripts = scriptsOf(global),
): Promise<string | undefined> {
  const entries = Object.entries(players).filter(([role]) => Object.hasOwn(global.roles, role));
  const participants = Object.fromEntries(entries);
  const reference = new Reference(global, participants);
  // How many turns there are is for the actions to say: these say too many.
  if (reference.exit === "bound") return undefined;
  const chance = new Chance(schedule, "fuzz");
  const strategy = strategyNames[chance.below(strategyNames.length)] ?? "random";
  const blames: string[] = [];
  const winners: string[] = [];
  const world = new Simulation(schedule, {
    tags: true,
    strategy: strategies[strategy](schedule),
    network: { latency: [0, chance.below(3)] },
    notice: (notice) => {
      if ("winner" in notice && notice.role === "p") winners.push(notice.winner);
      if (notice.kind !== "blamed") return;
      blames.push(`${notice.device} blames ${notice.blame.device}: ${notice.blame.reason}`);
    },
  });
  world.addAccountWithDevices(Object.values(participants).flat());
  const trial = trialOf({ scripts, begin: () => ({ participants }) });
  const roles = await world.start(trial, 1);
  const ends = await world.run(roles);
  const [waiter] = world.waiting();
  if (waiter !== undefined) return `${waiter.device} waits for ever for ${waiter.step}`;
  // A block that loses writes some of its events. Every later value shows whether one has counted.
  if (allSteps(global.steps).some(isRace)) {
    const hasTooManyTurns = ends.some(({ error }) => error?.code === "Infeasible");
    return (
      blames[0] ??
      (hasTooManyTurns
        ? undefined
        : endsDiffer(global, ends, new Reference(global, participants, {}, winners)))
    );
  }
  return (
    blames[0] ?? eventsDiffer(world, reference, scripts) ?? endsDiffer(global, ends, reference)
  );
}

/** Where the session is given up, some of what comes before may not be written. */
function eventsDiffer(
  { devices }: Simulation,
  reference: Reference,
  scripts: Scripts,
): string | undefined {
  // Each segment of a stream numbers its iterations from 0.
  const hasSegments = Object.values(scripts).some(({ streams }) => streams !== undefined);
  const plain = (words: string) => (hasSegments ? words.replace(/ \d+:/, ":") : words);
  const expected = reference.events.map(plain);
  const all = devices.flatMap(({ ledger }) =>
    ledger.sessions().flatMap((session) => ledger.events({ session })),
  );
  const written = all
    .filter(({ type }) => type !== VOTE && type !== CONTINUED)
    .filter(
      ({ step }) => recordStep(step) === undefined && !isComputedStep(step) && step !== "opened",
    )
    .map(({ author, step, iteration, type, payload }) =>
      wordsOf(author, step, iteration, type === Pinned.name ? pinning : payload),
    )
    .map(plain);
  const strange = written.find((event) => !expected.includes(event));
  const isOver = reference.exit === "abort";
  if (strange !== undefined) {
    return `${strange}, though ${isOver ? "the session is given up" : "nobody is to"}`;
  }
  const missing = expected.find((event) => !written.includes(event));
  return missing === undefined || isOver ? undefined : `not so: ${missing}`;
}

function endsDiffer(
  global: Global,
  ends: readonly End[],
  reference: Reference,
): string | undefined {
  const isOver = reference.exit === "abort";
  for (const { device, role, error, result, facts = {} } of ends) {
    if (error !== undefined && !(isOver && error.code === "Aborted")) {
      return `${device} gave up: ${error.message}`;
    }
    if (error !== undefined) continue;
    if (isOver) return `${device} returned, though the session is given up`;
    const known = reference.known(device);
    const all = Object.keys(known).map((label) => [label, facts[label], known[label]] as const);
    const returned = [
      "the result",
      result,
      known[global.results?.[role] ?? global.result ?? ""],
    ] as const;
    const other = [returned, ...all].find(([, a, b]) => valueText(a) !== valueText(b));
    if (other === undefined) continue;
    const [what, value, right] = other;
    return `${device} has ${valueText(value)} for ${what}, and not ${valueText(right)}`;
  }
  return undefined;
}
