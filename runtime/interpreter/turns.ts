/** In which turn of which recursion a role is: told by its steps, as the choreography is written. */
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

/** What changes when a role comes to a step. */
export type Arrival = Pick<InterpreterState, "facts" | "turns" | "latest">;

/** Where a role stands that comes to `node`. */
export function arrival(state: InterpreterState, node: ScriptNode): Arrival {
  return isStep(node) && !isUnderWay(state, node) ? arrivalAt(state, node.label ?? "") : state;
}

const none: readonly Turn[] = Object.freeze([]);

/** Where a role stands that comes to the step, or decides on the branch, of this label. */
export function arrivalAt(
  state: Pick<InterpreterState, "script" | "facts" | "latest">,
  step: string,
): Arrival {
  const { script, latest, facts } = state;
  const last = latest?.step;
  const turns = latest?.turns ?? none;
  const loops = around(script, step);
  if (loops.length === 0) return { facts, turns: none, latest };
  let known = facts;
  let isNew = false;
  const now = loops.map(({ recursion, steps, ends, isBeginning }): Turn => {
    const before = turns.find(({ loop }) => loop === recursion.label);
    if (isNew || last === undefined || !steps.has(last) || before === undefined)
      return turnOf(recursion, 0, {});
    if (!isBeginning || !ends.has(last)) return before;
    // The recursions in it begin anew, and what the old turn made known ends with it.
    isNew = true;
    if (againOf(recursion) === undefined) known = without(known, steps);
    return turnOf(recursion, before.turn + 1, facts);
  });
  return { facts: known, turns: now, latest: { step, turns: now } };
}

/**
 * A converted script can name a pseudo-step for a loop's `Again`. An iteration of such a loop ends there, and its
 * values stay known in the next one.
 */
function againOf(
  recursion: (Recursion & { readonly again?: string }) | undefined,
): string | undefined {
  return recursion?.again;
}

/** The role's latest step once it has gone back to the start of `loop`. */
export function latestAfterAgain(
  { script, latest }: Pick<InterpreterState, "script" | "latest">,
  loop: string,
): InterpreterState["latest"] {
  const step = againOf(script.recursions?.find(({ label }) => label === loop));
  return step === undefined ? latest : latest && { ...latest, step };
}

/** Whether a part of the step is done: it was written to some, or is still to be waited for. */
function isUnderWay({ sent, performed }: InterpreterState, node: ScriptNode): boolean {
  if (sent > 0) return true;
  if (node.instruction !== "AwaitThreshold") return false;
  return iterationOf(performed, "write", node.label) > iterationOf(performed, "wait", node.label);
}

/** The turns as everyone has them: of those before, with what all agree on. */
export function commonTurns({
  script,
  turns,
}: Pick<InterpreterState, "script" | "turns">): readonly Turn[] {
  return turns.map((turn) => {
    if (turn.last === undefined) return turn;
    const { agreed = [] } = script.recursions?.find(({ label }) => label === turn.loop) ?? {};
    return { ...turn, last: only(turn.last, agreed) };
  });
}

/** `turn` and `last` of the innermost loop. Empty outside loops. */
export function iterationContext(turns: readonly Turn[]): Facts {
  const innermost = turns.at(-1);
  // A role that is not notified of each iteration cannot count them.
  if (innermost?.atMost === undefined) return {};
  const kept = turns.map(({ last }) => last).filter((last) => last !== undefined);
  if (kept.length === 0) return { turn: innermost.turn };
  // If nested loops keep the same step, the inner loop wins.
  const all = new Map(kept.flatMap((facts) => Object.entries(facts)));
  const last = Object.fromEntries([...all].filter(([, value]) => value !== undefined));
  return { turn: innermost.turn, last: detached(last) };
}

function only(facts: Facts, labels: readonly string[]): Facts {
  return Object.freeze(Object.fromEntries(labels.map((label) => [label, facts[label]])));
}

/** A turn of a recursion; `before` is what was known in the one before it. */
function turnOf({ label, atMost, last, ends }: Recursion, turn: number, before: Facts): Turn {
  return {
    loop: label,
    turn,
    ...(atMost !== undefined && { atMost }),
    ...(atMost !== undefined && last && { last: only(before, last) }),
    ...(ends.length === 0 && { isOnce: true }),
  };
}

/** Which turn of the innermost recursion this is; 0 outside of recursions, and where the role cannot count. */
export function turnIn({ turns }: Pick<InterpreterState, "turns">): number {
  const innermost = turns.at(-1);
  return innermost?.atMost === undefined ? 0 : innermost.turn;
}

/** Why the role cannot go into one of these turns. */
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

function without(facts: Facts, labels: ReadonlySet<string>): Facts {
  const kept: Record<string, unknown> = {};
  for (const label of Object.keys(facts))
    if (!labels.has(label)) setField(kept, label, facts[label]);
  return Object.freeze(kept);
}

/** A recursion around one step. */
interface Enclosing {
  readonly recursion: Recursion;
  readonly steps: ReadonlySet<string>;
  readonly ends: ReadonlySet<string>;
  /** Whether an iteration can begin with the step. */
  readonly isBeginning: boolean;
}

const found = new WeakMap<Script, Map<string, readonly Enclosing[]>>();
const sets = new WeakMap<readonly string[], ReadonlySet<string>>();

/** The recursions around a step, the outermost first. */
function around(script: Script, step: string): readonly Enclosing[] {
  return found.get(script)?.get(step) ?? findAround(script, step);
}

function findAround(script: Script, step: string): readonly Enclosing[] {
  const setOf = (labels: readonly string[]) => getOrMake(sets, labels, () => new Set(labels));
  const loops = (script.recursions ?? [])
    .filter(({ steps }) => setOf(steps).has(step))
    .map((recursion) => ({
      recursion,
      steps: setOf(recursion.steps),
      ends: setOf(recursion.ends),
      isBeginning: recursion.begins.includes(step),
    }));
  getOrMake(found, script, () => new Map<string, readonly Enclosing[]>()).set(step, loops);
  return loops;
}
