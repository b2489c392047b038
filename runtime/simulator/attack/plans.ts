/** Lists the attacks on a protocol, each with the device that carries it out, and the parts that none reaches. */
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { printable } from "../../event/show.ts";
import { cheaterText, cheatersOf } from "../cheaters.ts";
import type { Cheater } from "../cheaters.ts";
import { namedNodes } from "../edit.ts";
import type { Trial } from "../trial.ts";
import type { Baseline } from "./baseline.ts";
import { includingCalls } from "./calls.ts";
import type { Attack } from "./mutation.ts";
import { orderMutations } from "./order.ts";
import { payloadMutations } from "./payloads.ts";
import { raceMutations } from "./races.ts";

/** A built-in attack or a cheater of the trial, with the role and device that carry it out. */
export type Plan = (Attack | CheaterAttack) & {
  readonly role: string;
  /** The id of the Byzantine device. */
  readonly attacker: string;
};

interface CheaterAttack extends Pick<Attack, "name" | "does"> {
  readonly cheater: Cheater;
  /** The honest script of its role. */
  readonly script: Script;
}

/** A role or step that is not attacked. */
export interface Gap {
  readonly name: string;
  readonly what: string;
  readonly why: string;
}

interface Plans {
  readonly plans: readonly Plan[];
  readonly gaps: readonly Gap[];
}

export function plansOf(trial: Trial, baseline: Baseline): Plans {
  const cheaters = cheatersOf(trial);
  const byRole = Object.values(trial.scripts).map((script): Plans => {
    const { role } = script;
    const players = playersOf(role, baseline);
    const own = cheaters
      .filter((cheater) => cheater.role === role)
      .map((cheater) => cheaterPlan(cheater, script, players, baseline));
    if (baseline.rolesOf.size < 2)
      return { plans: [], gaps: [roleGap(role, "no other device takes part in the session")] };
    // The role's cheaters stay in the list, where they are reported as never run.
    if (players.length === 0) return { plans: own, gaps: [roleGap(role, "no device plays it")] };
    const builtIn = builtInPlans(script, players, trial, baseline);
    return { plans: [...builtIn, ...own], gaps: stepGaps(script, baseline) };
  });
  return { plans: byRole.flatMap(({ plans }) => plans), gaps: byRole.flatMap(({ gaps }) => gaps) };
}

/** Returns the devices that play a role, those with the fewest other roles first. */
function playersOf(role: string, { rolesOf }: Baseline): readonly string[] {
  return [...rolesOf]
    .filter(([, played]) => played.includes(role))
    .toSorted(([, a], [, b]) => a.length - b.length)
    .map(([device]) => device);
}

/** Prefers a player that sent all of `steps`, since `only` can give a step to one member of a family. */
function attackerAt(
  steps: readonly string[],
  players: readonly string[],
  { sent }: Baseline,
): string {
  const sender = players.find((player) =>
    steps.every((name) => sent.some(({ device, step }) => device === player && step === name)),
  );
  return sender ?? players[0] ?? "nobody";
}

const mutations = Object.values({ ...orderMutations, ...payloadMutations, ...raceMutations });

function builtInPlans(
  script: Script,
  players: readonly string[],
  { scripts }: Trial,
  baseline: Baseline,
): readonly Plan[] {
  const { role } = script;
  const { rolesOf, payloads } = baseline;
  const roles = rolesOf.get(players[0] ?? "") ?? [];
  const known = { scripts, devices: [...rolesOf.keys()], payloads, roles };
  const attacks = mutations.flatMap((mutation) => includingCalls(mutation)(script, known));
  return numbered(attacks).map((each) => {
    const steps = each.forgedStep === undefined ? [] : [each.forgedStep];
    const attacker = attackerAt(steps, players, baseline);
    return { ...each, name: `${role}:${each.name}`, role, attacker };
  });
}

/** Gives a numeric suffix to repeated names, as those of steps that share a label in two branches. */
function numbered<Named extends { readonly name: string }>(all: readonly Named[]): Named[] {
  const counts = new Map<string, number>();
  return all.map((each) => {
    const count = (counts.get(each.name) ?? 0) + 1;
    counts.set(each.name, count);
    return count === 1 ? each : { ...each, name: `${each.name}#${count}` };
  });
}

function cheaterPlan(
  cheater: Cheater,
  script: Script,
  players: readonly string[],
  baseline: Baseline,
): Plan {
  const { role, name, cheats } = cheater;
  const steps = [...cheats.keys()];
  return {
    name: printable(`${role}:cheat:${name}`),
    does: `runs ${cheaterText(name)} at ${steps.join(", ")}`,
    role,
    attacker: attackerAt(steps, players, baseline),
    cheater,
    script,
  };
}

function roleGap(role: string, why: string): Gap {
  return { name: `${role}:skipped`, what: `The role ${role}`, why };
}

/** Lists the role's messages that the honest session did not reach. */
function stepGaps(script: Script, { sent }: Baseline): readonly Gap[] {
  const { role } = script;
  const writes = namedNodes(script).filter(({ node }) => isEventWrite(node));
  return numbered(writes.map((write) => ({ ...write, step: write.name }))).flatMap(
    ({ name, step, node }) => {
      const namesakes = sent.filter((each) => each.role === role && each.step === step);
      if (namesakes.some((each) => each.node === node)) return [];
      const where = namesakes.length === 0 ? "" : ", but sends it in another branch";
      const why = `the honest run does not reach it${where}`;
      return [{ name: `${role}:skipped:${name}`, what: `${name} of ${role}`, why }];
    },
  );
}
