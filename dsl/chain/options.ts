/**
 * The option types of the chain's verbs. Comments on the properties are the hover text that users
 * see. An option that is not allowed in a step has a string literal type, which the compiler prints
 * as the error message.
 *
 * `H` is the header, `Rest` the remainder of the session type, `Facts` each role's values, and
 * `Views` the labels whose values may differ between devices. The other type parameters are
 * inferred from the options: `E` from `event`, `S` from `schema`, `Count` from `atLeast`, `Most`
 * from `atMost`, and `Given` from the options' names. `Carried`, `ClearEvent` and `Unsealed` reject
 * a secret payload in a step that is not sealed.
 */
import type { Accept, Awaitable, Collected, View } from "../model/action.ts";
import type { DeadlineFaultOr, Lacking } from "../check/required-options.ts";
import type { AnyEvent, InputOf, PayloadOf, PayloadSchema } from "../model/event.ts";
import type { AnyFacts, HeadType, OfPin, UnsharedIn } from "../model/global-type.ts";
import type { UnknownOption, WrittenAs, ViewSentence } from "../model/hints.ts";
import type { NoView } from "./facts.ts";
import type { Retry } from "../model/retry.ts";
import type { Everyone } from "../model/role.ts";
import type { Carried, ClearEvent, SchemaSecrecy, Unsealed } from "../model/secret.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { Halted } from "./halted.ts";
import type { Inferred } from "./call-options.ts";
import type { Interrupts } from "./race.ts";

/**
 * The context of an action of role `R`: the standard fields and the values that `R` knows. It is an
 * alias, like `PayloadContext`, because the compiler instantiates an anonymous type again in every
 * pass over a call.
 */
export type OwnContext<H extends HeadType, Facts extends AnyFacts, R extends string> = H["own"] &
  Facts[R];

/** The context of an `accept` at role `R`: `OwnContext` without the shares of threshold keys. */
type AcceptContext<H extends HeadType, Facts extends AnyFacts, R extends string> = UnsharedIn<H> &
  Facts[R];

/** `OwnContext` with extra fields (`Beside`), such as the receiver's id. They come first, so that their `entropy` applies. */
type PayloadContext<H extends HeadType, Facts extends AnyFacts, R extends string, Beside> = Beside &
  H["own"] &
  Facts[R];

/**
 * The options that `send` and `distribute` share. `To` is the receiving role, and `Beside` holds
 * extra fields for the context of `payload`. The chain's state (`H`, `Rest`, `Facts`) is passed
 * unchanged for speed: the compiler evaluates a property only if the author wrote it, but a type
 * argument in every pass over a call.
 */
export interface EventOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  To extends string,
  E extends AnyEvent,
  S,
  Beside,
  Given extends string,
  Views,
  Sealed extends boolean,
> {
  /** The role or family that sends the event. */
  readonly by: By;
  /** If `by` is a family: returns the device id of the one member that sends, computed from agreed values. */
  readonly only?: (
    context: NamingContext<H, Facts, Views>,
  ) => By extends H["ones"]
    ? `only selects the member that sends, and '${By}' is one device: write toOnly to select the member that receives`
    : string;
  /** The message type, declared with `event`. */
  readonly event?: E & Carried[`${NoInfer<Sealed>}`];
  /** Validates the payload of an event that is named after the step. Without `schema` or `event`, the message is empty. */
  readonly schema?: S & Unsealed[SchemaSecrecy<S, NoInfer<Sealed>>];
  /**
   * `true` encrypts the payload with HPKE, so that only its receiving device can read it. With `false`, every
   * participant can. A choreography with a family or a third role must say which, here or in the header.
   */
  readonly sealed?: boolean & Inferred<Sealed>;
  /** Computes the payload on the sender, from the values that its role knows. Omit it to pass it in `actions`. */
  readonly payload?: (
    context: PayloadContext<H, Facts, By, Beside>,
  ) => E extends unknown ? Awaitable<InputOf<E>> : never;
  /** Marks a side effect, which is undone or reported if the session fails. */
  readonly once?: true;
  /** Calls the function again if it throws. */
  readonly retry?: Retry;
  /**
   * Compensates the action if the session fails. Its context has the action's answer under the
   * step's label. It implies `once`.
   */
  readonly undo?: Undo<Rest["label"], InputOf<E>, H["own"] & Facts[By] & Beside>;
  /**
   * Makes this message a commit point. Once it is sent, its step and the steps that causally
   * precede it are final: they are never undone or reported to `onOrphan`. It implies `once`.
   */
  readonly commits?: Commits<By, H["families"], Rest["late"]>;
  /**
   * `"absent"` continues at the deadline instead of aborting. The value is then `undefined`, or for `distribute` the
   * contributions that arrived. The step needs `?` in the session type.
   */
  readonly onTimeout?: Rest["late"];
  /**
   * In place of `within`: computes the date of the deadline from the params and agreed values. If that has passed, the
   * step times out at once.
   */
  readonly until?: Until<H, Facts, Views, Given>;
  /**
   * For the first message of a race's block, such as a cancellation. It has no deadline of its own: it stays open
   * while another block can end, and does not keep the race open.
   */
  readonly interrupts?: Interrupts<Rest, Given>;
  /**
   * Each receiver's check of an event. Only an `accepted` event counts; `rejected(…)` also blames its author, and
   * `uncounted` does not.
   */
  readonly accept?: Accept<PayloadOf<E>, AcceptContext<H, Facts, To>>;
}

export interface BroadcastOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  E extends AnyEvent,
  S,
  Pins,
  Given,
  Views = never,
> {
  /** The role or family that sends the event. */
  readonly by: By;
  /** If `by` is a family: returns the device id of the one member that sends, computed from agreed values. */
  readonly only?: (
    context: NamingContext<H, Facts, Views>,
  ) => By extends H["ones"]
    ? `only selects a member of a family, but '${By}' is a single device: name a family in by, or leave only out`
    : string;
  /** The message type, declared with `event`. Omit it with `pins`. */
  readonly event?: E & ClearEvent;
  /** Validates the payload of an event that is named after the step. Without `schema` or `event`, the message is empty. */
  readonly schema?: S & Unsealed[SchemaSecrecy<S>];
  /** Computes the payload on the sender, from the values that its role knows. Omit it with `pins`, or to pass it in `actions`. */
  readonly payload?: (
    context: OwnContext<H, Facts, By>,
  ) => E extends unknown ? Awaitable<InputOf<E>> : never;
  /** Marks a side effect, which is undone or reported if the session fails. */
  readonly once?: true;
  /** Calls the function again if it throws. */
  readonly retry?: string extends Pins ? Retry : "a pin has no action to retry: leave retry out";
  /**
   * Compensates the action if the session fails. Its context has the action's answer under the
   * step's label. It implies `once`.
   */
  readonly undo?: string extends Pins
    ? Undo<Rest["label"], InputOf<E>, OwnContext<H, Facts, By>>
    : "a pin has no action to undo: leave undo out";
  /**
   * Makes this message a commit point. Once it is sent, its step and the steps that causally
   * precede it are final: they are never undone or reported to `onOrphan`. It implies `once`.
   */
  readonly commits?: Commits<By, H["families"], Rest["late"]>;
  /**
   * The label of an earlier M-of-N `collect`. The sender's view of it is broadcast, so that everyone counts the same
   * contributions. If an optional collect ends below its `atLeast`, the sender aborts, or skips the pin if that is
   * optional too. To pin however many arrive, collect with `atLeast: "all"`.
   */
  readonly pins?: PinnableLabel<Facts[Everyone], E, Pins>;
  /**
   * With `only` and `onTimeout`: a majority of the family decides whether the event counts or has timed out. The value
   * is then `Agreed`, so `everyone` can hand the next iteration to another member.
   */
  readonly failover?: [By, Rest["late"]] extends [H["families"], "absent"]
    ? true
    : "failover is for an optional step of one member of a family: give it only and onTimeout, or leave failover out";
  /**
   * `"absent"` continues at the deadline instead of aborting, with the value `undefined`. The step needs `?` in the
   * session type.
   */
  readonly onTimeout?: Rest["late"];
  /**
   * In place of `within`: computes the date of the deadline from the params and agreed values. If that has passed, the
   * step times out at once.
   */
  readonly until?: Until<H, Facts, Views, Given>;
  /**
   * For the first message of a race's block, such as a cancellation. It has no deadline of its own: it stays open
   * while another block can end, and does not keep the race open.
   */
  readonly interrupts?: Interrupts<Rest, Given>;
  /**
   * Each receiver's check of an event. Only an `accepted` event counts; `rejected(…)` also blames its author, and
   * `uncounted` does not.
   */
  readonly accept?: Accept<PayloadOf<E>, AcceptContext<H, Facts, Everyone>>;
}

type FamilyCommits = "a family cannot commit: move commits to a later message of a single role";

/**
 * The type of the option `commits`: `true`, or an error message if the sender `By` is a family or
 * the step is optional (`Late` is `"absent"`).
 */
type Commits<By, Families, Late> = [By] extends [Families]
  ? FamilyCommits
  : [Late] extends ["absent"]
    ? "an optional message cannot commit: move commits to a later message without '?'"
    : true;

/**
 * The context of `only` and `toOnly`. It holds only agreed values, so every device selects the same
 * member.
 */
type NamingContext<H extends HeadType, Facts extends AnyFacts, Views> = WithAgreed<
  H["common"],
  Facts,
  Views
>;

/**
 * The type of the option `until`: a function from the agreed values to a `Date`. Its result is an
 * error message if the options `Given` conflict with it.
 */
type Until<H extends HeadType, Facts extends AnyFacts, Views, Given> = (
  context: WithAgreed<Omit<H["common"], "session" | "idempotencyKey">, Facts, Views>,
) => DeadlineFaultOr<"until", Given, Date>;

/**
 * The context `Common` with the agreed step values. If the chain has a View, an error about a missing
 * value prints the advice.
 */
type WithAgreed<Common, Facts extends AnyFacts, Views> = [Views] extends [never]
  ? Common & Facts[Everyone]
  : NoView<ViewSentence, Common & AgreedOf<Facts[Everyone], Views>>;

/**
 * The step values whose labels are not among `Views`, and which are therefore the same on every
 * device.
 */
type AgreedOf<Facts, Views> = {
  readonly [L in keyof Facts as L extends Views ? never : L]: Facts[L];
};

/**
 * The `to` option of `send`: `To` if `By` can send to it, and otherwise the valid roles or an error
 * message. The first message is a pattern type so that editors do not offer it as a completion.
 */
type Receiver<
  Roles extends string,
  Families,
  By extends string,
  To extends string,
> = string extends To
  ? `to takes one role's name: write a send for each receiver, or broadcast, which every role reads${string}`
  : To extends Roles
    ? [By] extends [Exclude<To, Families>]
      ? `'${By}' cannot send to itself: name another role`
      : To
    : Exclude<Roles, By>;

/**
 * The `pins` option: `Pins` if it names an M-of-N collect among the values that everyone knows
 * (`Shared`), and otherwise an error message. A "pin" is a broadcast with this option.
 */
type PinnableLabel<Shared, E, Pins> =
  E extends OfPin<unknown>
    ? Shared extends Readonly<Record<Pins & string, View<Collected<unknown>>>>
      ? Pins & string
      : `'${Pins & string}' is not an M-of-N collect that everyone knows here: name one that comes before the pin`
    : "the runtime supplies a pin's event and payload: remove those options";

/** The options that `send` has in addition to `EventOptions`. */
export interface SendOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  To extends string,
  Views = never,
> {
  /** The receiving role. Each member of a family gets its own event; in the sender's family, each other member. */
  readonly to: Receiver<H["roles"] & Rest["to"], H["families"], By, To>;
  /**
   * If `to` is a family: returns the device id of the one member that receives, computed from agreed values. The
   * other members do not wait, and their value is `undefined`. A sender that is a single device knows the value as a
   * `View`; one in another family does not, so compute it in a `local` first.
   */
  readonly toOnly?: (
    context: NamingContext<H, Facts, Views>,
  ) => To extends H["ones"]
    ? `toOnly selects a member of a family, and '${To}' is one device: leave it out`
    : string;
}

export interface CollectOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  E extends AnyEvent,
  S,
  Count,
  Given,
  Views = never,
> {
  /** The family whose members each send an event. */
  readonly by: By;
  /** The message type, declared with `event`. */
  readonly event?: E & ClearEvent;
  /** Validates the payload of an event that is named after the step. Without `schema` or `event`, the message is empty. */
  readonly schema?: S & Unsealed[SchemaSecrecy<S>];
  /** Computes the payload on each member, from the values that the family knows. Omit it to pass it in `actions`. */
  readonly payload?: (
    context: OwnContext<H, Facts, By>,
  ) => E extends unknown ? Awaitable<InputOf<E>> : never;
  /** Marks a side effect, which is undone or reported if the session fails. */
  readonly once?: true;
  /** Calls the function again if it throws. */
  readonly retry?: Retry;
  /**
   * Compensates the action if the session fails. Its context has the action's answer under the
   * step's label. It implies `once`.
   */
  readonly undo?: Undo<Rest["label"], InputOf<E>, OwnContext<H, Facts, By>>;
  /** Only a role of one device can send a commit point. */
  readonly commits?: FamilyCommits;
  /**
   * The number of distinct authors to wait for: a number, `"all"`, the name of a numeric parameter, or a function of
   * the parameters.
   */
  readonly atLeast: Count;
  /**
   * `"absent"` continues at the deadline instead of aborting, with the contributions that arrived. The step needs `?`
   * in the session type.
   */
  readonly onTimeout?: Rest["late"];
  /**
   * In place of `within`: computes the date of the deadline from the params and agreed values. If that has passed, the
   * step times out at once.
   */
  readonly until?: Until<H, Facts, Views, Given>;
  /**
   * For the first message of a race's block, such as a cancellation. It has no deadline of its own: it stays open
   * while another block can end, and does not keep the race open.
   */
  readonly interrupts?: Interrupts<Rest, Given>;
  /**
   * Each receiver's check of an event. Only an `accepted` event counts; `rejected(…)` also blames its author, and
   * `uncounted` does not.
   */
  readonly accept?: Accept<PayloadOf<E>, AcceptContext<H, Facts, Everyone>>;
}

/** The options that `distribute` has in addition to `EventOptions`. */
export interface DistributeOptions<To, Count> {
  /**
   * The number of distinct authors to wait for: a number, `"all"`, the name of a numeric parameter, or a function of
   * the parameters.
   */
  readonly atLeast: Count;
  /** The receiving role or family. Each receiver gets its own event from each member of `by`. */
  readonly to: To;
}

/** The names of the options that every message verb accepts. */
type EventOption =
  | "by"
  | "event"
  | "schema"
  | "payload"
  | "accept"
  | "within"
  | "until"
  | "interrupts"
  | "onTimeout"
  | "once"
  | "undo"
  | "commits"
  | "retry";

/**
 * Infers the names of the written options as `Given`, so that a step's type knows, for example,
 * whether it has `accept`. Each property is required and typed `{}`, which makes the compiler
 * report a mistake at the exact option.
 */
export type WithOptions<Given extends string> = {
  readonly [Name in Given]: {};
};

/** Rejects the options `Names`, even if they are spread in from another object. */
export type UnknownOptions<Verb extends MessageVerb, Names extends string> = {
  readonly [Name in Names]: UnknownOption<Verb, OptionNames[Verb], Name>;
};

/**
 * Requires `by` separately from the other options. The compiler infers nothing from an object that
 * both lacks a required property and has an unknown one.
 */
export interface HasBy {
  readonly by: {};
}

/** Requires `at` separately from the other options, for the same reason as `HasBy`. */
export interface HasAt {
  readonly at: {};
}

export type MessageVerb = "broadcast" | "send" | "collect" | "distribute";

/** The valid option names of each verb. */
export interface OptionNames {
  readonly broadcast: EventOption | "only" | "pins" | "failover";
  readonly send: EventOption | "to" | "sealed" | "only" | "toOnly";
  readonly collect: EventOption | "atLeast";
  readonly distribute: EventOption | "to" | "atLeast" | "sealed";
  readonly local: "at" | "action" | "result" | "combines" | "unblinds" | "once" | "undo" | "retry";
  readonly wait: "at" | "epochs" | "until" | "vetoedBy" | "atLeast";
  readonly check: "at" | "of";
  readonly choice: "by" | "only" | "decide" | "branches" | "retry";
  readonly rec: "atMost" | "until" | "last" | "checkpointEvery";
  readonly abort: "by" | "reason" | "within";
}

/**
 * The label argument of a step that lacks a required option: an error message that says so. If the
 * step has an unknown option, probably the misspelt one, `Label` is accepted and only that option
 * is reported.
 */
export type LabelIfLacking<Verb extends Exclude<keyof OptionNames, MessageVerb>, Given, Label> = [
  Given,
] extends [OptionNames[Verb]]
  ? Lacking<Verb>
  : Label;

/**
 * Infers the written option names as `Given` and rejects those outside `Known`. It does the work of
 * `WithOptions` and `UnknownOptions` for verbs with few options.
 */
export type OptionsOf<Verb extends string, Known extends string, Given extends string> = {
  readonly [Name in Given]: Name extends Known
    ? Name extends "epochs" | "atMost" | "until" | "action" | "decide" | "abort"
      ? {}
      : unknown
    : UnknownOption<Verb, Known, Name>;
};

/** The written options of a `send` or `distribute` that must also appear in the role's script. */
export type ScriptOptions<Given> = Given & ("accept" | "onTimeout" | "sealed" | "only" | "toOnly");

/** The written options of a `collect` that must also appear in the role's script. */
export type CollectScriptOptions<Given> = Given & ("accept" | "onTimeout");

export type BroadcastScriptOptions<Given> = Given &
  ("accept" | "onTimeout" | "only" | "pins" | "failover");

type OnlyAtEveryone = "combines is only for steps at everyone: remove it, or write at: everyone";

type NoSharedUndo =
  "a step at everyone has no side effect to undo: move the action to the role that owns the side effect";

/**
 * The key into `OrderHints` for an action whose answer has the type `Result`. If `undo` is written
 * before `action`, the compiler infers `Result` as `unknown`, and the key is `"before"`. Otherwise,
 * and for a type parameter, it is `string`.
 */
type OrderOf<Result> = unknown extends Result ? "before" : string;

/** A lookup table that adds a hint to the answer's type if `undo` is written before `action`. */
interface OrderHints {
  readonly [order: string]: unknown;
  readonly before: UnknownAnswer<"write undo after action, so that the compiler knows the type of the action's answer">;
}

/**
 * Replaces `unknown` as the type of an answer, so that the compiler prints `_Sentence` wherever the
 * answer is used. Every value has `toString`, so a cast still works.
 */
interface UnknownAnswer<_Sentence extends string> {
  toString(): string;
}

/**
 * The type of the option `undo`: a function of the action's context, which also has the action's
 * `Answer` under `Label`.
 */
type Undo<Label, Answer, Context> = (
  context: Context & Readonly<Record<Label & string, Answer>>,
) => unknown;

type OnlyOfQuorum = "unblinds requires combines: name the collect in combines";

/**
 * The options of `local`. `Result` is the type of the step's value, `Context` that of its action's
 * argument, and `Input` the type that a `result` schema accepts.
 */
export interface LocalOptions<
  At,
  Combines,
  Unblinds,
  Result,
  Context,
  Label = never,
  Input = unknown,
> {
  /** The role or family that runs the action, or `everyone`. */
  readonly at?: At;
  /** Computes the step's value from the values known at `at`. A role can pass it in `actions` instead. */
  readonly action?: (context: Context) => Awaitable<Result>;
  /**
   * If the role passes the action in `actions`: a schema that checks the action's answer, or a `type<T>()`, which
   * checks nothing. `ask` on a server needs a schema. Neither is part of the digest.
   */
  readonly result?: WrittenAs<"type<T>()", Result> | ResultSchema<At, Result, Input>;
  /** Marks a side effect, which is undone or reported if the session fails. */
  readonly once?: true;
  /** Calls the function again if it throws. */
  readonly retry?: Retry;
  /**
   * Compensates the action if the session fails. Its context has the action's answer under the
   * step's label. It implies `once`.
   */
  readonly undo?: (At extends Everyone ? NoSharedUndo : unknown) &
    Undo<Label, Result & OrderHints[OrderOf<Result>], Context>;
  /**
   * Only at `everyone`: the label of a `collect` that the action may read although it is a `View`. Every quorum must
   * give the same result, as with Lagrange interpolation or a threshold signature.
   */
  readonly combines?: At extends Everyone ? Combines : OnlyAtEveryone;
  /**
   * With `combines`: the action removes a device's private blinding, which cancels out of the result. It then also
   * receives `self`, `device` and `entropy`.
   */
  readonly unblinds?: [Combines] extends [never] ? OnlyOfQuorum : Unblinds;
}

/** An action returns the step's type, so its schema must accept values of that type. */
type ResultSchema<At, Result, Input> = PayloadSchema<Result, Input> &
  (At extends Everyone
    ? "a step at everyone takes its type from its action: leave result out"
    : [Result] extends [Input]
      ? unknown
      : "a result's schema must accept its own output: convert the value in the action");

/** The options of `wait`, except `until`. */
export interface WaitOptions<At, Span, By, Count> {
  /** The role or family that sleeps, or `everyone`. */
  readonly at?: At;
  /**
   * How long to sleep after reaching this step: a duration such as `"30s"`, or a number of epochs. The name of a
   * numeric parameter or a function of the parameters also gives epochs.
   */
  readonly epochs?: Span;
  /** A family whose members can veto during the sleep, by cancelling their part of the session. */
  readonly vetoedBy?: By;
  /** The number of vetoes that abort the session, which is 1 by default. */
  readonly atLeast?: [By] extends [never] ? CountOfNobody : Count;
}

type CountOfNobody = "atLeast counts vetoes, but no role can veto. Name a family in vetoedBy";

/** The `until` option of `wait`. */
export interface DateOptions<H extends HeadType, Facts extends AnyFacts, Given, Views = never> {
  /**
   * In place of `epochs`: computes the date at which the sleep ends, from the params and agreed values. If that has
   * passed, it ends at once.
   */
  readonly until?: Until<H, Facts, Views, Given>;
}

export interface CheckOptions<At, Of> {
  /** The role that looks for the event. */
  readonly at: At;
  /** The label of the earlier step that sends the event. */
  readonly of: Of;
}

export interface ChoiceOptions<
  H extends HeadType,
  Facts extends AnyFacts,
  By,
  Labels extends string,
  Context,
  Branches,
  Views = never,
> {
  /** The role that decides, or `everyone` to decide from agreed values. A family needs `only`. */
  readonly by?: By;
  /**
   * If `by` is a family: returns the device id of the one member that decides, computed from agreed values. Each branch
   * begins with a broadcast that has the same `only`.
   */
  readonly only?: (context: NamingContext<H, Facts, Views>) => string;
  /** Returns the first label of the branch to take. A role can pass it in `actions` instead. */
  readonly decide?: (context: Context) => Awaitable<Labels>;
  /** Calls the function again if it throws. */
  readonly retry?: Retry;
  /** The branches, by their first labels. Each is a function that adds its steps to the chain. */
  readonly branches: Branches & RefusedBranches<By, Labels>;
}

/**
 * Suppresses follow-on errors in the branches when `by` is invalid. `By` is then inferred as every
 * possible decider, and each branch gets a `Halted` chain.
 */
type RefusedBranches<By, Labels extends string> = Everyone extends By
  ? [By] extends [Everyone]
    ? unknown
    : Partial<Record<Labels, (chain: Halted) => unknown>>
  : unknown;

export interface RecOptions<Most, Last, Every = number> {
  /** The maximum number of iterations. Exceeding it aborts the session. */
  readonly atMost?: Most;
  /** In place of `atMost`: the loop has no bound and needs no exit. It ends when a device cancels the session. */
  readonly until?: "cancelled";
  /**
   * The step values that the next iteration reads as `last`, by label: `type<{ Total: number }>()`. They are
   * `undefined` in the first iteration. Without this option, no value carries over.
   */
  readonly last?: WrittenAs<"type<T>()", Last>;
  /**
   * Stores a checkpoint after this many iterations, a literal from 1 to 1,000, so that a session that resumes replays only
   * the iterations since then. Earlier actions are not called again, so keep state in `last`, as plain data.
   * The history skips to the latest iterations, and the receipt has no message after the first checkpoint.
   * A stream's default is 64. The number is part of the digest.
   */
  readonly checkpointEvery?: Every;
}

/**
 * The options that `call`, `acquire` and `release` share. `G` is the callee, and `Late` the type of
 * `onAbort`.
 */
export interface CallOptions<G, Roles, Params, Context, Late> {
  /** The nested choreography, which runs in its own session. */
  readonly choreography: G;
  /** Maps each role of the callee to the role here that plays it. A role here can play at most one. */
  readonly roles: Roles;
  /** Computes the callee's parameters from agreed values, so that they are the same on every device. */
  readonly params: (context: Context) => Awaitable<Params>;
  /** `"absent"` continues with the value `undefined` if the callee aborts. By default, this session aborts too. */
  readonly onAbort?: Late;
  /**
   * `false` lets the participants outside the call read the callee's unsealed messages. It is not part of the digest.
   */
  readonly sealed?:
    | false
    | `a call cannot seal its messages: write sealed: true in the callee${string}`;
}

export interface LockOptions<Lock, G, Roles, Params, Context> extends CallOptions<
  G,
  Roles,
  Params,
  Context,
  never
> {
  /** The lock's name in this choreography, which pairs an `acquire` with its `release`. */
  readonly lock: Lock;
}

export interface AbortOptions<By> {
  /** The role that aborts. The others wait for it. */
  readonly by: By;
  /** A sentence without a full stop. It is written to the ledger, so keep secrets out of it. */
  readonly reason: string;
}

/** The values that `by` of a choice accepts: a single-device role, or `everyone`. */
export type Decider<Ones extends string> = Ones | Everyone;
