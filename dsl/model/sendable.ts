/**
 * Computes the type that a sender must give to a schema, and checks at compile time that it has a
 * wire encoding.
 */
import type { HasSecret, WithPlainSecrets } from "./secret.ts";

/**
 * The type that a sender must supply to a schema with these `Input` and `Output` types. It is
 * normally `Input`, or `Output` if the schema accepts `unknown`. Either form may go on the wire. If
 * neither can be encoded, as with a `Map`, the result is an error message that the compiler prints.
 */
export type SenderType<Input, Output> = unknown extends Input
  ? Given<Output, Output, Output>[true extends HasSecret<Output>
      ? "secret"
      : true extends CanSend<Output>
        ? string
        : "refused"]
  : Given<Accepted<Input, Output>, Input, Output>[true extends CanSend<Input> | CanSend<Output>
      ? string
      : "refused"];

/**
 * The possible results of `SenderType`, selected by key. `"secret"` lets the sender supply a plain
 * `X` for each `Secret<X>`, `"refused"` is the error for a value that cannot be sent, and `string`
 * is the normal case. For a type parameter the key widens to `string`, so generic code can send a
 * value of that type.
 */
type Given<Sendable, Input, Output> = Readonly<Record<string, Sendable>> & {
  readonly secret: WithPlainSecrets<Output>;
  readonly refused: UnsendableMessage<Input>;
};

/**
 * The schema's `Input`, widened to its `Output` if that differs only by `readonly`, so that a
 * received value can be forwarded.
 */
type Accepted<Input, Output> = [Output] extends [Input]
  ? Input
  : [Output] extends [DeepReadonly<Input>]
    ? Input | Output
    : Input;

type DeepReadonly<T> = T extends Scalar ? T : { readonly [K in keyof T]: DeepReadonly<T[K]> };

type Scalar = string | number | bigint | boolean | null | undefined | void | Uint8Array | Date;

type Unencodable =
  | symbol
  | ((...given: never) => unknown)
  | ReadonlyMap<unknown, unknown>
  | ReadonlySet<unknown>;

/**
 * Includes `true` if some value of type `T` can be sent. `Depth` has one dot per level, and
 * anything below six levels, as in a recursive type, is left to the runtime.
 */
type CanSend<T, Depth extends string = ""> = [T] extends [Scalar]
  ? true
  : Depth extends "......"
    ? true
    : T extends Scalar
      ? true
      : T extends Unencodable
        ? false
        : T extends readonly (infer Item)[]
          ? CanSend<Item, `${Depth}.`>
          : [BadField<T, `${Depth}.`>] extends [never]
            ? true
            : false;

/** The keys of `T` whose values cannot be sent. */
type BadField<T, Depth extends string, K extends keyof T = keyof T> = K extends string
  ? true extends CanSend<T[K], Depth>
    ? never
    : K
  : never;

/**
 * The error message for a type `T` that cannot be sent, with the offending field if it is an
 * object.
 */
type UnsendableMessage<T> = `${T extends Unencodable | readonly unknown[]
  ? "this value"
  : `the field '${BadField<T, ".">}'`} cannot be sent: use plain data, without functions, Maps, Sets or class instances`;
