/** What `aura explain` shows of each rule: the first program breaks it alone, the second none. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { diagnostics, isDiagnosticCode } from "../../dsl/check/diagnostics.ts";
import { workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";
import { compileErrors, writeExamples } from "./compile.ts";
import { remedyOf } from "./remedy.ts";

const codes = Object.keys(diagnostics).filter(isDiagnosticCode);

describe("the remedy of", () => {
  let bench: Workbench;

  beforeAll(() => {
    bench = workbench();
    bench.write("poll.ts", remedyOf("AURA1002").right);
    bench.write("actions.ts", "export const ask = 1;\n");
  });

  afterAll(() => bench.close());

  /** The rules that a program breaks, or the file that a command line names. */
  async function broken(program: string): Promise<readonly string[]> {
    const name = program.startsWith("global") ? "trial.scr" : "trial.ts";
    const [, , named = name] = program.startsWith("aura check") ? program.trim().split(" ") : [];
    if (named === name) bench.write(name, program);
    const { out, errors } = await bench.aura("check", named, "--format", "tsc");
    return [...out, ...errors];
  }

  it.each(codes)("%s", async (code) => {
    const { wrong, right } = remedyOf(code);
    expect(await broken(right)).toEqual([]);
    const says =
      diagnostics[code].rule === "warning" ? `^warning: .*\\(${code}\\)$` : `error ${code}:`;
    expect(await broken(wrong)).toEqual([expect.stringMatching(says)]);
  });
});

it("The compiler accepts each remedy", { timeout: 120_000 }, async () => {
  const examples = codes
    .map((code) => ({ file: code, line: 1, code: remedyOf(code).right, run: false }))
    .filter(({ code }) => code.includes("choreography("));
  const workspace = writeExamples(examples);
  try {
    expect(await compileErrors(examples, workspace)).toEqual([]);
  } finally {
    workspace.remove();
  }
});
