/** Every protocol and example of the repository, in a small world with a crash and hasty timeouts. */
import { dirname, relative, resolve } from "node:path";
import { expect, it } from "vitest";
import { SymbolicScripts } from "../../../cli/loading/symbolic-scripts.ts";
import { compile, openProject } from "../../../codegen/compile.ts";
import { findChoreographies } from "../../../codegen/generate.ts";
import { verify } from "../../../runtime/verify/verify.ts";

const paths = ["examples", "protocols", "test/fixtures/protocols", "test/codegen/fixtures"].flatMap(
  (folder) => findChoreographies(resolve(folder)),
);
const project = openProject();
for (const path of paths) project.addSourceFileAtPath(path);

/** What it calls is seen with families of two, too. */
const large = new Set(["protected-resharing"]);

it.each(paths.map((path) => [relative(process.cwd(), dirname(path)), path]))("%s", (_, path) => {
  const { choreographies, locals } = compile(project.getSourceFileOrThrow(path));
  const symbolic = new SymbolicScripts(project);
  expect(choreographies).not.toEqual([]);
  for (const each of choreographies) {
    const { scripts, families } = symbolic.protocolOf(each, locals);
    const size = large.has(each.global.name) ? 1 : 2;
    const devices = Object.fromEntries(families.map((family) => [family, size]));
    const { meaning } = symbolic;
    const seen = verify(scripts, { devices, faults: 1, timeouts: "any", meaning });
    const { counterexamples, unreached, isExhaustive } = seen;
    expect({ counterexamples, unreached, isExhaustive }).toEqual({
      counterexamples: [],
      unreached: [],
      isExhaustive: true,
    });
  }
});
