/**
 * The format of a script: the list of instructions that the interpreter runs for one role. The
 * compiler checks each generated script against its local type, field by field. In the node types,
 * `L` is the step's label, `E` its event, and `Context` the argument of its function. `Within`,
 * `Span`, `Count` and `Most` are the types of a timeout, a sleep's length, a quorum and a loop's
 * bound.
 */
import type { AnyAccept, Awaitable } from "../model/action.ts";
import type { AnyAmount, Delay } from "../model/amount.ts";
import type { StepDate } from "../model/dates.ts";
import type { AbortEvent, AnyEvent, InputOf, PayloadSchema } from "../model/event.ts";
import type { Retry } from "../model/retry.ts";

/**
 * The alternatives to a message's timeout `within`. If either field is set, `within` is 0.
 * @tier internal
 */
export interface Timing {
  /** The key in the script's `dates` of the function that computes the step's deadline. */
  readonly until?: string;
  /**
   * Set if the message opens a block of a race, as a cancellation does. It has no deadline of its
   * own, and can be sent as long as another block can end.
   */
  readonly interrupts?: true;
}

/** Append an event of this role to the ledger. @tier internal */
export interface WriteNode<L extends string, E extends AnyEvent, Context> {
  readonly instruction: "WriteToLedger";
  readonly label: L;
  readonly event: E;
  readonly payload: (context: Context) => Awaitable<InputOf<E>>;
  readonly undo?: (context: Context & Readonly<Record<L, InputOf<E>>>) => unknown;
  /** Set if the action is not called again after a restart. */
  readonly once?: true;
  readonly retry?: Retry;
  /** A commit point: once it is sent, the steps that causally precede it are final. */
  readonly commits?: true;
}

/**
 * The field of a wait that checks each event with an `accept` function.
 * @tier internal
 */
export interface WithCheck<Check extends AnyAccept> {
  readonly accept: Check;
}

/**
 * Marks a wait without `accept`, which counts every event of the right type and author.
 * @tier internal
 */
export interface WithoutCheck {
  readonly accept?: never;
}

/**
 * Lists the labels of the values passed to a function that several roles run.
 * @tier internal
 */
export interface WithGiven {
  readonly given: readonly string[];
}

/**
 * Marks a function that only one role runs. It receives every value that the role knows.
 * @tier internal
 */
export interface WithoutGiven {
  readonly given?: never;
}

/**
 * The field of a write that is encrypted to the receiving device of role `To`.
 * @tier internal
 */
export interface WithSealTo<To extends string> {
  readonly sealedTo: To;
}

/**
 * Marks a write that is not encrypted.
 * @tier internal
 */
export interface WithoutSealTo {
  readonly sealedTo?: never;
}

/**
 * The field of a wait for an event that is encrypted to this device.
 * @tier internal
 */
export interface WithSeal {
  readonly sealed: true;
}

/**
 * Marks a wait for an event that is not encrypted.
 * @tier internal
 */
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
  /**
   * Extra time added to the choreography's default timeout, for the steps that the sender must take
   * first.
   */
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
  /**
   * Extra time added to the choreography's default timeout, for the steps that the senders must
   * take first.
   */
  readonly delay?: Delay<Within>;
}

/**
 * Run an action on this device, and store its value under `label`.
 * @tier internal
 */
export interface ComputeNode<L extends string, Result, Context> {
  readonly instruction: "Compute";
  readonly label: L;
  readonly action: (context: Context) => Awaitable<Result>;
  /** Checks the action's answer. Its output is the step's value. */
  readonly schema?: PayloadSchema<unknown>;
  readonly undo?: (context: Context & Readonly<Record<L, Result>>) => unknown;
  /** Set if the action is not called again after a restart. */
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

/**
 * Sleep for `epochs`, without blocking other sessions.
 * @tier internal
 */
export interface WaitNode<L extends string, Span extends AnyAmount> {
  readonly instruction: "WaitEpochs";
  readonly label: L;
  readonly epochs: Span;
}

/**
 * The fields of a sleep during which `atLeast` members of the family `vetoedBy` can abort the
 * session.
 * @tier internal
 */
export interface WithVeto<By extends string, Count extends AnyAmount> {
  readonly vetoedBy: By;
  readonly atLeast: Count;
}

/**
 * Marks a sleep that nobody can veto.
 * @tier internal
 */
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
  /** The label of the earlier step whose event is looked for. */
  readonly of: Of;
  readonly from: From;
  readonly event: E;
}

/**
 * An internal choice: `decide` returns the label of the branch to take.
 * @tier internal
 */
export interface SelectNode<L extends string, Labels extends string, Context, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly decide: (context: Context) => Awaitable<Labels>;
  readonly retry?: Retry;
  readonly branches: Branches;
}

/**
 * An external choice: take the branch whose first event arrives from the role `from`.
 * @tier internal
 */
export interface OfferNode<L extends string, From extends string, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly from: From;
  readonly branches: Branches;
}

/**
 * A loop. An `Again` with the same label repeats `steps`, and reaching their end exits the loop.
 * @tier internal
 */
export interface LoopNode<L extends string, Most extends AnyAmount, Steps> {
  readonly instruction: "Loop";
  readonly label: L;
  readonly atMost: Most;
  readonly steps: Steps;
}

/**
 * Jump to the next iteration of the loop `label`.
 * @tier internal
 */
export interface AgainNode<L extends string> {
  readonly instruction: "Again";
  readonly label: L;
}

/**
 * Run blocks concurrently, and wait for all of them.
 * @tier internal
 */
export interface ForkNode<L extends string, Blocks> {
  readonly instruction: "Fork";
  readonly label: L;
  readonly blocks: Blocks;
}

/**
 * The fields that make a `Fork` a race. Its `blocks` are only those in which the role takes part,
 * but its label names all of them.
 * @tier internal
 */
export interface RaceFields<Arbiter extends string, Amount> {
  /** The arbiter: the role that records which block has ended first. */
  readonly first: Arbiter;
  /**
   * The amount by which each run of the race advances the iteration numbers of its steps. Sender
   * and receiver must agree on those numbers, but roles stop at different points of a losing block.
   * Advancing by a fixed amount keeps them aligned.
   */
  readonly stride: number;
  /**
   * The labels of the blocks that can win the race before this role has finished its own steps in
   * them.
   */
  readonly trailing?: readonly string[];
  /** How long this role waits for each block to win. A block that cannot end has no entry. */
  readonly delays?: Readonly<Record<string, Delay<Amount>>>;
}

/** @tier internal */
export type RaceNode = ForkNode<string, ScriptBranches> & RaceFields<string, AnyAmount>;

/**
 * Run a nested choreography (the callee) as one of its roles, whose script has the type `S`.
 * @tier internal
 */
export interface CallNode<L extends string, S, Players, Params, Context, Amount = AnyAmount> {
  readonly instruction: "RunSubProtocol";
  readonly label: L;
  readonly script: S;
  /** Maps each role of the callee to the caller's role whose devices play it. */
  readonly roles: Players;
  /**
   * The callee's roles that are families. If a single device plays one, it is that family's only
   * member.
   */
  readonly families?: readonly string[];
  /**
   * The time added to the callee's waits, because its roles enter it at different times. Each key
   * is the path of labels to a step, joined by spaces.
   */
  readonly delays?: Readonly<Record<string, Delay<Amount>>>;
  readonly params: (context: Context) => Awaitable<Params>;
}

/**
 * Abort the session.
 * @tier internal
 */
export interface AbortNode {
  readonly instruction: "Abort";
  readonly label: "abort";
  readonly reason: string;
}

/**
 * Wait for another role to abort the session.
 * @tier internal
 */
export interface AwaitAbortNode<From extends string, Within extends AnyAmount> {
  readonly instruction: "AwaitAbort";
  readonly label: "abort";
  readonly from: From;
  readonly within: Within;
  /**
   * Extra time added to the choreography's default timeout, for the steps that the aborting role
   * must take first.
   */
  readonly delay?: Delay<Within>;
}

/**
 * End the session, with the value under `label` as its result.
 * @tier internal
 */
export interface ReturnNode<L extends string> {
  readonly instruction: "Return";
  readonly label: L;
  /** Set if results are private: the roles that have one, in the order of `returns`. */
  readonly owners?: readonly string[];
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
  /** The event, value and context types that the labels in `body` refer to. */
  readonly scope: Scope;
}

/**
 * A list of instructions in any script: its top level, a branch, a block or a loop body.
 * @tier internal
 */
export type ScriptBody = readonly ScriptNode[];

/** @tier internal */
export type ScriptBranches = Readonly<Record<string, ScriptBody>>;

type Shared = Partial<WithGiven>;

/** The fields that select the family member that sends or decides. */
interface Selection {
  readonly only?: (context: never) => string;
  /** The labels of the agreed values that `only` and `toOnly` receive. */
  readonly agreed?: readonly string[];
}

/** The fields of a message that select who sends or receives it, or which events count. */
interface MessageSelection extends Selection {
  /**
   * The label of an earlier collect. This message pins it: it fixes which of the collected events
   * count for everyone.
   */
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
    /** With `"absent"`, the caller continues without a result if the callee aborts. */
    readonly onAbort?: "absent";
    /** Computes this role's private inputs (`device`) for the called choreography. */
    readonly inputs?: (context: never) => unknown;
    /**
     * The family whose members each get a session of their own. A role that takes part in all of
     * those sessions also has `atLeast` and `within`.
     */
    readonly each?: string;
    readonly atLeast?: AnyAmount;
    readonly within?: AnyAmount;
    /** With `"absent"`, the caller continues if too few of the sessions finish in time. */
    readonly onTimeout?: "absent";
  };

/** Any instruction of a script. @tier internal */
export type ScriptNode =
  | (WriteNode<string, AnyEvent, never> &
      Timing &
      MessageSelection & {
        readonly sealedTo?: string;
        /** The receiving family, if each of its members gets a separate event. */
        readonly toEach?: string;
        readonly sealed?: true;
        /**
         * Set if a family sends to itself, with a separate event for each member. The receivers
         * wait at this same instruction.
         */
        readonly addressed?: true;
        readonly within?: AnyAmount;
        readonly delay?: Delay<AnyAmount>;
        readonly accept?: AnyAccept;
        readonly given?: readonly string[];
        /**
         * With `"absent"`, the message is optional: the session continues if it misses its
         * deadline.
         */
        readonly onTimeout?: "absent";
      })
  | ((
      | AwaitNode<string, string, AnyEvent, AnyAmount>
      | ThresholdNode<string, string, AnyEvent, AnyAmount, AnyAmount>
    ) &
      Timing &
      MessageSelection & {
        readonly accept?: AnyAccept;
        readonly given?: readonly string[];
        readonly sealed?: true;
        /** Set if each member of the receiving family gets a separate event. */
        readonly addressed?: true;
        /**
         * With `"absent"`, a timeout lets the role continue without the event, instead of aborting.
         */
        readonly onTimeout?: "absent";
      })
  | (ComputeNode<string, unknown, never> &
      Shared & {
        /**
         * The label of an M-of-N collect that the action also reads. Devices may hold different
         * quorums, so every quorum must give the same value.
         */
        readonly combines?: string;
        /**
         * True if the action also receives `self`, `device` and `entropy`, to remove the device's
         * private blinding from the combined value.
         */
        readonly unblinds?: boolean;
      })
  | LedgerStateNode
  | CurrentEpochNode
  | (WaitNode<string, AnyAmount> &
      Pick<Timing, "until"> &
      (WithVeto<string, AnyAmount> | WithoutVeto))
  | (CheckNode<string, string, string, AnyEvent> & {
      readonly pins?: string;
      /**
       * Set if the step whose event is looked for has several senders. The value is then their
       * events so far.
       */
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
  | (Omit<ReturnNode<string>, "label"> & { readonly label?: never });

/** Any local script: data that the interpreter runs. @tier advanced */
export interface Script {
  readonly protocol: string;
  readonly role: string;
  /**
   * The hex hash that identifies the choreography's version. Devices with different digests cannot
   * share a session.
   */
  readonly digest: string;
  /**
   * The choreography's version hash as format 1 computed it, to finish sessions that were opened
   * under it.
   */
  readonly legacyDigest?: string;
  readonly abort: AbortEvent;
  /**
   * The version of the script format. In format 2, sessions parse their params and compare their
   * results. The scripts of the built-in protocols have no such field.
   */
  readonly format?: 2;
  /** The schema of the session's params, if the choreography has one. */
  readonly params?: PayloadSchema<unknown>;
  /**
   * The header's option. With `true`, a role that resumes calls the functions that have answered again.
   */
  readonly rerun?: boolean;
  /** The names of the threshold keys in the choreography's header, if it has any. */
  readonly keys?: readonly string[];
  readonly steps: readonly ScriptNode[];
  /**
   * Set if the script lacks its role's code. A device can use it to track that role's steps, but
   * cannot play the role.
   */
  readonly outline?: true;
  /** The choreography's loops in which the role has a step, outermost first. */
  readonly recursions?: readonly Recursion[];
  /** The loops that the role runs in segments. */
  readonly streams?: readonly Stream[];
  /** The dates of all steps that have `until`, also of other roles' steps. */
  readonly dates?: Readonly<Record<string, StepDate>>;
}

/**
 * A role's part in a loop that runs in segments, each a session of its own, so that old events can
 * be forgotten: a stream, or a bounded loop with `checkpointEvery`. The steps after the loop count
 * as part of it.
 * @tier internal
 */
export interface Stream {
  readonly loop: string;
  /** The number of loop iterations in a segment, which runs as one nested session. */
  readonly length: number;
  /** All roles that take part. */
  readonly roles: readonly string[];
  /** The single-device roles in the stream that the others do not wait for. */
  readonly optional?: readonly string[];
  /** The labels of this role's steps in the stream. */
  readonly steps: readonly string[];
  /**
   * The labels of the steps that can be this role's first in a segment, one of the nested sessions
   * in which an unbounded loop runs.
   */
  readonly firsts: readonly string[];
  /**
   * Set if the role cannot always count the loop's iterations. It then moves to the stream's next
   * segment when the role whose message it awaits has done so.
   */
  readonly follows?: boolean;
  /**
   * Set if the loop has an `atMost`. Its segments only shorten a replay: no role waits for a peer to
   * catch up, none is left behind, and no side effect becomes final with age.
   */
  readonly isBounded?: true;
}

/** The script of one role in one protocol. @tier internal */
export interface ScriptIn<Protocol extends string, Role extends string> extends Script {
  readonly protocol: Protocol;
  readonly role: Role;
}

/**
 * Describes how a role counts the iterations of a choreography's loop from its own steps, since its
 * script's loops may have another shape.
 * @tier internal
 */
export interface Recursion<Most = AnyAmount> {
  readonly label: string;
  /**
   * The maximum number of iterations. Absent if the role does not observe every iteration, and so
   * cannot count them.
   */
  readonly atMost?: Most;
  /** The labels of the role's steps in the loop. */
  readonly steps: readonly string[];
  /** A new iteration begins when a step in `begins` follows a step in `ends`. */
  readonly begins: readonly string[];
  readonly ends: readonly string[];
  /** The labels whose values the next iteration reads as `last`. */
  readonly last?: readonly string[];
  /** The subset of `last` that all roles know and agree on, which steps at `everyone` can read. */
  readonly agreed?: readonly string[];
}

/**
 * The common shape of script nodes and projected nodes: an instruction that may have nested
 * instruction lists.
 */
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

/**
 * Returns all nodes of `body`, including nested ones, in pre-order.
 * @tier internal
 */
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

/**
 * Applies `change` to `body`, and then recursively to each nested list in the result.
 * @tier internal
 */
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
