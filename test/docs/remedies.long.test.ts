/**
 * Each rule's advice works. The `-` version of its example breaks only that rule, and every program that follows the
 * message's advice passes the generator, without a warning, and the compiler.
 */
import { afterAll, beforeAll, expect, it } from "vitest";
import { diagnostics, isDiagnosticCode } from "../../dsl/check/diagnostics.ts";
import { workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";
import { advice } from "./advice.ts";
import { compileErrors, writeExamples } from "./compile.ts";
import { editedExample, remedyOf } from "./remedy.ts";

const codes = Object.keys(diagnostics).filter(isDiagnosticCode);

let bench: Workbench;

beforeAll(() => {
  bench = workbench();
  bench.write("poll.ts", remedyOf("AURA1002").right);
  bench.write("actions.ts", "export const ask = 1;\n");
});

afterAll(() => bench.close());

/** Returns the name of the file that holds `program`, or that its command line names. */
function fileOf(program: string): string {
  if (program.startsWith("aura check")) return program.trim().split(" ")[2] ?? "";
  const name = program.startsWith("global") ? "trial.scr" : "trial.ts";
  bench.write(name, program);
  return name;
}

/** Returns `program` as TypeScript, which for Scribble is the contract that `aura import` writes. */
async function sourceOf(program: string): Promise<string> {
  const file = fileOf(program);
  if (!file.endsWith(".scr")) return bench.read(file);
  const { code, out } = await bench.aura("import", file, "--contract");
  expect(code).toBe(0);
  return out.join("\n");
}

it.each(codes)("the example of %s breaks that rule, and gets its advice", async (code) => {
  const { out, errors } = await bench.aura(
    "check",
    fileOf(remedyOf(code).wrong),
    "--format",
    "tsc",
  );
  const messages = [...out, ...errors];
  const form =
    diagnostics[code].rule === "warning" ? `^warning: .*\\(${code}\\)$` : `error ${code}:`;
  expect(messages).toEqual([expect.stringMatching(form)]);

  const [message = ""] = messages;
  const [shown, ...alternatives] = advice[code];
  const followed = [shown, ...alternatives.map(([words]) => words)];
  for (const words of followed) expect(message).toContain(words);
  const offered = message.split(/, or |\. Or |\. Otherwise /).slice(1);
  expect(offered.filter((rest) => !followed.some((words) => rest.startsWith(words)))).toEqual([]);
});

it("accepts every program that follows the advice", { timeout: 240_000 }, async () => {
  const examples = [];
  for (const code of codes) {
    const [, ...alternatives] = advice[code];
    const others = alternatives.map(([, ...edits]) => editedExample(code, edits));
    for (const [index, program] of [remedyOf(code).right, ...others].entries()) {
      const example = {
        file: `${code}-${index}/poll.ts`,
        line: 1,
        code: await sourceOf(program),
        run: false,
      };
      bench.write(example.file, example.code);
      examples.push(example);
    }
  }
  const generated = await bench.aura("generate", ...examples.map(({ file }) => file));
  expect.soft(generated.errors).toEqual([]);
  expect.soft(generated.code).toBe(0);

  const workspace = writeExamples(examples);
  try {
    expect(await compileErrors(examples, workspace)).toEqual([]);
  } finally {
    workspace.remove();
  }
});
