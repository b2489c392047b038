/**
 * Type level: local types, by names only. `LocalScript` gives each name its event, its context and
 * its value, once a script is checked against it.
 *
 * A body is a list: first a node, then what follows it; it ends in `FallThrough`, where what stands around
 * it goes on, or in `Done`, after a jump or an end.
 */

/** First `Node`, then `Next`. */
export interface Then<Node, Next> {
  readonly node: Node;
  readonly next: Next;
}

/** Nothing more to do here. */
export interface FallThrough {
  readonly next: "fall";
}

/** Nothing more to do. */
export interface Done {
  readonly next: "done";
}

/** An instruction holds the global step that it is of: all that it says is said there. */
export interface LocalWrite<Step> {
  readonly instruction: "WriteToLedger";
  readonly step: Step;
}

export interface LocalAwait<Step> {
  readonly instruction: "AwaitEvent";
  readonly step: Step;
}

export interface LocalGather<Step> {
  readonly instruction: "AwaitThreshold";
  readonly step: Step;
}

export interface LocalCompute<Step> {
  readonly instruction: "Compute";
  readonly step: Step;
}

export interface LocalWait<Step> {
  readonly instruction: "WaitEpochs";
  readonly step: Step;
}

export interface LocalCheck<Step> {
  readonly instruction: "CheckForEvent";
  readonly step: Step;
}

/** As role `As` of the callee. */
export interface LocalCall<Step, As extends string> {
  readonly instruction: "RunSubProtocol";
  readonly step: Step;
  readonly as: As;
}

/** Who decides: this role, everyone alike, one member of this family, or one member of the family `from`. */
export type DecidedAt = "own" | "same" | "member" | { readonly from: string };

/** A choice in which the role computes the decision, or who makes it; `Branches` are bodies by label. */
export interface LocalSelect<L extends string, At extends DecidedAt, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly at: At;
  readonly branches: Branches;
}

/** External choice, offered to the role `From`. */
export interface LocalOffer<From extends string, Branches> {
  readonly instruction: "Branch";
  readonly from: From;
  readonly branches: Branches;
}

export interface LocalLoop<L extends string, Most, Body> {
  readonly instruction: "Loop";
  readonly label: L;
  readonly atMost: Most;
  readonly body: Body;
}

export interface LocalAgain<L extends string> {
  readonly instruction: "Again";
  readonly label: L;
}

export interface LocalFork<L extends string, Blocks> {
  readonly instruction: "Fork";
  readonly label: L;
  readonly blocks: Blocks;
}

export interface LocalRace<L extends string, Blocks, First extends string> extends LocalFork<
  L,
  Blocks
> {
  readonly first: First;
}

export interface LocalAbort {
  readonly instruction: "Abort";
}

export interface LocalAwaitAbort<From extends string> {
  readonly instruction: "AwaitAbort";
  readonly from: From;
}

export interface LocalReturn<L extends string> {
  readonly instruction: "Return";
  readonly label: L;
}

/**
 * Two bodies that a role cannot tell apart. `Definite` where no continuation can help: the first
 * actions of both are there, and differ.
 */
export interface ConflictType<Definite extends boolean, Why extends string> {
  readonly conflict: Definite;
  readonly why: Why;
}

export type AnyConflictType = ConflictType<boolean, string>;

/**
 * `Next` after `Body`, where that falls through. As everywhere here, what an alias gives is named by
 * `infer` before it is an argument: else the compiler keeps the whole unresolved, and walks it again
 * and again.
 */
export type Append<Body, Next> =
  Body extends Then<infer Node, infer Rest>
    ? Append<Rest, Next> extends infer More
      ? Then<Node, More>
      : never
    : Body extends FallThrough
      ? Next
      : Body;

/** Does `Body` go back to `X`, at any depth? */
export type Mentions<Body, X extends string> =
  Body extends Then<infer Node, infer Next>
    ? NodeMentions<Node, X> extends true
      ? true
      : Mentions<Next, X>
    : false;

/** Most nodes lead nowhere else, which is seen at once. */
interface Leading {
  readonly instruction: "Again" | "Loop" | "Branch";
}

type NodeMentions<Node, X extends string> = Node extends Leading ? LeadingMentions<Node, X> : false;

type LeadingMentions<Node, X extends string> =
  Node extends LocalAgain<infer L>
    ? L extends X
      ? true
      : false
    : Node extends LocalLoop<string, unknown, infer Body>
      ? Mentions<Body, X>
      : Node extends { readonly branches: infer B }
        ? true extends { readonly [K in keyof B]: Mentions<B[K], X> }[keyof B]
          ? true
          : false
        : false;
