/** Type level: readable errors for the arguments of the functions that run a protocol. */

/** The parameter `P`, or the advice for a choreography that is passed in its place. It infers `Digest`. */
export type Generated<P, Digest> = string extends Digest
  ? P & Inferring<Digest, { readonly digest?: Digest }>
  : [Digest] extends [{ readonly "~todo": infer Advice extends string } | undefined]
    ? Advice
    : P;

/**
 * Names the options `Needed` that are not among the written ones, `Given`, which it infers. It goes first in
 * an intersection, where the compiler prints it. For type parameters the key falls back to `string`, and it requires nothing.
 */
export type Complete<Needed, Given extends PropertyKey> = Inferring<Given, Record<Given, unknown>> &
  Demands<Needed, Given>[[Needed] extends [Given] ? string : "missing"];

interface Demands<Needed, Given> {
  readonly [complete: string]: unknown;
  readonly missing: MissingOption<Exclude<Needed, Given>>;
}

type MissingOption<Names> = { readonly [Name in Names & string]: unknown };

/** The required keys. As the default of a type parameter, they are worked out once for a call, and not for each action. */
export type RequiredIn<Options, Name extends keyof Options = keyof Options> = Name extends unknown
  ? Options extends Record<Name, unknown>
    ? Name
    : never
  : never;

/** `unknown`. The compiler still infers `T` from `Pattern`. */
type Inferring<T, Pattern> = [T] extends [unknown] ? unknown : Pattern;
