/**
 * The compile-time check that a generated script still matches its choreography. One change to the
 * choreography can make a script wrong in many places, so the check reports a single error.
 */
import type { HeadType, KeysOf } from "../model/global-type.ts";
import type { Project, RoleIn } from "./project-type.ts";
import type { ScriptBody } from "./script.ts";
import type { LocalScript } from "./script-type.ts";

/** The type of the script of `Role` in choreography `G`. No script satisfies it if `G` has no such role. @tier internal */
export type ScriptOf<G, Role extends string> =
  Role extends RoleIn<G> ? LocalScript<Project<G, Role>> & KeysField<HeadIn<G>> : NoSuchRole;

/** The field `keys` of a script whose header `H` has that option. */
type KeysField<H> = H extends HeadType
  ? [KeysOf<H>] extends [never]
    ? unknown
    : { readonly keys: ListOfAll<KeysOf<H>> }
  : never;

/** The header of `G`. It is looked up, because inferring it would walk all the steps. */
type HeadIn<G, Types = NonNullable<G["~type" & keyof G]>> = Types["head" & keyof Types];

/** A list of exactly `Names`, in any order. The parameter of `includes` refuses a list that lacks one. */
type ListOfAll<Names> = readonly Names[] & { readonly includes: (name: Names) => boolean };

interface NoSuchRole {
  readonly role: never;
  readonly steps: ScriptBody;
}

/**
 * Used by generated scripts: gives the functions in script `S` their parameter types, wherever their steps are. It
 * accepts any object, so that `ChangeIn` reports a stale script once instead of field by field.
 * @tier internal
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

/** Used by generated scripts: fails to compile if `ChangeIn` has found a difference. @tier internal */
export type Unchanged<Change extends never> = Change;

/** Used by generated scripts: a message that says where script `S` differs from `Expected`, or `never` if it matches. @tier internal */
export type ChangeIn<S, Expected> = S extends Expected
  ? never
  : `this script no longer matches its choreography${SeenAt<Differences<S, Expected>>}: run aura generate`;

/**
 * The ", see …" part of the stale-script message. It is empty unless the script differs in exactly
 * one place.
 */
type SeenAt<Place> = IsSingle<Place> extends true ? `, see ${Place & string}` : "";

/** `true` if the union `K` has exactly one member. */
type IsSingle<K, All = K> = [K] extends [never]
  ? false
  : K extends unknown
    ? [All] extends [K]
      ? true
      : false
    : never;

/**
 * The names of the fields in which the script `S` differs from its expected type `T`. For a list of
 * steps, it names the first step that differs.
 */
type Differences<S, T, In extends string = ""> = {
  readonly [K in keyof T & string]-?: Pick<S, K & keyof S> extends Pick<T, K>
    ? never
    : K extends "steps"
      ? StepDifferences<S[K & keyof S], T[K]>
      : K extends "branches" | "blocks"
        ? PartDifferences<S[K & keyof S], T[K]>
        : `${K}${In}`;
}[keyof T & string];

type PartDifferences<S, T> = {
  readonly [K in keyof T & string]: StepDifferences<S[K & keyof S], T[K]>;
}[keyof T & string];

/**
 * Compares the instruction lists `S` (actual) and `T` (expected), and names the first place where
 * they differ, or gives `never`.
 */
type StepDifferences<S, T> = S extends readonly [infer Step, ...infer More]
  ? T extends readonly [infer Expected, ...infer Others]
    ? Step extends Expected
      ? StepDifferences<More, Others>
      : Step extends Pick<Expected, keyof Expected & keyof StepIdentity>
        ? Differences<Step, Expected, ` in ${NameOf<Step>}`>
        : NameOf<Step>
    : "its end"
  : T extends readonly []
    ? never
    : "its end";

/**
 * The fields that identify a step. If either differs, the whole step is reported rather than one of
 * its fields.
 */
interface StepIdentity {
  readonly instruction: string;
  readonly label: string;
}

type NameOf<Step> = Step extends StepIdentity ? `'${Step["label"]}'` : "its end";
