/**
 * Local types at the type level, as `Project` produces them. A local type lists the instructions of
 * one role. They refer to steps by label only; `LocalScript` adds each label's event, context and
 * value when a script is checked.
 *
 * A body is a linked list of `Then` nodes, such as `Then<LocalWrite<Ask>, Then<LocalAwait<Reply>,
 * FallThrough>>`. It ends in `FallThrough` if the enclosing body continues, or in `Done` after a
 * jump, an abort or a return.
 */

/** A list cell of a body: the instruction `Node`, followed by the body `Next`. */
export interface Then<Node, Next> {
  readonly node: Node;
  readonly next: Next;
}

/** The end of a body after which the enclosing body continues. */
export interface FallThrough {
  readonly next: "fall";
}

/** The end of a body after a jump, an abort or a return. Nothing can be appended to it. */
export interface Done {
  readonly next: "done";
}

/**
 * The instruction that sends the event of `Step`. The choreography's step supplies all details,
 * such as the label and options.
 */
export interface LocalWrite<Step> {
  readonly instruction: "WriteToLedger";
  readonly step: Step;
}

export interface LocalAwait<Step> {
  readonly instruction: "AwaitEvent";
  readonly step: Step;
}

/** A wait for the events of several members of a family, in a `collect` or `distribute`. */
export interface LocalGather<Step> {
  readonly instruction: "AwaitThreshold";
  readonly step: Step;
}

export interface LocalCompute<Step> {
  readonly instruction: "Compute";
  readonly step: Step;
}

/** A sleep, for a `wait` step. */
export interface LocalWait<Step> {
  readonly instruction: "WaitEpochs";
  readonly step: Step;
}

/** A lookup of an earlier step's event, which does not wait. */
export interface LocalCheck<Step> {
  readonly instruction: "CheckForEvent";
  readonly step: Step;
}

/** A call in a local type, in which the role plays the callee's role `As`. */
export interface LocalCall<Step, As extends string> {
  readonly instruction: "RunSubProtocol";
  readonly step: Step;
  readonly as: As;
}

/**
 * The decider of a choice, seen from one role: that role (`"own"`), every device alike (`"same"`),
 * one member of its own family (`"member"`), or one member of the family `from`.
 */
export type DecidedAt = "own" | "same" | "member" | { readonly from: string };

/**
 * An internal choice: the role computes the decision, or computes which member makes it. `Branches`
 * maps labels to bodies.
 */
export interface LocalSelect<L extends string, At extends DecidedAt, Branches> {
  readonly instruction: "Branch";
  readonly label: L;
  readonly at: At;
  readonly branches: Branches;
}

/**
 * An external choice: the role takes the branch whose first event it receives from the role `From`.
 */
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

/** A fork in which only the first block to end counts. The role `First` records the winner. */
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

/** The end of a role. `L` is the choreography's result, which may list private ones by role. */
export interface LocalReturn<L extends string> {
  readonly instruction: "Return";
  readonly label: L;
}

/**
 * The result of failing to merge a role's bodies in two branches of a choice, with the explanation
 * `Why`. `Definite` is true if appending the steps after the choice cannot help, because both
 * bodies have a first action and those differ.
 */
export interface ConflictType<Definite extends boolean, Why extends string> {
  readonly conflict: Definite;
  readonly why: Why;
}

export type AnyConflictType = ConflictType<boolean, string>;

/**
 * Appends `Next` to `Body`, if that ends in `FallThrough`. As elsewhere in projection, an alias's
 * result is bound with `infer` before it is used as an argument. Otherwise the compiler keeps it
 * unresolved and walks it repeatedly.
 */
export type Append<Body, Next> =
  Body extends Then<infer Node, infer Rest>
    ? Append<Rest, Next> extends infer More
      ? Then<Node, More>
      : never
    : Body extends FallThrough
      ? Next
      : Body;

/** `true` if `Body` contains a jump to the loop `X`, at any depth. */
export type Mentions<Body, X extends string> =
  Body extends Then<infer Node, infer Next>
    ? NodeMentions<Node, X> extends true
      ? true
      : Mentions<Next, X>
    : false;

/**
 * Matches the instructions that are or can contain a jump. It lets `Mentions` rule out all others
 * cheaply.
 */
interface MayJump {
  readonly instruction: "Again" | "Loop" | "Branch";
}

type NodeMentions<Node, X extends string> = Node extends MayJump ? JumpsInNode<Node, X> : false;

type JumpsInNode<Node, X extends string> =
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
