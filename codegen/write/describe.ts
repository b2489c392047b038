/** A comment for each instruction: what it does, in a sentence. */
import { amountText } from "../../dsl/model/code.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/index.ts";
import type { ProjectedCall, ProjectedNode } from "../../dsl/projection/local.ts";
import type { Timing } from "../../dsl/projection/script.ts";
import type { SourceCode } from "../read/source.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

/** The steps of a choreography by their labels; a label stands for one event. */
export type StepsByLabel = ReadonlyMap<string, GlobalStep<SourceCode>>;

/** All steps of `steps`, at any depth, by label; a recursion before its `again`. */
export function stepsByLabel(steps: readonly GlobalStep<SourceCode>[]): StepsByLabel {
  return new Map(
    allSteps(steps)
      .toReversed()
      .map((step) => [step.label, step]),
  );
}

/** What `node` does. */
export function describeNode(node: ProjectedNode<SourceCode>, steps: StepsByLabel): string {
  switch (node.instruction) {
    case "WriteToLedger":
      return `${node.label}: ${turn(node.only)}write to the ledger${pinned(node.pins)}, for ${receiver(node, steps)}${voted(node)}${node.commits ? "; a commit point" : ""}.`;
    case "AwaitEvent":
      return `${node.label}: ${node.toOnly ? "if this device is selected, " : ""}wait for ${node.only ? "one of " : ""}${node.from}${pinned(node.pins, " to say")}${howLong(node)}${orGoOn(node.onTimeout)}${voted(node)}.`;
    case "AwaitThreshold":
      return `${node.label}: wait for ${amountText(node.atLeast)} of ${node.from}${howLong(node)}${orGoOn(node.onTimeout)}.`;
    case "Compute":
      return `${node.label}: compute${combined(node.label, steps)}.`;
    case "WaitEpochs":
      return `${node.label}: sleep${howLong(node)}${unlessVetoed(node)}.`;
    case "CheckForEvent":
      return `${node.label}: look for ${node.of}, without waiting.`;
    case "Branch":
      if (node.only !== undefined)
        return `${node.label}: ${"from" in node ? `follow the selected ${node.from}` : "decide if this device is selected, or else follow the one that is"}.`;
      if ("decide" in node) return `${node.label}: decide${alike(node.label, steps)}.`;
      return `${node.label}: go on as ${node.from} tells.`;
    case "Loop":
      if (node.atMost === UNTIL_CANCELLED) return `${node.label}: repeat until cancelled.`;
      return `${node.label}: repeat, up to ${amountText(node.atMost)} turns.`;
    case "Again":
      return `${node.label}: once more.`;
    case "Fork":
      if (node.first !== undefined)
        return `${node.label}: race, until ${node.first} records the first block to end.`;
      return `${node.label}: side by side.`;
    case "RunSubProtocol":
      return `${node.label}: ${running(node.label, steps)} as ${node.as}${forEach(node)}${orGoOn(node.onAbort ?? node.onTimeout)}.`;
    case "Abort":
      return "Give the session up.";
    case "AwaitAbort":
      return `Wait for ${node.from} to give the session up.`;
    case "Return":
      return node.label === undefined ? "The end." : `The result is ${node.label}.`;
  }
}

function howLong({ until, interrupts }: Timing): string {
  if (interrupts === true) return " while another block can end";
  return until === undefined ? "" : " until its date";
}

function turn(only: SourceCode | undefined): string {
  return only === undefined ? "" : "where it is this device's turn, ";
}

function pinned(pins: string | undefined, says = ""): string {
  return pins === undefined ? "" : `${says} which events of ${pins} count`;
}

function voted({ failover }: { readonly failover?: true }): string {
  return failover === undefined ? "" : "; a majority decides whether it counts";
}

function receiver(
  {
    label,
    toEach,
    toOnly,
    addressed,
  }: Extract<ProjectedNode<SourceCode>, { readonly instruction: "WriteToLedger" }>,
  steps: StepsByLabel,
): string {
  if (toOnly !== undefined)
    return `the selected ${toEach}${addressed ? ", which waits for it" : ""}`;
  if (addressed) return `each other ${toEach}, which waits for it`;
  if (toEach !== undefined) return `each of ${toEach}`;
  const step = steps.get(label);
  return step?.verb === "send" ? step.to : everyone;
}

function combined(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  const combines = step?.verb === "local" ? step.combines : undefined;
  return combines === undefined ? "" : `, the same from every quorum of ${combines}`;
}

function forEach({ each, atLeast }: ProjectedCall<SourceCode>): string {
  if (each === undefined) return "";
  if (atLeast === undefined) return ", in a session of this member's own";
  return ` with each of ${each}, and wait for ${amountText(atLeast)} of them`;
}

function orGoOn(absent: "absent" | undefined): string {
  return absent === undefined ? "" : ", or go on without";
}

function alike(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  return step?.verb === "choice" && step.by === everyone ? ", as everyone does alike" : "";
}

function running(label: string, steps: StepsByLabel): string {
  const step = steps.get(label);
  switch (step?.verb) {
    case "call":
      return `run ${step.callee.name}`;
    case "acquire":
      return `take the lock ${step.lock} by ${step.callee.name}`;
    case "release":
      return `give the lock ${step.lock} back by ${step.callee.name}`;
    default:
      return "run";
  }
}

/** Who can end the session while others sleep. */
export function unlessVetoed({
  vetoedBy,
  atLeast = 1,
}: {
  readonly vetoedBy?: string;
  readonly atLeast?: unknown;
}): string {
  return vetoedBy === undefined ? "" : `, unless ${amountText(atLeast)} of ${vetoedBy} end it all`;
}
