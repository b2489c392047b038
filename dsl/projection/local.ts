/**
 * Local types as values: the instructions of one role, as `project` produces them. Fields of type
 * `Code` hold the author's functions and events.
 */

import type { Delay } from "../model/amount.ts";
import type { AmountCode } from "../model/global.ts";
import type { RaceFields, Timing } from "./script.ts";

/**
 * A list of instructions. Unless it ends in a jump, an abort or a return, the enclosing list
 * continues after it.
 */
export type ProjectedBody<Code> = readonly ProjectedNode<Code>[];

/**
 * The fields of a step that one member of a family (a role with several devices) sends or decides.
 * The function `only` selects that member. `agreed` has the labels of the values that it receives,
 * which are equal on all devices.
 */
interface SenderSelection<Code> {
  readonly only?: Code;
  readonly agreed?: readonly string[];
}

interface MemberSelection<Code> extends SenderSelection<Code> {
  /** Selects the one member of the receiving family that gets the message. */
  readonly toOnly?: Code;
  /** Set if a majority of the sender's family decides whether the event counts. */
  readonly failover?: true;
}

interface Delayed<Code> {
  /** Extra time added to the default timeout, for the sender's earlier steps; see `withDelays`. */
  readonly delay?: Delay<AmountCode<Code>>;
}

interface WaitFields<Code> extends MemberSelection<Code>, Delayed<Code>, Timing {
  readonly label: string;
  readonly from: string;
  readonly event: Code;
  /** The label of the collect whose counted events this message fixes for everyone. */
  readonly pins?: string;
  readonly within: AmountCode<Code>;
  /** Set if the event is encrypted to its receiver. */
  readonly sealed?: true;
  /** Set if each member of the receiving family gets a separate event. */
  readonly addressed?: true;
  /** With `"absent"`, a timeout lets the role continue without the event, instead of aborting. */
  readonly onTimeout?: "absent";
  readonly accept?: Code;
  /** The labels of the values that `accept` receives, if several roles run it. */
  readonly given?: readonly string[];
}

interface ProjectedWrite<Code> extends MemberSelection<Code>, Delayed<Code>, Timing {
  readonly instruction: "WriteToLedger";
  readonly label: string;
  readonly event: Code;
  readonly payload: Code;
  /** Set if the action is not called again after a restart. */
  readonly once?: true;
  readonly undo?: Code;
  readonly retry?: Code;
  /** Set for a commit point, after which earlier side effects are never undone. */
  readonly commits?: true;
  /**
   * The label of an earlier collect. This broadcast pins it: it fixes which of the collected events
   * count for everyone.
   */
  readonly pins?: string;
  /** The role to whose device the event is encrypted. */
  readonly sealedTo?: string;
  /** The family whose members each get an event of their own. */
  readonly toEach?: string;
  /**
   * The step's timeout. With `only`, the other members wait this long for the selected sender, and
   * check its event with the fields below.
   */
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
  readonly accept?: Code;
  readonly sealed?: true;
  readonly addressed?: true;
}

interface ProjectedAwait<Code> extends WaitFields<Code> {
  readonly instruction: "AwaitEvent";
}

interface ProjectedThreshold<Code> extends WaitFields<Code> {
  readonly instruction: "AwaitThreshold";
  readonly atLeast: AmountCode<Code>;
}

interface ProjectedCompute<Code> {
  readonly instruction: "Compute";
  readonly label: string;
  readonly action: Code;
  readonly schema?: Code;
  /** Set if the action is not called again after a restart. */
  readonly once?: true;
  readonly undo?: Code;
  readonly retry?: Code;
  /**
   * For a step at `everyone`, the labels of the values that the action receives. A single role's
   * action receives everything that the role knows.
   */
  readonly given?: readonly string[];
  /**
   * The label of an M-of-N collect that the action also receives. Devices may have received
   * different quorums, so the action must give the same value for each.
   */
  readonly combines?: string;
  /**
   * Set if the action also receives `self`, `device` and `entropy`, to remove the device's private
   * blinding from the combined value.
   */
  readonly unblinds?: true;
}

/** An internal choice: this role decides, or every device computes the same decision. */
interface ProjectedSelect<Code> extends SenderSelection<Code> {
  readonly instruction: "Branch";
  readonly label: string;
  readonly decide: Code;
  readonly retry?: Code;
  /** For a choice by `everyone`, the labels of the values that `decide` receives. */
  readonly given?: readonly string[];
  readonly branches: Readonly<Record<string, ProjectedBody<Code>>>;
}

/**
 * An external choice: the role takes the branch whose first event it receives from the role `from`.
 */
export interface ProjectedOffer<Code> extends SenderSelection<Code> {
  readonly instruction: "Branch";
  readonly label: string;
  readonly from: string;
  readonly branches: Readonly<Record<string, ProjectedBody<Code>>>;
}

interface ProjectedLoop<Code> {
  readonly instruction: "Loop";
  readonly label: string;
  readonly atMost: AmountCode<Code>;
  readonly steps: ProjectedBody<Code>;
}

interface ProjectedFork<Code> extends Partial<RaceFields<string, AmountCode<Code>>> {
  readonly instruction: "Fork";
  readonly label: string;
  readonly blocks: Readonly<Record<string, ProjectedBody<Code>>>;
}

export interface ProjectedCall<Code> {
  readonly instruction: "RunSubProtocol";
  readonly label: string;
  /** The nested choreography. `as` is the callee's role that this role plays. */
  readonly choreography: Code;
  readonly as: string;
  readonly roles: Readonly<Record<string, string>>;
  readonly params: Code;
  readonly given: readonly string[];
  /**
   * The callee's roles that are families. If a single device plays one, it is that family's only
   * member.
   */
  readonly families?: readonly string[];
  /** The time added to the callee's waits, by their labels. */
  readonly delays?: Readonly<Record<string, Delay<AmountCode<Code>>>>;
  /** With `"absent"`, the caller continues without a result if the callee aborts. */
  readonly onAbort?: "absent";
  /** Computes this role's `device` in the callee. */
  readonly inputs?: Code;
  /**
   * The family whose members each get a session of their own. A role that takes part in all of
   * those sessions also has `atLeast` and `within`.
   */
  readonly each?: string;
  readonly atLeast?: AmountCode<Code>;
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
}

/** One instruction of a role. */
export type ProjectedNode<Code> =
  | ProjectedWrite<Code>
  | ProjectedAwait<Code>
  | ProjectedThreshold<Code>
  | ProjectedCompute<Code>
  | {
      readonly instruction: "WaitEpochs";
      readonly label: string;
      readonly epochs: AmountCode<Code>;
      /** The key in the script's `dates` of the date at which the sleep ends. */
      readonly until?: string;
      /** The family of which `atLeast` members can abort the session during the sleep. */
      readonly vetoedBy?: string;
      readonly atLeast?: AmountCode<Code>;
    }
  | {
      readonly instruction: "CheckForEvent";
      readonly label: string;
      /** The label of the earlier step whose event is looked for. */
      readonly of: string;
      readonly from: string;
      readonly event: Code;
      readonly pins?: string;
      /** Set if the step `of` is a collect. The check's value is then the contributions so far. */
      readonly collected?: true;
    }
  | ProjectedSelect<Code>
  | ProjectedOffer<Code>
  | ProjectedLoop<Code>
  | { readonly instruction: "Again"; readonly label: string }
  | ProjectedFork<Code>
  | ProjectedCall<Code>
  | { readonly instruction: "Abort"; readonly label: "abort"; readonly reason: string }
  | {
      readonly instruction: "AwaitAbort";
      readonly label: "abort";
      readonly from: string;
      readonly within: AmountCode<Code>;
      readonly delay?: Delay<AmountCode<Code>>;
    }
  | {
      readonly instruction: "Return";
      readonly label?: string;
      readonly owners?: readonly string[];
    };

const maxTextLength = 120;

/**
 * Formats a local type for an error message, such as `!Ask . server?Reply . end`. A long one is
 * truncated, and an empty one is `nothing`.
 */
export function localText<Code>(body: ProjectedBody<Code>): string {
  const text = listText(body);
  if (text === "") return "nothing";
  return text.length <= maxTextLength ? text : `${text.slice(0, maxTextLength - 1)}…`;
}

function listText<Code>(body: ProjectedBody<Code>): string {
  return body.map(nodeText).join(" . ");
}

function nodeText<Code>(node: ProjectedNode<Code>): string {
  switch (node.instruction) {
    case "WriteToLedger":
      return `!${node.label}`;
    case "AwaitEvent":
      return `${node.from}?${node.label}`;
    case "AwaitThreshold":
      return `${node.from}?${node.label}*`;
    case "Compute":
    case "WaitEpochs":
    case "CheckForEvent":
    case "RunSubProtocol":
      return node.label;
    case "Branch": {
      const branches = Object.values(node.branches).map(listText).join(" | ");
      return "from" in node ? `${node.from}&{ ${branches} }` : `+{ ${branches} }`;
    }
    case "Loop":
      return `rec ${node.label} { ${listText(node.steps)} }`;
    case "Again":
      return node.label;
    case "Fork":
      return `${node.first === undefined ? "" : "first "}( ${Object.values(node.blocks).map(listText).join(" || ")} )`;
    case "Abort":
      return "abort";
    case "AwaitAbort":
      return `${node.from}?abort`;
    case "Return":
      return "end";
  }
}
