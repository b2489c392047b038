/**
 * Finds commit points in a type-level list of steps. A commit point is a message with
 * `commits: true`, after which earlier side effects are never undone, so races and optional calls
 * must not contain one: the session can continue without a race's losing block or a failed optional
 * call, and must then be able to undo its steps. `check/commits.ts` and `check/races.ts` apply the
 * same rules to values.
 */
import type {
  ChoreographyType,
  HeadType,
  SimpleStep,
  Snoc,
  StepsPart,
} from "../model/global-type.ts";

/** `"commits"` if the choreography `G` has a commit point at any depth, and otherwise `never`. */
export type CommitMark<G> =
  G extends ChoreographyType<HeadType, unknown, infer Steps, unknown, string>
    ? [CommitLabels<Steps>] extends [never]
      ? never
      : "commits"
    : never;

/**
 * The labels in `Steps` of messages with `commits`, and of calls whose callee has a commit point.
 * `Steps` is a `Snoc` list, a linked list that is read from its last step, and `Found` accumulates
 * the result.
 */
export type CommitLabels<Steps, Found extends string = never> =
  Steps extends Snoc<infer Init, infer Step>
    ? CommitLabels<
        Init,
        Found | (Step extends SimpleStep ? LabelIfCommits<Steps> : CommitLabels<BodiesOf<Step>>)
      >
    : Found;

/** The label of the last step in `Steps` if it commits, and otherwise `never`. */
type LabelIfCommits<Steps> = Steps extends {
  readonly last: { readonly label: infer L extends string };
}
  ? "commits" extends OptionsOfLast<Steps>
    ? L
    : never
  : never;

/**
 * The option names of the last step in `Steps`, which include `"commits"` if it commits. For a
 * message they are in the list node's field `beside`, and for a call in the step's field `given`.
 */
type OptionsOfLast<Steps> = Steps extends { readonly beside: string }
  ? Steps["beside"]
  : Steps extends { readonly last: { readonly given: infer Marks } }
    ? Marks
    : never;

/** The lists of steps directly inside a step, as a union. */
export type BodiesOf<Step> = Step extends { readonly steps: infer Body }
  ? Body
  : Step extends { readonly branches: infer Parts } | { readonly blocks: infer Parts }
    ? PartBodies<Parts>
    : never;

type PartBodies<Parts> =
  Parts extends Snoc<infer Init, StepsPart<string, infer Steps>> ? Steps | PartBodies<Init> : never;
