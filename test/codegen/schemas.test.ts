/** The generator warns of schemas that depend on the device. */
import { afterAll, expect, it } from "vitest";
import { edited, workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

it.each([
  ["z.date().refine(isFuture)", "the device's clock"],
  ["z.number().transform((n) => n + Math.random())", "Math.random"],
  ["z.string().max(Number(process.env.MAX)).default('')", "process"],
  ["z.date().default(() => new Date())", undefined],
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
  const warning = new RegExp(`^warning: events.ts:\\d+:\\d+: a schema uses ${cause}`);
  expect([code, errors]).toEqual([0, cause === undefined ? [] : [expect.stringMatching(warning)]]);
});
