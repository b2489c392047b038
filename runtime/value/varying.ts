/**
 * Distinguishes schemas that only check a value's shape from those that may read a clock or a
 * database, and so may accept a value now and reject it later. It inspects the internals of Zod,
 * Valibot and ArkType. In doubt, a schema counts as varying. A role journals the output of a
 * varying schema, so that its replay after a restart sees the same value.
 */
import { Pinned } from "../../dsl/model/pinned.ts";
import { fieldOf, nodeOf } from "./schema-node.ts";
import type { Schema } from "./schema-node.ts";

const variesBySchema = new WeakMap<Schema, boolean>();

/**
 * The names of the Zod 3, Zod 4 and Valibot schemas and checks that call no application code, in
 * lower case and without `Zod` or underscores. Any other name counts as impure, including one from
 * a later release.
 */
const PURE: ReadonlySet<string> = new Set(
  `any unknown never void null undefined nan boolean string number bigint date literal templateliteral enum nativeenum picklist
  object strictobject looseobject objectwithrest record map set array tuple stricttuple loosetuple tuplewithrest
  union discriminatedunion variant intersection intersect pipe pipeline secret brand branded flavor readonly
  optional exactoptional undefinedable nullable nullish nonoptional nonnullable nonnullish default prefault
  lessthan greaterthan minvalue maxvalue gtvalue ltvalue value values multipleof numberformat bigintformat integer safeinteger finite
  minlength maxlength length lengthequals nonempty minsize maxsize size sizeequals minbytes maxbytes
  stringformat regex email url uuid ulid base64 hexadecimal digits isodate isodatetime isotimestamp startswith endswith includes
  overwrite trim tolowercase touppercase title description metadata`.split(/\s+/),
);

/**
 * The options through which a pure schema can still take a function. Valibot computes a `message`
 * for each variant that fails.
 */
const CALLBACKS = ["transform", "fn", "default", "defaultValue", "fallback", "message"];

/**
 * Matches the functions that Zod 4 passes to `overwrite` to implement `trim` and the case
 * conversions.
 */
const OWN_OVERWRITE = /^\(?(\w+)\)?\s*=>\s*\1\.(trim|toLowerCase|toUpperCase)\(\)$/;

/**
 * Marks a schema of this package whose own functions depend on the value alone. It then varies only
 * if the schema that it wraps, `inner`, does.
 */
export function pure<S extends Schema>(schema: S, inner?: Schema): S {
  variesBySchema.set(schema, mayVary(inner));
  return schema;
}

/**
 * Checks whether the schema may parse the same value differently later. True for any unknown
 * library.
 */
export function mayVary(schema: Schema | undefined): boolean {
  if (schema === undefined || schema === Pinned.schema) return false;
  const found = variesBySchema.get(schema);
  if (found !== undefined) return found;
  // Store a provisional answer, to stop the recursion in a schema that contains itself.
  variesBySchema.set(schema, true);
  const varies = mayVaryItself(schema) || partsOf(schema).some(mayVary);
  variesBySchema.set(schema, varies);
  return varies;
}

/**
 * Checks whether the schema, apart from its nested schemas, may run application code or has a bound
 * that looks like a date. An ArkType schema is checked as a whole.
 */
function mayVaryItself(schema: Schema): boolean {
  const { vendor } = schema["~standard"];
  // ArkType's JSON refers to each function by a name in its registry, `$ark`. `Date` or ten digits
  // in a row suggest a bound that is a date or a timestamp.
  if (vendor === "arktype")
    return /\$ark|Date|\d{10}/.test(JSON.stringify(fieldOf(schema, "json")));
  const own = definitionOf(schema);
  const isKnown = vendor === "zod" ? own !== schema : vendor === "valibot" && "~run" in schema;
  if (
    !isKnown ||
    fieldOf(own, "async") === true ||
    takesCallback(own) ||
    hasGetter(fieldOf(own, "entries"))
  )
    return true;
  const pipe = listOf(own, "pipe");
  const steps = pipe.length > 0 ? pipe.slice(1) : [schema, ...listOf(own, "checks")];
  return steps
    .map(definitionOf)
    .some((step) => !isPureBuiltIn(step) || takesCallback(step) || hasDateBound(step));
}

function isPureBuiltIn(definition: unknown): boolean {
  const overwrite = fieldOf(definition, "tx");
  if (typeof overwrite === "function" && !OWN_OVERWRITE.test(overwrite.toString())) return false;
  return ["type", "typeName", "check"]
    .map((field) => fieldOf(definition, field))
    .filter((name) => typeof name === "string")
    .every((name) => PURE.has(name.replaceAll(/^Zod|_/g, "").toLowerCase()));
}

function takesCallback(definition: unknown): boolean {
  // Avoid getters, because reading a Zod 4 default would compute it. Such a default is harmless:
  // the sender puts it in the bytes.
  const valueOf = (name: string): unknown =>
    Object.getOwnPropertyDescriptor(definition, name)?.value;
  // Ignore `when` on length and size checks, where Zod 4 sets it itself.
  const isSized = /length|size/.test(String(valueOf("check")));
  return [...CALLBACKS, ...(isSized ? [] : ["when"])].some(
    (name) => typeof valueOf(name) === "function",
  );
}

/** Detects a field schema behind a getter, which Valibot calls at each parse. */
function hasGetter(fields: unknown): boolean {
  return Object.values(Object.getOwnPropertyDescriptors(fields ?? {})).some(
    (each) => "get" in each,
  );
}

/**
 * Detects a bound such as `min(new Date())` or `min(Date.now())`, which changes with each start of
 * the process.
 */
function hasDateBound(check: unknown): boolean {
  // Zod 3 turns the bounds of a date into numbers.
  if (fieldOf(check, "typeName") === "ZodDate") return listOf(check, "checks").length > 0;
  const bound = fieldOf(check, "requirement") ?? fieldOf(check, "value");
  // This range holds the Unix timestamps since 2001, in seconds or in milliseconds.
  if (typeof bound === "number") return bound > 1e9 && bound < 1e13;
  return typeof bound === "string"
    ? /^\d{4}-\d\d/.test(bound)
    : fieldOf(bound, "getTime") !== undefined;
}

function partsOf(schema: Schema): readonly (Schema | undefined)[] {
  const { inner, options, fields, rest, key, stages } = nodeOf(schema);
  return [...inner, ...options, ...fields.values(), rest, key, ...stages.map(([, stage]) => stage)];
}

function definitionOf(part: unknown): unknown {
  if (fieldOf(part, "~run") !== undefined) return part;
  return fieldOf(fieldOf(part, "_zod"), "def") ?? fieldOf(part, "_def") ?? part;
}

function listOf(owner: unknown, name: string): readonly unknown[] {
  const list = fieldOf(owner, name);
  return Array.isArray(list) ? list : [];
}
