/** Tells the schemas that only check a value's shape from those that may read a clock or a database. */
import { Pinned } from "../../dsl/pinned.ts";
import { fieldOf, nodeOf } from "./schema-node.ts";
import type { Schema } from "./schema-node.ts";

const known = new WeakMap<Schema, boolean>();

/** The parts of Zod 3, Zod 4 and Valibot that call a function of the application. */
const CALLS = /custom|check|transform|guard|_item|effects|lazy|promise/i;

/** Marks a schema of this package whose own functions depend on the value alone. */
export function pure<S extends Schema>(schema: S, inner?: Schema): S {
  known.set(schema, mayVary(inner));
  return schema;
}

/** Whether the schema may read the same value differently later. That of an unknown library may. */
export function mayVary(schema: Schema | undefined): boolean {
  if (schema === undefined || schema === Pinned.schema) return false;
  const found = known.get(schema);
  if (found !== undefined) return found;
  // For a schema that contains itself.
  known.set(schema, true);
  const varies = hasOwnCode(schema) || partsOf(schema).some(mayVary);
  known.set(schema, varies);
  return varies;
}

function hasOwnCode(schema: Schema): boolean {
  const { vendor } = schema["~standard"];
  // ArkType's JSON refers to each function by a name in its registry.
  if (vendor === "arktype") return /\$ark|Date/.test(JSON.stringify(fieldOf(schema, "json")));
  const own = definitionOf(schema);
  const isKnown = vendor === "zod" ? own !== schema : vendor === "valibot" && "~run" in schema;
  if (!isKnown || fieldOf(own, "transform") !== undefined) return true;
  const pipe = listOf(own, "pipe");
  const steps = pipe.length > 0 ? pipe.slice(1) : [schema, ...listOf(own, "checks")];
  const names = steps
    .map(definitionOf)
    .flatMap((step) => ["type", "typeName", "check"].map((name) => fieldOf(step, name)))
    .filter((name) => typeof name === "string");
  // A bound such as `min(new Date())` moves with each start of the process.
  const isDated = steps.some((step) => step !== schema) && isDate(own);
  return isDated || names.some((name) => CALLS.test(name));
}

function isDate(definition: unknown): boolean {
  return fieldOf(definition, "type") === "date" || fieldOf(definition, "typeName") === "ZodDate";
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
