/**
 * Prevents a pin of fewer contributions than the quorum, which is possible after a collect with
 * `onTimeout: "absent"`. A pin is a broadcast that fixes which contributions of a collect count for
 * everyone.
 */
import { nodeOf } from "./frames.ts";
import type { InstructionResult, Pinnable, Step } from "./instruction.ts";
import { failed, pinnableAt } from "./request.ts";

/**
 * Returns the reason why these contributions to a collect are too few to pin (fix as those that
 * count for everyone), or `undefined` if they are a quorum.
 */
export function pinShortfall(pinned: unknown, { collect, quorum }: Pinnable): string | undefined {
  if (!Array.isArray(pinned) || pinned.length >= quorum) return undefined;
  return `a pin of '${collect.label}' needs ${quorum} contributions, and only ${pinned.length} counted`;
}

/**
 * A pin is a broadcast that fixes which contributions of a collect count. If the instruction would
 * compute one that is below its quorum, returns the result to answer it with instead: `Overtaken`
 * skips an optional pin, and `Failed` aborts on any other. Otherwise returns `undefined`.
 */
export function shortPin({ state, instruction }: Step): InstructionResult | undefined {
  if (instruction.kind !== "Compute" || instruction.names !== undefined) return undefined;
  const node = nodeOf(state.frames);
  const pins = node?.instruction === "WriteToLedger" ? pinnableAt(node.pins, state) : undefined;
  if (pins === undefined || pins.quorum === pins.atLeast) return undefined;
  const what = pinShortfall(state.facts[pins.collect.label], pins);
  if (what === undefined) return undefined;
  if (instruction.open !== undefined) return { kind: "Overtaken" };
  const todo =
    'Check the devices that are missing, or collect with atLeast: "all" to pin however many arrive';
  return {
    kind: "Failed",
    error: failed(state, { code: "Aborted", reason: "NoQuorum", what, todo }).error,
  };
}
