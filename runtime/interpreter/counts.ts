/**
 * Counts how often a role has performed each step. The count becomes the `iteration` of the step's
 * next event, which tells repeated runs of a step apart. The same table also keeps the latest
 * quorum size of each collect: a wait for messages from a family's members.
 */
import type { ScriptNode } from "../../dsl/projection/script.ts";
import type { Instruction, Performed } from "./instruction.ts";

type Kind = "write" | "wait" | "call" | "race";

/** Returns how often a step has been performed, which is its next iteration. */
export function iterationOf(performed: Performed, kind: Kind, label: string): number {
  return performed[`${kind} ${label}`] ?? 0;
}

/** Returns the number of authors that a collect needed when this role last waited for it. */
export function neededBy(performed: Performed, label: string): number {
  return performed[`need ${label}`] ?? 0;
}

/**
 * Returns the counts after `node` has been performed. `pending` is the instruction that was just
 * answered, which gives a collect's quorum size.
 * With `only`, one selected member of a family writes a message and the other members wait for it.
 * That write also counts as a wait, so that all members keep the same counts.
 */
export function counted(
  performed: Performed,
  node: ScriptNode,
  pending: Instruction | undefined,
): Performed {
  switch (node.instruction) {
    case "WriteToLedger": {
      const written = incremented(performed, "write", node.label);
      return node.only === undefined ? written : incremented(written, "wait", node.label);
    }
    case "AwaitEvent":
    case "AwaitThreshold": {
      const waited = incremented(performed, "wait", node.label);
      if (pending?.kind !== "AwaitThreshold") return waited;
      return { ...waited, [`need ${node.label}`]: pending.count };
    }
    case "RunSubProtocol":
      return incremented(performed, "call", node.label);
    case "Fork":
      return node.first === undefined ? performed : incremented(performed, "race", node.label);
    case "Compute":
    case "GetLedgerState":
    case "GetCurrentEpoch":
    case "CheckForEvent":
    case "WaitEpochs":
    case "Branch":
    case "Loop":
    case "Again":
    case "Abort":
    case "AwaitAbort":
    case "Return":
      return performed;
  }
}

function incremented(performed: Performed, kind: Kind, label: string): Performed {
  return { ...performed, [`${kind} ${label}`]: iterationOf(performed, kind, label) + 1 };
}
