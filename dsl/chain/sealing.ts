/**
 * Works out whether a message is sealed, and whether its author must say so. A *bystander* is a
 * participant that has the session's ledger, but that a message is not for. `codegen/check/sealing.ts`
 * applies the same rules to source.
 */
import type {
  ChoreographyType,
  HeadType,
  SimpleStep,
  StepAfter,
  Snoc,
} from "../model/global-type.ts";
import type { BodiesOf } from "./commits.ts";

/** The options that give a message a payload. */
type PayloadOption = "schema" | "event";

/** The value of `sealed` for a step that omits it. The header's value leaves out empty messages. */
export type SealedByHeader<H extends HeadType, Given> = [Given & PayloadOption] extends [never]
  ? false
  : H["sealed"];

/** `"sealed"` if a `send` or `distribute` with the options `Given` requires that one, and otherwise `never`. */
export type SealingNeeded<H extends HeadType, Given> = [Given & H["exposing"]] extends [never]
  ? never
  : "sealed";

/**
 * A step's option names `Given`, with `"sealed"` exactly if the step is sealed, and with `"readable"`
 * in its place for `sealed: false`.
 * @tier internal
 */
export type WithSealing<Given, Sealed> = [Sealed] extends [true]
  ? Given | "sealed"
  : "sealed" extends Given
    ? Exclude<Given, "sealed"> | "readable"
    : Given;

/**
 * `"exposed"` if the choreography `G` has an unsealed payload that its author has not opened to
 * bystanders, at any depth, and otherwise `never`.
 */
type ExposedMark<G> =
  G extends ChoreographyType<infer H, infer _Facts, infer Steps, unknown, string>
    ? H["isReadable"] extends true
      ? never
      : ExposedIn<Steps>
    : never;

/** The mark of a call of `G` with the options `Given`, whose `sealed` can only be `false`. @tier internal */
export type ExposedByCall<G, Given> = "sealed" extends Given ? never : ExposedMark<G>;

type ExposedIn<Steps, Found = never> =
  Steps extends Snoc<infer Init, infer Step>
    ? ExposedIn<
        Init,
        Found | (Step extends SimpleStep ? ExposedLast<Steps> : ExposedIn<BodiesOf<Step>>)
      >
    : Found;

/** A message's options are in its list node, and a call's marks in the step. */
type ExposedLast<Steps> =
  Steps extends StepAfter<unknown, unknown, string>
    ? [Steps["beside"] & PayloadOption] extends [never]
      ? never
      : [Steps["beside"] & ("sealed" | "readable")] extends [never]
        ? "exposed"
        : never
    : Steps extends { readonly last: { readonly given: infer Marks } }
      ? Marks & "exposed"
      : never;

/**
 * The error message for a call of the choreography `Name` that is `Exposed` while one of the caller's
 * roles is not among the `Players`, or while the family `Each` has a session for each member.
 * Otherwise `never`.
 */
export type BystanderFault<H extends HeadType, Players, Each, Exposed, Name extends string> = [
  Exclude<H["roles"], Exclude<Players, Each>>,
] extends [never]
  ? never
  : [Exposed] extends [never]
    ? never
    : H["isReadable"] extends true
      ? never
      : `participants outside this call can read the messages of ${Name}: make each a send or distribute with sealed: true. If they may, add sealed: false here or to a header`;
