/**
 * The static type of the builder that `choreography()` returns. `Chain` is a typestate: each verb
 * (a method such as `send`) accepts only the step that the session type expects next, and returns a
 * `Chain` with updated type parameters. The session type is the text in the choreography's header
 * that lists the steps' labels in order. With `session: "Order . Confirm"`, the first verb must
 * have the label `"Order"`, the second `"Confirm"`, and only then does `returns` compile.
 *
 * - `H`: the header. `ones` are its single-device roles, `families` the roles that many devices
 *   play, and `all` both plus `everyone`. `writers[Given]` are the roles that may send with those
 *   options. `amount` is the type of a timeout or count, and `span` adds the option `within`.
 * - `Rest`: the remainder of the session type. `label` is the next step's label and `next` the
 *   state after it. `by`, `to` and `event` constrain that step if the session type names them. For
 *   an optional step (`A?`), `missing` is its label and `absence` is `undefined`; otherwise both
 *   are `never`.
 * - `Facts`: for each role, the values that it knows, by label: `{ shop: { Order: Item } }`.
 * - `Views`: the labels whose values may differ between devices. All other values are "agreed".
 * - `Steps`: the steps so far, as a type-level list to which `Snoc` and `StepAfter` append.
 * - `Declared`: for each label, its event or the type of its value.
 * - `Open`: obligations that remain, namely held locks and choices whose projection can only be
 *   checked once later steps are known.
 *
 * Each verb infers `L` (the label that was written), `Given` (the names of the options that were
 * written, such as `"by" | "schema"`), and for a message its schema `S` and event `E`. `By`, `To`,
 * `At`, `Of`, `Pins`, `Combines` and `Unblinds` are the values of the options with those names, and
 * `Count` is that of `atLeast`. In `wait`, `Span` is `epochs` and `By` is `vetoedBy`.
 *
 * To report a mistake, a verb changes the type of an argument to a string literal that holds the
 * error message, which the compiler then prints. `Rest` has the label type for each verb: `told`
 * for `broadcast`, `sent` for `send`, `star` for `collect`, `dealt` for `distribute`, and `step`
 * for `local`, `wait` and `check`. Each is the expected label, or a message if the verb does not
 * fit. After a wrong label, a verb returns `Halted`, which accepts anything. If only the step's `*`
 * or `?` is wrong, the chain continues as written, so that later steps, the generated scripts and
 * the application keep their types and report no further errors.
 *
 * A label's type with many checks has the form `[L] extends [never] ? L : NoInfer<…>`, from which
 * only `L` is inferred. To complete the label, an editor infers from all of its type, and would
 * work out the variance of every alias in it at each keystroke. An alias for the form would be one
 * of those.
 */
import type { Addressee, Collected, EachReceiver, View } from "../model/action.ts";
import type { EventType, PayloadOf } from "../model/event.ts";
import type {
  AbortStep,
  AgainStep,
  AnyFacts,
  BroadcastStep,
  CheckStep,
  CollectStep,
  DistributeStep,
  Fact,
  HeadType,
  Known,
  LocalStep,
  OfEachMember,
  SendStep,
  Snoc,
  StepAfter,
  WaitStep,
} from "../model/global-type.ts";
import type { LackingOf, SharedWithout } from "../check/required-options.ts";
import type { AnySchema, ExpectedSender } from "../model/hints.ts";
import type { ChoreographyNotProtocol } from "../application/protocol.ts";
import type { ResultNamed } from "../model/results.ts";
import type { Everyone } from "../model/role.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { AcquireVerb, CallVerb, ReleaseVerb } from "./call-verbs.ts";
import type {
  AgreedOrView,
  AnyLabel,
  Audience,
  CheckedValue,
  CollectFact,
  EventFact,
  EventLabel,
  IncompleteLabel,
  KnownTo,
  LabelOfResult,
  LabelOfValue,
  LocalContext,
  MemberFact,
  MemberViews,
  IfOptional,
  Nothing,
  Offered,
  OwnValueLabel,
  PinnedEvent,
  PlacedAt,
  SchemaEvent,
  SenderFact,
  Unaddressed,
} from "./facts.ts";
import type { Halted, NonVerbs } from "./halted.ts";
import type {
  AbortOptions,
  BroadcastOptions,
  CheckOptions,
  CollectOptions,
  DateOptions,
  DistributeOptions,
  EventOptions,
  CollectScriptOptions,
  LocalOptions,
  HasAt,
  LabelIfLacking,
  UnknownOptions,
  OptionNames,
  OptionsOf,
  ScriptOptions,
  SendOptions,
  BroadcastScriptOptions,
  WaitOptions,
  WithOptions,
} from "./options.ts";
import type { LabelOfAnswer } from "./plain-answers.ts";
import type { LabelOfAbort, LabelOfAgain, LastLabel } from "./locks.ts";
import type { ChoiceVerb, ParallelVerb, RecVerb } from "./part-verbs.ts";
import type { ChainState } from "./parts.ts";
import type { SealedByHeader, SealingNeeded, WithSealing } from "./sealing.ts";
import type { LabelsByRole, ResultsByRole } from "./results.ts";
import type { Duration } from "../model/duration.ts";

/**
 * The type of a verb's label argument: `Expected`, which is a label or an error message. `L & null`
 * matches no string, and only lets the compiler infer the written label as `L`. `L` has no `string`
 * constraint, because the compiler would then search all members of `String`.
 * @tier internal
 */
export type ExpectedLabel<Expected extends string, L> = Expected | (L & null);

/** The extra context of the payload of a `send` to `To` with the options `Given`. */
type Addressed<H extends HeadType, To, Given> = To extends H["families"]
  ? "toOnly" extends Given
    ? Addressee
    : EachReceiver
  : unknown;

// The parameters are marked invariant (`in out`), because the compiler would otherwise work out
// their variance by comparing all verbs.
//
// How to read the `label` type of a message verb: `Rest["needs"]` names the options that the step
// requires, and `Rest["counted"]` adds `atLeast` to them. `H["supplies"][Given]` names the options
// that the written ones provide: `until` provides `within`, and so does `by` if the header has a
// default deadline. If none is missing, the label must be the expected one. Otherwise the type is
// an error message: about the missing option if the label is right, and about the label if it is
// not. The compiler does not evaluate `infer Fault` while it infers a call's types, so correct
// steps do not pay for that message.
/** A choreography under construction. Each verb adds the next step of the session type. @tier internal */
export interface Chain<
  in out H extends HeadType,
  in out Rest extends SessionRest,
  in out Facts extends AnyFacts,
  in out Views extends string,
  in out Steps,
  in out Declared,
  in out Open extends string,
> extends NonVerbs {
  readonly "~chain"?: ChainState<Rest, Facts, Views, Steps, Declared, Open>;

  /**
   * One role sends an event to everyone, and all other roles wait for it. If `by` is a family, `only` selects the
   * member that sends.
   *
   * @param label the next step of the session type
   * @param options the sender, the event, its payload and the timeout
   * @example
   * ```ts
   * import { choreography, many, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const news = choreography("news", {
   *   roles: { editor: one, reader: many },
   *   session: "Headline",
   * })
   *   .broadcast("Headline", { by: "editor", schema: z.string(), within: "1m" })
   *   .returns("Headline");
   * ```
   */
  broadcast<
    const By extends H["writers"][Given] & ExpectedSender<Rest["by"], H["families"]>,
    const Given extends string,
    const Pins extends string,
    S extends AnySchema = AnySchema,
    E extends EventType<Rest["event"], unknown> = "pins" extends Given
      ? PinnedEvent<Rest["event"], Facts, Pins>
      : SchemaEvent<Rest, S, Given>,
    const L = Rest["label"],
  >(
    label: Rest["needs"] | Given extends H["supplies"][Given]
      ? Rest["told"] | (L & null)
      : L & {
            fault: L extends Rest["label"]
              ? LackingOf<Rest["needs"], H["supplies"][Given]>
              : Rest["told"];
          } extends { fault: infer Fault }
        ? Fault
        : never,
    options: WithOptions<Given> &
      UnknownOptions<"broadcast", Given extends OptionNames["broadcast"] ? never : Given> &
      BroadcastOptions<H, Rest, Facts, By, E, S, Pins, Given, Views> &
      H["span"],
  ): L extends Rest["message"]
    ? "only" extends Given
      ? Chain<
          H,
          Rest["next"],
          Facts & MemberFact<H["all"], L, E, Rest["absence"] & IfOptional<Given>, Given>,
          Views | MemberViews<Rest["missing"] & IfOptional<Given>, Given>,
          StepAfter<Steps, BroadcastStep<L, By, BroadcastScriptOptions<Given>>, Given>,
          Declared & Known<L, E>,
          Open
        >
      : Chain<
          H,
          Rest["next"],
          Facts & EventFact<H["all"], L, E, Rest["absence"] & IfOptional<Given>>,
          Views | (Rest["missing"] & IfOptional<Given>),
          StepAfter<Steps, BroadcastStep<L, By, BroadcastScriptOptions<Given>>, Given>,
          Declared & Known<L, E>,
          Open
        >
    : Halted;

  /**
   * One role sends an event to another, or a separate one to each member of a family. Other roles do not wait for it,
   * and their actions cannot read it. They still have its event, so with a family or a third role it must say whether it
   * is `sealed`.
   *
   * @param label the next step of the session type
   * @param options the sender, the receiver, the event, its payload and the timeout
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const quote = choreography("quote", {
   *   roles: { shop: one, customer: one },
   *   session: "Price",
   * })
   *   .send("Price", { by: "shop", to: "customer", schema: z.int(), within: "1m" })
   *   .returns("Price");
   * ```
   */
  send<
    const By extends H["writers"][Given] & ExpectedSender<Rest["by"], H["families"]>,
    const To extends H["roles"] | AnyLabel,
    const Given extends string,
    S extends AnySchema = AnySchema,
    E extends EventType<Rest["event"], unknown> = SchemaEvent<Rest, S, Given>,
    const L = Rest["label"],
    Sealed extends boolean = SealedByHeader<H, Given>,
  >(
    label: Rest["needs"] | "to" | SealingNeeded<H, Given> | Given extends H["supplies"][Given]
      ? Rest["sent"] | (L & null)
      : L & {
            fault: L extends Rest["label"]
              ? LackingOf<Rest["needs"] | "to" | SealingNeeded<H, Given>, H["supplies"][Given]>
              : Rest["sent"];
          } extends { fault: infer Fault }
        ? Fault
        : never,
    options: WithOptions<Given> &
      UnknownOptions<"send", Given extends OptionNames["send"] ? never : Given> &
      EventOptions<H, Rest, Facts, By, To, E, S, Addressed<H, To, Given>, Given, Views, Sealed> &
      SendOptions<H, Rest, Facts, By, To, Views> &
      H["span"],
  ): L extends Rest["message"]
    ? [To] extends [H["families"]]
      ? Chain<
          H,
          Rest["next"],
          Facts &
            Fact<
              To,
              L,
              | View<PayloadOf<E>>
              | (Rest["absence"] & IfOptional<Given>)
              | Unaddressed<By, To, Given>
            > &
            SenderFact<H, By, L, View<PayloadOf<E>> | (Rest["absence"] & IfOptional<Given>), Given>,
          Views | L,
          StepAfter<
            Steps,
            SendStep<L, By, To, true, ScriptOptions<WithSealing<Given, Sealed>>>,
            WithSealing<Given, Sealed>
          >,
          Declared & Known<L, E>,
          Open
        >
      : Chain<
          H,
          Rest["next"],
          Facts &
            EventFact<
              Audience<H, Exclude<By, H["families"]> | To>,
              L,
              E,
              Rest["absence"] & IfOptional<Given>
            >,
          Views | (Rest["missing"] & IfOptional<Given>),
          StepAfter<
            Steps,
            SendStep<L, By, To, false, ScriptOptions<WithSealing<Given, Sealed>>>,
            WithSealing<Given, Sealed>
          >,
          Declared & Known<L, E>,
          Open
        >
    : Halted;

  /**
   * Each member of a family sends an event to everyone, and all wait for `atLeast` distinct authors. Unless that is
   * `"all"`, devices may receive different sets, so the step's value is a `View`.
   *
   * @param label the next step of the session type, marked `*` there
   * @param options the family, the event, its payload, the quorum and the timeout
   * @example
   * ```ts
   * import { choreography, many } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const poll = choreography("poll", {
   *   roles: { voter: many },
   *   session: "Vote*",
   * })
   *   .collect("Vote", { by: "voter", schema: z.boolean(), atLeast: "all", within: "1h" })
   *   .returns("Vote");
   * ```
   */
  collect<
    const By extends H["families"] & Rest["by"],
    const Count extends "all" | H["amount"],
    const Given extends string,
    S extends AnySchema = AnySchema,
    E extends EventType<Rest["event"], unknown> = SchemaEvent<Rest, S, Given>,
    const L = Rest["label"],
  >(
    label: Rest["counted"] | Given extends H["supplies"][Given]
      ? Rest["star"] | (L & null)
      : L & {
            fault: L extends Rest["label"]
              ? LackingOf<Rest["counted"], H["supplies"][Given]>
              : Rest["star"];
          } extends { fault: infer Fault }
        ? Fault
        : never,
    options: WithOptions<Given> &
      UnknownOptions<"collect", Given extends OptionNames["collect"] ? never : Given> &
      CollectOptions<H, Rest, Facts, By, E, S, Count, Given, Views> &
      H["span"],
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts & CollectFact<H["all"], L, E, IncompleteLabel<Rest, Count, Given>>,
        Views | IncompleteLabel<Rest, Count, Given>,
        StepAfter<Steps, CollectStep<L, By, Count, CollectScriptOptions<Given>>, Given>,
        Declared & Known<L, E & OfEachMember>,
        Open
      >
    : Halted;

  /**
   * Each member of a family sends an event to one role, or a separate one to each member of a family. Each receiver
   * waits for `atLeast` distinct authors. A device in both families also sends to itself.
   *
   * @param label the next step of the session type, marked `*` there
   * @param options the senders, the receivers, the event, its payload, the quorum and the timeout
   * @example
   * ```ts
   * import { choreography, many, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const tender = choreography("tender", {
   *   roles: { bidder: many, seller: one },
   *   session: "Bid*",
   * })
   *   .distribute("Bid", { by: "bidder", to: "seller", schema: z.int(), atLeast: 2, within: "1h", sealed: true })
   *   .returns("nothing");
   * ```
   */
  distribute<
    const By extends H["families"] & Rest["by"],
    const To extends H["roles"] & Rest["to"],
    const Count extends "all" | H["amount"],
    const Given extends string,
    S extends AnySchema = AnySchema,
    E extends EventType<Rest["event"], unknown> = SchemaEvent<Rest, S, Given>,
    const L = Rest["label"],
    Sealed extends boolean = SealedByHeader<H, Given>,
  >(
    label: Rest["counted"] | "to" | SealingNeeded<H, Given> | Given extends H["supplies"][Given]
      ? Rest["dealt"] | (L & null)
      : L & {
            fault: L extends Rest["label"]
              ? LackingOf<Rest["counted"] | "to" | SealingNeeded<H, Given>, H["supplies"][Given]>
              : Rest["dealt"];
          } extends { fault: infer Fault }
        ? Fault
        : never,
    options: WithOptions<Given> &
      UnknownOptions<"distribute", Given extends OptionNames["distribute"] ? never : Given> &
      EventOptions<
        H,
        Rest,
        Facts,
        By,
        To,
        E,
        S,
        To extends H["families"] ? EachReceiver : Addressee,
        Given,
        Views,
        Sealed
      > &
      DistributeOptions<To, Count> &
      H["span"],
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts & Fact<To, L, View<Collected<PayloadOf<E>>>>,
        Views | L,
        StepAfter<
          Steps,
          DistributeStep<L, By, To, Count, ScriptOptions<WithSealing<Given, Sealed>>>,
          WithSealing<Given, Sealed>
        >,
        Declared & Known<L, E & OfEachMember>,
        Open
      >
    : Halted;

  /**
   * Runs an action at one role, or at `everyone`. At `everyone` the action reads only agreed values and no private
   * inputs, so every device computes the same `Agreed` value.
   *
   * @param label the next step of the session type
   * @param options the role, the action, and any `collect` that it combines
   * @example
   * ```ts
   * import { choreography, everyone, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const invoice = choreography("invoice", {
   *   roles: { shop: one, customer: one },
   *   session: "Net . Gross",
   * })
   *   .broadcast("Net", { by: "shop", schema: z.int(), within: "1m" })
   *   .local("Gross", { at: everyone, action: ({ Net }) => Math.round(Net * 1.2) })
   *   .returns("Gross");
   * ```
   */
  local<
    const At extends H["all"] & Rest["by"],
    T,
    const Given extends string,
    const Combines extends KnownTo<Facts, At> = never,
    const Unblinds extends boolean = false,
    const L = Rest["label"],
    Input = unknown,
  >(
    label: "at" | "action" extends Given
      ? [At] extends [Everyone]
        ? LabelOfValue<Rest["step"], L, NoInfer<T>>
        : LabelOfAnswer<Rest["step"], L, NoInfer<T>, H["reruns"]>
      : "at" | "result" extends Given
        ? [At] extends [Everyone]
          ? SharedWithout<"action">
          : LabelOfAnswer<Rest["step"], L, NoInfer<T>, H["reruns"]>
        : LabelIfLacking<"local", Given, Rest["label"]>,
    options: OptionsOf<"local", OptionNames["local"], Given> &
      HasAt &
      LocalOptions<
        At,
        Combines,
        Unblinds,
        T,
        LocalContext<H, Facts, Views, At, Combines, Unblinds>,
        Rest["label"],
        Input
      >,
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts & Fact<Audience<H, PlacedAt<H, At>>, L, AgreedOrView<T, OwnValueLabel<H, At, L>>>,
        Views | OwnValueLabel<H, At, L>,
        StepAfter<Steps, LocalStep<L, At, Unblinds>, Given>,
        Declared & Known<L, T>,
        Open
      >
    : Halted;

  /**
   * Sleeps. It ends early with an error if the session is aborted or vetoed meanwhile.
   *
   * @param label the next step of the session type
   * @param options the role, the duration or the date, and the family that can veto
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   *
   * export const reminder = choreography("reminder", {
   *   roles: { app: one, user: one },
   *   session: "Pause . Remind",
   *   within: "10m",
   * })
   *   .wait("Pause", { at: "app", epochs: "3d" })
   *   .send("Remind", { by: "app", to: "user" })
   *   .returns("nothing");
   * ```
   */
  wait<
    const At extends H["all"] & Rest["by"],
    const Span extends H["amount"] | Duration,
    const Given extends string,
    const By extends H["families"] = never,
    const Count extends H["amount"] = 1,
    const L = Rest["label"],
  >(
    label: "at" | ("until" extends Given ? never : "epochs") extends Given
      ? Rest["step"] | (L & null)
      : LabelIfLacking<"wait", Given, Rest["label"]>,
    options: OptionsOf<"wait", OptionNames["wait"], Given> &
      HasAt &
      WaitOptions<At, Span, By, Count> &
      DateOptions<H, Facts, Given, Views>,
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts,
        Views,
        Snoc<Steps, WaitStep<L, At, "until" extends Given ? 0 : Span, By, Count>>,
        Declared,
        Open
      >
    : Halted;

  /**
   * Looks for the event of an earlier step, without waiting. The step's value is a `View`: the event's payload, the
   * contributions so far for a `collect`, or `undefined`.
   *
   * @param label the next step of the session type
   * @param options the role that looks, and the earlier step
   * @example
   * ```ts
   * import { choreography, many, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const survey = choreography("survey", {
   *   roles: { host: one, guest: many },
   *   session: "Reply* . Pause . Replies",
   * })
   *   .collect("Reply", { by: "guest", schema: z.string(), atLeast: 2, within: "1h" })
   *   .wait("Pause", { at: "host", epochs: "10m" })
   *   .check("Replies", { at: "host", of: "Reply" }) // also those that came during the pause
   *   .returns("nothing");
   * ```
   */
  check<
    const At extends H["roles"] & Rest["by"],
    const Of extends EventLabel<Declared>,
    const Given extends string,
    const L = Rest["label"],
  >(
    label: "at" | "of" extends Given
      ? Rest["step"] | (L & null)
      : LabelIfLacking<"check", Given, Rest["label"]>,
    options: OptionsOf<"check", OptionNames["check"], Given> & CheckOptions<At, Of>,
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts & Fact<Audience<H, At>, L, CheckedValue<Declared, Of>>,
        Views | L,
        Snoc<Steps, CheckStep<L, At, Of>>,
        Declared & Known<L, CheckedValue<Declared, Of>>,
        Open
      >
    : Halted;

  /**
   * Branches. One role decides, and the others learn its decision from the branch's first event; or `everyone` decides
   * from agreed values. Afterwards, the values of a branch that was not taken are `undefined`. A label that every
   * branch defines always has a value.
   */
  readonly choice: ChoiceVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /**
   * A bounded loop: `again` in its body starts the next iteration. Actions read the iteration as `turn`. The final
   * iteration's values are available afterwards.
   */
  readonly rec: RecVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /**
   * Starts the next iteration of a loop.
   *
   * @param label the name of an enclosing `rec`
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const upload = choreography("upload", {
   *   roles: { client: one, server: one },
   *   session: "rec Chunks { { Chunk . Chunks | Done } }",
   *   within: "10m",
   * })
   *   .rec("Chunks", { atMost: 100 }, (loop) =>
   *     loop.choice("Chunk | Done", {
   *       by: "client",
   *       branches: {
   *         Chunk: (b) => b.broadcast("Chunk", { by: "client", schema: z.string() }).again("Chunks"),
   *         Done: (b) => b.broadcast("Done", { by: "client" }),
   *       },
   *     }),
   *   )
   *   .returns("nothing");
   * ```
   */
  again<const L = Rest["label"]>(
    label: LabelOfAgain<Rest["again"], Open, L>,
  ): L extends Rest["again"]
    ? Chain<H, Rest["next"], Facts, Views, Snoc<Steps, AgainStep<L>>, Declared, Open>
    : Halted;

  /** Runs blocks concurrently. The next step waits for all of them. */
  readonly parallel: ParallelVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /** Runs a nested choreography in its own session. The step's value is the callee's result. */
  readonly call: CallVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /** Takes a lock by calling a nested choreography. It must be released on every path. */
  readonly acquire: AcquireVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /** Releases a lock by calling a nested choreography. */
  readonly release: ReleaseVerb<H, Rest, Facts, Views, Steps, Declared, Open>;

  /**
   * One role aborts the session, and all others fail with an error. No step can follow in this branch.
   *
   * @param label `"abort"`
   * @param options the role that aborts, the reason, and how long the others wait for it
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   *
   * export const loan = choreography("loan", {
   *   roles: { bank: one, customer: one },
   *   session: "{ Grant | abort }",
   *   within: "10m",
   * })
   *   .choice("Grant | abort", {
   *     by: "bank",
   *     branches: {
   *       Grant: (b) => b.broadcast("Grant", { by: "bank" }),
   *       abort: (b) => b.abort("abort", { by: "bank", reason: "the loan was refused" }),
   *     },
   *   })
   *   .returns("nothing");
   * ```
   */
  abort<
    const By extends H["ones"] & Rest["by"],
    const Given extends string,
    const L = Rest["label"],
  >(
    label: "by" | "reason" | "within" extends Given | (H["supplies"]["by"] & "within")
      ? LabelOfAbort<Rest["abort"], Open, L>
      : LabelIfLacking<"abort", Given, Rest["label"]>,
    options: OptionsOf<"abort", OptionNames["abort"], Given> & AbortOptions<By> & H["span"],
  ): L extends Rest["abort"]
    ? Chain<H, Rest["next"], Facts, Views, Snoc<Steps, AbortStep<By>>, Declared, Open>
    : Halted;
  /**
   * A second overload that only produces an error: it explains a call with one argument, for which
   * the compiler would merely report the wrong count.
   */
  abort(
    hint: `abort takes a label and options: write .abort('abort', { by: ROLE, reason: '…' })${string}`,
  ): Halted;

  /**
   * Ends the choreography.
   *
   * @param label the step whose value is the result, which must be `Agreed` and known to everyone; or `"nothing"`; or
   *   private results, as in `{ guest: "Room" }`, which give each named role a value that it knows and the others `undefined`
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const booking = choreography("booking", {
   *   roles: { hotel: one, guest: one },
   *   session: "Room",
   * })
   *   .broadcast("Room", { by: "hotel", schema: z.int(), within: "1m" })
   *   .returns("Room"); // each role's result is the number
   * ```
   */
  returns<const L extends KnownTo<Facts, Everyone> | Nothing | AnyLabel | LabelsByRole>(
    label:
      | ([L] extends [infer Label extends string]
          ? "" extends Label
            ? Offered<Facts, Views>
            : LastLabel<
                Steps,
                H,
                Open,
                LabelOfResult<Rest, Views, Facts[Everyone], Label, Declared>
              >
          : LastLabel<Steps, H, Open, ResultsByRole<H, Rest, Facts, L>>)
      | (L & null),
  ): ChoreographyNotProtocol<H, Facts, Steps, Declared, ResultNamed<L>>;
}
