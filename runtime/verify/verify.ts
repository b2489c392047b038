/**
 * Checks every run of a protocol in a small world: the scripts that devices run, by the interpreter that
 * devices run, with all orders, crashes and timeouts. The actions of the author's are not run: a value is
 * known by where it comes from.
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
import { WorldSetting, withCalled } from "./world.ts";
import type { SmallWorld } from "./world.ts";

export interface VerifyOptions extends SmallWorld {
  /** Most devices that crash, at any moment. */
  readonly faults: number;
  /** Most states to look at. */
  readonly limit?: number;
  readonly reductions?: Reductions;
  /** Called for each state that is explored. */
  readonly onState?: () => void;
}

/** A run that breaks a property, the shortest there is. */
interface Counterexample {
  readonly property: Claim;
  /** What does not hold: "every device ends". */
  readonly broken: string;
  readonly trace: readonly TraceStep[];
  /** The trace as sentences. */
  readonly steps: readonly string[];
  /** A Mermaid sequence diagram. */
  readonly diagram: string;
}

export interface Verification {
  /** Nothing is wrong, as far as was looked. */
  readonly holds: boolean;
  /** How many states were looked at. */
  readonly states: number;
  /** Those among them in which all devices have ended. */
  readonly ends: number;
  /** Whether that was all of them. */
  readonly isExhaustive: boolean;
  /** Set if only the check of compensation stopped at the limit. */
  readonly unfinished?: "compensation";
  readonly counterexamples: readonly Counterexample[];
  /** What never happens though it should be possible: a branch, or a run in which every device completes. */
  readonly unreached: readonly string[];
  /** The ways in which runs end. */
  readonly outcomes: readonly string[];
}

const defaultLimit = 200_000;

/**
 * Checks every run of `scripts`, one a role.
 *
 * @throws ProtocolError `InvalidInput` for what cannot be checked, or for a world that does not fit
 */
export function verify(
  scripts: Readonly<Record<string, Script>>,
  options: VerifyOptions,
): Verification {
  return verifierOf(scripts, options)(options.faults);
}

/** As `verify`, for several numbers of crashes. The check of compensation does not depend on them, and runs once. */
export function verifierOf(
  scripts: Readonly<Record<string, Script>>,
  options: Omit<VerifyOptions, "faults">,
): (faults: number) => Verification {
  const { reductions = {}, limit = defaultLimit, onState } = options;
  const searching = { faults: 0, reductions, limit, onState };
  const setting = new WorldSetting(scripts, options);
  const undo = Object.values(scripts).some(hasUndoSteps)
    ? new UndoSearch(new WorldSetting(scripts, { ...options, timeouts: "any" }), searching)
    : undefined;
  const isExhaustive = undo?.run() ?? true;
  const compensation = {
    isExhaustive,
    states: undo?.size ?? 0,
    violations: [...(undo?.violations ?? [])],
  };
  return (faults) => check(scripts, setting, { ...searching, faults }, compensation);
}

interface CompensationCheck extends Pick<Verification, "isExhaustive" | "states"> {
  readonly violations: readonly (readonly [Claim, readonly TraceStep[]])[];
}

function check(
  scripts: Readonly<Record<string, Script>>,
  setting: WorldSetting,
  searching: SearchOptions,
  compensation: CompensationCheck,
): Verification {
  const search = new StateSearch(setting, searching);
  const isExhaustive = search.run();
  const counterexamples = [
    ...shortest(search, setting, searching),
    ...compensation.violations.map(([property, trace]) =>
      counterexampleOf(property, trace, search.names),
    ),
  ];
  const isGood = (outcome: string) => !/gave up|crashed|stuck/.test(outcome);
  const expected = branchesOf(Object.values(scripts));
  const isEndless = withCalled(Object.values(scripts)).some((each) => endlessLoops(each).size > 0);
  const unreached = [
    ...expected.filter((branch) => !search.branches.has(branch)),
    ...(isEndless || [...search.outcomes].some(isGood) ? [] : ["an end at which all are done"]),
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

/** The runs that were found, or shorter ones: where one device goes first, a run can be longer than it must. */
function shortest(
  search: StateSearch,
  setting: WorldSetting,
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

/** Every branch of every choice, and every block that can win a race, as a search names them. */
function branchesOf(scripts: readonly Script[]): readonly string[] {
  const all = withCalled(scripts).flatMap(({ steps, protocol, role }) =>
    allNodes(steps).flatMap((node) =>
      waysAt(node, role).map((way) => `${protocol}: ${node.label}: ${way}`),
    ),
  );
  return [...new Set(all)];
}

function waysAt(node: ScriptNode, role: string): readonly string[] {
  if (node.instruction === "Branch") return Object.keys(node.branches);
  return isRaceNode(node) ? winnersAt(node, role) : [];
}
