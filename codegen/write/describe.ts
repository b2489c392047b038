/** Describes each instruction in a sentence, for generated comments, diagrams and the explorer. */
import { amountText } from "../../dsl/model/code.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/index.ts";
import type { ProjectedCall, ProjectedNode } from "../../dsl/projection/local.ts";
import type { Timing } from "../../dsl/projection/script.ts";
import type { SourceCode } from "../read/source.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

/** The steps of a choreography by label. Steps that share a label have the same event. */
export type StepsByLabel = ReadonlyMap<string, GlobalStep<SourceCode>>;

/**
 * Indexes `steps` at any depth. If several share a label, the first wins, so a loop's label gives
 * the loop and not its `again`.
 */
export function stepsByLabel(steps: readonly GlobalStep<SourceCode>[]): StepsByLabel {
  return new Map(
    allSteps(steps)
      .toReversed()
      .map((step) => [step.label, step]),
  );
}

/**
 * Returns a sentence that says what a role does at this instruction. `steps` supplies the details
 * that projection drops, such as a message's receiver.
 */
export function describeNode(node: ProjectedNode<SourceCode>, steps: StepsByLabel): string {
  switch (node.instruction) {
    case "WriteToLedger":
      return `${node.label}: ${ifSelected(node.only !== undefined)}send to ${receiverText(node, steps)}${pinClause(node.pins)}${failoverClause(node)}${node.commits ? "; this is a commit point" : ""}.`;
    case "AwaitEvent":
      return `${node.label}: ${ifSelected(node.toOnly !== undefined)}wait for ${node.only ? "the selected " : ""}${node.from}${pinClause(node.pins)}${deadlineClause(node)}${ifOptional(node.onTimeout)}${failoverClause(node)}.`;
    case "AwaitThreshold":
      return `${node.label}: wait for ${amountText(node.atLeast)} of ${node.from}${deadlineClause(node)}${ifOptional(node.onTimeout)}.`;
    case "Compute":
      return `${node.label}: compute locally${quorumClause(node.label, steps)}.`;
    case "WaitEpochs":
      return `${node.label}: sleep${deadlineClause(node)}${unlessVetoed(node)}.`;
    case "CheckForEvent":
      return `${node.label}: check whether ${node.of} has arrived, without waiting.`;
    case "Branch":
      if (node.only !== undefined)
        return `${node.label}: ${"from" in node ? `follow the choice of the selected ${node.from}` : "choose a branch if this device is selected, or else follow the selected member's choice"}.`;
      if ("decide" in node)
        return `${node.label}: choose a branch${ifChosenByEveryone(node.label, steps)}.`;
      return `${node.label}: follow the choice of ${node.from}.`;
    case "Loop":
      if (node.atMost === UNTIL_CANCELLED) return `${node.label}: loop until cancelled.`;
      return `${node.label}: loop, for at most ${amountText(node.atMost)} iterations.`;
    case "Again":
      return `${node.label}: start the next iteration.`;
    case "Fork":
      if (node.first !== undefined)
        return `${node.label}: race the blocks, until ${node.first} records which one ended first.`;
      return `${node.label}: run the blocks in parallel.`;
    case "RunSubProtocol":
      return `${node.label}: ${callText(node.label, steps)} as ${node.as}${eachClause(node)}${ifOptional(node.onAbort ?? node.onTimeout)}.`;
    case "Abort":
      return "Abort the session.";
    case "AwaitAbort":
      return `Wait for ${node.from} to abort the session.`;
    case "Return":
      if (node.label === undefined) return "End without a result.";
      return `The ${node.owners === undefined ? "" : "private "}result is ${node.label}.`;
  }
}

function deadlineClause({ until, interrupts }: Timing): string {
  if (interrupts === true) return " as long as another block of the race can end";
  return until === undefined ? "" : " until the step's date";
}

/**
 * Returns the clause for a step that applies only to the family member that `only` or `toOnly`
 * selects.
 */
function ifSelected(selectsMember: boolean): string {
  return selectsMember ? "if this device is selected, " : "";
}

function pinClause(pins: string | undefined): string {
  return pins === undefined ? "" : ` (the list of the ${pins} messages that count)`;
}

function failoverClause({ failover }: { readonly failover?: true }): string {
  return failover === undefined ? "" : "; a majority decides whether the message counts";
}

function receiverText(
  {
    label,
    toEach,
    toOnly,
    addressed,
  }: Extract<ProjectedNode<SourceCode>, { readonly instruction: "WriteToLedger" }>,
  steps: StepsByLabel,
): string {
  if (toOnly !== undefined) return `the selected ${toEach}`;
  if (addressed) return `each other ${toEach}`;
  if (toEach !== undefined) return `each ${toEach}`;
  const step = steps.get(label);
  return step?.verb === "send" ? step.to : everyone;
}

function quorumClause(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  const combines = step?.verb === "local" ? step.combines : undefined;
  return combines === undefined ? "" : `; every quorum of ${combines} gives the same value`;
}

function eachClause({ each, atLeast }: ProjectedCall<SourceCode>): string {
  if (each === undefined) return "";
  if (atLeast === undefined) return ", in a separate session for this member";
  return ` with each ${each}, and wait for ${amountText(atLeast)} of them`;
}

function ifOptional(absent: "absent" | undefined): string {
  return absent === undefined ? "" : ", or continue without the value";
}

function ifChosenByEveryone(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  return step?.verb === "choice" && step.by === everyone ? ", the same one on every device" : "";
}

function callText(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  switch (step?.verb) {
    case "call":
      return `run ${step.callee.name}`;
    case "acquire":
      return `acquire the lock ${step.lock} by running ${step.callee.name}`;
    case "release":
      return `release the lock ${step.lock} by running ${step.callee.name}`;
    default:
      return "run";
  }
}

/** Returns the clause that names the role whose veto aborts the session during a wait, if there is one. */
export function unlessVetoed({
  vetoedBy,
  atLeast = 1,
}: {
  readonly vetoedBy?: string;
  readonly atLeast?: unknown;
}): string {
  if (vetoedBy === undefined) return "";
  return `, unless vetoed by ${atLeast === 1 ? "" : `${amountText(atLeast)} of `}${vetoedBy}`;
}
