/**
 * Generates and runs attacks on a protocol: one simulated Byzantine device runs a mutated script,
 * and the others are honest. The seed and the attack's name determine a run.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { End, Trial } from "../trial.ts";
import { ignoringFailures, boundLoops, replaceNode, withPayload } from "../edit.ts";
import { isStreamCut } from "../world/streams.ts";
import { ByzantineDevice, secondHalf } from "./byzantine-device.ts";
import { judge } from "./judge.ts";
import type { SessionReport, Judgement } from "./judge.ts";
import type { Attack, BaselineFacts } from "./mutation.ts";
import { orderMutations } from "./order.ts";
import { payloadMutations } from "./payloads.ts";
import { raceMutations } from "./races.ts";
import { openWorld, runSession } from "./world.ts";
import type { WorldOptions } from "./world.ts";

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
}

/**
 * Runs every built-in attack on every role of the protocol, each in a fresh simulation.
 * @throws ProtocolError `InvalidInput` if `only` matches no attack, or if the session fails even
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
  return reports;
}

/** The attacks on a protocol. Each is independent, so they can run in any order. */
interface Attacks {
  readonly count: number;
  run(index: number): Promise<AttackReport>;
}

/**
 * Runs one honest session, and derives the list of attacks from it.
 * @throws ProtocolError as {@link attack} does
 */
export async function prepareAttacks(trial: Trial, options: AttackOptions): Promise<Attacks> {
  const baseline = await runBaseline(trial, options);
  const plans = Object.values(trial.scripts).flatMap((script) => plansFor(script, trial, baseline));
  const wanted = selectPlans(plans, options.only);
  const run = async (index: number): Promise<AttackReport> => {
    const plan = wanted[index];
    if (plan === undefined) throw new RangeError(`there is no attack ${index}`);
    const { name, attacker, forgedStep, does } = plan;
    const report = await runAttack(plan, trial, baseline, options);
    const forgery = forgedStep === undefined ? {} : { forgedStep };
    const judgement = judge({
      trial,
      attacked: report,
      honest: baseline.ends,
      attacker,
      ...forgery,
    });
    return { name, does: `${attacker} ${does}`, ...judgement };
  };
  if (wanted.length > 0) return { count: wanted.length, run };
  throw new ProtocolError({
    code: "InvalidInput",
    what: `no attack has '${options.only ?? ""}' in its name`,
    todo: `Name one such as ${plans[0]?.name ?? ""}`,
  });
}

/** An attack, with the role and device that carry it out. */
interface Plan extends Attack {
  readonly role: string;
  /** The id of the Byzantine device. */
  readonly attacker: string;
}

/** Returns the plan named exactly `only`, or else all plans whose name contains it. */
function selectPlans(plans: readonly Plan[], only = ""): readonly Plan[] {
  const exact = plans.filter(({ name }) => name === only);
  return exact.length > 0 ? exact : plans.filter(({ name }) => name.includes(only));
}

/**
 * Observations from a session without an attack, which the attacks build on and are compared with.
 */
interface Baseline {
  readonly ends: readonly End[];
  /** The roles of each device, by device id. */
  readonly rolesOf: ReadonlyMap<string, readonly string[]>;
  readonly payloads: BaselineFacts["payloads"];
}

async function runBaseline(trial: Trial, options: WorldOptions): Promise<Baseline> {
  const payloads = new Map<string, unknown>();
  const rolesOf = new Map<string, readonly string[]>();
  const world = openWorld(options, (script, { id }) => {
    rolesOf.set(id, [...(rolesOf.get(id) ?? []), script.role]);
    return recordingPayloads(script, payloads);
  });
  const { ends } = await runSession(world, trial, options);
  const cause = ends.flatMap(({ error }) => error ?? []).find((error) => !isStreamCut(error));
  if (cause === undefined) return { ends, rolesOf, payloads };
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the session fails even without an attack: ${cause.message.replace(/\.$/, "")}`,
    todo: "Write a trial.ts that supplies valid params and inputs",
    cause,
  });
}

/** Wraps the script so that each payload it sends is recorded in `payloads`. */
function recordingPayloads(script: Script, payloads: Map<string, unknown>): Script {
  return allNodes(script.steps)
    .filter(isEventWrite)
    .reduce((changed, node) => {
      const recording = withPayload(node, (payload) => {
        payloads.set(node.label, payload);
        return payload;
      });
      return replaceNode(changed, node, [recording]);
    }, script);
}

/**
 * Lists all attacks on one role. The attacker is the role's player that has the fewest other roles.
 */
function plansFor(
  script: Script,
  { scripts }: Trial,
  { rolesOf, payloads }: Baseline,
): readonly Plan[] {
  const { role } = script;
  const players = [...rolesOf].filter(([, played]) => played.includes(role));
  const [first] = players.toSorted(([, a], [, b]) => a.length - b.length);
  if (first === undefined) return [];
  const [attacker, roles] = first;
  const known = { scripts, devices: [...rolesOf.keys()], payloads, roles };
  const mutations = Object.values({ ...orderMutations, ...payloadMutations, ...raceMutations });
  const counts = new Map<string, number>();
  return mutations
    .flatMap((mutation) => mutation(script, known))
    .map((each) => {
      // Steps that share a label, as in two branches, get a numeric suffix.
      const count = (counts.get(each.name) ?? 0) + 1;
      counts.set(each.name, count);
      const name = `${role}:${each.name}${count === 1 ? "" : `#${count}`}`;
      return { ...each, name, role, attacker };
    });
}

/**
 * Runs one attack in a fresh simulation, in which the attacker plays its role with the mutated
 * script.
 */
async function runAttack(
  { role, attacker, change, isLater, isTwin }: Plan,
  trial: Trial,
  { rolesOf, payloads }: Baseline,
  options: WorldOptions,
): Promise<SessionReport> {
  let isAttacking = isLater !== true;
  const world = openWorld(options, (script, device, session) => {
    if (!isAttacking || device.id !== attacker || script.role !== role) return script;
    return boundLoops(
      ignoringFailures(change(new ByzantineDevice(world.simulation, device, session)), payloads),
    );
  });
  const cachedTrial = withCachedBegin(trial);
  // A replay attack needs an earlier, honest session to take its payloads from.
  if (!isAttacking) {
    await runSession(world, cachedTrial, options);
    isAttacking = true;
  }
  const peers = [...rolesOf.keys()].filter((id) => id !== attacker);
  // Start a second instance of the attacker, with the same keys, for half of the peers.
  if (isTwin === true) world.simulation.addTwin(attacker, secondHalf(peers));
  return runSession(world, cachedTrial, options, attacker);
}

/**
 * Caches the simulation fixture's `begin`, so that all its sessions have the same params and
 * inputs.
 */
function withCachedBegin(trial: Trial): Trial {
  const { begin } = trial;
  if (begin === undefined) return trial;
  let begun: ReturnType<typeof begin> | undefined;
  return { ...trial, begin: (setting) => (begun ??= begin(setting)) };
}
