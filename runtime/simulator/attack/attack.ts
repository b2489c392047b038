/**
 * Attacks that nobody wrote: one device of a simulated world runs a changed script, and the others are
 * honest. A run is decided by its seed and the name of its attack.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { End, Trial } from "../trial.ts";
import { bold, bounded, replaced, saying } from "../edit.ts";
import { isStreamCut } from "../world/streams.ts";
import { Liar, secondHalf } from "./liar.ts";
import { judge } from "./judge.ts";
import type { Course, Judgement } from "./judge.ts";
import type { Attack, Overheard } from "./mutation.ts";
import { orderMutations } from "./order.ts";
import { payloadMutations } from "./payloads.ts";
import { raceMutations } from "./races.ts";
import { openWorld, playOut } from "./world.ts";
import type { WorldOptions } from "./world.ts";

export interface AttackOptions extends WorldOptions {
  /** The name of one attack, or a part of the names of several. */
  readonly only?: string;
}

/** One attack, and what became of it. */
export interface AttackReport extends Judgement {
  /** The role, the mutation, the step, and how: `participant:lie:Reveal.element=zeros`. */
  readonly name: string;
  /** What the device did: a sentence without its full stop. */
  readonly does: string;
}

/**
 * Runs every attack on every role of the protocol, each in a world of its own.
 *
 * @throws ProtocolError `InvalidInput` where `only` names no attack, or where an honest session does not end
 *   well, so that attacks would say nothing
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

/** The attacks on a protocol, which can run in any order. */
interface Attacks {
  readonly count: number;
  run(index: number): Promise<AttackReport>;
}

/** @throws ProtocolError as {@link attack} */
export async function prepareAttacks(trial: Trial, options: AttackOptions): Promise<Attacks> {
  const rehearsal = await rehearse(trial, options);
  const plans = Object.values(trial.scripts).flatMap((script) =>
    plansFor(script, trial, rehearsal),
  );
  const wanted = chosen(plans, options.only);
  const run = async (index: number): Promise<AttackReport> => {
    const plan = wanted[index];
    if (plan === undefined) throw new RangeError(`there is no attack ${index}`);
    const { name, liar, lies, does } = plan;
    const course = await courseOf(plan, trial, rehearsal, options);
    const lie = lies === undefined ? {} : { lies };
    const judgement = judge({ trial, course, honest: rehearsal.ends, liar, ...lie });
    return { name, does: `${liar} ${does}`, ...judgement };
  };
  if (wanted.length > 0) return { count: wanted.length, run };
  throw new ProtocolError({
    code: "InvalidInput",
    what: `no attack has '${options.only ?? ""}' in its name`,
    todo: `Name one such as ${plans[0]?.name ?? ""}`,
  });
}

/** An attack, and the device that is to make it. */
interface Plan extends Attack {
  readonly role: string;
  /** Id of the device. */
  readonly liar: string;
}

/** The one of this very name, or all that have it in theirs. */
function chosen(plans: readonly Plan[], only = ""): readonly Plan[] {
  const exact = plans.filter(({ name }) => name === only);
  return exact.length > 0 ? exact : plans.filter(({ name }) => name.includes(only));
}

/** What an honest session has shown. */
interface Rehearsal {
  readonly ends: readonly End[];
  /** What each device plays, by its id. */
  readonly rolesOf: ReadonlyMap<string, readonly string[]>;
  readonly payloads: Overheard["payloads"];
}

async function rehearse(trial: Trial, options: WorldOptions): Promise<Rehearsal> {
  const payloads = new Map<string, unknown>();
  const rolesOf = new Map<string, readonly string[]>();
  const world = openWorld(options, (script, { id }) => {
    rolesOf.set(id, [...(rolesOf.get(id) ?? []), script.role]);
    return listening(script, payloads);
  });
  const { ends } = await playOut(world, trial, options);
  const cause = ends.flatMap(({ error }) => error ?? []).find((error) => !isStreamCut(error));
  if (cause === undefined) return { ends, rolesOf, payloads };
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the session fails even without an attack: ${cause.message.replace(/\.$/, "")}`,
    todo: "Write a trial.ts that supplies valid params and inputs",
    cause,
  });
}

/** The script, which also tells what its steps say. */
function listening(script: Script, payloads: Map<string, unknown>): Script {
  return allNodes(script.steps)
    .filter(isEventWrite)
    .reduce((changed, node) => {
      const heard = saying(node, (said) => {
        payloads.set(node.label, said);
        return said;
      });
      return replaced(changed, node, [heard]);
    }, script);
}

/** All attacks of one device that plays the role: of the one that plays the least beside it. */
function plansFor(
  script: Script,
  { scripts }: Trial,
  { rolesOf, payloads }: Rehearsal,
): readonly Plan[] {
  const { role } = script;
  const players = [...rolesOf].filter(([, played]) => played.includes(role));
  const [first] = players.toSorted(([, a], [, b]) => a.length - b.length);
  if (first === undefined) return [];
  const [liar, roles] = first;
  const known = { scripts, devices: [...rolesOf.keys()], payloads, roles };
  const mutations = Object.values({ ...orderMutations, ...payloadMutations, ...raceMutations });
  const counts = new Map<string, number>();
  return mutations
    .flatMap((mutation) => mutation(script, known))
    .map((each) => {
      // Two steps of one label, in two branches say, are told apart by a number.
      const count = (counts.get(each.name) ?? 0) + 1;
      counts.set(each.name, count);
      const name = `${role}:${each.name}${count === 1 ? "" : `#${count}`}`;
      return { ...each, name, role, liar };
    });
}

async function courseOf(
  { role, liar, change, isLater, isTwin }: Plan,
  trial: Trial,
  { rolesOf, payloads }: Rehearsal,
  options: WorldOptions,
): Promise<Course> {
  let isOn = isLater !== true;
  const world = openWorld(options, (script, device, session) => {
    if (!isOn || device.id !== liar || script.role !== role) return script;
    return bounded(bold(change(new Liar(world.simulation, device, session)), payloads));
  });
  const about = sameAgain(trial);
  if (!isOn) {
    await playOut(world, about, options);
    isOn = true;
  }
  const peers = [...rolesOf.keys()].filter((id) => id !== liar);
  if (isTwin === true) world.simulation.addTwin(liar, secondHalf(peers));
  return playOut(world, about, options, liar);
}

/** The trial, whose sessions are all about the same. */
function sameAgain(trial: Trial): Trial {
  const { begin } = trial;
  if (begin === undefined) return trial;
  let begun: ReturnType<typeof begin> | undefined;
  return { ...trial, begin: (setting) => (begun ??= begin(setting)) };
}
