/** The generator refuses a secret that the source shows outside a sealed step, and nothing else. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const schemas = `import { z } from "zod";
import { event } from "aura-choreography";
import { list, record, secret as hidden, text } from "aura-choreography/runtime/schema";
import * as s from "aura-choreography/runtime/schema";
export const Login = z.object({ name: z.string(), pin: hidden(z.string()) });
export const Key = event("Key", record({ keys: list(hidden(text())) }), "device");
export const all = { plain: text(), pin: s.secret(text()) };
export const keyed = (inner) => record({ key: hidden(inner) });
export const nameOf = (schema) => schema.shape.name;
export { z, s };`;

function refusals(step: string, head = "", result = "nothing"): readonly string[] {
  bench.write("schemas.ts", schemas);
  bench.write(
    "p.ts",
    `import { choreography, one } from "aura-choreography";
import { Key, Login, all, keyed, nameOf, s, z } from "./schemas.ts";
export const p = choreography("p", { roles: { a: one, b: one }, session: "Tell", within: 5, ${head} })
  .${step}
  .returns("${result}");`,
  );
  return generate({ files: ["p.ts"], cwd: bench.folder }).refused.map(({ message }) => message);
}

const broadcast = (options: string): string => `broadcast("Tell", { by: "a", ${options} })`;
const send = (options: string): string => `send("Tell", { by: "a", to: "b", ${options} })`;

it.each([
  "event: Key",
  "schema: Login",
  "schema: Login.strict().optional()",
  "schema: z.array(z.union([z.null(), Login]))",
  "schema: all.pin",
  "schema: s.record({ ...all })",
  "schema: keyed(z.string())",
  "schema: z.object({}).extend({ pin: s.secret(z.string()) })",
])("refuses %s unless it is sealed", (options) => {
  expect(refusals(broadcast(options))).toEqual([
    expect.stringContaining("Use send or distribute with sealed: true"),
  ]);
  expect(refusals(send(options))).toEqual([expect.stringContaining("Add sealed: true")]);
  expect(refusals(send(`${options}, sealed: true`))).toEqual([]);
});

it.each([
  "Login.omit({ pin: true })",
  "Login.pick({ name: true }).strict()",
  "Login.extend({ pin: z.null() })",
  "Login.shape.name",
  "nameOf(Login)",
  "all.plain",
  "s.record({ ...all, pin: s.text() })",
])("accepts %s, which only mentions a secret", (schema) => {
  expect(refusals(broadcast(`schema: ${schema}`))).toEqual([]);
});

it("refuses a secret in the params and in the result", () => {
  expect(refusals(broadcast(""), "params: Login")).toEqual([
    expect.stringContaining("params are public"),
  ]);
  expect(refusals(send("event: Key, sealed: true"), "", "Tell")).toEqual([
    expect.stringContaining("results are stored"),
  ]);
});
