/**
 * The types of a run's prompts and known values, computed from the type of the option `actions`.
 * That option has a table (an object keyed by step label) for each role. The type of an "entry" in
 * it is one of:
 *
 * - a required action, written as a function or as `{ run }`
 * - an optional action, for an "empty" message, which has no payload
 * - `{ accept }`, for a message that the role only receives
 * - a nested table, for a call
 * - a string, the error message for a step at which the role may pass nothing
 *
 * Below, `Prefix` is the path of the enclosing calls, such as `"Pay."`.
 */
import type { ProtocolFromGeneratedFolder } from "../model/hints.ts";
import type { PassedTo } from "../model/actions-option.ts";
import type { WithoutShare } from "../model/keys.ts";
import type { KnownByEntry } from "../projection/actions-type.ts";

/**
 * A question for a person. If a role passes `ask` in place of an action, each call of that action
 * becomes a prompt.
 * @tier everyday
 */
export interface Prompt<
  Step extends string = string,
  Context = unknown,
  Answer = unknown,
  Role extends string = string,
  Branch extends string = string,
> {
  /** The step's label. Inside a call it follows the call's label, as in `"Pay.Bill"`. */
  readonly step: Step;
  /** The role that must answer, by its key in `actions`. */
  readonly role: Role;
  /**
   * The context that an action would get at this step, without the `share` of a key. Its `idempotencyKey`
   * identifies the prompt, also after a restart.
   */
  readonly context: Context;
  /**
   * For a choice, the branches that are valid answers. In a loop's last iteration, the branches
   * that would repeat the loop are left out. A branch whose first message has `until` closes at
   * that date.
   */
  readonly branches?: readonly Branch[];
  /**
   * The time at which the first peer may stop waiting, in milliseconds like `Date.now()`. A restart
   * does not move it, unless it has passed and the session still runs. It is `undefined` if no peer
   * waits for this role's next message and the session does not expire.
   */
  readonly deadline: number | undefined;
  /** Fires when the prompt closes: it is answered, its step or session is over, or the device closes. */
  readonly signal: AbortSignal;
  /**
   * Resolves once the answer is stored. Rejects with `InvalidInput` and `issues` if it is invalid, and the prompt stays
   * open; with `InvalidState` if the prompt has closed.
   */
  answer(this: void, value: Answer): Promise<void>;
}

/** The prompts of `Role` in the contract `P`, the type of a generated protocol: a union that narrows on `step`. @tier everyday */
export type PromptOf<
  P extends ProtocolFromGeneratedFolder,
  Role extends keyof PassedTo<P> = keyof PassedTo<P>,
> = PromptsIn<Pick<PassedTo<P>, Role>>;

/**
 * The union of the prompt types for all actions in `Actions`.
 * @tier internal
 */
export type PromptsIn<Actions> = unknown extends Actions
  ? Prompt
  : {
      [R in keyof Actions & string]: PromptsAmong<NonNullable<Actions[R]>, R, "">;
    }[keyof Actions & string];

/**
 * The prompts for one role's `Entries`. An empty message that opens a branch has none, because the
 * choice is already the question.
 */
type PromptsAmong<Entries, Role extends string, Prefix extends string> = {
  [L in keyof Entries & string]: undefined extends Entries[L]
    ? L extends BranchesIn<Entries>
      ? never
      : OptionalPrompt<Entries[L], Role, `${Prefix}${L}`>
    : PromptAt<Entries[L], Role, `${Prefix}${L}`>;
}[keyof Entries & string];

/**
 * The labels of the branches that the choices among one role's `Entries` can return. A choice's
 * label contains `" | "`.
 */
type BranchesIn<Entries> = ReturnedBy<Entries[keyof Entries & `${string} | ${string}`]>;

type ReturnedBy<Entry> = Entry extends (context: never) => infer Returned ? Returned : never;

/**
 * The prompts for an optional entry of `actions`. The function of an empty message gives one, and a
 * call's table gives those of the callee. An error message gives none. Neither do the object forms
 * `{ run }` and `{ accept }`, which both have the key `run`.
 */
type OptionalPrompt<Entry, Role extends string, Step extends string> = Entry extends (
  context: infer Context,
) => unknown
  ? Prompt<Step, PromptContext<Context>, Ignored, Role>
  : Entry extends string | undefined
    ? never
    : "run" extends keyof Entry
      ? never
      : PromptsAmong<Entry, Role, `${Step}.`>;

/** The context of a prompt: that of the action which it replaces, without the keys' shares. */
type PromptContext<Context> = "keys" extends keyof Context
  ? { readonly [K in keyof Context]: WithoutShare<K, Context[K]> }
  : Context;

/** The answer for an empty message. It takes any value, so that it does not restrict the answers of a union of prompts. */
export type Ignored = void | {} | null;

/**
 * The prompt for the required `Entry` of `actions` at `Step`. An action's type is a union of a
 * function and `{ run }`, and the prompt is read from the latter alone. An entry without a function
 * is a call's table, and gives the callee's prompts.
 */
type PromptAt<Entry, Role extends string, Step extends string> = [
  Extract<Entry, CallableFunction>,
] extends [never]
  ? PromptsAmong<Entry, Role, `${Step}.`>
  : Entry extends { readonly run: (context: infer Context) => infer Returned }
    ? StepPrompt<Step, PromptContext<Context>, Exclude<Returned, Promise<unknown>>, Role>
    : never;

/** A `Prompt` for `Step`. For a choice, `branches` is required. */
type StepPrompt<
  Step extends string,
  Context,
  Answer,
  Role extends string,
> = Step extends `${string} | ${string}`
  ? Prompt<Step, Context, Answer, Role, Answer & string> & {
      readonly branches: readonly (Answer & string)[];
    }
  : Prompt<Step, Context, Answer, Role>;

/**
 * The values that the roles in `Actions` may learn during a session, by label. Each is optional.
 * @tier internal
 */
export type ValuesIn<Actions> = unknown extends Actions
  ? Values
  : Merged<
      { [R in keyof Actions]-?: KnownByEntry<ValueOf<NonNullable<Actions[R]>>> }[keyof Actions]
    >;

/** Untyped step values by label, for a choreography that is not a contract. */
export type Values = Readonly<Record<string, unknown>>;

type ValueOf<T> = T[keyof T];

/** Merges the union of objects `Known` into one object with all of their keys, each optional. */
type Merged<Known> = {
  readonly [L in Known extends unknown ? keyof Known : never]?: Known extends unknown
    ? Known[L & keyof Known]
    : never;
};
