/** The generator names the same causes as the compiler, and each of its front ends prints the rule's code. */
import { afterAll, expect, test } from "vitest";
import { LiveScripts } from "../../codegen/plugin/live-scripts.ts";
import { workbench } from "../codegen/workbench.ts";
import { supportMistakes, supportSource } from "./support-mistakes.ts";

const bench = workbench();
afterAll(() => bench.close());

function write(text: string): void {
  bench.write("support.ts", text.replace("../../../dsl/index.ts", "aura-choreography/dsl"));
}

test("accepts the contract without mistakes", async () => {
  write(supportSource);
  expect(await bench.aura("check", "support.ts")).toMatchObject({ code: 0, errors: [] });
});

const refused = supportMistakes.flatMap(({ name, text, generator }) =>
  generator === undefined ? [] : { name, text, ...generator },
);

test.each(refused)("first names the cause of $name", async ({ text, says, line }) => {
  write(text);
  const [first] = (await bench.aura("check", "support.ts")).out;
  expect(first).toMatch(new RegExp(`^support\\.ts:${line}:`));
  expect(first).toContain(says);
});

test("check, generate and the watchers all end the message with the code", async () => {
  write(supportSource.replace("first ( Pay || Due", "first ( Pay | Due"));
  const watched = new LiveScripts(bench.folder, { files: ["support.ts"] });
  watched.refresh();
  const messages = [
    ...(await bench.aura("check", "support.ts")).out,
    ...(await bench.aura("generate", "support.ts")).errors,
    ...(await bench.aura("generate", "--check", "support.ts")).errors,
    ...watched.failures.map(({ message }) => message),
  ];
  expect(messages).toEqual(Array(4).fill(expect.stringMatching(/header\. \(AURA1016\)$/)));
});

test("the advice for last outside a loop works", async () => {
  const checkWith = (action: string) => {
    write(`import { choreography, everyone, one } from "aura-choreography/dsl";
export const sum = choreography("sum", { roles: { desk: one }, session: "Base . Sum", within: "1m" })
  .local("Base", { at: everyone, action: () => 1 })
  .local("Sum", { at: everyone, action: ${action} })
  .returns("Sum");`);
    return bench.aura("check", "support.ts");
  };
  const [message] = (await checkWith("({ last }) => last.Base + 1")).out;
  expect(message).toContain("Read the earlier step's value under its label");
  expect(await checkWith("({ Base }) => Base + 1")).toMatchObject({ code: 0, errors: [] });
});
