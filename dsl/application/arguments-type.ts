/**
 * Types that give readable compiler errors for the arguments of the functions that run a protocol.
 */

/**
 * The type of a protocol argument: `P`, or a hint if the caller passed a choreography instead of
 * its generated protocol. The two are told apart by `Digest`, which is inferred from the argument.
 */
export type Generated<P, Digest> = string extends Digest
  ? P & Inferring<Digest, { readonly digest?: Digest }>
  : [Digest] extends [{ readonly "~todo": infer Advice extends string } | undefined]
    ? Advice
    : P;

/**
 * Infers the written option names as `Given`, and requires those of `Needed` that are missing. Put
 * it first in an intersection, so that the compiler prints it. For type parameters the key falls
 * back to `string`, and it requires nothing.
 */
export type Complete<Needed, Given extends PropertyKey> = Inferring<Given, Record<Given, unknown>> &
  Demands<Needed, Given>[[Needed] extends [Given] ? string : "missing"];

interface Demands<Needed, Given> {
  readonly [complete: string]: unknown;
  readonly missing: MissingOption<Exclude<Needed, Given>>;
}

type MissingOption<Names> = { readonly [Name in Names & string]: unknown };

/**
 * The required keys of `Options`. Used as the default of a type parameter, it is computed once per
 * call instead of once per action.
 */
export type RequiredIn<Options, Name extends keyof Options = keyof Options> = Name extends unknown
  ? Options extends Record<Name, unknown>
    ? Name
    : never
  : never;

/** Always evaluates to `unknown`, but lets the compiler infer `T` from `Pattern`. */
type Inferring<T, Pattern> = [T] extends [unknown] ? unknown : Pattern;
