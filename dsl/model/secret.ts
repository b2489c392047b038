/**
 * The `Secret` type, and the compile-time checks that keep secrets out of params, results and
 * messages that are not sealed (encrypted to their receiver).
 */

declare const secrecy: unique symbol;

interface SecretMark {
  readonly [secrecy]: true;
}

/**
 * A value that only sealed steps can carry. It prints as `[secret]`. A `local` can return one and `last` can carry
 * one, which puts it in the role's journal.
 * @tier everyday
 */
export interface Secret<out T> extends SecretMark {
  /** The plain value, which nothing protects any longer. */
  reveal(): T;
  /** Always `[secret]`. */
  toString(): string;
}

/** The types that `HasSecret` does not look into. */
type Leaf =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | Uint8Array
  | Date
  | ((...given: never) => unknown);

/**
 * `true` if a value of type `T` can hold a secret, and otherwise `never`. `Depth` has one dot per
 * level, and anything below eight levels is left to the runtime.
 * @tier internal
 */
export type HasSecret<T, Depth extends string = ""> = T extends Leaf
  ? never
  : unknown extends T
    ? never
    : T extends SecretMark
      ? true
      : Depth extends "........"
        ? never
        : HasSecret<PartOf<T>, `${Depth}.`>;

/** The items of an array, Map or Set, or the fields of an object. */
type PartOf<T> = T extends { forEach(visit: (item: infer Item) => void): void } ? Item : T[keyof T];

/** The type that a sender may supply for `T`: each `Secret<X>` in it can also be a plain `X`. @tier internal */
export type WithPlainSecrets<T> =
  true extends HasSecret<T>
    ? T extends Secret<infer Content>
      ? Secret<Content> | Content | WithPlainSecrets<Content>
      : { [K in keyof T]: WithPlainSecrets<T[K]> }
    : T;

/**
 * `"secret"` if `T` can hold a secret, and otherwise `string`. It is the key into the lookup tables
 * below, and the compiler caches it for each `T`. For a type parameter it widens to `string`, so
 * generic code compiles and the generator checks its uses.
 * @tier internal
 */
export type Secrecy<T> = true extends HasSecret<T> ? "secret" : string;

/**
 * A lookup table keyed by {@link Secrecy}: an error message for a secret payload, and no constraint
 * otherwise.
 * @tier internal
 */
export interface Unsealed {
  readonly [clear: string]: unknown;
  readonly secret: "this payload holds a secret: use send or distribute with sealed: true";
}

/**
 * The constraint on a step's event, looked up by the value of its `sealed`. A sealed step can carry
 * any event, and another only one without a secret.
 * @tier internal
 */
export interface Carried {
  readonly true: unknown;
  readonly false: ClearEvent;
}

/**
 * A lookup table keyed by {@link Secrecy}: an error message for params that hold a secret, and no
 * constraint otherwise.
 * @tier internal
 */
export interface InParams {
  readonly [clear: string]: unknown;
  readonly secret: "params are public: send a secret in a step with sealed: true";
}

/**
 * `"secret"` if the output of a step's schema `S` can hold a secret and the step is not sealed, and
 * otherwise `string`.
 * @tier internal
 */
export type SchemaSecrecy<S, Sealed = false> = [Sealed] extends [true]
  ? string
  : S extends {
        readonly "~standard": { readonly types?: { readonly output: infer T } | undefined };
      }
    ? Secrecy<T>
    : string;

/** Marks an event whose payload holds a secret. `event` tests that once, so that steps need not. @tier internal */
export interface SecretEvent {
  readonly "~secret"?: Unsealed["secret"];
}

/** Matches any event that is not marked as a `SecretEvent`. @tier internal */
export interface ClearEvent {
  readonly kind?: unknown;
  readonly "~secret"?: never;
}

/** The argument of `returns`: `L`, or an error message if its value holds a secret. @tier internal */
export type ResultLabel<L extends string, Value> = (Record<string, L> & {
  readonly secret: `'${L}' holds a secret, and results are stored: let a role keep it with returns({ role: '${L}' }), or return another step`;
})[Secrecy<Value>];
