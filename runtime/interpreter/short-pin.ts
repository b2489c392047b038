/**
 * Keeps a role from sending a pin that lists fewer contributions than the quorum.
 * A collect waits for contributions from a family's members, and devices may receive different
 * ones. A pin is a broadcast that lists the contributions that count for everyone. With
 * `onTimeout: "absent"`, a collect can end below its quorum, and a pin of it would not count.
 */
import { nodeOf } from "./frames.ts";
import type { InstructionResult, Pinnable, Step } from "./instruction.ts";
import { failed, pinnableAt } from "./request.ts";

/**
 * Returns the error text for a list of contributions that is shorter than the quorum, or
 * `undefined` if it is long enough to pin.
 */
export function pinShortfall(pinned: unknown, { collect, quorum }: Pinnable): string | undefined {
  if (!Array.isArray(pinned) || pinned.length >= quorum) return undefined;
  return `a pin of '${collect.label}' needs ${quorum} contributions, and only ${pinned.length} counted`;
}

/**
 * Intercepts the instruction that would compute the payload of a pin below its quorum.
 * @returns the result with which to answer that instruction instead of running it, or `undefined`
 * for any other instruction
 */
export function shortPin({ state, instruction }: Step): InstructionResult | undefined {
  // With `names`, the instruction selects a writer or receiver, and computes no payload.
  if (instruction.kind !== "Compute" || instruction.names !== undefined) return undefined;
  const node = nodeOf(state.frames);
  const pins = node?.instruction === "WriteToLedger" ? pinnableAt(node.pins, state) : undefined;
  // `quorum` exceeds `atLeast` only if the collect may time out below its quorum.
  if (pins === undefined || pins.quorum === pins.atLeast) return undefined;
  const what = pinShortfall(state.facts[pins.collect.label], pins);
  if (what === undefined) return undefined;
  // An `open` step may end without its message, so skip the pin. Otherwise the role must abort.
  if (instruction.open !== undefined) return { kind: "Overtaken" };
  const todo =
    'Check the devices that are missing. With atLeast: "all", this collect has no minimum, and the sender of the pin alone decides how many count';
  return {
    kind: "Failed",
    error: failed(state, { code: "Aborted", reason: "NoQuorum", what, todo }).error,
  };
}
