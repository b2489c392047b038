/** `--params` gives the values that JSON lacks, where the schema wants them. */
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import * as z from "zod";
import * as z3 from "zod/v3";
import { paramsFromJson, paramsNotes } from "../../cli/loading/json-params.ts";
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { bytes, list, optional, record, table, text } from "../../runtime/schema.ts";

const read = (params: PayloadSchema<unknown>, json: unknown): unknown =>
  paramsFromJson({ protocol: "p", params }, json);
const iso = "2030-06-01T10:00:00.000Z";
const date = new Date(iso);

const zodSchema = z.object({
  note: z.string(),
  days: z.array(z.object({ at: z.date().optional() })),
  end: z.union([z.object({ n: z.number() }), z.object({ at: z.date(), text: z.string() })]),
  due: z.date().nullable(),
  big: z.bigint(),
});
const zod3Schema = z3.object({
  note: z3.string(),
  days: z3.array(z3.object({ at: z3.date().optional() })),
  end: z3.union([z3.object({ n: z3.number() }), z3.object({ at: z3.date(), text: z3.string() })]),
  due: z3.date().nullable(),
  big: z3.bigint(),
});
const valibotSchema = v.object({
  note: v.string(),
  days: v.array(v.object({ at: v.optional(v.date()) })),
  end: v.union([v.object({ n: v.number() }), v.object({ at: v.date(), text: v.string() })]),
  due: v.nullable(v.date()),
  big: v.bigint(),
});
const arkSchema = type({
  note: "string",
  days: type({ "at?": "Date" }).array(),
  end: type({ n: "number" }).or({ at: "Date", text: "string" }),
  due: "Date | null",
  big: "bigint",
});

describe.each<[string, PayloadSchema<unknown>]>([
  ["Zod 4", zodSchema],
  ["Zod 3", zod3Schema],
  ["Valibot", valibotSchema],
  ["ArkType", arkSchema],
])("with %s", (_, schema) => {
  const given = (at: unknown, big: unknown) => ({
    note: iso,
    days: [{ at }, {}, { at }],
    end: { at, text: iso },
    due: at,
    big,
  });

  it("converts dates and bigints, and leaves strings that look like them", () => {
    expect(read(schema, given(iso, "12345678901234567890"))).toEqual(
      given(date, 12345678901234567890n),
    );
    expect(read(schema, given("2030-06-01", 7))).toEqual(given(new Date("2030-06-01"), 7n));
  });

  it.each(["2030-06-01T10:00:00", "2030-02-30", "2030-13-01", "June 1", 5])("refuses %s", (at) => {
    expect(() => read(schema, given(at, 1))).toThrow('write a Date as "1970-01-02"');
  });
});

it("reads hex as bytes, also in the built-in schemas", () => {
  const schema = record({ id: text(), keys: table(list(bytes(2))), salt: optional(bytes()) });
  expect(read(schema, { id: "0102", keys: { a: ["0102"] }, salt: "" })).toEqual({
    id: "0102",
    keys: { a: [Uint8Array.of(1, 2)] },
    salt: new Uint8Array(),
  });
});

it("keeps a string that the schema takes", () => {
  const schema = z.object({ a: z.union([z.date(), z.string()]), b: z.coerce.date() });
  expect(read(schema, { a: iso, b: iso })).toEqual({ a: iso, b: iso });
});

it("converts the lists and records in a union", () => {
  const days = Array.from({ length: 30 }, (_, at) => at);
  const schema = z.union([z.number(), z.array(z.date()), z.record(z.string(), z.date())]);
  const byName = (at: unknown) => Object.fromEntries(days.map((day) => [`day ${day}`, at]));
  expect(
    read(
      schema,
      days.map(() => iso),
    ),
  ).toEqual(days.map(() => date));
  expect(read(schema, byName(iso))).toEqual(byName(date));
});

it("names the check that a date fails, and not its type", () => {
  const schema = z.object({ at: z.date().max(new Date(0)) });
  expect(() => read(schema, { at: iso })).toThrow("too_big");
});

it("says that a date stays a string without a schema", () => {
  expect(paramsNotes({ protocol: "p" }, { stay: { at: iso } })).toEqual([
    expect.stringContaining("'stay.at' of --params stays a string"),
  ]);
});
