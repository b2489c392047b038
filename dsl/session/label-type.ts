/**
 * Computes the type of a verb's label argument: the label that the session type expects, or an
 * error message if the verb does not fit the step. A step's "form" is its kind, such as `"star"`
 * for `A*`. Its "long form" is the optional annotation that names roles, as in `A{app → server}`.
 */
import type { WrongVerb } from "./faults.ts";
import type { AnyLongForm, Form } from "./tree-type.ts";

/**
 * The label type of a verb: `Label` if the verb can write the next step, and otherwise an error
 * message. `F` is that step's form, and `V` the union of the forms that the verb can write. At the
 * `"end"` of the session type or of a part, `Label` is already an error message.
 */
export type LabelFor<Label extends string, F extends Form, V extends Form> = string extends Label
  ? string
  : F extends V | "end"
    ? Label
    : WrongVerb<Label, F>;

/**
 * `LabelFor` for a step that has the long form `P`. `Of` is the union of the `LongFormKind`s that
 * the verb accepts, and any other kind gives an error message.
 */
export type LongFormLabelFor<
  Label extends string,
  F extends Form,
  V extends Form,
  P extends AnyLongForm,
  Of extends string,
> = LongFormKind<P> extends Of ? LabelFor<Label, F, V> : WrongLongForm<Label, P>;

/**
 * Classifies a long form: `"role"` for `A{r}`, `"receiver"` for `A{r → s}` and `"roles"` for
 * `A{callee: r}`. `"undecided"` is the error case of a branch whose first step names another role
 * than the one that decides the choice.
 */
type LongFormKind<P extends AnyLongForm> =
  P["roles"] extends WrongDecider<string, string>
    ? "undecided"
    : unknown extends P["roles"]
      ? unknown extends P["to"]
        ? "role"
        : "receiver"
      : "roles";

/**
 * An error marker in a long form's `roles`: the branch's first step belongs to `By`, but `Decider`
 * decides the choice.
 */
export interface WrongDecider<Decider extends string, By extends string> {
  readonly decider: Decider;
  readonly by: By;
}

/** `Label`, or `never` if the long form `P` begins a branch with another role than its decider. */
export type IfDecided<Label extends string, P extends AnyLongForm> =
  LongFormKind<P> extends "undecided" ? never : Label;

/** The error message for a verb that does not fit the long form `P` of the step labelled `L`. */
type WrongLongForm<L extends string, P extends AnyLongForm> =
  P["roles"] extends WrongDecider<infer Decider, infer By>
    ? `'${L}' starts a branch that '${Decider}' decides, but the session type gives it to '${By}': name the same role in both`
    : unknown extends P["roles"]
      ? unknown extends P["to"]
        ? `'${L}' has the single role '${P["by"]}' in the session type: for a call, write {calleeRole: role} there`
        : `'${L}' is sent to '${P["to"] & string}' in the session type: write it with send, or with distribute if a family sends it`
      : `'${L}' has a role mapping in the session type: write it with call, acquire or release`;

/** The error message for `onTimeout` or `onAbort` on a step that has no `?` in the session type. */
export type NeverMissing<L extends string> =
  `'${L}' is required in the session type: write '${L}?' there`;
