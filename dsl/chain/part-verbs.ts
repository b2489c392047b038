/**
 * Signatures of `choice`, `rec` and `parallel`. Their "parts" (branches, loop bodies and blocks)
 * are callbacks that each build a chain of their own. `B` is inferred as the chains that the
 * callbacks return, by label, and `parts.ts` joins them.
 *
 * `Rest` is the remainder of the session type. `Rest["parts"]` lists the parts that it expects
 * next, and `Rest["choice"]`, `Rest["rec"]` and `Rest["parallel"]` are the label that each verb
 * must have, or an error message if the verb does not fit. `L` is the written label, and `Given`
 * the written option names. The remaining type parameters are those of `Chain`.
 */
import type { LastTurnContext, TurnContext } from "../model/action.ts";
import type {
  AnyFacts,
  ChoiceStep,
  DeclaredAround,
  FactsAround,
  FactsInside,
  HeadInTurn,
  HeadType,
  MemberChoiceStep,
  Nil,
  ParallelStep,
  RaceStep,
  RecStep,
  Snoc,
  StepAfter,
  TurnInside,
} from "../model/global-type.ts";
import type { Lacking, SharedWithout } from "../check/required-options.ts";
import type { DeferredChoiceOf } from "../projection/merge-type.ts";
import type { ExpectedSender } from "../model/hints.ts";
import type { Everyone } from "../model/role.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { PartStart } from "./part-start.ts";
import type { Chain } from "./chain.ts";
import type { CheckpointedLabel } from "./checkpoints.ts";
import type { AgreedContext } from "./facts.ts";
import type { HasExit } from "../session/exits-type.ts";
import type { ItemsPart } from "../session/tree-type.ts";
import type { Halted } from "./halted.ts";
import type {
  ChoiceOptions,
  Decider,
  HasBy,
  LabelIfLacking,
  OptionNames,
  OptionsOf,
  OwnContext,
  RecOptions,
} from "./options.ts";
import type { OpenAfterTurns, OpenInTurn } from "./locks.ts";
import type {
  AnyHalted,
  BlocksFault,
  BodyFault,
  BranchesFault,
  ChoiceFacts,
  DeclaredAdded,
  DeclaredIn,
  FactsAdded,
  LastFault,
  OpenAfterChoice,
  OpenAfterParallel,
  OpenIn,
  ParallelFacts,
  PartDeclared,
  PartLabels,
  PartSteps,
  StepsIn,
  TurnWithoutLast,
  ViewsIn,
} from "./parts.ts";
import type { BlockStart, RacedLabels, RaceLabel, RaceOptions } from "./race.ts";

/**
 * The context of a choice's `decide`: the values that the role `By` knows, or only the agreed ones
 * for `everyone`.
 */
type DecideContext<
  H extends HeadType,
  Facts extends AnyFacts,
  Views extends string,
  By extends string,
> = By extends Everyone ? AgreedContext<H, Facts, Views> : OwnContext<H, Facts, By>;

/**
 * The chain that a part's callback receives: it knows the facts so far, has no steps yet, and
 * expects the part's session type `Rest`. `NoInfer` spares the compiler a search through all those
 * facts for each callback.
 */
type PartChain<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Declared,
  Open extends string,
> = NoInfer<Chain<H, Rest, FactsAround<Facts>, Views, Nil, DeclaredAround<Declared>, Open>>;

/**
 * The callbacks of a choice or a parallel, by first label. `P` lists the parts that the session
 * type expects, and each callback receives a chain for its own part. `By` must take each part's
 * first step, unless it is `string`. `Mark` is `BlockStart` if the parts open a block of a race,
 * which allows `interrupts`.
 */
type Parts<
  H extends HeadType,
  Facts extends AnyFacts,
  P,
  By extends string,
  Views extends string,
  Declared,
  Open extends string,
  B,
  Mark = unknown,
> = {
  readonly [K in keyof B]: K extends PartLabels<P>
    ? (chain: PartChain<H, PartStart<P, K, By> & Mark, Facts, Views, Declared, Open>) => B[K]
    : (chain: Halted) => `the session has no branch '${K & string}' here`;
};

/** Lists the parts' labels as optional keys, so that editors offer them as completions. */
type PartNames<P> = { readonly [K in PartLabels<P>]?: unknown };

/** Infers the written keys as `Names`, which works even if the callbacks have type errors. */
type Named<Names extends string> = { readonly [K in Names]: unknown };

/**
 * The session type of a loop's body. If the loop opens a branch, the body's first step must be by
 * that branch's decider.
 */
type BodyRest<Rest extends SessionRest> = PartStart<
  Rest["parts"],
  FirstOf<Rest["parts"]>,
  Rest["by"]
>;

/** The first label of a loop's body, the only part in `P`. */
type FirstOf<P> = PartLabels<P>;

/**
 * Includes `true` if the parts `B` should not be checked: the compiler has not inferred them yet
 * (it checks the label first), or one already has an error.
 */
type SkipsCheck<B> = unknown extends B ? true : AnyHalted<B, FailedPart>;

/**
 * The label argument of `choice`: `L` if it is the expected label and the branches are valid, and
 * otherwise the expected label or an error message.
 */
type ChoiceLabel<
  H extends HeadType,
  Rest extends SessionRest,
  By extends string,
  B,
  L,
> = L extends Rest["choice"]
  ? true extends SkipsCheck<B>
    ? L
    : BranchesFault<H, Rest, Rest["parts"], By, B> extends infer Fault
      ? [Fault] extends [never]
        ? L
        : Fault
      : never
  : Rest["choice"];

/**
 * The label argument of `parallel`: `L` if it is the expected label and the blocks are valid, and
 * otherwise the expected label or an error message. `First` is a race's arbiter.
 */
type ParallelLabel<
  Rest extends SessionRest,
  B,
  L,
  First extends string,
> = L extends Rest["parallel"]
  ? true extends SkipsCheck<B>
    ? L
    : BlocksFault<Rest["parts"], B, L> extends infer Fault
      ? [Fault] extends [never]
        ? RaceLabel<Rest, B, L, First>
        : Fault
      : never
  : Rest["parallel"];

/**
 * The label argument of `rec`: `L` if it is the expected label and the body `B` is complete and
 * defines the values in `Last`. Otherwise the expected label or an error message.
 */
type RecLabel<Rest extends SessionRest, B, L extends string, Last> = L extends Rest["rec"]
  ? true extends SkipsCheck<{ readonly body: B }>
    ? L
    : BodyFault<B, L> | LastFault<DeclaredIn<B>, L, Last> extends infer Fault
      ? [Fault] extends [never]
        ? L
        : Fault
      : never
  : Rest["rec"];

/** `Label`, or an error message if a loop with `atMost` has no exit. */
type BoundedLabel<Rest extends SessionRest, Label> =
  Rest["parts"] extends Snoc<unknown, ItemsPart<string, infer Items>>
    ? HasExit<Items, Rest["rec"]> extends true
      ? Label
      : `the session never leaves the recursion '${Rest["rec"]}': write until: 'cancelled' in place of atMost, or add a branch that does not repeat`
    : Label;

/** The label argument of `rec`, or an error message if the loop's bound or body is invalid. */
type LoopLabel<Rest extends SessionRest, Given, B, L extends string, Last> = "until" extends Given
  ? "atMost" extends Given
    ? Lacking<"rec">
    : RecLabel<Rest, B, L, Last>
  : "atMost" extends Given
    ? BoundedLabel<Rest, RecLabel<Rest, B, L, Last>>
    : LabelIfLacking<"rec", Given, Rest["label"]>;

/**
 * The extra context of actions in a loop: `turn`, and `last` if the loop declares it (`Last` is
 * `unknown` otherwise).
 */
type LoopContext<Last> = unknown extends Last ? TurnContext : LastTurnContext<Last>;

/**
 * The return type of a verb with parts: `NextChain`, or a chain that suppresses further errors if
 * the label `L` is not `Expected` or a part is invalid. `Names` are the keys of the parts that were
 * written.
 */
type AfterParts<Expected extends string, L, B, Names, NextChain> = L extends Expected
  ? unknown extends B
    ? [Names] extends [never]
      ? NoPartsWritten
      : Halted
    : true extends AnyHalted<B, FailedPart>
      ? Halted
      : NextChain
  : Halted;

/** The chain types of a part whose error has already been reported. */
type FailedPart = Halted | NoPartsWritten;

/**
 * The return type after `branches: {}`, from which the compiler infers nothing. It has no verbs, so
 * the next step fails.
 */
interface NoPartsWritten {
  readonly "~parts": "write the branches or blocks that the session names";
}

/** The verb `choice` of a chain. */
export interface ChoiceVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * Branches. One role decides, and the others learn its decision from the branch's first event; or `everyone` decides
   * from agreed values. Afterwards, the values of a branch that was not taken are `undefined`. A label that every
   * branch defines always has a value.
   *
   * @param label the first labels of the branches, as in `"Accept | Reject"`
   * @param options the deciding role, its `decide` function, and the branches
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const review = choreography("review", {
   *   roles: { editor: one, author: one },
   *   session: "{ Accept | Reject }",
   *   within: "10m",
   * })
   *   .choice("Accept | Reject", {
   *     by: "editor",
   *     branches: {
   *       Accept: (b) => b.send("Accept", { by: "editor", to: "author" }),
   *       Reject: (b) => b.send("Reject", { by: "editor", to: "author", schema: z.string() }),
   *     },
   *   })
   *   .returns("nothing");
   * ```
   */
  <
    const By extends Decider<"only" extends Given ? H["roles"] : H["writers"]["by"]> &
      ExpectedSender<Rest["by"], H["families"]>,
    const Given extends string,
    const B,
    const L extends string = Rest["label"],
    const Names extends string = never,
  >(
    // The two tuples test for a choice by `everyone` without `decide`, and for `only` with a
    // decider that is not a family. Both apply only once the branches are inferred without errors.
    label: [L] extends [never]
      ? L
      : NoInfer<
          "by" | "branches" extends Given
            ? [By, "decide" & Given, SkipsCheck<B>] extends [Everyone, never, false]
              ? SharedWithout<"decide">
              : ["only", By, SkipsCheck<B>] extends [Given, Decider<H["ones"]>, false]
                ? "only selects a member of a family: name a family in by, or leave only out"
                : ChoiceLabel<H, Rest, By, B, L>
            : LabelIfLacking<"choice", Given, Rest["label"]>
        >,
    options: OptionsOf<"choice", OptionNames["choice"], Given> &
      HasBy &
      ChoiceOptions<
        H,
        Facts,
        By,
        PartLabels<Rest["parts"]>,
        DecideContext<H, Facts, Views, By>,
        Parts<
          H,
          Facts,
          Rest["parts"],
          By extends Everyone ? string : By,
          Views,
          Declared,
          Open,
          B,
          Rest extends BlockStart ? BlockStart : unknown
        > &
          PartNames<Rest["parts"]> &
          Named<Names>,
        Views
      >,
  ): AfterParts<
    Rest["choice"],
    L,
    B,
    Names,
    Chain<
      H,
      Rest["next"],
      Facts & ChoiceFacts<Facts, Rest["parts"], B>,
      Views | ViewsIn<B[keyof B]>,
      StepAfter<
        Steps,
        "only" extends Given
          ? MemberChoiceStep<L, By, PartSteps<Rest["parts"], B>>
          : ChoiceStep<L, By, PartSteps<Rest["parts"], B>>,
        Given
      >,
      Declared & PartDeclared<Facts, Declared, Rest["parts"], B, L>,
      OpenAfterChoice<Rest["parts"], B> | DeferredChoiceOf<H, PartSteps<Rest["parts"], B>, By, Rest>
    >
  >;
}

/** The verb `rec` of a chain. */
export interface RecVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * A loop: `again` in its body starts the next iteration. Actions read the iteration as `turn`, and the
   * previous iteration's values as `last`. The final iteration's values are available afterwards.
   *
   * @param label the loop's name, as in `"rec Loop { … }"`
   * @param options the maximum number of iterations, the values to carry forward, and the distance between checkpoints
   * @param body adds the loop's steps to the chain
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const haggle = choreography("haggle", {
   *   roles: { buyer: one, seller: one },
   *   session: "rec Round { Offer . { Refuse . Round | Agree } }",
   *   within: "10m",
   * })
   *   .rec("Round", { atMost: 5 }, (loop) =>
   *     loop.broadcast("Offer", { by: "buyer", schema: z.int() }).choice("Refuse | Agree", {
   *       by: "seller",
   *       branches: {
   *         Refuse: (b) => b.broadcast("Refuse", { by: "seller" }).again("Round"),
   *         Agree: (b) => b.broadcast("Agree", { by: "seller" }),
   *       },
   *     }),
   *   )
   *   .returns("Offer");
   * ```
   */
  <
    const Most extends H["amount"],
    const Given extends string,
    const B,
    const L extends string = Rest["label"],
    Last = unknown,
    const Every extends number = never,
  >(
    label: [L] extends [never]
      ? L
      : NoInfer<
          "checkpointEvery" extends Given
            ? CheckpointedLabel<H, Open, Every, Last, LoopLabel<Rest, Given, B, L, Last>>
            : LoopLabel<Rest, Given, B, L, Last>
        >,
    options: OptionsOf<"rec", OptionNames["rec"], Given> & RecOptions<Most, Last, Every>,
    body: (
      chain: PartChain<
        HeadInTurn<H, unknown extends Last ? TurnWithoutLast : LastTurnContext<Last>>,
        BodyRest<Rest>,
        Facts,
        Views,
        Declared,
        OpenInTurn<Open, Rest["rec"]>
      >,
    ) => B,
  ): AfterParts<
    Rest["rec"],
    L,
    { readonly body: B },
    "body",
    Chain<
      H,
      Rest["next"],
      Facts & FactsAdded<Facts, B>,
      Views | ViewsIn<B>,
      Snoc<Steps, RecStep<L, Most, StepsIn<B>>>,
      Declared &
        DeclaredAdded<Declared, B> &
        FactsInside<FactsAdded<Facts, B>, L> &
        TurnInside<LoopContext<Last>, L>,
      OpenAfterTurns<OpenIn<B>, Rest["rec"]>
    >
  >;
}

/** The verb `parallel` of a chain. */
export interface ParallelVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * Runs blocks concurrently. The next step waits for all of them. In a race, `first ( A || B )`, it waits only for
   * the first to end: the others stop, their steps are undone, and their values are `undefined`.
   *
   * @param label the first labels of the blocks, as in `"Ship || Bill"`
   * @param blocks the blocks, by their first labels
   * @param options for a race, its arbiter
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   *
   * export const trade = choreography("trade", {
   *   roles: { buyer: one, seller: one },
   *   session: "( Ship || Pay )",
   *   within: "10m",
   * })
   *   .parallel("Ship || Pay", {
   *     Ship: (b) => b.send("Ship", { by: "seller", to: "buyer" }),
   *     Pay: (b) => b.send("Pay", { by: "buyer", to: "seller" }),
   *   })
   *   .returns("nothing");
   * ```
   */
  <
    const B,
    const L extends string = Rest["label"],
    const Names extends string = never,
    const First extends string = never,
  >(
    label: [L] extends [never]
      ? L
      : NoInfer<ParallelLabel<Rest, B, L, [First] extends [H["ones"]] ? First : string>>,
    blocks: Parts<
      H,
      Facts,
      Rest["parts"],
      string,
      Views,
      Declared,
      Open,
      B,
      Rest["form"] extends "race" ? BlockStart : unknown
    > & {
      readonly [K in Names]: unknown;
    },
    options?: RaceOptions<unknown extends B ? First | H["ones"] : H["ones"]>,
  ): AfterParts<
    Rest["parallel"],
    L,
    B,
    Names,
    Chain<
      H,
      Rest["next"],
      Facts &
        (Rest["form"] extends "race"
          ? ChoiceFacts<Facts, Rest["parts"], B>
          : ParallelFacts<Facts, Rest["parts"], B>),
      Views | ViewsIn<B[keyof B]>,
      Snoc<
        Steps,
        Rest["form"] extends "race"
          ? RaceStep<L, PartSteps<Rest["parts"], B>, First>
          : ParallelStep<L, PartSteps<Rest["parts"], B>>
      >,
      Declared &
        PartDeclared<Facts, Declared, Rest["parts"], B, L> &
        (Rest["form"] extends "race"
          ? RacedLabels<PartDeclared<Facts, Declared, Rest["parts"], B, L>>
          : unknown),
      OpenAfterParallel<Open, B>
    >
  >;
}
