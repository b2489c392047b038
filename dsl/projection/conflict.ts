/**
 * Merge conflicts: why a choice cannot be projected onto a role that does not decide it, and the
 * error message for that.
 */
import type { Branch, Choice } from "../model/global.ts";
import type { ProjectedNode } from "./local.ts";

/** The reason why a role's behaviours in two branches cannot be merged. */
export type ConflictReason =
  /** The same label stands for a different event in each branch. */
  | "payload"
  /** The role waits for a different sender in each branch. */
  | "senders"
  /** The role waits in one branch and acts in the other (a mixed choice). */
  | "mixed"
  /** The role has finished in one branch and waits in the other. */
  | "ending"
  /** The role has finished in one branch and acts in the other. */
  | "acting"
  /**
   * One branch aborts, and in the other the role acts or finishes before the abort could reach it.
   */
  | "abort"
  /** The role continues differently, and no event tells it which branch was taken. */
  | "untold";

/**
 * The first pair of instructions that cannot be merged. A node is `undefined` if its branch has no
 * instruction left.
 */
export interface Clash<Code> {
  readonly reason: ConflictReason;
  readonly nodes: readonly [ProjectedNode<Code> | undefined, ProjectedNode<Code> | undefined];
}

/** A choice that cannot be projected onto `role`, with the two branches that conflict. */
export interface Conflict<Code> extends Clash<Code> {
  readonly role: string;
  readonly choice: Choice<Code>;
  readonly branches: readonly [Branch<Code>, Branch<Code>];
  /** The error message, which says what the role does in each branch. */
  readonly what: string;
  /** The advice on how to make the choice projectable onto the role. */
  readonly todo: string;
}

/** Builds the `Conflict` of `role` at `choice`, with its error message and advice. */
export function conflictAt<Code>(
  role: string,
  choice: Choice<Code>,
  branches: readonly [Branch<Code>, Branch<Code>],
  { reason, nodes }: Clash<Code>,
): Conflict<Code> {
  const [a, b] = branches;
  const [first, second] = nodes;
  const what =
    `'${role}' cannot distinguish '${a.label}' from '${b.label}': ` +
    `in the first it ${describeInstruction(first)}, in the second it ${describeInstruction(second)}`;
  const todo =
    reason === "payload"
      ? "The two steps differ in their event or options, so give them different labels"
      : `Let '${choice.by}' send '${role}' a message first in each branch, which tells it the decision and can be empty`;
  return { role, choice, branches, reason, nodes, what, todo };
}

/** Describes an instruction as a verb phrase for an error message, such as "sends Ask". */
function describeInstruction<Code>(node: ProjectedNode<Code> | undefined): string {
  switch (node?.instruction) {
    case undefined:
    case "Return":
      return "is done";
    case "WriteToLedger":
      return `sends ${node.label}`;
    case "AwaitEvent":
      return `waits for ${node.label} from ${node.from}`;
    case "AwaitThreshold":
      return `waits for ${node.label} from members of ${node.from}`;
    case "Compute":
      return `computes ${node.label}`;
    case "WaitEpochs":
      return `sleeps at ${node.label}`;
    case "CheckForEvent":
      return `checks for ${node.of} at ${node.label}`;
    case "Branch": {
      const labels = Object.keys(node.branches).join(" or ");
      return "from" in node ? `waits for ${labels} from ${node.from}` : `decides on ${labels}`;
    }
    case "Loop": {
      const [first] = node.steps;
      return first === undefined ? `repeats ${node.label}` : describeInstruction(first);
    }
    case "Again":
      return `repeats the loop ${node.label}`;
    case "Fork":
      if (node.first !== undefined) return `takes part in the race ${node.label}`;
      return `runs ${Object.keys(node.blocks).join(" and ")} in parallel`;
    case "RunSubProtocol":
      return `takes part in ${node.label}`;
    case "Abort":
      return "aborts the session";
    case "AwaitAbort":
      return `waits for ${node.from} to abort`;
  }
}
