/**
 * Generates and runs attacks on a protocol: one simulated Byzantine device runs a mutated script,
 * and the others are honest. The seed and the attack's name determine a run.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../event/show.ts";
import { CheaterRun, freeStepsOf } from "../cheaters.ts";
import { boundLoops, ignoringFailures } from "../edit.ts";
import type { Trial } from "../trial.ts";
import { runBaseline } from "./baseline.ts";
import type { Baseline } from "./baseline.ts";
import { ByzantineDevice, secondHalf } from "./byzantine-device.ts";
import { judge } from "./judge.ts";
import type { SessionReport, Judgement } from "./judge.ts";
import type { Attack } from "./mutation.ts";
import { plansOf } from "./plans.ts";
import type { Gap, Plan } from "./plans.ts";
import { openWorld, runSession } from "./world.ts";
import type { WorldOptions } from "./world.ts";
import type { RandomBytes } from "../../../dsl/model/action.ts";

/**
 * The options of `attack`.
 * @tier advanced
 */
export interface AttackOptions extends WorldOptions {
  /** Selects the attack with this exact name, or else all attacks whose name contains it. */
  readonly only?: string;
}

/** The outcome of one attack. @tier advanced */
export interface AttackReport extends Judgement {
  /**
   * The attack's name, made of the role, mutation, step and variant:
   * `participant:lie:Reveal.element=zeros`.
   */
  readonly name: string;
  /** A sentence that describes the Byzantine device's behaviour, without a full stop. */
  readonly does: string;
  /** The name of the protocol that ran. */
  readonly protocol: string;
  /**
   * Why this entry tested nothing. Its `harm` is then `unclear` for a cheater of the trial, and
   * `none` for a step or role that was not attacked, whose name is like `shop:skipped:Refund`.
   */
  readonly untested?: string;
}

/**
 * Runs every built-in attack on every role of the protocol, and the trial's cheaters, each in a
 * fresh simulation. The list ends with the steps and roles that were not attacked.
 * @throws ProtocolError `InvalidInput` if there is no attack to run, or if the session fails even
 * without an attack
 * @tier advanced
 */
export async function attack(
  trial: Trial,
  options: AttackOptions = {},
): Promise<readonly AttackReport[]> {
  const attacks = await prepareAttacks(trial, options);
  const reports = [];
  for (let index = 0; index < attacks.count; index += 1) reports.push(await attacks.run(index));
  return [...reports, ...selected(attacks.skipped, options.only)];
}

/** The attacks on a protocol. Each is independent, so they can run in any order. */
export interface Attacks {
  readonly protocol: string;
  /** The number of attacks that `only` selects, out of `total`. */
  readonly count: number;
  readonly total: number;
  /** The steps and roles that no attack reaches, whatever `only` selects. */
  readonly skipped: readonly AttackReport[];
  run(index: number): Promise<AttackReport>;
}

/**
 * Runs one honest session, and derives the list of attacks from it.
 * @throws ProtocolError as {@link attack} does
 */
export async function prepareAttacks(trial: Trial, options: AttackOptions): Promise<Attacks> {
  const free = freeStepsOf(trial);
  const protocol = Object.values(trial.scripts)[0]?.protocol ?? "";
  const baseline = await runBaseline(trial, options);
  const { plans, gaps } = plansOf(trial, baseline);
  const wanted = selected(plans, options.only);
  if (wanted.length === 0) throw nothingToRun(protocol, plans, gaps, options.only);
  const run = async (index: number): Promise<AttackReport> => {
    const plan = wanted[index];
    if (plan === undefined) throw new RangeError(`there is no attack ${index}`);
    const { name, attacker, does } = plan;
    const judgement = await carryOut(plan, { trial, baseline, options, free });
    return { name, does: `${attacker} ${does}`, protocol, ...judgement };
  };
  const skipped = gaps.map(({ name, what, why }) => ({
    name,
    does: `${what} was not attacked`,
    protocol,
    ...untested("none", why),
  }));
  return { protocol, count: wanted.length, total: plans.length, skipped, run };
}

/** Returns the entry named exactly `only`, or else all whose name contains it. */
export function selected<Entry extends { readonly name: string }>(
  entries: readonly Entry[],
  only = "",
): readonly Entry[] {
  const exact = entries.filter(({ name }) => name === only);
  return exact.length > 0 ? exact : entries.filter(({ name }) => name.includes(only));
}

function nothingToRun(
  protocol: string,
  [first]: readonly Plan[],
  gaps: readonly Gap[],
  only = "",
): ProtocolError {
  const reasons = selected(gaps, first === undefined ? "" : only).map(
    ({ what, why }) => `. ${what} is not attacked: ${why}`,
  );
  const none =
    first === undefined
      ? `${protocol} offers nothing to attack`
      : `no attack on ${protocol} has '${printable(only)}' in its name`;
  return new ProtocolError({
    code: "InvalidInput",
    what: none + reasons.join(""),
    todo:
      first === undefined
        ? "Give the session at least two devices that exchange a message"
        : `Name one such as ${first.name}`,
  });
}

type Result = Judgement & Pick<AttackReport, "untested">;

function untested(harm: Judgement["harm"], why: string): Result {
  return { noticed: [], blamed: [], outcome: `not tested: ${why}`, harm, untested: why };
}

/** The parts that all attacks on a protocol share. */
interface Target {
  readonly trial: Trial;
  readonly baseline: Baseline;
  readonly options: WorldOptions;
  readonly free: readonly string[];
}

/** Runs one attack or cheater, and judges it. */
async function carryOut(plan: Plan, target: Target): Promise<Result> {
  const { trial, baseline, free } = target;
  const origin = "cheater" in plan ? "trial" : "built-in";
  const known = { trial, honest: baseline.ends, attacker: plan.attacker, free, origin } as const;
  if (!("cheater" in plan)) {
    const attacked = await runAttack(plan, plan, target);
    const forged = plan.forgedStep === undefined ? [] : [plan.forgedStep];
    // A single peer sees only one version, which is like any other valid value.
    if (plan.equivocates !== true || baseline.rolesOf.size === 2)
      return judge({ ...known, attacked, forged });
    const { advice: _, ...judgement } = judge({ ...known, attacked, forged, free: [] });
    return judgement;
  }
  const cheater = new CheaterRun(plan.cheater);
  // The honest action may fail after an earlier cheat, and the cheater still needs a payload.
  const change = () => cheater.applyTo(ignoringFailures(plan.script, baseline.payloads));
  const attacked = await runAttack(plan, { change }, target);
  const judgement = judge({ ...known, attacked, forged: [...cheater.forged] });
  const why = cheater.whyUntested(judgement.noticed.length > 0);
  if (why === undefined) return judgement;
  // Harm that was done counts, even if the cheater did only a part of its work.
  return judgement.harm === "bad" && cheater.forged.size > 0
    ? { ...judgement, untested: `the cheater ${why}` }
    : untested("unclear", `the cheater ${why}`);
}

/**
 * Runs one attack in a fresh simulation, in which the attacker plays its role with the mutated
 * script.
 */
async function runAttack(
  { role, attacker }: Plan,
  { change, isLater, isTwin }: Pick<Attack, "change" | "isLater" | "isTwin">,
  { trial, baseline: { rolesOf, payloads }, options }: Target,
): Promise<SessionReport> {
  let isAttacking = isLater !== true;
  const world = openWorld(options, (script, device, session) => {
    if (!isAttacking || device.id !== attacker || script.role !== role) return script;
    return boundLoops(
      ignoringFailures(change(new ByzantineDevice(world.simulation, device, session)), payloads),
    );
  });
  const repeatable = withSameRandomness(trial);
  // A replay attack needs an earlier, honest session to take its payloads from.
  if (!isAttacking) {
    await runSession(world, repeatable, options);
    isAttacking = true;
  }
  const peers = [...rolesOf.keys()].filter((id) => id !== attacker);
  // Start a second instance of the attacker, with the same keys, for half of the peers.
  if (isTwin === true) world.simulation.addTwin(attacker, secondHalf(peers));
  return runSession(world, repeatable, options, attacker);
}

/**
 * Gives the simulation fixture's `begin` the same random bytes for each session, so that all have the same
 * params and inputs. It is still called for each, because inputs such as a pool of nonces get used up.
 */
function withSameRandomness(trial: Trial): Trial {
  const { begin } = trial;
  if (begin === undefined) return trial;
  const drawn: Uint8Array[] = [];
  return {
    ...trial,
    begin: (setting) => {
      let draws = 0;
      const random: RandomBytes = (length) => {
        const bytes = (drawn[draws] ??= setting.random(length));
        draws += 1;
        return bytes.length === length ? bytes.slice() : setting.random(length);
      };
      return begin({ ...setting, random });
    },
  };
}
