/** One compilation: what a file holds, what each role does, and what is wrong. */
import { describe, expect, it, vi } from "vitest";
import { compile, compileScribble, openProject } from "../../codegen/compile.ts";
import { project } from "../dsl/project.ts";
import { edited, rightSource } from "./workbench.ts";

const sources = openProject();
// The file is not on disk, so its import does not resolve.
const compiled = (text: string, taken?: Set<string>) =>
  compile(
    sources.createSourceFile(
      "/poll/choreography.ts",
      text.replace('"./parts.ts";', "$& // @allow AURA1809"),
      { overwrite: true },
    ),
    taken,
  );

describe("a file of choreographies", () => {
  it("compiles to what each role does", () => {
    const { choreographies, locals, problems } = compiled(rightSource);
    const [poll] = choreographies;
    expect(problems).toEqual([]);
    expect(choreographies.map(({ exportName }) => exportName)).toEqual(["poll"]);
    expect(locals.map(({ choreography, role }) => [choreography, role])).toEqual([
      [poll, "chair"],
      [poll, "voter"],
    ]);
    for (const { choreography, role, body } of locals)
      expect(body).toEqual(project(choreography.global, role));
  });

  it("has each role projected once, for the rules and for the scripts", () => {
    // A projection is a right fold over the steps.
    const folds = vi.spyOn(Array.prototype, "reduceRight");
    const { choreographies, locals } = compiled(rightSource);
    const folded: readonly unknown[] = folds.mock.contexts;
    folds.mockRestore();
    const steps = choreographies[0]?.global.steps;
    expect(locals).toHaveLength(2);
    expect(folded.filter((each) => each === steps)).toHaveLength(2);
  });

  it.each([
    ["a broken rule", "AURA1701", [["atLeast: 2", "atLeast: 0"]]],
    ["what cannot be read", "AURA1802", [['by: "chair"', "by: whoever"]]],
    ["a syntax error", "AURA1801", [["abort: AbortPoll", "abort: "]]],
    [
      "a role that no script can be named after",
      "AURA1802",
      [
        ["voter: many", "poll: many"],
        ['by: "voter"', 'by: "poll"'],
      ],
    ],
  ] as const)("compiles to a problem and to no role's part for %s", (_, code, edits) => {
    const { locals, problems } = compiled(edited(...edits));
    expect(problems.map((problem) => problem.code)).toEqual([code]);
    expect(locals).toEqual([]);
  });

  it("is refused where another file of its folder has the name", () => {
    const taken = new Set<string>();
    expect(compiled(rightSource, taken).problems).toEqual([]);
    expect(compiled(rightSource, taken).problems).toMatchObject([
      { code: "AURA1803", protocol: "poll", places: [{ line: 4, column: 21 }] },
    ]);
  });
});

it("a Scribble file compiles to its choreographies, or to why there are none", () => {
  const text = "global protocol Ask(role A, role B) { ask() from A to B; }";
  const { choreographies, problems } = compileScribble(text, "ask.scr");
  expect(choreographies.map(({ global }) => global.name)).toEqual(["ask"]);
  expect(problems).toEqual([]);
  expect(compileScribble(text.replace("A to B", "A to "), "ask.scr")).toMatchObject({
    choreographies: [],
    problems: [{ code: "AURA1806", places: [{ file: "ask.scr", line: 1 }] }],
  });
});
