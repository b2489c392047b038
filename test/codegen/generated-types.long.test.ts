/**
 * Generated scripts as three compilers see them: the right ones are accepted, and of a script that
 * was edited so that it leaves the protocol, or whose choreography was, one sentence is said.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { complaints, sampledVersions } from "../messages/compilers.ts";
import type { Complaint } from "../messages/compilers.ts";
import { rightNested, wrongNested } from "./nested-mutants.ts";
import { equalScripts, wrongScripts } from "./script-mutants.ts";
import { staleScripts } from "./stale-scripts.ts";

const folder = "test/codegen";
const mutants = `${folder}/.tmp-mutants`;
const right = readFileSync("protocols/dkd/generated/dkd.participant.ts", "utf8").replaceAll(
  /from "\.\.\/(?!\.\.)/g,
  'from "../../../protocols/dkd/',
);
const flat = wrongScripts(right);
const wrong = [...flat, ...wrongNested];
const equal = [...equalScripts(right), ...rightNested];
const stale = staleScripts();
const changed = stale.flatMap(({ choreography, scripts }) => [choreography, ...scripts]);

beforeAll(() => {
  rmSync(mutants, { recursive: true, force: true });
  mkdirSync(mutants, { recursive: true });
  for (const { name, text } of [{ name: "right", text: right }, ...wrong, ...equal, ...changed]) {
    writeFileSync(`${mutants}/${name}.ts`, text);
  }
});

afterAll(() => rmSync(mutants, { recursive: true, force: true }));

it("tries every way to leave the protocol", () => {
  const names = flat.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  // Ten nodes: nine pairs of neighbours swapped, each left out, each repeated.
  expect(names.filter((name) => /^(?:swap|drop|double)-\d$/.test(name))).toHaveLength(29);
  expect(names.length).toBeGreaterThan(80);
});

for (const version of sampledVersions) {
  describe(`TypeScript ${version}`, () => {
    let found: readonly Complaint[] = [];

    beforeAll(async () => {
      found = await complaints(version, `${folder}/tsconfig.json`);
    }, 180_000);

    it("accepts the right scripts, those of the fixture among them", () => {
      const names = new Set([...wrong, ...changed].map(({ name }) => name));
      expect(found.filter(({ program }) => !names.has(program))).toEqual([]);
    });

    const saidOf = (program: string) =>
      found.filter((complaint) => complaint.program === program).map(({ text }) => text);

    it.each(wrong.map(({ name }) => name))("refuses %s, in one sentence", (name) => {
      const text =
        /^\d+:\d+ error TS2344: Type '"this script no longer matches its choreography(?:, see [^"]+)?: run aura generate"' does not satisfy the constraint 'never'\.$/;
      expect(saidOf(name)).toEqual([expect.stringMatching(text)]);
    });

    it.each([
      ["all-6", "atLeast in 'Reveal'"],
      ["unchecked-6", "accept in 'Reveal'"],
      ["swap-0", "'Describe'"],
      ["drop-9", "its end"],
      ["abort-of-another-kind", "abort"],
      ["nested-loop-without-bound", "atMost in 'Haggle'"],
    ])("says where %s is wrong", (name, place) => {
      expect(saidOf(name).join()).toContain(`choreography, see ${place}: run`);
    });

    it.each(stale)("says once of each script that $name", ({ choreography, scripts }) => {
      expect(saidOf(choreography.name)).toEqual([]);
      for (const { name, place } of scripts) {
        const sentence = `choreography, see ${place}: run aura generate"`;
        expect(saidOf(name)).toEqual([expect.stringContaining(sentence)]);
      }
    });
  });
}
