/** Reads the structure of a Zod 3, Zod 4 or Valibot schema, as far as defaults need it. Standard Schema exposes none. */
import * as v from "valibot";
import type { PayloadSchema, SchemaResult } from "../../dsl/model/event.ts";
import { getOrMake } from "../get-or-make.ts";
import { andThen } from "../task.ts";
import { isContainer } from "./plain.ts";

export type Schema = PayloadSchema<unknown>;

export interface SchemaNode {
  /** Returns the default input that the schema uses for a missing value. */
  readonly defaultInput: (() => unknown) | undefined;
  /** The same schema without its fallback output, if it has one (Zod 4's `default`, or `catch`). */
  readonly withoutDefault: Schema | undefined;
  /** The schemas that parse the same input: a wrapped one, or the sides of an intersection. */
  readonly inner: readonly Schema[];
  /** The variants of a union. */
  readonly options: readonly Schema[];
  /** The declared fields of an object, or items of a tuple. */
  readonly fields: ReadonlyMap<string, Schema>;
  /** The schema of all undeclared fields or items. */
  readonly rest: Schema | undefined;
  /** The schema of a record's keys. */
  readonly key: Schema | undefined;
  /** The later stages of a pipe, each with the part of the pipe before it. */
  readonly stages: readonly (readonly [Schema, Schema])[];
}

const nodes = new WeakMap<Schema, SchemaNode>();

/** Returns a schema's structure. A schema of any other library appears to have no parts. */
export function nodeOf(schema: Schema): SchemaNode {
  return getOrMake(nodes, schema, () => readNode(schema));
}

/**
 * Builds a schema's node from the internal fields of its library. Each list of field names covers
 * the spellings of all three libraries.
 */
function readNode(schema: Schema): SchemaNode {
  const zod4 = fieldOf(fieldOf(schema, "_zod"), "def");
  const pipe: unknown = fieldOf(schema, "pipe");
  // A Valibot pipe copies the fields of its first item, so treat it as a wrapper of that item.
  const items: readonly unknown[] = Array.isArray(pipe) ? pipe : [];
  const [first] = items;
  const own = first === undefined ? schema : { schema: first };
  const definition = fieldOf(schema, "kind") === "schema" ? own : (zod4 ?? fieldOf(schema, "_def"));
  const get = (name: string): unknown => fieldOf(definition, name);
  const schemasIn = (...names: string[]): readonly Schema[] => names.flatMap(get).filter(isSchema);
  const has = (name: string): boolean => name in Object(definition);
  const hasOutputDefault = zod4 !== undefined && get("type") === "default";
  const hasInputDefault = !hasOutputDefault && (has("defaultValue") || has("wrapped"));
  const hasFallback = fieldOf(schema, "fallback") !== fieldOf(first, "fallback");
  const isIntersection = get("type") === "intersect";
  // In Zod 3, `type` is the item of an array, or the schema under a brand.
  const isBrand = get("typeName") === "ZodBranded";
  const fields = callIfFunction(get("shape") ?? get("entries") ?? get("items"));
  const inner = [
    ...schemasIn("innerType", "wrapped", "schema", "in", "left", "right"),
    ...schemasIn(isBrand ? "type" : isIntersection ? "options" : ""),
    ...[callIfFunction(get("getter"))].filter(isSchema),
  ];
  const wrapped = hasOutputDefault || has("catchValue") ? inner[0] : undefined;
  return {
    defaultInput: hasInputDefault
      ? () => callIfFunction(get("defaultValue") ?? get("default"))
      : undefined,
    withoutDefault: hasFallback ? withoutFallback(schema) : wrapped,
    inner,
    options: isIntersection ? [] : schemasIn("options"),
    fields: new Map(
      Object.entries(isContainer(fields) ? fields : {}).flatMap(([key, each]) =>
        isSchema(each) ? [[key, each]] : [],
      ),
    ),
    rest: schemasIn(
      "element",
      "item",
      "valueType",
      "value",
      "rest",
      "catchall",
      isBrand ? "" : "type",
    )[0],
    key: schemasIn("key", "keyType")[0],
    stages: [schemasIn("in", "out"), ...valibotStages(items)].flatMap(([before, stage]) =>
      before && stage ? [[before, stage]] : [],
    ),
  };
}

/**
 * Returns a Valibot schema that fails instead of using its fallback. Valibot keeps no reference to
 * the inner schema, but reads the fallback from `this`.
 */
function withoutFallback(schema: Schema): Schema {
  const fallback = {};
  const run = fieldOf(schema, "~run");
  const validate: Schema["~standard"]["validate"] = (input) =>
    andThen<unknown, SchemaResult<unknown>>(
      typeof run === "function" && Reflect.apply(run, { fallback }, [{ value: input }, {}]),
      (result) => {
        const value = fieldOf(result, "value");
        return value === fallback ? { issues: [] } : { value };
      },
    );
  return { "~standard": { version: 1, vendor: "valibot", validate } };
}

/**
 * Returns each later schema of a Valibot pipe, paired with a pipe of the items before it. It skips
 * a schema that follows an asynchronous item.
 */
function valibotStages(items: readonly unknown[]): readonly (readonly Schema[])[] {
  return items.flatMap((item, at) => {
    const before = items.slice(0, at);
    if (at === 0 || !isSchema(item) || before.some((each) => fieldOf(each, "async") === true))
      return [];
    return [[Reflect.apply(v.pipe, undefined, before), item].filter(isSchema)];
  });
}

function isSchema(value: unknown): value is Schema {
  return "~standard" in Object(value);
}

export function fieldOf(owner: unknown, name: string): unknown {
  return Reflect.get(Object(owner), name);
}

function callIfFunction(value: unknown): unknown {
  return typeof value === "function" ? Reflect.apply(value, undefined, []) : value;
}
