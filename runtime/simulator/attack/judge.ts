/**
 * Evaluates an attacked session: which devices detected the attack, which were blamed, and whether
 * honest devices were harmed.
 */
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Blame, ProtocolErrorCode } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { acceptAdvice } from "../../session/actions/own-error.ts";
import { differsOnlyFrom } from "../../session/finish/result-check.ts";
import { namedNodes } from "../edit.ts";
import { differing, namesResult } from "../runs/properties.ts";
import type { End, Trial } from "../trial.ts";
import { isStreamCut } from "../world/streams.ts";
import { changeOf } from "./changes.ts";

/** The `outcome` of an attack after which every honest role aborted. Programs compare it. */
export const ABORTED_OUTCOME = "given up";

/** The observations from one simulated session. */
export interface SessionReport {
  /** The outcomes of the honest devices' roles that have ended. */
  readonly ends: readonly End[];
  /** Honest devices with a role that never ended. */
  readonly stuck: readonly string[];
  /** The outcomes of the Byzantine device's roles that have ended. */
  readonly own: readonly End[];
  /** The events that honest devices wrote. */
  readonly events: readonly SignedEvent[];
  /** The reasons for which honest devices' ledgers quarantined events. */
  readonly refused: readonly string[];
  /** The misbehaviour that the ledger's events prove once the session is over. */
  readonly proved: readonly Pick<Blame, "device" | "reason">[];
}

/**
 * The severity of an attack's effect. `unclear` means that a person must decide whether the
 * behaviour is allowed.
 */
type Harm = "bad" | "unclear" | "none";

/** The outcome of one simulated attack: its detection, the devices blamed, and any harm. */
export interface Judgement {
  /** The signs by which honest devices detected the attack. Empty if it went undetected. */
  readonly noticed: readonly string[];
  /** The ids of the devices that honest devices blame. */
  readonly blamed: readonly string[];
  /** A few words on how the honest devices ended, and on any harm. */
  readonly outcome: string;
  readonly harm: Harm;
  /**
   * The error that stopped the Byzantine device itself. If set, the attack may not have been fully
   * carried out.
   */
  readonly failure?: string;
  /** What to do about the harm, if the protocol may allow it. */
  readonly advice?: string;
}

/** An attacked session, with the honest session to compare it with. */
export interface AttackCase {
  readonly trial: Trial;
  /** The observations from the attacked session. */
  readonly attacked: SessionReport;
  /** The roles' outcomes in a session without an attack. */
  readonly honest: readonly End[];
  /** The id of the Byzantine device. */
  readonly attacker: string;
  /** The names of the steps whose payloads the attacker changed. */
  readonly forged: readonly string[];
  /** The names of the steps at which this attack may send any valid value. */
  readonly free: readonly string[];
  /** Who wrote the attack. A trial's author means each cheater to be caught. */
  readonly origin: "built-in" | "trial";
}

/** Classifies an attacked session by comparing it with the honest one. */
export function judge(attackCase: AttackCase): Judgement {
  const { attacked } = attackCase;
  const blamed = [
    ...new Set(attacked.ends.flatMap(blamesOfEnd).map(({ device }) => device)),
  ].sort();
  const noticed = detectionsIn(attacked);
  const wrong = certainHarmIn(attackCase, blamed) ?? possibleHarmIn(attackCase, blamed.length > 0);
  const [harm, why, advice] = wrong ?? ["none"];
  const outcome =
    why === undefined ? describeOutcome(attackCase) : `${describeOutcome(attackCase)}: ${why}`;
  const [failure] = attacked.own.flatMap((end) => failureOf(end) ?? []);
  return { noticed, blamed, outcome, harm, ...present({ failure, advice }) };
}

/** The severity of an attack's harm, the reason for it, and any advice. */
type Finding = readonly [Harm, string, (string | undefined)?];

/**
 * Error codes that peers can cause without provable misbehaviour, for example by silence or by
 * voting no.
 */
const causedByOthers = new Set<ProtocolErrorCode>(["Timeout", "Aborted", "Infeasible"]);

/** Finds a violation of the guarantees that must hold whatever the Byzantine device does. */
function certainHarmIn(
  { trial, attacked, attacker }: AttackCase,
  blamed: readonly string[],
): Finding | undefined {
  const { ends, stuck, proved } = attacked;
  const innocent = [...blamed, ...proved.map(({ device }) => device)].find(
    (each) => each !== attacker,
  );
  if (stuck.length > 0) return ["bad", `${stuck.join(", ")} never ended`];
  // A bad payload must be rejected by a check that blames its author, and must not cause any other
  // error. A false commitment to the computed values cannot be proved, and does what an abort does.
  const failed = ends.find(
    ({ error }) =>
      error?.blamed.length === 0 &&
      !causedByOthers.has(error.code) &&
      !differsOnlyFrom(error, attacker),
  );
  if (failed !== undefined)
    return ["bad", `${failed.device} failed without blaming anyone`, acceptAdvice(failed.error)];
  if (innocent !== undefined) return ["bad", `${innocent} is honest but was blamed`];
  const results = ends
    .filter(({ role }) => namesResult(trial, role))
    .map(({ device, result }) => ({ device, value: result }));
  if (differing("result", results).length > 0)
    return ["bad", "honest devices have different results"];
  const broken = trial.holds?.(ends, attacked.events);
  return broken === undefined ? undefined : ["bad", broken];
}

/**
 * Finds harm that an attack may have done to honest devices, such as a changed result. It is rated
 * `bad` if their outcome changed although the forged step has an `accept` check, which passed the
 * forgery. Any other finding is `unclear`, because the protocol may allow it. A valid value at a
 * free step is no finding.
 */
function possibleHarmIn(
  { trial, attacked, honest, forged, free, origin }: AttackCase,
  isBlamed: boolean,
): Finding | undefined {
  const { ends } = attacked;
  const returned = ends.filter(({ error }) => error === undefined).length;
  const ranUntilCancelled = ends.length > 0 && ends.every(wasCancelledBySimulator);
  if (returned === 0 && !ranUntilCancelled) return undefined;
  // A check that only the attacker would run protects nobody.
  const nodes = Object.values(trial.scripts)
    .filter(({ role }) => ends.some((end) => end.role === role))
    .flatMap((script) => namedNodes(script));
  const hasAccept = (step: string | undefined): boolean =>
    nodes.some(({ name, node }) => name === step && "accept" in node);
  const bound = forged.filter((step) => !free.includes(step));
  const ifBound = (harm: Harm, why: string): Finding | undefined =>
    bound.length === 0 ? undefined : [harm, why, freeAdvice(bound)];
  const passed = (harm: Harm): Finding | undefined => {
    const checked = bound.filter(hasAccept);
    return checked.length > 0
      ? ifBound(harm, `the accept check of ${checked.join(", ")} passed it`)
      : ifBound("unclear", `nothing checks ${bound.join(", ")}`);
  };
  // The simulator cancelled an unbounded loop, so there is no result to compare.
  if (ranUntilCancelled) return isBlamed ? undefined : passed("unclear");
  if (returned < ends.length) return ["unclear", "the others aborted"];
  const results = resultSteps(Object.values(trial.scripts));
  // Without a result, the roles' step values are compared. Those may legitimately differ unless a
  // payload was forged.
  if (results.length === 0 && forged.length === 0) return undefined;
  const change = changeOf(results.length === 0 ? "facts" : "result", ends, honest);
  if (change === "same") return undefined;
  // Leaving out a rejected payload may change the result, but so may a second one that was used.
  if (isBlamed)
    return forged.length < 2
      ? undefined
      : ifBound("unclear", `it was blamed, but its ${bound.join(" or ")} may have been used`);
  // If a result has its own `accept` check, any value that passes is valid.
  const isChecked = (step: string): boolean => !forged.includes(step) && hasAccept(step);
  if (results.length > 0 && results.every(isChecked))
    return origin === "trial" ? passed("unclear") : undefined;
  if (forged.length === 0) return change === "other" ? ["unclear", "nobody noticed"] : undefined;
  return passed(change === "other" ? "bad" : "unclear");
}

/** Names the step whose value each script returns. For a call, that is the step that its callee returns. */
function resultSteps(scripts: readonly Script[]): readonly string[] {
  return scripts.flatMap(({ steps }) => {
    const nodes = allNodes(steps);
    const label = nodes.find(({ instruction }) => instruction === "Return")?.label;
    const called = nodes.flatMap((node) =>
      node.instruction === "RunSubProtocol" && node.label === label ? node.script : [],
    );
    const inner = resultSteps(called);
    return inner.length === 0 ? (label ?? []) : inner.map((step) => `${label}.${step}`);
  });
}

function freeAdvice(steps: readonly string[]): string {
  const list = steps.map((step) => `"${step}"`).join(", ");
  return `If the sender may choose any valid value at ${steps.join(", ")}, as for a nonce or a bid, add free: [${list}] to the trial. If earlier steps or its key determine the value, check that in accept instead`;
}

const changeTexts = {
  same: "the honest result",
  other: "another result",
  unknown: "a result that cannot be compared",
} as const;

/**
 * Says in a few words how many honest roles returned, and whether with the same result as without
 * the attack.
 */
function describeOutcome({ attacked: { ends }, honest }: AttackCase): string {
  const returned = ends.filter(({ error }) => error === undefined);
  if (returned.length === 0)
    return ends.some(wasCancelledBySimulator) ? "the simulator ended the stream" : ABORTED_OUTCOME;
  const compared = changeTexts[changeOf("result", returned, honest)];
  const result = returned.every((end) => end.result === undefined) ? "returned" : compared;
  return returned.length === ends.length
    ? result
    : `${result} for ${returned.length} of ${ends.length}`;
}

/** Lists each sign of detection once, with the honest devices that saw it. */
function detectionsIn({ ends, refused, proved }: SessionReport): readonly string[] {
  const seen = new Map<string, Set<string>>();
  const see = (reason: string, device: string) =>
    seen.set(reason, (seen.get(reason) ?? new Set()).add(device));
  for (const end of ends) {
    for (const { reason } of blamesOfEnd(end)) see(reason, end.device);
    const failure = failureOf(end);
    if (failure !== undefined) see(failure, end.device);
  }
  // If no honest device had an error of its own, the attacker's abort ended the session.
  const aborted =
    seen.size > 0
      ? []
      : ends.filter((end) => end.error !== undefined && !wasCancelledBySimulator(end));
  for (const { device } of aborted) see("its abort", device);
  const all = new Set(ends.map(({ device }) => device)).size;
  const detections = [...seen].map(
    ([reason, by]) => `${by.size === all ? "all" : [...by].join(", ")}: ${reason}`,
  );
  // No role blames an event that it never waited for, but the ledger still holds the evidence.
  const late = proved.filter(({ reason }) => !seen.has(reason)).map(({ reason }) => reason);
  return [
    ...detections,
    ...[...new Set(refused)].map((reason) => `ledger: ${reason}`),
    ...[...new Set(late)].map((reason) => `evidence: ${reason}`),
  ];
}

/**
 * Describes a role's own failure. Returns `undefined` if the role only followed a peer's abort, or
 * blames a device.
 */
function failureOf({ error }: End): string | undefined {
  if (error === undefined || error.code === "Aborted" || error.blamed.length > 0) return undefined;
  return `${error.code} at ${error.where.step ?? "its end"}`;
}

/** Whether the role failed only because the simulator cancelled its unbounded loop. */
function wasCancelledBySimulator({ error }: End): boolean {
  return error !== undefined && isStreamCut(error);
}

function blamesOfEnd({ blamed = [], error }: End): readonly Blame[] {
  return [...blamed, ...(error?.blamed ?? [])];
}
