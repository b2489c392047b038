/**
 * Types of two options of a `call` step: `each`, which runs the callee once per member of a family
 * (a role that many devices play), and `inputs`, which computes a role's private inputs for the
 * callee. `H` is the caller's header, `Rest` the remainder of its session type, and `Facts` the
 * values that each of its roles knows.
 */
import type { Awaitable, View } from "../model/action.ts";
import type { ForMember } from "../model/call-marks.ts";
import type { AnyFacts, HeadType } from "../model/global-type.ts";
import type { SessionRest } from "../session/expect-type.ts";

/**
 * The options of a call that starts one session per family member. `Players` are the caller's roles
 * that take part, and `Each` is the family that `each` names, or `never`. `Fault` is an error
 * message if the callee does not allow `each`, and otherwise `never`.
 */
export interface EachOptions<H extends HeadType, Rest extends SessionRest, Players, Each, Fault> {
  /**
   * A family in `roles`. Each of its members gets a session of its own, and all of those run concurrently. `params`
   * and `inputs` then also get `member`. A member that finishes early starts to wait for the next step, so a `within`
   * on that step must allow for the slowest session.
   */
  readonly each?: Each extends Players & H["families"]
    ? [Players] extends [Each]
      ? `no other role collects the sessions of '${Each}': give the callee one, or leave each out`
      : [Fault] extends [never]
        ? Each
        : Fault
    : `each must name a family in roles, and '${Each & string}' is not one`;
  /** With `each`: how many of the sessions must complete. The others are then aborted. */
  readonly atLeast?: OnlyWithEach<Each, H["amount"] | "all">;
  /**
   * With `each`: how long to wait for the members' sessions, including the time for `inputs`. The
   * header's `within`, which is meant for a single step, does not apply.
   */
  readonly within?: OnlyWithEach<Each, H["span"]["within" & keyof H["span"]]>;
  /** With `each`: `"absent"` continues with fewer sessions instead of aborting. The step needs `?` in the session type. */
  readonly onTimeout?: OnlyWithEach<Each, Rest["late"]>;
}

/**
 * `T` if the call has `each`, and otherwise an error message. `Each` is the family that `each`
 * names, or `never`.
 */
type OnlyWithEach<Each, T> = [Each] extends [never]
  ? "this option is for a call with each: add each, or leave it out"
  : T;

/** The value of a call with `each`, sorted by member. @tier internal */
export type MemberResults<Result> = View<
  readonly { readonly member: string; readonly result: Result }[]
>;

/**
 * The `inputs` option of a call. `Players` are the caller's roles that take part, `Device` is the
 * callee's private input type, and `Each` the family in `each` or `never`. `Given` is inferred as
 * the whole option. `Fed` is inferred as its keys alone, because the compiler knows the keys before
 * it has typed the functions.
 */
export interface InputsOption<
  H extends HeadType,
  Facts extends AnyFacts,
  Players extends string,
  Device,
  Each,
  Fed extends string,
  Given,
> {
  /**
   * For each role of this choreography, a function that computes the callee's `device` (its private
   * inputs) from the values that the role knows. With `"passed"`, the role passes that function in
   * `actions`. A role that is not listed keeps its `device`.
   *
   * The function is outside the digest, and its result is not written to the ledger. After a
   * restart the stored inputs are used, and the function runs again only to supply the functions
   * and class instances, which cannot be stored.
   */
  readonly inputs?: {
    readonly [R in Players]?:
      | ((context: ForMember<Each> & H["own"] & Facts[R]) => Awaitable<Device>)
      | "passed";
  } & { readonly [R in Fed]: unknown } & Inferred<Given>;
}

/**
 * Always evaluates to `unknown`, but lets the compiler infer `T`. This keeps `T` out of error
 * messages.
 */
export type Inferred<T> = [T] extends [never] ? T : unknown;
