/** Local types by value: a role's instructions as `project` makes them; the fields of `Code` are the author's own. */

import type { Delay } from "../model/amount.ts";
import type { AmountCode } from "../model/global.ts";
import type { RaceFields, Timing } from "./script.ts";

/** A list of instructions; one that does not end in a jump or an end falls through. @tier internal */
export type ProjectedBody<Code> = readonly ProjectedNode<Code>[];

/** What selects the member of a family that writes or decides, and the facts that it is given. */
interface Naming<Code> {
  readonly only?: Code;
  readonly agreed?: readonly string[];
}

interface Selecting<Code> extends Naming<Code> {
  readonly toOnly?: Code;
  readonly failover?: true;
}

interface Delayed<Code> {
  /** Added to the head's `within`: see `withDelays`. */
  readonly delay?: Delay<AmountCode<Code>>;
}

interface Awaiting<Code> extends Selecting<Code>, Delayed<Code>, Timing {
  readonly label: string;
  readonly from: string;
  readonly event: Code;
  readonly pins?: string;
  readonly within: AmountCode<Code>;
  readonly sealed?: true;
  /** The event is for this device alone: each member of the family gets its own. */
  readonly addressed?: true;
  readonly onTimeout?: "absent";
  readonly accept?: Code;
  /** What a check is given that several roles make. */
  readonly given?: readonly string[];
}

interface ProjectedWrite<Code> extends Selecting<Code>, Delayed<Code>, Timing {
  readonly instruction: "WriteToLedger";
  readonly label: string;
  readonly event: Code;
  readonly payload: Code;
  /** Not called again after a restart. */
  readonly once?: true;
  readonly undo?: Code;
  readonly retry?: Code;
  readonly commits?: true;
  /** The collect of which it names the events that count. */
  readonly pins?: string;
  readonly sealedTo?: string;
  /** The family whose members each get an event of their own. */
  readonly toEach?: string;
  /** With `only`: how long the other members wait for the one who writes, and how they judge it. */
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
  readonly accept?: Code;
  readonly sealed?: true;
  readonly addressed?: true;
}

interface ProjectedAwait<Code> extends Awaiting<Code> {
  readonly instruction: "AwaitEvent";
}

interface ProjectedThreshold<Code> extends Awaiting<Code> {
  readonly instruction: "AwaitThreshold";
  readonly atLeast: AmountCode<Code>;
}

interface ProjectedCompute<Code> {
  readonly instruction: "Compute";
  readonly label: string;
  readonly action: Code;
  /** Not called again after a restart. */
  readonly once?: true;
  readonly undo?: Code;
  readonly retry?: Code;
  /** What everyone computes alike is given; what one role computes is given all that it knows. */
  readonly given?: readonly string[];
  /** The collect that it is given too, as a quorum. */
  readonly combines?: string;
  /** It is given what this device keeps to itself, too. */
  readonly unblinds?: true;
}

/** Internal choice: this role decides, or every role does alike. */
interface ProjectedSelect<Code> extends Naming<Code> {
  readonly instruction: "Branch";
  readonly label: string;
  readonly decide: Code;
  readonly retry?: Code;
  /** What the decision is made from, where everyone makes it. */
  readonly given?: readonly string[];
  readonly branches: Readonly<Record<string, ProjectedBody<Code>>>;
}

/** External choice: the branch whose first event comes from role `from`. @tier internal */
export interface ProjectedOffer<Code> extends Naming<Code> {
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

/** @tier internal */
export interface ProjectedCall<Code> {
  readonly instruction: "RunSubProtocol";
  readonly label: string;
  /** The nested choreography, and the role of it that this role plays. */
  readonly choreography: Code;
  readonly as: string;
  readonly roles: Readonly<Record<string, string>>;
  readonly params: Code;
  readonly given: readonly string[];
  /** The callee's role families: one that a single device plays here is a family of one. */
  readonly families?: readonly string[];
  /** Added to the waits of the callee, by their labels. */
  readonly delays?: Readonly<Record<string, Delay<AmountCode<Code>>>>;
  readonly onAbort?: "absent";
  /** Computes this role's `device` in the callee. */
  readonly inputs?: Code;
  /** The family whose members each have a session. A role that takes part in all of them has the quorum. */
  readonly each?: string;
  readonly atLeast?: AmountCode<Code>;
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
}

/** One instruction of a role. @tier internal */
export type ProjectedNode<Code> =
  | ProjectedWrite<Code>
  | ProjectedAwait<Code>
  | ProjectedThreshold<Code>
  | ProjectedCompute<Code>
  | {
      readonly instruction: "WaitEpochs";
      readonly label: string;
      readonly epochs: AmountCode<Code>;
      readonly until?: string;
      readonly vetoedBy?: string;
      readonly atLeast?: AmountCode<Code>;
    }
  | {
      readonly instruction: "CheckForEvent";
      readonly label: string;
      readonly of: string;
      readonly from: string;
      readonly event: Code;
      readonly pins?: string;
      /** The earlier step was a collect: the value is the contributions so far. */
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
  | { readonly instruction: "Return"; readonly label?: string };

const longest = 120;

/** What a role does, shortened where it is long; `nothing` where it does nothing. */
export function localText<Code>(body: ProjectedBody<Code>): string {
  const text = listText(body);
  if (text === "") return "nothing";
  return text.length <= longest ? text : `${text.slice(0, longest - 1)}…`;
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
