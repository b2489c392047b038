/** The generator refuses schemas that depend on the device. */
import { afterAll, expect, it } from "vitest";
import { edited, workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

it.each([
  ["z.date().refine(isFuture)", "the device's clock"],
  ["z.number().transform((n) => n + Math.random())", "Math.random"],
  ["z.string().max(Number(process.env.MAX)).default('')", "process"],
  ["z.object({ error: z.number().max(Date.now()) })", "the device's clock"],
  ["z.number().max(1e6, { error: () => `over ${(1e6).toLocaleString()}` })", undefined],
  ['z.date().min(new Date("2020-01-01"))', undefined],
  ["z.date().default(() => new Date())", undefined],
  ["z.number().catch(() => Date.now())", undefined],
  ["v.fallback(v.number(), Date.now)", undefined],
  ["v.optional(v.number(), Date.now)", undefined],
])("%s uses %s", async (schema, cause) => {
  bench.write(
    "events.ts",
    `import { event } from "aura-choreography/dsl";
import { z } from "zod";
import * as v from "valibot";
const isFuture = (date: Date) => date.getTime() > Date.now();
export const Due = event("Due", ${schema}, "device");`,
  );
  bench.write(
    "choreography.ts",
    `import { Due } from "./events.ts";\n${edited(["event: Ask", "event: Due"])}`,
  );
  const { code, errors } = await bench.aura("generate");
  const error = new RegExp(`^events.ts:\\d+:\\d+, .*: a schema uses ${cause}.*AURA1811`);
  expect([code, errors]).toEqual(
    cause === undefined ? [0, []] : [1, [expect.stringMatching(error)]],
  );
});

it.each([
  ["new Date(2027, 0, day)", "a Date made from a year and a month"],
  ["new Date(`2027-01-${day}T10:00`)", "a Date made from a text without a zone"],
  ["Date.parse('2027-01-05 10:00:00')", "a Date made from a text without a zone"],
  ["new Date(`2027-01-${day}T10:00Z`)", undefined],
  ["new Date(Date.UTC(2027, 0, day))", undefined],
])("%s is local time: %s", async (date, cause) => {
  bench.write("events.ts", `export const dateOf = (day: number) => ${date};`);
  const steps = {
    shared: `.local("Due", { at: everyone, action: () => dateOf(5) })`,
    accept: `.broadcast("Due", { by: "a", event: Day, payload: () => 5, within: 9, accept: (day) => (+dateOf(day) > 0 ? accepted : uncounted) })`,
  };
  for (const step of Object.values(steps)) {
    bench.write(
      "choreography.ts",
      `import { accepted, choreography, event, everyone, one, type, uncounted } from "aura-choreography/dsl";
import { z } from "zod";
import { dateOf } from "./events.ts";
export const Day = event("Day", z.number(), "device");
export const GiveUp = event("GiveUp", z.any(), "device");
export const p = choreography("p", { roles: { a: one, b: one }, session: "Ask . Due", params: type<{}>(), abort: GiveUp })
  .broadcast("Ask", { by: "a", event: Day, payload: () => 5, within: 9 })
  ${step}
  .returns("Due");`,
    );
    const { code, errors } = await bench.aura("generate");
    const error = new RegExp(`^events.ts:1:\\d+, .*: ${cause} follows the device's time zone`);
    expect([code, errors]).toEqual(
      cause === undefined ? [0, []] : [1, [expect.stringMatching(error)]],
    );
  }
});
