/**
 * Schema helpers for event payloads and other untrusted data. Valibot does the validation, but the
 * types are this package's own and simple, so an event is cheap to type-check and a mismatched
 * field is reported on its own line.
 */
import * as v from "valibot";
import { isBytes } from "../dsl/support/built-ins.ts";
import { ProtocolError } from "../dsl/errors/errors.ts";
import type { AbortPayload, NoPayload, PayloadSchema, StandardSchema } from "../dsl/model/event.ts";
import type { Blame } from "../dsl/errors/errors.ts";
import { KEY_NAME } from "../dsl/model/keys.ts";
import type { PublicPackage } from "../dsl/model/keys.ts";
import type { Secret, WithPlainSecrets } from "../dsl/model/secret.ts";
import { secretSchema } from "./value/secret-schema.ts";
import { pure } from "./value/varying.ts";

export type { Secret };

/**
 * A schema that can be nested in these helpers: one that they return, or any synchronous Valibot
 * schema. An event's top-level schema may also come from another library.
 * @tier advanced
 */
export interface Schema<out Value> extends PayloadSchema<Value> {
  readonly async: false;
  readonly "~standard": StandardSchema<Value, "valibot">;
}

/**
 * A schema for each field of an object. Use {@link optional} for a field that may be missing.
 * @tier advanced
 */
export type Fields<Value> = { readonly [Name in keyof Value]-?: Schema<Value[Name]> };

/** Inclusive bounds on a number, or on the length of bytes. @tier everyday */
export interface Range {
  readonly min?: number;
  readonly max?: number;
}

/**
 * Constraints on a string: its maximum length, and a pattern that it must match.
 * @tier everyday
 */
export interface TextLimits {
  readonly max?: number;
  readonly matches?: RegExp;
}

/**
 * An object with exactly these fields.
 * @tier everyday
 * @example
 * ```ts run
 * import { event } from "aura-choreography/dsl";
 * import { integer, list, record, text } from "aura-choreography/runtime/schema";
 *
 * interface Order {
 *   readonly title: string;
 *   readonly copies: number;
 *   readonly gifts: readonly string[];
 * }
 *
 * const Order = event(
 *   "Order",
 *   record<Order>({ title: text({ max: 200 }), copies: integer({ min: 1 }), gifts: list(text()) }),
 *   "device",
 * );
 * ```
 */
export function record<Value>(fields: Fields<Value>): Schema<Value>;
export function record(fields: Readonly<Record<string, Schema<unknown>>>): Schema<unknown> {
  const entries = Object.entries(fields).map(([name, field]) => [name, valibot(field)]);
  return v.strictObject(Object.fromEntries(entries));
}

/**
 * An array of at most `max` items.
 * @tier everyday
 */
export function list<Item>(
  item: Schema<Item>,
  { max = Infinity }: Pick<Range, "max"> = {},
): Schema<readonly Item[]> {
  return v.pipe(v.array(valibot(item)), v.maxLength(max));
}

/**
 * An object with any string keys, whose values all fit one schema.
 * @tier everyday
 */
export function table<Value>(value: Schema<Value>): Schema<Readonly<Record<string, Value>>> {
  const item = valibot(value);
  // Valibot's `record` drops the keys `constructor`, `prototype` and `__proto__`.
  const schema = v.pipe(
    v.custom<object>((input) => typeof input === "object" && input !== null, "not an object"),
    v.transform((input) => new Map<string, unknown>(Object.entries(input))),
    v.map(v.string(), item),
    v.transform((fields) => Object.fromEntries(fields)),
  );
  return pure(schema, value);
}

/** A schema that also accepts `undefined`. In a `record`, the field may be absent. @tier everyday */
export function optional<Value>(value: Schema<Value>): Schema<Value | undefined> {
  return v.optional(valibot(value));
}

/** A schema that also accepts `null`. @tier everyday */
export function nullable<Value>(value: Schema<Value>): Schema<Value | null> {
  return v.nullable(valibot(value));
}

/**
 * Refines a schema with a predicate. `otherwise` is the error message for a value that fails it.
 * @tier everyday
 */
export function where<Value>(
  value: Schema<Value>,
  holds: (value: Value) => boolean,
  otherwise: string,
): Schema<Value> {
  return v.pipe(valibot(value), v.check(holds, otherwise));
}

/** A schema for a string, optionally with a maximum length or a pattern. @tier everyday */
export function text({ max = Infinity, matches = /^/ }: TextLimits = {}): Schema<string> {
  // Use `search`, because `test` on a pattern with the `g` flag continues from its previous match.
  const matching = v.rawCheck<string>(({ dataset, addIssue }) => {
    if (!dataset.typed || dataset.value.search(matches) >= 0) return;
    addIssue({ expected: `${matches}`, message: `does not match ${matches}` });
  });
  return pure(v.pipe(v.string(), v.maxLength(max), matching));
}

/** A schema for a number, optionally within a range. @tier everyday */
export function number({ min = -Infinity, max = Infinity }: Range = {}): Schema<number> {
  return v.pipe(v.number(), v.minValue(min), v.maxValue(max));
}

/**
 * A safe integer, optionally within an inclusive range.
 * @tier everyday
 */
export function integer({ min = -Infinity, max = Infinity }: Range = {}): Schema<number> {
  return v.pipe(v.number(), v.safeInteger(), v.minValue(min), v.maxValue(max));
}

/** A schema for `true` or `false`. @tier everyday */
export function boolean(): Schema<boolean> {
  return v.boolean();
}

/**
 * One of the given strings or numbers.
 * @tier everyday
 */
export function oneOf<const Values extends readonly (string | number)[]>(
  ...values: Values
): Schema<Values[number]> {
  return v.picklist(values);
}

/**
 * A `Uint8Array` of an exact length, or with a length in a range.
 * @tier everyday
 */
export function bytes(length: number | Range = {}): Schema<Uint8Array> {
  const { min = 0, max = Infinity } =
    typeof length === "number" ? { min: length, max: length } : length;
  return v.pipe(
    pure(v.custom<Uint8Array>(isBytes, "not bytes")),
    v.minLength(min),
    v.maxLength(max),
  );
}

/**
 * Any value that an event can carry.
 * @tier everyday
 */
export function anything(): Schema<unknown> {
  return v.unknown();
}

/** The properties that Zod 4 requires of a nested schema. */
type ZodField =
  | "version"
  | "def"
  | "deferred"
  | "run"
  | "parse"
  | "traits"
  | "values"
  | "propValues"
  | "pattern"
  | "constr"
  | "bag"
  | "isst";

/** The schema that {@link secret} returns. It can be a field of these helpers, of Valibot and of Zod 4. @tier advanced */
export interface SecretSchema<out Value, out Input> extends Schema<Secret<Value>> {
  readonly "~standard": StandardSchema<Secret<Value>, "valibot", Input>;
  readonly _zod: Record<ZodField, never> & { output: Secret<Value>; input: Input };
  // The properties that Valibot requires of a nested schema.
  readonly kind: "schema";
  readonly type: "secret";
  readonly expects: string;
  readonly reference: never;
  readonly "~run": never;
  readonly "~types"?: { input: Input; output: Secret<Value>; issue: never } | undefined;
}

/**
 * A value that only sealed steps can carry. The sender gives the plain value or a box. Every reader gets a box, which
 * prints as `[secret]` and is read with `reveal()`.
 *
 * @param schema any Standard Schema, for the plain value
 *
 * @tier everyday
 * @example
 * ```ts run
 * import { event } from "aura-choreography/dsl";
 * import { bytes, record, secret } from "aura-choreography/runtime/schema";
 *
 * const Key = event("Key", record({ key: secret(bytes(32)) }), "device");
 * ```
 */
export function secret<Value, Input = unknown>(
  schema: PayloadSchema<Value, Input>,
): SecretSchema<
  Value,
  unknown extends Input ? WithPlainSecrets<Secret<Value>> : Input | Secret<Input>
>;
export function secret(schema: PayloadSchema<unknown>): PayloadSchema<unknown> {
  return secretSchema(schema);
}

/**
 * The empty payload, for an event whose name is its whole meaning. It refuses any field.
 * @tier everyday
 */
export const nothing: Schema<NoPayload> = record<NoPayload>({});

/**
 * A device id, as in the account's roster: 1 to 32 lower-case letters, digits or hyphens, not
 * starting with a hyphen.
 * @tier everyday
 */
export const deviceId: Schema<string> = text({ matches: /^[a-z0-9][a-z0-9-]{0,31}$/ });

/**
 * A threshold key's public package, for a message that passes one to a contact.
 * @tier everyday
 */
export const publicPackage: Schema<PublicPackage> = record<PublicPackage>({
  account: text({ max: 64 }),
  keyset: text({ matches: KEY_NAME }),
  threshold: integer({ min: 1, max: 64 }),
  members: list(deviceId, { max: 64 }),
  groupKey: bytes(32),
  commitments: list(bytes(32), { max: 64 }),
  verifyingShares: list(bytes(32), { max: 64 }),
});

const reason = text({ max: 200 });
const hash = text({ matches: /^[0-9a-f]{64}$/ });

/**
 * The payload of an abort event: the reason, and any blamed devices.
 * @tier everyday
 */
export const abortPayload: Schema<AbortPayload> = record<AbortPayload>({
  reason,
  blamed: list(record<Blame>({ device: deviceId, reason, evidence: list(hash, { max: 64 }) }), {
    max: 64,
  }),
});

/**
 * Whether an untrusted value fits the schema.
 * @tier advanced
 */
export function fits<Value>(schema: Schema<Value>, value: unknown): value is Value {
  return v.is(valibot(schema), value);
}

/**
 * Narrows a schema to Valibot's type. The run-time check gives untyped callers a clear error for
 * another library's schema.
 */
function valibot<Value>(schema: Schema<Value>): v.GenericSchema<unknown, Value> {
  if (isValibotSchema(schema)) return schema;
  throw new ProtocolError({
    code: "InvalidDeclaration",
    what: "a nested schema comes from another library",
    todo: "write the whole schema with one library",
  });
}

function isValibotSchema<Value>(
  schema: Schema<Value>,
): schema is Schema<Value> & v.GenericSchema<unknown, Value> {
  return "~run" in schema;
}
