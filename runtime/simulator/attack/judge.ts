/** What became of an attack: who noticed it, who was blamed, and whether honest devices were harmed. */
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Blame, ProtocolErrorCode } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { show } from "../../event/show.ts";
import { differing } from "../runs/properties.ts";
import type { End, Trial } from "../trial.ts";
import { isStreamCut } from "../world/streams.ts";

/** How a session went. */
export interface Course {
  /** Roles of honest devices that have ended. */
  readonly ends: readonly End[];
  /** Honest devices with a role that has not. */
  readonly stuck: readonly string[];
  /** The roles of the other device that have ended. */
  readonly own: readonly End[];
  /** What honest devices have written. */
  readonly events: readonly SignedEvent[];
  /** Why ledgers of honest devices refused something. */
  readonly refused: readonly string[];
  /** Whom the events on the ledger prove guilty at the end, and of what. */
  readonly proved: readonly Pick<Blame, "device" | "reason">[];
}

/** `unclear`: a person must say whether the device may do that. */
type Harm = "bad" | "unclear" | "none";

export interface Judgement {
  /** What showed honest devices that something is wrong; nothing where the attack went through. */
  readonly noticed: readonly string[];
  /** Ids of the devices whom honest ones blame. */
  readonly blamed: readonly string[];
  /** How the honest devices ended, and what is wrong with that: a few words. */
  readonly outcome: string;
  readonly harm: Harm;
  /** Why the malicious device itself could not go on: then the attack says less than it seems to. */
  readonly failure?: string;
}

export interface Case {
  readonly trial: Trial;
  readonly course: Course;
  /** How all ended without an attack. */
  readonly honest: readonly End[];
  /** Id of the malicious device. */
  readonly liar: string;
  /** Label of the step whose payload it changed. */
  readonly lies?: string;
}

export function judge(given: Case): Judgement {
  const { course } = given;
  const blamed = [...new Set(course.ends.flatMap(blamesOfEnd).map(({ device }) => device))].sort();
  const noticed = noticedIn(course);
  const wrong = harmIn(given, blamed) ?? doubtIn(given, blamed.length > 0);
  const [harm, why] = wrong ?? ["none"];
  const outcome = why === undefined ? outcomeIn(given) : `${outcomeIn(given)}: ${why}`;
  const [failure] = course.own.flatMap((end) => failureOf(end) ?? []);
  const ended = failure === undefined ? {} : { failure };
  return { noticed, blamed, outcome, harm, ...ended };
}

type Wrong = readonly [Harm, string];

/** How a device ends that others keep from going on: by a "no", too, for which nobody is to blame. */
const causedByOthers = new Set<ProtocolErrorCode>(["Timeout", "Aborted", "Infeasible"]);

/** What must not be, whatever the malicious device does. */
function harmIn({ trial, course, liar }: Case, blamed: readonly string[]): Wrong | undefined {
  const { ends, stuck, proved } = course;
  const innocent = [...blamed, ...proved.map(({ device }) => device)].find((each) => each !== liar);
  if (stuck.length > 0) return ["bad", `${stuck.join(", ")} never ended`];
  // What a peer says is for a check to refuse, which names the peer.
  const failed = ends.find(
    ({ error }) => error?.blamed.length === 0 && !causedByOthers.has(error.code),
  );
  if (failed !== undefined) return ["bad", `${failed.device} failed without blaming anyone`];
  if (innocent !== undefined) return ["bad", `${innocent} is honest but was blamed`];
  const results = ends.map(({ device, result }) => ({ device, value: result }));
  if (differing("result", results).length > 0)
    return ["bad", "honest devices have different results"];
  const broken = trial.holds?.(ends, course.events);
  return broken === undefined ? undefined : ["bad", broken];
}

/** What may be harm; where a check has let a lie through, it is. */
function doubtIn({ trial, course, honest, lies }: Case, isBlamed: boolean): Wrong | undefined {
  const { ends } = course;
  const returned = ends.filter(({ error }) => error === undefined).length;
  const isUndisturbed = ends.length > 0 && ends.every(isCut);
  if (returned === 0 && !isUndisturbed) return undefined;
  const nodes = Object.values(trial.scripts).flatMap(({ steps }) => allNodes(steps));
  const isChecked = (label: string | undefined): boolean =>
    nodes.some((node) => node.label === label && "accept" in node);
  if (isUndisturbed) {
    // A stream that the simulator has ended has no result to compare.
    if (isBlamed || lies === undefined) return undefined;
    return [
      "unclear",
      isChecked(lies) ? `the accept check of ${lies} passed it` : `nothing checks ${lies}`,
    ];
  }
  if (returned < ends.length) return ["unclear", "the others aborted"];
  const result = nodes.find(({ instruction }) => instruction === "Return")?.label;
  // Where the result itself is checked, each that passes is as good.
  if (isBlamed || (lies !== result && isChecked(result))) return undefined;
  // A protocol that returns nothing is there for what its roles learn, by whatever a device may say.
  if (result === undefined && lies === undefined) return undefined;
  const text = result === undefined ? factsOf : resultOf;
  const before = new Map(honest.map((end) => [placeOf(end), text(end)]));
  if (ends.every((end) => text(end) === before.get(placeOf(end)))) return undefined;
  if (lies === undefined) return ["unclear", "nobody noticed"];
  return isChecked(lies)
    ? ["bad", `the accept check of ${lies} passed it`]
    : ["unclear", `nothing checks ${lies}`];
}

function outcomeIn({ course: { ends }, honest }: Case): string {
  const returned = ends.filter(({ error }) => error === undefined);
  const [first] = returned;
  if (first === undefined) return ends.some(isCut) ? "the simulator ended the stream" : "given up";
  const [before] = honest;
  const isSame = before !== undefined && resultOf(first) === resultOf(before);
  const result =
    first.result === undefined ? "returned" : isSame ? "the honest result" : "another result";
  return returned.length === ends.length
    ? result
    : `${result} for ${returned.length} of ${ends.length}`;
}

/** Each reason once, with those who had it; the other device's own failure is no notice. */
function noticedIn({ ends, refused, proved }: Course): readonly string[] {
  const seen = new Map<string, Set<string>>();
  const see = (reason: string, device: string) =>
    seen.set(reason, (seen.get(reason) ?? new Set()).add(device));
  for (const end of ends) {
    for (const { reason } of blamesOfEnd(end)) see(reason, end.device);
    const failure = failureOf(end);
    if (failure !== undefined) see(failure, end.device);
  }
  // Where no honest device had a reason of its own, it was the other's word that ended the session.
  const aborted = seen.size > 0 ? [] : ends.filter((end) => end.error !== undefined && !isCut(end));
  for (const { device } of aborted) see("its abort", device);
  const all = new Set(ends.map(({ device }) => device)).size;
  const told = [...seen].map(
    ([reason, by]) => `${by.size === all ? "all" : [...by].join(", ")}: ${reason}`,
  );
  // What was not waited for is blamed by nobody's wait; whoever asks the ledger is told.
  const late = proved.filter(({ reason }) => !seen.has(reason)).map(({ reason }) => reason);
  return [
    ...told,
    ...[...new Set(refused)].map((reason) => `ledger: ${reason}`),
    ...[...new Set(late)].map((reason) => `evidence: ${reason}`),
  ];
}

/** Why the role gave up of itself; who does because another has given up has noticed nothing. */
function failureOf({ error }: End): string | undefined {
  if (error === undefined || error.code === "Aborted" || error.blamed.length > 0) return undefined;
  return `${error.code} at ${error.where.step ?? "its end"}`;
}

function isCut({ error }: End): boolean {
  return error !== undefined && isStreamCut(error);
}

function placeOf({ device, role }: End): string {
  return `${device} ${role}`;
}

function blamesOfEnd({ blamed = [], error }: End): readonly Blame[] {
  return [...blamed, ...(error?.blamed ?? [])];
}

function resultOf({ result }: End): string {
  return textOf(result);
}

function factsOf({ facts }: End): string {
  return textOf(facts);
}

/** The hash of an event is another in each run, for it names when the event was written. */
function textOf(value: unknown): string {
  return show(value).replaceAll(/\bhash: "[0-9a-f]{64}"/g, "");
}
