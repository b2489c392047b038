/**
 * Computes the type against which the compiler checks a script, the generated list of instructions
 * that one role runs. Its input is the role's local type, which lists the same instructions but
 * refers to steps only by label. This file resolves each label to its event, context (the argument
 * of the step's function) and value types. Most optional fields of an instruction are required if
 * the step has the option and forbidden otherwise, so that a stale script fails to compile.
 *
 * `C` holds those types: `C["own"]` is the context of the role's own functions, `C["all"]` that of
 * an `accept` which several roles run, and `C["same"]` that of a function whose result must be
 * equal on all devices. `Given` is the union of a step's option names, such as
 * `"accept" | "sealed"`.
 */
import type { Accept, Addressee, Awaitable } from "../model/action.ts";
import type { AnyAmount, Delay } from "../model/amount.ts";
import type { StepDate } from "../model/dates.ts";
import type { AbortEvent, AnyEvent, PayloadOf } from "../model/event.ts";
import type {
  BroadcastStep,
  CallStep,
  CheckStep,
  CollectStep,
  DistributeStep,
  HeadType,
  LocalStep,
  SendStep,
  WaitStep,
  OfPin,
} from "../model/global-type.ts";
import type { Pinned } from "../model/pinned.ts";
import type { Everyone } from "../model/role.ts";
import type {
  LocalAbort,
  LocalAgain,
  LocalAwait,
  LocalAwaitAbort,
  LocalCall,
  LocalCheck,
  LocalCompute,
  LocalFork,
  LocalGather,
  LocalLoop,
  LocalOffer,
  LocalReturn,
  LocalSelect,
  LocalWait,
  LocalWrite,
  Then,
} from "./local-type.ts";
import type { EachIn, WithMember } from "../model/call-marks.ts";
import type { NamedRole, Private, PrivateLabel } from "../model/results.ts";
import type {
  AbortNode,
  AgainNode,
  AwaitAbortNode,
  AwaitNode,
  CallNode,
  CheckNode,
  ComputeNode,
  ForkNode,
  LocalType,
  LoopNode,
  OfferNode,
  RaceFields,
  Recursion,
  ReturnNode,
  ScriptIn,
  SelectNode,
  ThresholdNode,
  WaitNode,
  WithCheck,
  WithGiven,
  WithoutCheck,
  WithoutGiven,
  WithoutSeal,
  WithoutSealTo,
  WithoutVeto,
  WithSeal,
  WithSealTo,
  WithVeto,
  WriteNode,
} from "./script.ts";

/** The type of a script that implements local type `L`, instruction for instruction. @tier advanced */
export interface LocalScript<L extends AnyLocalType> {
  /** The choreography's name. */
  readonly protocol: L["protocol"];
  /** The role that runs this script. */
  readonly role: L["role"];
  /** The hash that identifies the choreography's version, in hex. */
  readonly digest: string;
  /** The event that the role writes when it aborts. */
  readonly abort: L["abort"];
  /** The role's instructions, in order. */
  readonly steps: Nodes<L["body"], L["scope"]>;
  /** For each loop, the steps by which the role counts its iterations. */
  readonly recursions?: readonly Recursion<L["scope"]["amount"]>[];
  /** The absolute deadline (`until`) of each step that has one. */
  readonly dates?: Readonly<
    Record<string, StepDate<(context: L["scope"]["same"]) => Date, L["scope"]["amount"]>>
  >;
}

type AnyLocalType = LocalType<string, string, AbortEvent, unknown, AnyContexts>;

/** Converts the linked list `Body` to a tuple of script nodes. `Before` is the accumulator. */
type Nodes<Body, C extends AnyContexts, Before extends readonly unknown[] = []> =
  Body extends Then<infer Node, infer Next>
    ? Nodes<Next, C, [...Before, NodeOf<Node, C>]>
    : readonly [...Before];

/**
 * The constraint for `NamesOf` in `project-type.ts`: the declarations and contexts with which a
 * script is typed.
 */
interface AnyContexts {
  readonly role?: string;
  readonly amount: AnyAmount;
  readonly declared: unknown;
  readonly own: unknown;
  readonly all: unknown;
  readonly same: unknown;
}

// The condition does not mention `C`, the context types, because the compiler would then walk them
// at each node.
type NodeOf<Node, C extends AnyContexts> = Node extends AnyNode
  ? NodeCases<Node, C>[Node["instruction"]]
  : never;

interface AnyNode {
  readonly instruction: keyof NodeCases<unknown, AnyContexts>;
}

/**
 * The script node for each instruction. As an interface, only the case that is looked up is
 * evaluated.
 */
interface NodeCases<Node, C extends AnyContexts> {
  WriteToLedger: Node extends LocalWrite<infer Step> ? WriteNodeOf<Step, C> : never;
  AwaitEvent: Node extends LocalAwait<infer Step> ? AwaitNodeOf<Step, C> : never;
  AwaitThreshold: Node extends LocalGather<infer Step> ? ThresholdNodeOf<Step, C> : never;
  Compute: Node extends LocalCompute<LocalStep<infer L, infer At, infer Unblinds>>
    ? At extends Everyone
      ? ComputeNode<L, ValueAt<C, L>, C[true extends Unblinds ? "all" : "same"]> &
          CombineFields<Unblinds>
      : ComputeNode<L, ValueAt<C, L>, C["own"]> & WithoutGiven
    : never;
  WaitEpochs: Node extends LocalWait<
    WaitStep<
      infer L,
      string,
      infer Span extends AnyAmount,
      infer By extends string,
      infer Count extends AnyAmount
    >
  >
    ? WaitNode<L, Span> & ([By] extends [never] ? WithoutVeto : WithVeto<By, Count>)
    : never;
  CheckForEvent: Node extends LocalCheck<CheckStep<infer L, string, infer Of>>
    ? CheckNode<L, Of, string, SentEvent<EventAt<C, Of>>> &
        PinsField<EventAt<C, Of>> & { readonly collected?: true }
    : never;
  Branch: Node extends LocalSelect<infer L, infer At, infer Branches>
    ? At extends "own" | "same"
      ? SelectNode<L, keyof Branches & string, C[At], BodiesOf<Branches, C>> &
          (At extends "same" ? WithGiven : WithoutGiven)
      : WithOnly<C["same"]> &
          (At extends { readonly from: infer From extends string }
            ? OfferNode<L, From, BodiesOf<Branches, C>>
            : SelectNode<L, keyof Branches & string, C["own"], BodiesOf<Branches, C>> &
                WithoutGiven)
    : Node extends LocalOffer<infer From, infer Branches>
      ? OfferNode<string, From, BodiesOf<Branches, C>>
      : never;
  Loop: Node extends LocalLoop<infer L, infer Most extends AnyAmount, infer Body>
    ? LoopNode<L, Most, Nodes<Body, C>>
    : never;
  Again: Node extends LocalAgain<infer L> ? AgainNode<L> : never;
  Fork: Node extends LocalFork<infer L, infer Blocks>
    ? ForkNode<L, BodiesOf<Blocks, C>> &
        (Node extends { readonly first: infer First extends string }
          ? RaceFields<First, C["amount"]>
          : unknown)
    : never;
  RunSubProtocol: Node extends LocalCall<
    CallStep<infer L, infer Callee extends HeadType, infer Players, infer Given>,
    infer As
  >
    ? CallNode<
        L,
        ScriptIn<Callee["name"], As>,
        Players,
        Callee["input"],
        C["own"] & WithMember<EachIn<Given>>,
        C["amount"]
      > &
        WithGiven &
        EachFields<Given, EachIn<Given>, Players[As & keyof Players], C> &
        InputsField<
          Given,
          Players[As & keyof Players] & string,
          Callee["own"]["device" & keyof Callee["own"]],
          C
        >
    : never;
  Abort: Node extends LocalAbort ? AbortNode : never;
  AwaitAbort: Node extends LocalAwaitAbort<infer From> ? AwaitAbortNode<From, C["amount"]> : never;
  Return: Node extends LocalReturn<infer L>
    ? [L] extends [Private]
      ? ReturnOf<PrivateLabel<L, C["role"]>> & { readonly owners: readonly NamedRole<L>[] }
      : ReturnOf<Exclude<L, "nothing">>
    : never;
}

type ReturnOf<L extends string> = [L] extends [never]
  ? { readonly instruction: "Return"; readonly label?: never }
  : ReturnNode<L>;

/**
 * The fields of a call that depend on the option `each`, which runs one session of the callee per
 * member of the family `Each`. A member runs only its own session, and continues if that aborts.
 * Any other `Role` waits for a quorum of the sessions.
 */
type EachFields<Given, Each, Role, C extends AnyContexts> = [Each] extends [never]
  ? Absent<Given, "onTimeout", "onAbort"> & { readonly each?: never }
  : Role extends Each
    ? { readonly each: Each; readonly onAbort: "absent" }
    : {
        readonly each: Each;
        readonly atLeast: C["amount"] | "all";
        readonly within: C["amount"];
      } & Absent<Given, "onTimeout", "onTimeout">;

/**
 * The `inputs` field of a call: a function that returns the callee's `Device` if `Role` has inputs,
 * and otherwise forbidden. `Given` has `"inputs ROLE"` if that function is inline, and
 * `"passed ROLE"` if the role passes it in `actions`.
 */
type InputsField<Given, Role extends string, Device, C extends AnyContexts> = [
  Given & `${"inputs" | "passed"} ${Role}`,
] extends [never]
  ? { readonly inputs?: never }
  : { readonly inputs: (context: C["own"] & WithMember<EachIn<Given>>) => Awaitable<Device> };

/**
 * The extra fields of a `Compute` at `everyone`. `combines` names a collect whose quorum the action
 * reads. `Unblinds` is true if the action also reads the device's private fields, to remove a
 * blinding.
 */
interface CombineFields<Unblinds> extends WithGiven {
  readonly combines?: string;
  readonly unblinds?: Unblinds;
}

/** The `WriteToLedger` node of the sender of `Step`. */
type WriteNodeOf<Step, C extends AnyContexts> =
  Step extends BroadcastStep<infer L, string, infer Given>
    ? WriteToAll<L, SentEvent<EventAt<C, L>>, C["own"]> &
        BroadcastWriteFields<Given, EventAt<C, L>, C> &
        PinsField<EventAt<C, L>>
    : Step extends CollectStep<infer L, string, unknown, unknown>
      ? WriteToAll<L, EventAt<C, L>, C["own"]>
      : Step extends SendStep<infer L, string, infer To, false, infer Given>
        ? WriteToOne<L, EventAt<C, L>, C["own"]> &
            SealedToField<Given, To> &
            ("only" extends Given ? WithOnly<C["same"]> : WithoutOnly & SendDeadline<Given, C>)
        : Step extends SendStep<infer L, infer By, infer To, true, infer Given>
          ? WriteToEach<L, EventAt<C, L>, C["own"] & Addressee, To> &
              SealedToField<Given, To> &
              MemberSelectionFields<Given, C["same"]> &
              (By extends To
                ? WaitOptionFields<Given, true, EventAt<C, L>, C["own"]> & WaitAtWrite<C["amount"]>
                : "only" extends Given
                  ? unknown
                  : SendDeadline<Given, C>)
          : Step extends DistributeStep<infer L, string, infer To, infer Count, infer Given>
            ? WriteToEach<L, EventAt<C, L>, C["own"] & Addressee, To> &
                SealedToField<Given, To> &
                SendDeadline<[Count] extends ["all"] ? Given : "onTimeout", C>
            : never;

// The most common nodes are interfaces, which the compiler checks faster than intersections.

interface WriteToOne<L extends string, E extends AnyEvent, Context> extends WriteNode<
  L,
  E,
  Context
> {
  readonly toEach?: never;
}

interface WriteToAll<L extends string, E extends AnyEvent, Context>
  extends WriteToOne<L, E, Context>, WithoutSealTo {}

interface WriteToEach<
  L extends string,
  E extends AnyEvent,
  Context,
  To extends string,
> extends WriteNode<L, E, Context> {
  readonly toEach: To;
}

/**
 * The event that is actually sent for `E`. A pin, the broadcast that fixes which events of a
 * collect count, sends only their hashes (`Pinned`), although actions read their payloads.
 */
type SentEvent<E> = E extends OfPin<string> ? typeof Pinned : E;

/**
 * The `pins` field: the label of the collect whose contributions the event `E` fixes, or forbidden
 * if `E` is not a pin.
 */
type PinsField<E> =
  E extends OfPin<infer Of extends string> ? { readonly pins: Of } : { readonly pins?: never };

/**
 * The extra fields of a broadcast's write. With `only`, one member sends and the others wait at the
 * same instruction, so it also has the fields of a wait.
 */
type BroadcastWriteFields<Given, E extends AnyEvent, C extends AnyContexts> = "only" extends Given
  ? WithOnly<C["same"]> &
      SharedWaitFields<Given, E, C["all"]> &
      WaitAtWrite<C["amount"]> &
      Failover<Given>
  : WithoutOnly & SendDeadline<Given, C>;

/**
 * The timeout fields of a write at which other members of the sender's family wait for the event.
 */
interface WaitAtWrite<Amount> {
  readonly within: Amount;
  readonly delay?: Delay<Amount>;
}

type Failover<Given> = "failover" extends Given ? { readonly failover: true } : unknown;

/** The fields `only` and `toOnly` of a `send`, as its options `Given` require them. */
type MemberSelectionFields<Given, Context> = "toOnly" extends Given
  ? WithReceiver<Context> & ("only" extends Given ? WithOnly<Context> : { readonly only?: never })
  : OnlyField<Given, Context>;

interface WithReceiver<Context> {
  readonly toOnly: (context: Context) => string;
  readonly agreed: readonly string[];
}

/**
 * The fields that give the sender of an optional step its deadline. A `distribute` that needs fewer
 * than all senders also counts as optional.
 */
type SendDeadline<Given, C extends AnyContexts> = "onTimeout" extends Given
  ? { readonly within: C["amount"]; readonly onTimeout: "absent" }
  : unknown;

type OnlyField<Given, Context> = "only" extends Given ? WithOnly<Context> : WithoutOnly;

/** The fields of a step with `only`, which selects the family member that sends or decides. */
interface WithOnly<Context> {
  readonly only: (context: Context) => string;
  readonly agreed: readonly string[];
}

interface WithoutOnly {
  readonly only?: never;
  readonly agreed?: never;
}

type SealedToField<Given, To extends string> = "sealed" extends Given
  ? WithSealTo<To>
  : WithoutSealTo;

/** The `AwaitEvent` node of a receiver of a `broadcast` or `send`. */
type AwaitNodeOf<Step, C extends AnyContexts> =
  Step extends BroadcastStep<infer L, infer By, never>
    ? PlainAwait<By, L, EventAt<C, L>, C["amount"]>
    : Step extends SendStep<infer L, infer By, string, false, never>
      ? PlainAwait<By, L, EventAt<C, L>, C["amount"]>
      : Step extends BroadcastStep<infer L, infer By, infer Given>
        ? AwaitNode<By, L, SentEvent<EventAt<C, L>>, C["amount"]> &
            SharedWaitFields<Given, EventAt<C, L>, C["all"]> &
            ("only" extends Given ? WithOnly<C["same"]> & Failover<Given> : WithoutOnly) &
            PinsField<EventAt<C, L>>
        : Step extends SendStep<infer L, infer By, string, infer Each, infer Given>
          ? AwaitNode<By, L, EventAt<C, L>, C["amount"]> &
              WaitOptionFields<Given, Each, EventAt<C, L>, C["own"]> &
              MemberSelectionFields<Given, C["same"]>
          : never;

/** The `AwaitThreshold` node of a receiver of a `collect` or `distribute`. */
type ThresholdNodeOf<Step, C extends AnyContexts> =
  Step extends CollectStep<infer L, infer By, infer Count extends AnyAmount, never>
    ? PlainThreshold<By, L, EventAt<C, L>, Count, C["amount"]>
    : Step extends CollectStep<infer L, infer By, infer Count extends AnyAmount, infer Given>
      ? ThresholdNode<By, L, EventAt<C, L>, Count, C["amount"]> &
          SharedWaitFields<Given, EventAt<C, L>, C["all"]>
      : Step extends DistributeStep<
            infer L,
            infer By,
            string,
            infer Count extends AnyAmount,
            infer Given
          >
        ? ThresholdNode<By, L, EventAt<C, L>, Count, C["amount"]> &
            WaitOptionFields<Given, true, EventAt<C, L>, C["own"]>
        : never;

/** A wait for an unsealed message that has no options, such as `accept` or `onTimeout`. */
interface PlainAwait<
  From extends string,
  L extends string,
  E extends AnyEvent,
  Within extends AnyAmount,
>
  extends AwaitNode<From, L, E, Within>, NoOptions {}

interface PlainThreshold<
  From extends string,
  L extends string,
  E extends AnyEvent,
  Count extends AnyAmount,
  Within extends AnyAmount,
>
  extends ThresholdNode<From, L, E, Count, Within>, NoOptions {}

interface NoOptions extends WithoutSeal, WithoutCheck, WithoutOnly {
  readonly onTimeout?: never;
  readonly addressed?: never;
  readonly pins?: never;
}

type BodiesOf<Bodies, C extends AnyContexts> = {
  readonly [K in keyof Bodies]: Nodes<Bodies[K], C>;
};

/**
 * The option fields of a wait, each required if it is in `Given` and otherwise forbidden.
 * `IsAddressed` is true if each receiver gets its own event.
 */
type WaitOptionFields<Given, IsAddressed, E extends AnyEvent, Context> = ("sealed" extends Given
  ? WithSeal
  : WithoutSeal) &
  ("accept" extends Given ? WithCheck<Accept<PayloadOf<E>, Context>> : WithoutCheck) &
  Absent<Given, "onTimeout", "onTimeout"> &
  (IsAddressed extends true ? { readonly addressed: true } : { readonly addressed?: never });

/** The option fields of a wait for a broadcast or a collect, whose `accept` several roles run. */
type SharedWaitFields<Given, E extends AnyEvent, Context> = WaitOptionFields<
  Given,
  false,
  E,
  Context
> &
  ("accept" extends Given ? WithGiven : WithoutGiven);

/** The field `Name: "absent"`, required if `Mark` is in `Given` and otherwise forbidden. */
type Absent<Given, Mark, Name extends string> = Mark extends Given
  ? { readonly [N in Name]: "absent" }
  : { readonly [N in Name]?: never };

/** The event that is declared under label `L`. */
type EventAt<C extends AnyContexts, L extends string> =
  ValueAt<C, L> extends infer E extends AnyEvent ? E : never;

type ValueAt<C extends AnyContexts, L extends string> = C["declared"][L & keyof C["declared"]];
