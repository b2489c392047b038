/** Each option of each verb left out, misspelt or wrong: one short message, where the mistake is. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { compile, openProject } from "../../codegen/compile.ts";
import { optionFault } from "../../dsl/chain/build.ts";
import { lacking } from "../../dsl/check/required-options.ts";
import { writeExamples } from "../docs/compile.ts";
import type { Workspace } from "../docs/compile.ts";
import { complaints, sampledVersions } from "./compilers.ts";
import type { Complaint } from "./compilers.ts";
import { parts, rightSteps, slips } from "./slips.ts";

const texts = [parts, ...rightSteps, ...slips.map(({ text }) => text)];

/** The compiler's own words for a name that is no option, which quote all the types around it. */
const unknownName = /Object literal may only specify known properties/;

describe("a slip in the options of a step", () => {
  let workspace: Workspace;

  beforeAll(() => {
    workspace = writeExamples(texts.map((code) => ({ file: "", line: 1, code, run: false })));
  });

  afterAll(() => workspace.remove());

  it.each(sampledVersions)(
    "is told in short, on its line, by TypeScript %s",
    async (version) => {
      const found = await complaints(version, workspace.folder);
      const about = (index: number): readonly Complaint[] =>
        found.filter(({ program }) => program === `example-${index}`);
      expect(rightSteps.flatMap((_, index) => about(index + 1))).toEqual([]);
      for (const [index, { name, lines }] of slips.entries()) {
        const said = about(rightSteps.length + index + 1);
        expect(said.length, name).toBeGreaterThan(0);
        expect
          .soft(
            said.filter(({ line }) => !lines.includes(line)),
            name,
          )
          .toEqual([]);
      }
      const lengths = found.map(({ text }) => [text.length, text] as const);
      const [longest = [0, ""]] = lengths
        .filter(([, text]) => !unknownName.test(text))
        .toSorted(([a], [b]) => b - a);
      expect(found.map(({ text }) => text).filter((text) => text.includes("Chain<"))).toEqual([]);
      console.info(`TypeScript ${version}: ${longest[0]} characters at most: ${longest[1]}`);
      expect(longest[0]).toBeLessThanOrEqual(300);
      expect(Math.max(...lengths.map(([length]) => length))).toBeLessThanOrEqual(450);
    },
    240_000,
  );

  it("is told by the generator, where an option is missing", () => {
    const project = openProject();
    const missing = slips.filter(({ name }) => / without (?!on)/.test(name));
    for (const [index, { name, text, lines }] of missing.entries()) {
      const { problems } = compile(project.createSourceFile(`/${index}.ts`, text));
      const said = problems.map(({ what, todo, places: [{ line }] }) => ({ what, todo, line }));
      const [verb = "", , option] = name.split(" ");
      // In the samples with `only`, the row `event` also holds the other options.
      const expected = lacking(
        verb,
        option !== "event" ? option : text.includes("only:") ? "by" : "payload",
      );
      expect(said, name).toContainEqual({ ...expected, line: lines[0] });
    }
  });

  it("is tried with every option that there is", () => {
    for (const verb of new Set(slips.map(({ name }) => name.split(" ")[0] ?? ""))) {
      const known = optionFault(verb, ["none"])?.todo.replace("Use one of: ", "").split(", ") ?? [];
      const tried = slips.filter(({ name }) => name.startsWith(`${verb} with a misspelt`));
      const names = new Set(tried.map(({ name }) => name.split(" ").at(-1)));
      // A family has no right value of `commits` to start from.
      if (verb === "collect" || verb === "distribute") names.add("commits");
      expect(
        known.filter((option) => !names.has(option)),
        verb,
      ).toEqual([]);
    }
  });
});
