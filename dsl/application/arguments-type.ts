/**
 * Types that give readable compiler errors for the arguments of the functions that run a protocol,
 * such as `serve` and `connect`. They cover two mistakes, for which the compiler's own message
 * would be a comparison of large types:
 *
 * - passing the choreography (the source that the user wrote) instead of the protocol that
 *   `aura generate` compiles from it (`Generated`)
 * - omitting a required option (`Complete`)
 */

/**
 * The type of a protocol argument: `P`, or an error message if the caller passed a choreography
 * instead of its generated protocol. `Digest` is inferred from the argument's `digest`. A
 * protocol's is a string, while a choreography's is a phantom object whose `~todo` holds the
 * message.
 */
export type Generated<P, Digest> = string extends Digest
  ? P & Inferring<Digest, { readonly digest?: Digest }>
  : [Digest] extends [{ readonly "~todo": infer Advice extends string } | undefined]
    ? Advice
    : P;

/**
 * Makes the compiler name the missing options of a call. `Given` is inferred as the option names
 * that were written, and the result requires each name of `Needed` that is not among them:
 * `Complete<"a" | "b", "a">` requires `b`.
 * Put it first in an intersection, so that the compiler prints it. If `Needed` is a type parameter,
 * it requires nothing.
 */
export type Complete<Needed, Given extends PropertyKey> = Inferring<Given, Record<Given, unknown>> &
  Demands<Needed, Given>[[Needed] extends [Given] ? string : "missing"];

/**
 * The lookup table of `Complete`: the key `missing` requires the absent options, and any other key
 * requires nothing.
 */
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
export type Inferring<T, Pattern> = [T] extends [unknown] ? unknown : Pattern;
