/** Refuses a `local` step whose answer no journal can hold, so that a replay would have to call its action again. */
import type { Secret } from "../model/secret.ts";

/**
 * The label argument of a role's `local`: `Expected`, or an error message if its result `T` has
 * a function within three levels, below which the runtime checks. `L & null` matches no string, and only infers the written label as `L`.
 * @param Reruns `never` unless the header has `rerun: true`
 */
export type LabelOfAnswer<Expected extends string, L, T, Reruns> =
  | (L & null)
  | AnswerLabels<Expected>[[Reruns] extends [never]
      ? true extends HasMethod<T, ".....">
        ? "code"
        : string
      : string];

/** The lookup table of `LabelOfAnswer`. For a type parameter the key falls back to `string`, so generic code compiles. */
type AnswerLabels<Expected extends string> = Readonly<Record<string, Expected>> & {
  readonly code: "this answer has functions or class instances, which no journal holds: return plain data, or write rerun: true in the header";
};

/** `true` if `T` has a function or a method that no journal can hold. Otherwise `never`. */
export type HasMethod<T, Depth extends string = ""> = unknown extends T
  ? never
  : T extends string | number | bigint | boolean | null | undefined | void | Uint8Array | Date
    ? never
    : T extends (...given: never) => unknown
      ? true
      : Depth extends "........"
        ? never
        : HasMethod<PartOf<T>, `${Depth}.`>;

type PartOf<T> =
  T extends Secret<infer Value>
    ? Value
    : T extends ReadonlyMap<infer Key, infer Value>
      ? Key | Value
      : T extends ReadonlySet<infer Item> | readonly (infer Item)[]
        ? Item
        : T[keyof T];
