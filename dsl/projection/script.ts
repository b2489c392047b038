/**
 * Local scripts: the list of instructions that a role performs. The instructions are those of the
 * interpreter; a script is checked against its local type field by field.
 */
import type { AnyAccept, Awaitable } from "../model/action.ts";
import type { AnyAmount, Delay } from "../model/amount.ts";
import type { StepDate } from "../model/dates.ts";
import type { AbortEvent, AnyEvent, InputOf, PayloadSchema } from "../model/event.ts";
import type { Retry } from "../model/retry.ts";

/** What a message can have in place of a `within`, which is then 0. @tier internal */
export interface Timing {
  /** The name of its deadline in the script's `dates`. */
  readonly until?: string;
  /** It begins a block of a race, and has no deadline of its own. */
  readonly interrupts?: true;
}

/** Append an event of this role to the ledger. @tier internal */
export interface WriteNode<L extends string, E extends AnyEvent, Context> {
  readonly instruction: "WriteToLedger";
  readonly label: L;
  readonly event: E;
  readonly payload: (context: Context) => Awaitable<InputOf<E>>;
  readonly undo?: (context: Context & Readonly<Record<L, InputOf<E>>>) => unknown;
  /** Not called again after a restart. */
  readonly once?: true;
  readonly retry?: Retry;
  /** A commit point: once it is sent, the steps that causally precede it are final. */
  readonly commits?: true;
}

/** A wait that judges each event. @tier internal */
export interface WithCheck<Check extends AnyAccept> {
  readonly accept: Check;
}

/** A wait that takes every event of the right kind and author. @tier internal */
export interface WithoutCheck {
  readonly accept?: never;
}

/** Labels of the facts that a function is given which runs on devices of several roles. @tier internal */
export interface WithGiven {
  readonly given: readonly string[];
}

/** A function of one role is given all that the role knows. @tier internal */
export interface WithoutGiven {
  readonly given?: never;
}

/** A write that only the device of role `To` can read. @tier internal */
export interface WithSealTo<To extends string> {
  readonly sealedTo: To;
}

/** A write that everyone can read. @tier internal */
export interface WithoutSealTo {
  readonly sealedTo?: never;
}

/** A wait for what is sealed to this device. @tier internal */
export interface WithSeal {
  readonly sealed: true;
}

/** A wait for what everyone can read. @tier internal */
export interface WithoutSeal {
  readonly sealed?: never;
}

/** Wait for the one event of a role that a single device plays. @tier internal */
export interface AwaitNode<
  From extends string,
  L extends string,
  E extends AnyEvent,
  Within extends AnyAmount,
> {
  readonly instruction: "AwaitEvent";
  readonly label: L;
  readonly from: From;
  readonly event: E;
  readonly within: Within;
  /** Added to the head's `within`, which counts from when the author can act. */
  readonly delay?: Delay<Within>;
}

/** Wait for events of `atLeast` distinct members of a family. @tier internal */
export interface ThresholdNode<
  From extends string,
  L extends string,
  E extends AnyEvent,
  Count extends AnyAmount,
  Within extends AnyAmount,
> {
  readonly instruction: "AwaitThreshold";
  readonly label: L;
  readonly from: From;
  readonly event: E;
  readonly atLeast: Count;
  readonly within: Within;
  /** Added to the head's `within`, which counts from when the author can act. */
  readonly delay?: Delay<Within>;
}

/** Compute a value here. @tier internal */
export interface ComputeNode<L extends string, Result, Context> {
  readonly instruction: "Compute";
  readonly label: L;
  readonly action: (context: Context) => Awaitable<Result>;
  readonly undo?: (context: Context & Readonly<Record<L, Result>>) => unknown;
  /** Not called again after a restart. */
  readonly once?: true;
  readonly retry?: Retry;
}

/** Read a snapshot of the account's state: nonce, causal heads, epoch. @tier internal */
export interface LedgerStateNode {
  readonly instruction: "GetLedgerState";
  readonly label: string;
}

/** Read the current epoch. @tier internal */
export interface CurrentEpochNode {
  readonly instruction: "GetCurrentEpoch";
  readonly label: string;
}

/** Sleep, cooperatively. @tier internal */
export interface WaitNode<L extends string, Span extends AnyAmount> {
  readonly instruction: "WaitEpochs";
  readonly label: L;
  readonly epochs: Span;
}

/** A sleep that members of a family can end, and the session with it. @tier internal */
export interface WithVeto<By extends string, Count extends AnyAmount> {
  readonly vetoedBy: By;
  readonly atLeast: Count;
}

/** A sleep that goes on whoever leaves a family. @tier internal */
export interface WithoutVeto {
  readonly vetoedBy?: never;
  readonly atLeast?: never;
}

/** Look for an event without waiting: absence is `undefined`, not an error. @tier internal */
export interface CheckNode<
  L extends string,
  Of extends string,
  From extends string,
  E extends AnyEvent,
> {
  readonly instruction: "CheckForEvent";
  readonly label: L;
  /** Label of the step whose event it is. */
  readonly of: Of;
  readonly from: From;
  readonly event: E;
}

/** Internal choice: `decide` names the branch. @tier internal */
export interface SelectNode<L extends string, Labels extends string, Context, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly decide: (context: Context) => Awaitable<Labels>;
  readonly retry?: Retry;
  readonly branches: Branches;
}

/** External choice: the branch is the one whose first event comes from `from`. @tier internal */
export interface OfferNode<L extends string, From extends string, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly from: From;
  readonly branches: Branches;
}

/** Steps that `Again` of the same label takes again; a body that falls through leaves it. @tier internal */
export interface LoopNode<L extends string, Most extends AnyAmount, Steps> {
  readonly instruction: "Loop";
  readonly label: L;
  readonly atMost: Most;
  readonly steps: Steps;
}

/** Back to the start of the loop of this label. @tier internal */
export interface AgainNode<L extends string> {
  readonly instruction: "Again";
  readonly label: L;
}

/** Blocks side by side; what follows waits for all of them. @tier internal */
export interface ForkNode<L extends string, Blocks> {
  readonly instruction: "Fork";
  readonly label: L;
  readonly blocks: Blocks;
}

/** Makes a fork a race. Its `blocks` are those in which the role takes part, and its label names all. @tier internal */
export interface RaceFields<Arbiter extends string, Amount> {
  readonly first: Arbiter;
  /** Roles stop at different points of a block that loses. So all of them skip this many iterations of its steps. */
  readonly stride: number;
  /** The blocks in which this role may have steps left when the arbiter records their end. */
  readonly trailing?: readonly string[];
  /** How long this role waits for each block to win. A block that cannot end has no entry. */
  readonly delays?: Readonly<Record<string, Delay<Amount>>>;
}

/** @tier internal */
export type RaceNode = ForkNode<string, ScriptBranches> & RaceFields<string, AnyAmount>;

/** Run a nested choreography, as one of its roles. @tier internal */
export interface CallNode<L extends string, S, Players, Params, Context, Amount = AnyAmount> {
  readonly instruction: "RunSubProtocol";
  readonly label: L;
  readonly script: S;
  /** Role of the callee → role here whose device, or devices, play it. */
  readonly roles: Players;
  /** Roles of the callee that are families; one that a single device plays is a family of one. */
  readonly families?: readonly string[];
  /** Added to the callee's waits, because its roles enter it at different times. A key is the labels that lead to a step, joined by spaces. */
  readonly delays?: Readonly<Record<string, Delay<Amount>>>;
  readonly params: (context: Context) => Awaitable<Params>;
}

/** Give the session up. @tier internal */
export interface AbortNode {
  readonly instruction: "Abort";
  readonly label: "abort";
  readonly reason: string;
}

/** Wait for another role to give the session up. @tier internal */
export interface AwaitAbortNode<From extends string, Within extends AnyAmount> {
  readonly instruction: "AwaitAbort";
  readonly label: "abort";
  readonly from: From;
  readonly within: Within;
  /** Added to the head's `within`, which counts from when the author can act. */
  readonly delay?: Delay<Within>;
}

/** End with the value under this label. @tier internal */
export interface ReturnNode<L extends string> {
  readonly instruction: "Return";
  readonly label: L;
}

/** The local type of role `Role` in `Protocol`. @tier internal */
export interface LocalType<
  Protocol extends string,
  Role extends string,
  Abort extends AbortEvent,
  Body,
  Scope,
> {
  readonly protocol: Protocol;
  readonly role: Role;
  readonly abort: Abort;
  readonly body: Body;
  /** What the names in `body` stand for. */
  readonly scope: Scope;
}

/** A list of instructions, or the branches or blocks of one, of any script. @tier internal */
export type ScriptBody = readonly ScriptNode[];

/** @tier internal */
export type ScriptBranches = Readonly<Record<string, ScriptBody>>;

type Shared = Partial<WithGiven>;

/** Selects the member of a family that writes or decides. */
interface Selection {
  readonly only?: (context: never) => string;
  /** Labels of the facts that it is given: what all agree on. */
  readonly agreed?: readonly string[];
}

interface Naming extends Selection {
  /** Label of the collect whose events the step pins. */
  readonly pins?: string;
  /** Selects the member that receives. */
  readonly toOnly?: (context: never) => string;
  /** A majority of the writer's family decides whether the event counts. */
  readonly failover?: true;
}

/** Any call in a script. @tier internal */
export type CallingNode = CallNode<
  string,
  Script,
  Readonly<Record<string, string>>,
  unknown,
  never
> &
  Shared & {
    readonly onAbort?: "absent";
    /** Computes this role's `device` in the callee. */
    readonly inputs?: (context: never) => unknown;
    /** The family whose members each have a session. A role that takes part in all of them has the quorum. */
    readonly each?: string;
    readonly atLeast?: AnyAmount;
    readonly within?: AnyAmount;
    readonly onTimeout?: "absent";
  };

/** Any instruction of a script. @tier internal */
export type ScriptNode =
  | (WriteNode<string, AnyEvent, never> &
      Timing &
      Naming & {
        readonly sealedTo?: string;
        readonly toEach?: string;
        readonly sealed?: true;
        readonly addressed?: true;
        readonly within?: AnyAmount;
        readonly delay?: Delay<AnyAmount>;
        readonly accept?: AnyAccept;
        readonly given?: readonly string[];
        readonly onTimeout?: "absent";
      })
  | ((
      | AwaitNode<string, string, AnyEvent, AnyAmount>
      | ThresholdNode<string, string, AnyEvent, AnyAmount, AnyAmount>
    ) &
      Timing &
      Naming & {
        readonly accept?: AnyAccept;
        readonly given?: readonly string[];
        readonly sealed?: true;
        readonly addressed?: true;
        readonly onTimeout?: "absent";
      })
  | (ComputeNode<string, unknown, never> &
      Shared & {
        readonly combines?: string;
        readonly unblinds?: boolean;
      })
  | LedgerStateNode
  | CurrentEpochNode
  | (WaitNode<string, AnyAmount> &
      Pick<Timing, "until"> &
      (WithVeto<string, AnyAmount> | WithoutVeto))
  | (CheckNode<string, string, string, AnyEvent> & {
      readonly pins?: string;
      readonly collected?: true;
    })
  | (SelectNode<string, string, never, ScriptBranches> &
      Shared &
      Selection & { readonly from?: never })
  | (OfferNode<string, string, ScriptBranches> & Selection & { readonly decide?: never })
  | LoopNode<string, AnyAmount, ScriptBody>
  | AgainNode<string>
  | (ForkNode<string, ScriptBranches> & Partial<RaceFields<string, AnyAmount>>)
  | CallingNode
  | AbortNode
  | AwaitAbortNode<string, AnyAmount>
  | ReturnNode<string>
  | { readonly instruction: "Return"; readonly label?: never };

/** Any local script: data that the interpreter runs. @tier advanced */
export interface Script {
  readonly protocol: string;
  readonly role: string;
  /** Digest of the choreography, hex: devices with different ones do not share a session. */
  readonly digest: string;
  /** The digest as format 1 computed it, to finish sessions that were opened under it. */
  readonly legacyDigest?: string;
  readonly abort: AbortEvent;
  /** Its sessions parse their params and compare their results. Absent if format 1 devices can run the same digest. */
  readonly format?: 2;
  /** The schema of the session's params, if the choreography has one. */
  readonly params?: PayloadSchema<unknown>;
  /** A role that resumes does not call the functions whose answers it has. */
  readonly rerun?: false;
  readonly steps: readonly ScriptNode[];
  /** The script lacks its role's code: a device follows that role's steps by it, and cannot play it. */
  readonly outline?: true;
  /** The recursions in which the role takes a step, as they are written, the outer ones first. */
  readonly recursions?: readonly Recursion[];
  /** The streams that the role runs in segments. */
  readonly streams?: readonly Stream[];
  /** The dates of all steps that have `until`, also of other roles' steps. */
  readonly dates?: Readonly<Record<string, StepDate>>;
}

/** A role's part in a stream. The steps after the loop count as part of it. @tier internal */
export interface Stream {
  readonly loop: string;
  /** Iterations in a segment. */
  readonly length: number;
  /** All roles that take part. */
  readonly roles: readonly string[];
  /** The single-device roles among them that the others do not wait for. */
  readonly optional?: readonly string[];
  /** This role's steps. */
  readonly steps: readonly string[];
  /** Those that can be its first in a segment. */
  readonly firsts: readonly string[];
  /** It cannot always count the iterations, and leaves a segment when the role that it waits for has. */
  readonly follows?: boolean;
}

/** The script of one role in one protocol. @tier internal */
export interface ScriptIn<Protocol extends string, Role extends string> extends Script {
  readonly protocol: Protocol;
  readonly role: Role;
}

/** By which steps a role tells the turns of a recursion, whatever shape its own loops have. @tier internal */
export interface Recursion<Most = AnyAmount> {
  readonly label: string;
  /** Most turns, where the role is told of each; one that is not cannot count them. */
  readonly atMost?: Most;
  /** All that the role does in it. */
  readonly steps: readonly string[];
  /** A turn begins where one of these comes after one of `ends`. */
  readonly begins: readonly string[];
  readonly ends: readonly string[];
  /** The steps of which the next turn reads what they made known. */
  readonly last?: readonly string[];
  /** Those of them that everyone reads: all know and agree on what they made known. */
  readonly agreed?: readonly string[];
}

/** A node, and the lists inside it where it has some: of a script, or of what it is made from. */
interface NodeAround<Node> {
  readonly instruction: string;
  readonly branches?: Readonly<Record<string, readonly Node[]>>;
  readonly steps?: readonly Node[];
  readonly blocks?: Readonly<Record<string, readonly Node[]>>;
}

/** The lists inside a node: its branches, its steps or its blocks. @tier internal */
export function bodiesIn<Node>(node: NodeAround<Node>): readonly (readonly Node[])[] {
  const { branches = {}, steps = [], blocks = {} } = node;
  return [...Object.values(branches), steps, ...Object.values(blocks)];
}

/** All nodes of a list, however deep, each before those inside it. @tier internal */
export function allNodes<Node extends NodeAround<Node>>(body: readonly Node[]): readonly Node[] {
  const all: Node[] = [];
  const add = (node: Node): void => {
    all.push(node);
    if (node.branches ?? node.steps ?? node.blocks)
      for (const inner of bodiesIn(node)) inner.forEach(add);
  };
  body.forEach(add);
  return all;
}

/** The list changed, and then each list inside what it is now. @tier internal */
export function changedBody(
  body: ScriptBody,
  change: (body: ScriptBody) => ScriptBody,
): ScriptBody {
  const each = (bodies: ScriptBranches): ScriptBranches =>
    Object.fromEntries(
      Object.entries(bodies).map(([name, inner]) => [name, changedBody(inner, change)]),
    );
  return change(body).map((node): ScriptNode => {
    switch (node.instruction) {
      case "Branch":
        return { ...node, branches: each(node.branches) };
      case "Loop":
        return { ...node, steps: changedBody(node.steps, change) };
      case "Fork":
        return { ...node, blocks: each(node.blocks) };
      default:
        return node;
    }
  });
}

/** @tier internal */
export type EventWrite = Extract<ScriptNode, { readonly instruction: "WriteToLedger" }>;

/** @tier internal */
export function isEventWrite(node: ScriptNode): node is EventWrite {
  return node.instruction === "WriteToLedger";
}

/** A wait for events, of one device or of several. @tier internal */
export type EventWait = Extract<
  ScriptNode,
  { readonly instruction: "AwaitEvent" | "AwaitThreshold" }
>;

/** @tier internal */
export function isEventWait(node: ScriptNode): node is EventWait {
  return node.instruction === "AwaitEvent" || node.instruction === "AwaitThreshold";
}
