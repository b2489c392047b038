/**
 * Converts `--params` to the values that JSON lacks: an ISO date to a `Date`, an integer to a
 * `bigint`, and hex to bytes. Standard Schema shows no structure, so the schema is asked instead: a
 * value is converted only where the schema refuses it. This code also runs in the explorer page.
 */
import { hexToBytes } from "@noble/hashes/utils.js";
import type { PayloadSchema, SchemaIssue } from "../../dsl/model/event.ts";
import { printable } from "../../runtime/event/show.ts";
import { invalidParams } from "../../runtime/origin/params.ts";
import { isPromise } from "../../runtime/task.ts";
import { expectedBy, isRefused, parse, validate } from "../../runtime/value/parse.ts";
import { isPlainObject, mutableCopy, setField } from "../../runtime/value/plain.ts";

type Schema = PayloadSchema<unknown>;
type Path = readonly string[];

/** A part of the params, with a value that it may stand for. */
interface Conversion {
  readonly path: Path;
  readonly kind: "date" | "bigint" | "bytes";
  readonly value: unknown;
}

/** The protocol whose params are given. */
interface Taker {
  readonly protocol: string;
  readonly params?: Schema | undefined;
}

/**
 * Returns the params that the JSON value stands for.
 * @throws ProtocolError `InvalidInput` if the schema refuses them
 */
export function paramsFromJson({ protocol, params: schema }: Taker, json: unknown): unknown {
  if (schema === undefined) return json;
  let params = json;
  for (let next: unknown = json; next !== undefined; next = withOneIssueFixed(schema, params))
    params = next;
  const parsed = parse(schema, mutableCopy(params));
  if (!("issue" in parsed) || !isRefused(parsed)) return params;
  throw invalidParams({ protocol }, { ...parsed, todo: parsed.todo ?? ADVICE });
}

const ADVICE =
  'Pass values that match the params schema. In JSON, write a Date as "1970-01-02" or "1970-01-02T09:30:00Z", a bigint as digits in quotes, and bytes as hex';

/** Says which parts of `--params` the actions do not get as the user may expect. */
export function paramsNotes(taker: Taker, json: unknown): readonly string[] {
  const { protocol, params: schema } = taker;
  if (schema === undefined) {
    const date = conversionsIn(json, []).find(({ kind }) => kind === "date");
    if (date === undefined) return [];
    return [
      `${protocol} has no params schema, so '${printable(date.path.join("."))}' of --params stays a string. For a Date, declare the params with a schema.`,
    ];
  }
  const parsed = parse(schema, mutableCopy(paramsFromJson(taker, json)));
  const dropped = "value" in parsed ? droppedFields(json, parsed.value) : [];
  return dropped.map(
    (field) => `The schema of ${protocol} drops '${printable(field)}' from --params.`,
  );
}

function droppedFields(given: unknown, parsed: unknown): readonly string[] {
  if (!isPlainObject(given) || !isPlainObject(parsed)) return [];
  return Object.keys(given).flatMap((key) =>
    Object.hasOwn(parsed, key)
      ? droppedFields(given[key], parsed[key]).map((field) => `${key}.${field}`)
      : [key],
  );
}

/** Returns the params with the conversions that one of the schema's issues calls for, or `undefined` if none does. */
function withOneIssueFixed(schema: Schema, params: unknown): unknown {
  for (const issue of issuesOf(schema, params) ?? []) {
    const path = pathOf(issue);
    const possible = conversionsIn(path.reduce(partOf, params), path);
    for (const conversions of combinationsOf(possible)) {
      const converted = conversions.reduce(applied, params);
      const left = issuesOf(schema, converted);
      if (left?.every((each) => !isWithin(pathOf(each), path)) === true) return converted;
    }
    // A value of the expected type can still fail a check, and the error should name that check.
    const expected = expectedBy(issue).toLowerCase();
    const meant = possible.find(
      (each) => isWithin(path, each.path) && expected.endsWith(each.kind),
    );
    if (meant !== undefined) return applied(params, meant);
  }
  return undefined;
}

/** Returns `undefined` if the schema throws or is asynchronous, which `parse` then reports. */
function issuesOf(schema: Schema, value: unknown): readonly SchemaIssue[] | undefined {
  try {
    const result = validate(schema, mutableCopy(value));
    if (!isPromise(result)) return result.issues ?? [];
    Promise.resolve(result).catch(() => undefined);
    return undefined;
  } catch {
    return undefined;
  }
}

function pathOf({ path = [] }: SchemaIssue): Path {
  return Array.from(path, (part) => String(typeof part === "object" ? part.key : part));
}

function isWithin(path: Path, outer: Path): boolean {
  return outer.every((key, at) => path[at] === key);
}

/** Bounds the search in a union with many fields that could be converted. */
const MAX_COMBINATIONS = 2000;

/**
 * Lists the sets of conversions to try, the smallest first, because a union reports one issue for
 * all its fields. The items of a list are converted alike. The last sets convert all of one kind.
 */
function* combinationsOf(possible: readonly Conversion[]): Generator<readonly Conversion[]> {
  const groupOf = ({ path, kind }: Conversion): string =>
    JSON.stringify([kind, ...path.map((key) => key.replace(/^\d+$/, "0"))]);
  const groups = [...new Set(possible.map(groupOf))].map((name) =>
    possible.filter((each) => groupOf(each) === name),
  );
  // A work list that grows during the loop. `from` is the first group that a set can still add.
  const sets = [{ chosen: Array<Conversion>(), from: 0 }];
  for (const { chosen, from } of sets)
    for (const [at, group] of groups.entries()) {
      if (at < from || sets.length > MAX_COMBINATIONS) continue;
      sets.push({ chosen: [...chosen, ...group], from: at + 1 });
      yield [...chosen, ...group];
    }
  for (const kind of new Set(possible.map((each) => each.kind)))
    yield possible.filter((each) => each.kind === kind);
}

function conversionsIn(value: unknown, path: Path): readonly Conversion[] {
  if (Array.isArray(value) || isPlainObject(value))
    return Object.entries(value).flatMap(([key, part]) => conversionsIn(part, [...path, key]));
  if (typeof value === "number")
    return Number.isInteger(value) ? [{ path, kind: "bigint", value: BigInt(value) }] : [];
  if (typeof value !== "string") return [];
  const conversions: readonly Conversion[] = [
    { path, kind: "date", value: dateIn(value) },
    { path, kind: "bigint", value: /^-?\d+$/.test(value) ? BigInt(value) : undefined },
    {
      path,
      kind: "bytes",
      value: /^(?:[\da-f]{2})*$/i.test(value) ? hexToBytes(value) : undefined,
    },
  ];
  return conversions.filter((each) => each.value !== undefined);
}

/** A time must have a zone, or it would be another instant on another machine. */
const ISO_DATE = /^(\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

function dateIn(text: string): Date | undefined {
  const [, day] = ISO_DATE.exec(text) ?? [];
  if (day === undefined || Number.isNaN(Date.parse(text))) return undefined;
  // The parser would turn February 30 into a day of March.
  return new Date(day).toISOString().startsWith(day) ? new Date(text) : undefined;
}

function partOf(value: unknown, key: string): unknown {
  const isContainer = Array.isArray(value) || isPlainObject(value);
  return isContainer && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
}

/** Returns a copy of the params with one conversion made. */
function applied(params: unknown, { path: [key, ...path], ...rest }: Conversion): unknown {
  if (key === undefined) return rest.value;
  const part = applied(partOf(params, key), { path, ...rest });
  if (Array.isArray(params))
    return params.map((item: unknown, at) => (String(at) === key ? part : item));
  const copy = isPlainObject(params) ? { ...params } : {};
  setField(copy, key, part);
  return copy;
}
