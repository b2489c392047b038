/** What the option `sealed` of a header, a step and a call does to the scripts and the digest. */
import { afterAll, expect, it } from "vitest";
import { generate } from "../../codegen/generate.ts";
import { workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

interface Options {
  readonly header?: string;
  readonly step?: string;
  readonly call?: string;
}

/** Generates a contract of two roles, which needs no choice, and returns its refusals or a script. */
function generated({ header = "", step = "", call = "" }: Options): string {
  bench.write(
    "p.ts",
    `import { choreography, one } from "aura-choreography/dsl"; import { z } from "zod";
const roles = { a: "a", b: "b" };
export const sub = choreography("sub", { roles: { a: one, b: one }, session: "Hi", within: 5 }).broadcast("Hi", { by: "a", schema: z.int() }).returns("nothing");
export const p = choreography("p", { roles: { a: one, b: one }, session: "Risk . Ack . Sub", within: 5, ${header} })
  .send("Risk", { by: "a", to: "b", schema: z.string(), ${step} })
  .send("Ack", { by: "b", to: "a" })
  .call("Sub", { choreography: sub, roles: { a: "a", b: "b" }, params: () => ({}), ${call} })
  .returns("nothing");`,
  );
  const { refused } = generate({ cwd: bench.folder, files: ["p.ts"] });
  return refused[0]?.message ?? bench.read("generated/p.a.ts");
}

const [closed, open] = ["sealed: true", "sealed: false"];

it.each<Options>([
  { header: open },
  { step: open },
  { call: open },
  { header: closed, step: open },
])("keeps the script and its digest with %j", (options) => {
  expect(generated({})).toContain("digest");
  expect(generated(options)).toBe(generated({}));
});

it("seals each payload for the header's true, and no empty message", () => {
  const sealed = generated({ step: closed });
  expect(sealed).toContain('sealedTo: "b"');
  expect(generated({ header: closed })).toBe(sealed);
  expect(generated({ header: open, step: closed })).toBe(sealed);
});

it.each<[Options, string]>([
  [{ header: "sealed: roles.a === 'a'" }, "the option 'sealed' is not the literal true or false"],
  [{ step: 'sealed: "false"' }, "the option 'sealed' is not the literal true or false"],
  [{ call: closed }, "a call cannot seal its messages"],
])("refuses %j", (options, message) => {
  expect(generated(options)).toContain(message);
});
