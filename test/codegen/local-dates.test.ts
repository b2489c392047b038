/** The generator warns of an `until` that parses text which may have no time zone. */
import { afterAll, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

/** The warnings and errors for a field `at` with this schema, in the params and in a message. */
function found(
  schema: string,
  until: string,
  params = "z.object({ at, stay: Stay, days: z.array(at), ms: z.int() })",
) {
  bench.write(
    "shared.ts",
    `import * as z from "zod";
import * as v from "valibot";
export const at = ${schema};
export const Stay = z.object({ n: z.int() }).extend({ from: at.optional() });
export const toDate = (text: string | number) => new Date(text);
export function inUtc(text: string) { let full = text; full += "Z"; return full; }
export const helpers = { parse({ at: text }: { at: string }) { return Date.parse(text); } };`,
  );
  bench.write(
    "p.ts",
    `import { choreography, everyone, one, type } from "aura-choreography/dsl";
import * as z from "zod";
import * as v from "valibot";
import { at, helpers, inUtc, Stay, toDate } from "./shared.ts";
export interface Plain { readonly at: string; readonly ms: number }
export const p = choreography("p", { roles: { a: one, b: one }, session: "Terms . Due . Stay", params: ${params}, within: "1h" })
  .broadcast("Terms", { by: "a", schema: z.object({ stay: Stay }) })
  .local("Due", { at: everyone, action: ({ params }) => ({ text: params.at }) })
  .wait("Stay", { at: "a", until: ${until} }).returns("nothing");`,
  );
  const { warnings = [], refused } = generate({ files: ["p.ts"], cwd: bench.folder });
  // One schema can be that of the params and of `Terms`, and is then refused for each.
  const errors = refused.map(({ what, todo }) => `${what}. ${todo.replace(/ in the .*/, "")}`);
  return [...warnings, ...new Set(errors)];
}

const warned = [expect.stringContaining("follows the device's time zone")];
const LOCAL = "z.iso.datetime({ local: true })";
const PARSED = "({ params }) => new Date(params.at)";

it.each([
  LOCAL,
  "z.string()",
  "z.string().trim().min(1)",
  "z.string().datetime({ offset: true, local: true })",
  "z.union([z.date(), z.string()])",
  "z.nullable(z.string())",
  "z.any()",
  'z.enum(["2027-01-01T10:00"])',
  "v.pipe(v.string(), v.isoDateTime())",
])("%s may have no zone", (schema) => expect(found(schema, PARSED)).toEqual(warned));

it.each([
  "z.date()",
  "z.coerce.date()",
  "z.number().int()",
  "z.iso.date()",
  "z.iso.datetime()",
  "z.iso.datetime({ offset: true }).optional()",
  "z.string().datetime({ local: false })",
  "z.string().date()",
  'z.iso.datetime({ error: "not local time" })',
  "z.object({ a: z.string() }).extend({ a: z.date() }).shape.a",
  'z.string().endsWith("Z")',
  "z.string().transform(Number)",
  'z.string().transform((text) => text + "Z")',
  "z.string().pipe(z.iso.datetime())",
  "v.pipe(v.string(), v.isoTimestamp())",
])("%s is an instant", (schema) => expect(found(schema, PARSED)).toEqual([]));

it.each([
  "(context) => new Date(Date.parse(context.params.at) + 1000)",
  "({ params: { stay: { from = 0 } } }) => new Date(from)",
  "({ Terms }) => new Date(Terms.stay.from ?? 0)",
  "({ Due }) => new Date(Due.text)",
  "({ params }) => new Date(params.days[0]!)",
  "({ params }) => params.days.map((day) => new Date(day))[0]",
  "({ params }) => new Date(Math.max(...params.days.map(Date.parse)))",
  "({ params }) => { const { at: text } = params; return toDate(text.trim()); }",
  "({ params }) => new Date(helpers.parse(params))",
  "({ params }) => new Date(`${params.at}`)",
])("%s depends on its text's schema", (until) => {
  expect(found(LOCAL, until)).toEqual(warned);
  expect(found("z.iso.datetime()", until)).toEqual([]);
});

it.each([
  ["z.iso.date()", 'params.at + "T15:00"', warned],
  ["z.iso.date()", "`${params.at}T${params.ms}:${params.ms}`", warned],
  ["z.iso.date()", '[params.at, "15:00"].join(" ")', warned],
  ["z.iso.date()", 'params.at.replaceAll("-", "/")', warned],
  ["z.iso.date()", '...params.at.split("-").map(Number)', warned],
  ["z.iso.datetime()", "params.at.slice(0, 16)", warned],
  ["z.string()", "JSON.parse(params.at).due", warned],
  ["z.string()", "params.at.match(/.{16}/)[0]", warned],
  ["z.record(z.string(), z.string())", "Object.values(params.at)[0]", warned],
  ["z.date()", 'new Date(params.at)["setHours"](12)', warned],
  ["z.tuple([z.string(), z.int()])", "params.at[0]", warned],
  ["z.tuple([z.string(), z.int()])", "params.at[1]", []],
  ["z.date()", '"June 1, 2030"', warned],
  ["z.date()", "params.at.toISOString().slice(0, -1)", warned],
  ["z.iso.date()", 'params.at + "T15:00Z"', []],
  ["z.iso.date()", "`${params.at}T15:00:00+02:00`", []],
  ["z.string()", "`${params.at}-0500`", []],
  ["z.string()", "inUtc(params.at)", []],
  ["z.string()", "Number(params.at) + params.at.length", []],
  ["z.string()", "toDate(params.ms + 1000)", []],
  [LOCAL, "params.at.slice(0, 10)", []],
  ["z.date()", '"2030-06-01"', []],
  ["z.date()", "Date.UTC(params.at.getUTCFullYear(), 0, 1)", []],
])("with %s, new Date(%s)", (schema, text, warnings) =>
  expect(found(schema, `({ params }) => new Date(${text})`)).toEqual(warnings),
);

it("follows the fields of a declared type", () => {
  expect(found("z.date()", PARSED, "type<Plain>()")).toEqual(warned);
  expect(found("z.date()", "({ params }) => new Date(params.ms)", "type<Plain>()")).toEqual([]);
});

const READ = "({ params }) => params.at";

it.each([
  "TEXT.transform((text) => new Date(text))",
  "TEXT.transform(toDate).optional()",
  "TEXT.transform(Date.parse)",
  "TEXT.pipe(z.coerce.date())",
  "TEXT.pipe(z.coerce.date().min(0))",
  "TEXT.pipe(z.transform((text) => new Date(text)))",
  "z.pipe(TEXT, z.coerce.date())",
  "z.object({ day: TEXT }).transform(({ day }) => new Date(day))",
  "z.codec(TEXT, z.date(), { decode: (text) => new Date(text), encode: String })",
  "z.codec(TEXT, z.date(), { decode(text) { return new Date(text); }, encode: String })",
])("the schema %s depends on its text", (schema) => {
  expect(found(schema.replace("TEXT", LOCAL), READ)).toEqual(warned);
  expect(found(schema.replace("TEXT", "z.iso.datetime({ offset: true })"), READ)).toEqual([]);
});

it.each([
  ["v.pipe(v.string(), v.isoDateTime(), v.transform((text) => new Date(text)))", warned],
  ["v.pipe(v.string(), v.isoDateTime(), v.toDate())", warned],
  ["v.pipe(v.string(), v.isoTimestamp(), v.toDate())", []],
  [`${LOCAL}.transform((text) => new Date(text + "Z"))`, []],
  [`${LOCAL}.transform((text) => text + "Z").pipe(z.coerce.date())`, []],
  ["z.iso.date().pipe(z.coerce.date())", []],
  ["z.int().transform((ms) => new Date(ms))", []],
  ["z.string().refine((text) => Date.parse(text) > 0).transform(Number)", []],
  // These accept their own output, so the sender's Date travels.
  ["z.coerce.date()", []],
  ["z.union([z.date(), z.string()]).pipe(z.coerce.date())", []],
  ["z.preprocess((text) => new Date(text), z.date())", []],
  ["z.object({ day: z.coerce.date(), name: z.string().transform((text) => text.trim()) })", []],
  // The other field makes the input travel.
  ["z.object({ day: z.coerce.date(), cents: z.number().transform((n) => n * 100) })", warned],
])("the schema %s", (schema, warnings) => expect(found(schema, READ)).toEqual(warnings));
