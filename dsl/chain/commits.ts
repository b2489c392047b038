/** Type level: finds commit points, for the rules that `check/commits.ts` and `check/races.ts` apply by value. */
import type {
  ChoreographyType,
  HeadType,
  SimpleStep,
  Snoc,
  StepsPart,
} from "../model/global-type.ts";

/** Marks a call to `G` if that has a commit point, at any depth. */
export type CommitMark<G> =
  G extends ChoreographyType<HeadType, unknown, infer Steps, unknown, string>
    ? [CommitLabels<Steps>] extends [never]
      ? never
      : "commits"
    : never;

/** The labels of the messages that commit, and of the marked calls. */
export type CommitLabels<Steps, Found extends string = never> =
  Steps extends Snoc<infer Init, infer Step>
    ? CommitLabels<
        Init,
        Found | (Step extends SimpleStep ? LabelIfCommits<Steps> : CommitLabels<BodiesOf<Step>>)
      >
    : Found;

type LabelIfCommits<Steps> = Steps extends {
  readonly last: { readonly label: infer L extends string };
}
  ? "commits" extends OptionsOfLast<Steps>
    ? L
    : never
  : never;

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
