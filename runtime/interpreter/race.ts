/**
 * The interpreter's helpers for entering and leaving a race. In a race, blocks of steps run
 * concurrently, and one role, the arbiter, records which block ended first. An interrupt is a
 * message without a deadline, which may arrive for as long as another block can end.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { RaceNode, ScriptBody } from "../../dsl/projection/script.ts";
import { RaceWon, wonStep } from "../event/race.ts";
import { counted, iterationOf } from "./counts.ts";
import { leading, nodeOf } from "./frames.ts";
import type { InterpreterState, Performed, RaceRun } from "./instruction.ts";

/**
 * A role's values of earlier steps (`facts`), and its counts of how often it performed each step.
 */
type Known = Pick<InterpreterState, "facts" | "performed">;

/** Whether a role's part of a block begins with an interrupt, such as a cancellation. */
export function isInterrupt(body: ScriptBody): boolean {
  return leading(body).some((node) => "interrupts" in node);
}

/** Whether the role has yet to send or receive the interrupt that its block begins with. */
export function isAtInterrupt({ frames, pending }: InterpreterState): boolean {
  const node = nodeOf(frames);
  return node !== undefined && isInterrupt([node]) && pending?.kind !== "Abort";
}

/** Describes the next run of a race, with the wait for the arbiter's record of the winner. */
export function runOf(node: RaceNode, { performed, turns }: InterpreterState): RaceRun {
  const slot = {
    label: wonStep(node.label),
    iteration: iterationOf(performed, "race", node.label),
  };
  return {
    node,
    wanted: { ...slot, from: node.first, event: RaceWon, facts: {}, turns, performed },
  };
}

/**
 * Drops the values of a race's losing blocks, and aligns their step counts. Devices stop at
 * different points of a losing block, so each of its counts advances by the fixed `stride`, the
 * most iterations that one run can use. All devices then start the next run with the same counts,
 * and a late event of this run cannot pass for one of the next.
 */
export function withoutLosers(
  { facts, performed }: Known,
  { blocks, stride }: RaceNode,
  winner: string | undefined,
): Known {
  const nodes = allNodes(
    Object.entries(blocks).flatMap(([name, body]) => (name === winner ? [] : body)),
  );
  const labels = new Set(nodes.map(({ label }) => label));
  const keys = Object.keys(
    nodes.reduce<Performed>((all, node) => counted(all, node, undefined), {}),
  );
  const skipped = keys.map((key) => [key, (performed[key] ?? 0) + stride] as const);
  return {
    facts: Object.fromEntries(Object.entries(facts).filter(([label]) => !labels.has(label))),
    performed: { ...performed, ...Object.fromEntries(skipped) },
  };
}
