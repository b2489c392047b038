/**
 * Finds the streams (loops without a bound) of a role's script that only a cancellation can end,
 * because every path through their body repeats the loop or aborts. The model checker, for example,
 * must not expect a successful run of such a protocol. In a race, whose blocks of steps run
 * concurrently until one ends, a block that leads into such a stream cannot win.
 */
import type { RaceNode, Script, ScriptBody } from "../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { blocksOf } from "../event/race.ts";
import { skip, visit } from "./fold.ts";
import type { Cases } from "./fold.ts";
import { scriptFacts } from "./script-facts.ts";

/**
 * Returns the labels of a script's streams that have no exit, not counting those of called scripts.
 */
export function endlessLoops(script: Script): ReadonlySet<string> {
  // A stream inside a race is not endless, because another block can end it.
  const { nodes, raced } = scriptFacts(script);
  return new Set(
    nodes
      .filter((node) => !raced.includes(node))
      .flatMap((node) =>
        node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED && !canEnd(node.steps)
          ? node.label
          : [],
      ),
  );
}

/**
 * Whether the steps lead into a stream without an exit, also through calls. A call with `onAbort`
 * or `each` does not count, because the caller can continue without the callee's completion.
 */
export function isEndless(body: ScriptBody): boolean {
  return body.some((node) =>
    node.instruction === "RunSubProtocol"
      ? (node.onAbort ?? node.each) === undefined && isEndless(node.script.steps)
      : node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED && !canEnd(node.steps),
  );
}

/**
 * Returns the names of the blocks that can end, and so win the race. Empty unless `role` is the
 * race's arbiter, which records the winner.
 */
export function winnersAt({ first, blocks }: RaceNode, role: string): readonly string[] {
  return Object.entries(blocks).flatMap(([name, body]) =>
    first === role && canEnd(body) && !isEndless(body) ? name : [],
  );
}

/** Whether some path reaches the end of the list, or a `Return`. */
function canEnd(body: ScriptBody): boolean {
  return body.every((node) => visit(node, true, PASSES));
}

/**
 * For each kind of node, whether some path leads past it. `canEnd` passes `true` as the state, so
 * `skip` means yes.
 */
const PASSES: Cases<boolean> = {
  Branch: ({ branches }) => Object.values(branches).some(canEnd),
  Loop: ({ steps }) => canEnd(steps),
  Fork: ({ blocks }) => Object.values(blocks).every(canEnd),
  Race: ({ label, blocks }) => blocksOf(label).some((name) => canEnd(blocks[name] ?? [])),
  Again: () => false,
  Abort: () => false,
  AwaitAbort: () => false,
  WriteToLedger: skip,
  AwaitEvent: skip,
  AwaitThreshold: skip,
  Compute: skip,
  GetLedgerState: skip,
  GetCurrentEpoch: skip,
  CheckForEvent: skip,
  WaitEpochs: skip,
  RunSubProtocol: skip,
  Return: skip,
};
