/**
 * Tracks a role's current iteration (`Turn`) of each loop. The loops in a role's generated script
 * may differ in shape from those in the choreography, so iterations are inferred from the steps
 * that the role performs. Each entry of a script's `recursions` describes a loop of the
 * choreography: its `steps`, those that can begin an iteration (`begins`), and those that can end
 * one (`ends`).
 * For example, if a role sends `Bid` and then receives `Reply` in a loop, `Bid` is in `begins` and
 * `Reply` in `ends`. Reaching `Bid` directly after `Reply` starts the next iteration.
 * A role's `facts` are the values of its earlier steps, by label.
 */
import type { AnyAmount } from "../../dsl/model/amount.ts";
import type { Recursion, Script, ScriptNode } from "../../dsl/projection/script.ts";
import { isStep } from "../../dsl/projection/iterations.ts";
import { detached } from "../event/detached.ts";
import { getOrMake } from "../get-or-make.ts";
import { setField } from "../value/plain.ts";
import { amountsOf } from "./amount.ts";
import type { AmountFault } from "./amount.ts";
import { iterationOf } from "./counts.ts";
import type { Facts, InterpreterState, ScriptSession, Turn } from "./instruction.ts";

/** The parts of the interpreter's state that change when a role reaches a step. */
export type Arrival = Pick<InterpreterState, "facts" | "turns" | "latest">;

/** Returns the role's values and iterations on reaching `node`. */
export function arrival(state: InterpreterState, node: ScriptNode): Arrival {
  return isStep(node) && !isUnderWay(state, node) ? arrivalAt(state, node.label ?? "") : state;
}

const none: readonly Turn[] = Object.freeze([]);

/**
 * Returns the role's values and iterations on reaching the step, or deciding on the branch, with
 * this label. A loop's next iteration begins if this step can begin one and the role's previous
 * step can end one.
 */
export function arrivalAt(
  state: Pick<InterpreterState, "script" | "facts" | "latest">,
  step: string,
): Arrival {
  const { script, latest, facts } = state;
  // The label of the role's previous step inside a loop.
  const last = latest?.step;
  const turns = latest?.turns ?? none;
  const loops = enclosingLoops(script, step);
  if (loops.length === 0) return { facts, turns: none, latest };
  let keptFacts = facts;
  let hasOuterLoopAdvanced = false;
  const currentTurns = loops.map(({ recursion, steps, ends, isBeginning }): Turn => {
    const before = turns.find(({ loop }) => loop === recursion.label);
    if (hasOuterLoopAdvanced || last === undefined || !steps.has(last) || before === undefined)
      return describeIteration(recursion, 0, {});
    if (!isBeginning || !ends.has(last)) return before;
    // A new iteration begins, so inner loops restart and the previous iteration's values are
    // dropped.
    hasOuterLoopAdvanced = true;
    keptFacts = withoutLabels(keptFacts, steps);
    return describeIteration(recursion, before.turn + 1, facts);
  });
  return { facts: keptFacts, turns: currentTurns, latest: { step, turns: currentTurns } };
}

/**
 * Whether the role is partway through the step: it has written to some receivers, or has
 * contributed to a collect and has yet to wait for it.
 */
function isUnderWay({ sent, performed }: InterpreterState, node: ScriptNode): boolean {
  if (sent > 0) return true;
  if (node.instruction !== "AwaitThreshold") return false;
  return iterationOf(performed, "write", node.label) > iterationOf(performed, "wait", node.label);
}

/**
 * Returns the current iterations for a computation that all roles must repeat alike. Each
 * iteration's `last`, the values of the previous iteration, is cut to those that all roles agree
 * on.
 */
export function commonTurns({
  script,
  turns,
}: Pick<InterpreterState, "script" | "turns">): readonly Turn[] {
  return turns.map((turn) => {
    if (turn.last === undefined) return turn;
    const { agreed = [] } = script.recursions?.find(({ label }) => label === turn.loop) ?? {};
    return { ...turn, last: pickLabels(turn.last, agreed) };
  });
}

/**
 * Returns the `turn` and `last` fields of an action's context, for the innermost loop. Empty
 * outside loops.
 */
export function iterationContext(turns: readonly Turn[]): Facts {
  const innermost = turns.at(-1);
  // A role that is not notified of each iteration cannot count them.
  if (innermost?.atMost === undefined) return {};
  const kept = turns.map(({ last }) => last).filter((last) => last !== undefined);
  if (kept.length === 0) return { turn: innermost.turn };
  // If nested loops both have a `last` value for a label, the inner loop's wins.
  const all = new Map(kept.flatMap((facts) => Object.entries(facts)));
  const last = Object.fromEntries([...all].filter(([, value]) => value !== undefined));
  return { turn: innermost.turn, last: detached(last) };
}

function pickLabels(facts: Facts, labels: readonly string[]): Facts {
  return Object.freeze(Object.fromEntries(labels.map((label) => [label, facts[label]])));
}

/** Describes one iteration of a loop. `before` holds the values of the previous iteration. */
function describeIteration(
  { label, atMost, last, ends }: Recursion,
  turn: number,
  before: Facts,
): Turn {
  return {
    loop: label,
    turn,
    ...(atMost !== undefined && { atMost }),
    ...(atMost !== undefined && last && { last: pickLabels(before, last) }),
    ...(ends.length === 0 && { isOnce: true }),
  };
}

/**
 * Returns the iteration number of the innermost loop, or 0 outside loops and if the role cannot
 * count them.
 */
export function turnIn({ turns }: Pick<InterpreterState, "turns">): number {
  const innermost = turns.at(-1);
  return innermost?.atMost === undefined ? 0 : innermost.turn;
}

/** Returns an error description if any current iteration exceeds its loop's `atMost`. */
export function overrun(
  { turns }: Pick<InterpreterState, "turns">,
  session: ScriptSession,
): (AmountFault & { readonly loop: string }) | undefined {
  for (const current of turns) {
    const { loop, turn, atMost } = current;
    if (atMost === undefined || (isCount(atMost) && turn < atMost)) continue;
    const index = turns.indexOf(current);
    const node = { instruction: "Loop", label: loop, atMost, steps: [] } as const;
    const amounts = amountsOf(node, session, turnIn({ turns: turns.slice(0, index) }));
    if ("what" in amounts) return { ...amounts, loop };
    if (turn < amounts.atMost) continue;
    const what = `the loop '${loop}' exceeded its limit of ${amounts.atMost} iterations`;
    return { code: "Infeasible", what, todo: "End the loop earlier, or raise atMost", loop };
  }
  return undefined;
}

function isCount(amount: AnyAmount): amount is number {
  return Number.isSafeInteger(amount);
}

function withoutLabels(facts: Facts, labels: ReadonlySet<string>): Facts {
  const kept: Record<string, unknown> = {};
  for (const label of Object.keys(facts))
    if (!labels.has(label)) setField(kept, label, facts[label]);
  return Object.freeze(kept);
}

/** A loop that encloses a step, with its labels as sets. */
interface EnclosingLoop {
  readonly recursion: Recursion;
  readonly steps: ReadonlySet<string>;
  readonly ends: ReadonlySet<string>;
  /** True if an iteration of the loop can begin with the step. */
  readonly isBeginning: boolean;
}

const enclosingLoopsCache = new WeakMap<Script, Map<string, readonly EnclosingLoop[]>>();
const labelSetCache = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Returns the loops around a step, outermost first. */
function enclosingLoops(script: Script, step: string): readonly EnclosingLoop[] {
  return enclosingLoopsCache.get(script)?.get(step) ?? findEnclosingLoops(script, step);
}

function findEnclosingLoops(script: Script, step: string): readonly EnclosingLoop[] {
  const setOf = (labels: readonly string[]) =>
    getOrMake(labelSetCache, labels, () => new Set(labels));
  const loops = (script.recursions ?? [])
    .filter(({ steps }) => setOf(steps).has(step))
    .map((recursion) => ({
      recursion,
      steps: setOf(recursion.steps),
      ends: setOf(recursion.ends),
      isBeginning: recursion.begins.includes(step),
    }));
  getOrMake(enclosingLoopsCache, script, () => new Map<string, readonly EnclosingLoop[]>()).set(
    step,
    loops,
  );
  return loops;
}
