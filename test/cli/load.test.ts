/** What is found of a protocol's own code. The built command reads TypeScript itself: test/package/load.long.test.ts. */
import { dirname, join, relative } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { loadTrial } from "../../cli/loading/load.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import { findChoreographies } from "../../codegen/generate.ts";
import { familiesIn } from "../../runtime/simulator/trial.ts";
import { workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const project = openProject();
/** Every choreography that has its folder for itself, by folder. */
const choreographies = ["protocols", "examples", "test/fixtures/protocols"]
  .flatMap((folder) => findChoreographies(join(root, folder)))
  .map((path) =>
    compile(project.addSourceFileAtPath(path)).choreographies.map((c) => ({ ...c.global, path })),
  )
  .flatMap((found) => (found.length === 1 ? found : []))
  .map(({ path, roles }) => [relative(root, dirname(path)), roles] as const);

describe("a protocol of the house", () => {
  it.each(choreographies)("%s can be run", async (folder, roles) => {
    const { scripts } = await loadTrial(folder, root);
    expect(Object.keys(scripts).toSorted()).toEqual(Object.keys(roles).toSorted());
    const families = Object.keys(roles).filter((role) => roles[role] === "many");
    expect([...familiesIn(scripts)].toSorted()).toEqual(families.toSorted());
  });
});

describe("what cannot be run", () => {
  const bench = workbench();
  afterAll(() => bench.close());
  const script = (protocol: string, role: string) =>
    `export const ${role} = { protocol: "${protocol}", role: "${role}", digest: "", steps: [] };`;
  bench.write("silent/trial.ts", "export const trial = { scripts: {} };");
  bench.write("empty/choreography.ts", "");
  bench.write("two/generated/give.a.ts", script("give", "a"));
  bench.write("two/generated/take.a.ts", script("take", "a"));
  bench.write("two/forgotten.ts", "const trial = { scripts: {} }; export const other = trial;");
  bench.write("throws.ts", "throw new Error('out of paper.');");
  bench.write("imports.ts", "import './missing.ts';");

  it.each([
    ["nowhere", "nowhere does not exist"],
    ["silent", "silent/trial.ts exports no trial"],
    ["silent/trial.ts", "silent/trial.ts exports no trial"],
    ["empty", "empty has neither a trial nor generated scripts"],
    ["empty/choreography.ts", "empty/choreography.ts exports no trial"],
    ["two/forgotten.ts", "two/forgotten.ts exports no trial"],
    ["two", "two holds several protocols: give, take"],
    ["throws.ts", "throws.ts cannot be loaded: out of paper"],
    ["imports.ts", expect.stringMatching(/^imports.ts cannot be loaded: .*missing.ts/)],
  ])("%s", async (path, what) => {
    await expect(loadTrial(path, bench.folder)).rejects.toMatchObject({
      code: "InvalidInput",
      what,
    });
  });
});
