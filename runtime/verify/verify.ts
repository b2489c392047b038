/**
 * The model checker's entry point. It explores every run of a protocol with a few devices, over all
 * interleavings, crashes and timeouts, using the production scripts and interpreter. Actions are
 * not run: each value is a symbol for its origin.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { hasUndoSteps } from "../monitor/local-types.ts";
import { StateSearch, claims } from "./search.ts";
import type { Claim, Reductions, SearchOptions } from "./search.ts";
import { endlessLoops, winnersAt } from "../interpreter/endless.ts";
import { diagramOf, traceOf } from "./trace.ts";
import type { TraceStep } from "./trace.ts";
import { UndoSearch } from "./undo-search.ts";
import { ModelSetting, withCalled } from "./model-setting.ts";
import type { ModelOptions } from "./model-setting.ts";

/**
 * The text that `Verification.unreached` lists if there is no run in which every device returns.
 * Programs compare it, so it must not change.
 */
export const SUCCESSFUL_RUN = "an end at which all are done";

export interface VerifyOptions extends ModelOptions {
  /** The maximum number of devices that crash, each at any moment. */
  readonly faults: number;
  /** The maximum number of states to explore. */
  readonly limit?: number;
  readonly reductions?: Reductions;
  /** Called for each state that is explored. */
  readonly onState?: () => void;
}

/** A shortest run that violates a property. */
interface Counterexample {
  readonly property: Claim;
  /** The statement of the violated property, such as "every device ends". */
  readonly broken: string;
  readonly trace: readonly TraceStep[];
  /** The counterexample's trace, as sentences. */
  readonly steps: readonly string[];
  /** A Mermaid sequence diagram. */
  readonly diagram: string;
}

export interface Verification {
  /** True if the search found no violation and no unreachable branch. Check `isExhaustive` too. */
  readonly holds: boolean;
  /** The number of states explored. */
  readonly states: number;
  /** The number of explored states in which all devices have ended. */
  readonly ends: number;
  /** True if every reachable state was explored. */
  readonly isExhaustive: boolean;
  /**
   * Set if the main search finished, but the check of compensation (that all roles keep their side
   * effects or all undo them) stopped at the limit.
   */
  readonly unfinished?: "compensation";
  readonly counterexamples: readonly Counterexample[];
  /**
   * The outcomes that should be possible but never occur: a branch, or a run in which every device
   * completes.
   */
  readonly unreached: readonly string[];
  /** The distinct outcomes of the runs. */
  readonly outcomes: readonly string[];
}

const defaultLimit = 200_000;

/**
 * Model-checks a protocol, given one script for each role.
 * @throws ProtocolError `InvalidInput` if the protocol cannot be checked, or the options do not fit
 * it
 */
export function verify(
  scripts: Readonly<Record<string, Script>>,
  options: VerifyOptions,
): Verification {
  return verifierOf(scripts, options)(options.faults);
}

/**
 * Like `verify`, but returns a function of the number of crashes. The check of compensation does
 * not depend on that number, and runs once.
 */
export function verifierOf(
  scripts: Readonly<Record<string, Script>>,
  options: Omit<VerifyOptions, "faults">,
): (faults: number) => Verification {
  const { reductions = {}, limit = defaultLimit, onState } = options;
  const searching = { faults: 0, reductions, limit, onState };
  const setting = new ModelSetting(scripts, options);
  const undo = Object.values(scripts).some(hasUndoSteps)
    ? new UndoSearch(new ModelSetting(scripts, { ...options, timeouts: "any" }), searching)
    : undefined;
  const isExhaustive = undo?.run() ?? true;
  const compensation = {
    isExhaustive,
    states: undo?.size ?? 0,
    violations: [...(undo?.violations ?? [])],
  };
  return (faults) => searchAndReport(scripts, setting, { ...searching, faults }, compensation);
}

interface CompensationCheck extends Pick<Verification, "isExhaustive" | "states"> {
  readonly violations: readonly (readonly [Claim, readonly TraceStep[]])[];
}

/**
 * Runs the main search for one number of crashes, and combines its result with that of the
 * compensation check.
 */
function searchAndReport(
  scripts: Readonly<Record<string, Script>>,
  setting: ModelSetting,
  searching: SearchOptions,
  compensation: CompensationCheck,
): Verification {
  const search = new StateSearch(setting, searching);
  const isExhaustive = search.run();
  const counterexamples = [
    ...shortestCounterexamples(search, setting, searching),
    ...compensation.violations.map(([property, trace]) =>
      counterexampleOf(property, trace, search.names),
    ),
  ];
  const isAllReturned = (outcome: string) => !/gave up|crashed|stuck/.test(outcome);
  const expected = branchesOf(Object.values(scripts));
  const isEndless = withCalled(Object.values(scripts)).some((each) => endlessLoops(each).size > 0);
  const unreached = [
    ...expected.filter((branch) => !search.branches.has(branch)),
    ...(isEndless || [...search.outcomes].some(isAllReturned) ? [] : [SUCCESSFUL_RUN]),
  ];
  return {
    holds: counterexamples.length === 0 && (unreached.length === 0 || !isExhaustive),
    states: search.size + compensation.states,
    ends: search.ends.length,
    isExhaustive: isExhaustive && compensation.isExhaustive,
    ...(isExhaustive && !compensation.isExhaustive && { unfinished: "compensation" }),
    counterexamples,
    unreached: isExhaustive ? unreached : [],
    outcomes: [...search.outcomes].sort(),
  };
}

/**
 * Returns shortest counterexamples. It searches again without partial-order reduction, which can
 * make a run longer than necessary.
 */
function shortestCounterexamples(
  search: StateSearch,
  setting: ModelSetting,
  options: SearchOptions,
): readonly Counterexample[] {
  const found = search.found();
  const wanted = found.map(({ property }) => property);
  if (wanted.length === 0) return [];
  const reductions = { ...options.reductions, order: false, dead: false };
  const again = new StateSearch(setting, { ...options, reductions });
  again.run(wanted);
  const better = again.found();
  return found.map((one) => {
    const other = better.find(({ property }) => property === one.property);
    const [run, from] = other === undefined ? [one, search] : [other, again];
    return counterexampleOf(run.property, traceOf(run, from), from.names);
  });
}

function counterexampleOf(
  property: Claim,
  trace: readonly TraceStep[],
  names: readonly string[],
): Counterexample {
  const steps = trace.map(({ device, text }) => `${device} ${text}`);
  return { property, broken: claims[property], trace, steps, diagram: diagramOf(trace, names) };
}

/**
 * Lists every branch of every choice, and every block that can win a race, under the names that the
 * search uses.
 */
function branchesOf(scripts: readonly Script[]): readonly string[] {
  const all = withCalled(scripts).flatMap(({ steps, protocol, role }) =>
    allNodes(steps).flatMap((node) =>
      branchesAt(node, role).map((way) => `${protocol}: ${node.label}: ${way}`),
    ),
  );
  return [...new Set(all)];
}

function branchesAt(node: ScriptNode, role: string): readonly string[] {
  if (node.instruction === "Branch") return Object.keys(node.branches);
  return isRaceNode(node) ? winnersAt(node, role) : [];
}
