/**
 * Type level: is a generated script of today's choreography? One change of that leaves a script wrong
 * in many places, so the compiler is asked once, and answers in one sentence.
 */
import type { Project, RoleIn } from "./project-type.ts";
import type { ScriptBody } from "./script.ts";
import type { LocalScript } from "./script-type.ts";

/** The type of the script of `Role` in choreography `G`. No script satisfies it if `G` has no such role. */
export type ScriptOf<G, Role extends string> =
  Role extends RoleIn<G> ? LocalScript<Project<G, Role>> : Strays;

interface Strays {
  readonly role: never;
  readonly steps: ScriptBody;
}

/**
 * Used by generated scripts: gives the functions in script `S` their parameter types, wherever their steps are. It
 * accepts any object, so that `ChangeIn` reports a stale script once instead of field by field.
 */
export type ActionsOf<S extends WithActions> =
  | {
      readonly steps: readonly S["steps"][number][];
      readonly recursions?: S["recursions"];
      readonly dates?: S["dates"];
    }
  | object;

interface WithActions {
  readonly steps: readonly unknown[];
  readonly recursions?: unknown;
  readonly dates?: unknown;
}

/** Used by generated scripts: fails to compile if `ChangeIn` has found a difference. */
export type Unchanged<Change extends never> = Change;

/** Used by generated scripts: a message that says where script `S` differs from `Expected`, or `never` if it matches. */
export type ChangeIn<S, Expected> = S extends Expected
  ? never
  : `this script no longer matches its choreography${SeenAt<Unlike<S, Expected>>}: run aura generate`;

/** One place is told; of more than one, none says all. */
type SeenAt<Place> = IsSingle<Place> extends true ? `, see ${Place & string}` : "";

type IsSingle<K, All = K> = [K] extends [never]
  ? false
  : K extends unknown
    ? [All] extends [K]
      ? true
      : false
    : never;

/** The fields of `S` that are not as `T` says, and of lists the first step that is not. */
type Unlike<S, T, In extends string = ""> = {
  readonly [K in keyof T & string]-?: Pick<S, K & keyof S> extends Pick<T, K>
    ? never
    : K extends "steps"
      ? StepUnlike<S[K & keyof S], T[K]>
      : K extends "branches" | "blocks"
        ? PartUnlike<S[K & keyof S], T[K]>
        : `${K}${In}`;
}[keyof T & string];

type PartUnlike<S, T> = {
  readonly [K in keyof T & string]: StepUnlike<S[K & keyof S], T[K]>;
}[keyof T & string];

type StepUnlike<S, T> = S extends readonly [infer Step, ...infer More]
  ? T extends readonly [infer Expected, ...infer Others]
    ? Step extends Expected
      ? StepUnlike<More, Others>
      : Step extends Pick<Expected, keyof Expected & keyof Kind>
        ? Unlike<Step, Expected, ` in ${NameOf<Step>}`>
        : NameOf<Step>
    : "its end"
  : T extends readonly []
    ? never
    : "its end";

/** A step that differs in one of these is another step. */
interface Kind {
  readonly instruction: string;
  readonly label: string;
}

type NameOf<Step> = Step extends Kind ? `'${Step["label"]}'` : "its end";
