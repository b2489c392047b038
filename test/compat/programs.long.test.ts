/** The programs of the latest release's manual and lessons compile and run, with the scripts that it generated. Reads dist/. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { upgradeSteps } from "./release/upgrade-steps.ts";
import { unpack } from "./tools/archive.ts";
import { programProject } from "./tools/program-project.ts";
import type { ProgramRun } from "./tools/program-project.ts";

const project = programProject();
const programs = join(project.folder, "programs");
unpack(new URL("release/programs.json.br", import.meta.url), programs);
afterAll(project.remove);

const read = (file: string): string => readFileSync(join(programs, file), "utf8");
const runs: readonly ProgramRun[] = JSON.parse(read("runs.json"));

beforeAll(async () => {
  for (const { file, from, to } of upgradeSteps.flatMap(({ edits = [] }) => edits)) {
    if (!read(file).includes(from)) throw new Error(`${file} does not contain ${from}`);
    writeFileSync(join(programs, file), read(file).replaceAll(from, to));
    if (read(file).includes("choreography(") && !file.includes("/frozen/"))
      await project.aura("generate", join(programs, file));
  }
});

it("compiles every program", () => {
  expect(project.compile().map(({ file, line, text }) => `${file}:${line} ${text}`)).toEqual([]);
});

it("finds every script up to date, so that no digest has changed", async () => {
  expect(await project.aura("generate", "--check")).toBe("");
});

it.each(runs)("runs $file", async ({ file, output }) => {
  await expect(project.run(join("programs", file))).resolves.toEqual(output ?? expect.any(String));
});
