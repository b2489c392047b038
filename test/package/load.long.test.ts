/** A user's TypeScript as the built command reads it: by Node alone. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const bench = workbench();
afterAll(() => bench.close());

const built = (path: string) => JSON.stringify(pathToFileURL(join(root, "dist", path)).href);

/** What `program` prints, which has `loadTrial`, and `ProtocolError` as the command knows it. */
function printed(program: string): string {
  const imports = `
    import { loadTrial } from ${built("cli/loading/load.js")};
    import { ProtocolError } from ${built("dsl/index.js")};`;
  const args = ["--input-type=module", "--eval", imports + program];
  return execFileSync(process.execPath, args, { cwd: bench.folder, encoding: "utf8" }).trim();
}

beforeAll(() => {
  bench.write(
    "trial.ts",
    `import { ProtocolError } from "aura-choreography/dsl";
import { what } from "./what.js";
import { todo } from "./todo";

interface Nothing {
  readonly at: "run time";
}

export const trial = {
  scripts: { a: { protocol: "p", role: "a", digest: "", steps: [] } },
  begin: (): Nothing => {
    throw new ProtocolError({ code: "InvalidInput", what, todo });
  },
};
`,
  );
  bench.write("what.ts", `export const what: string = "it rains";`);
  bench.write("todo.ts", `export const todo: string = "Stay";`);
  bench.write("broken.ts", "\n  export const trial: = 1;");
});

it("is loaded, and its errors are the command's own, on the lines of their author", () => {
  const program = `
    const trial = await loadTrial("trial.ts", process.cwd());
    try { trial.begin(); } catch (error) {
      console.log(error instanceof ProtocolError, error.stack);
    }`;
  expect(printed(program)).toMatch(/^true ProtocolError: it rains\. Stay\.\n.*trial\.ts:12:\d+/);
});

it("is refused where it does not compile", () => {
  const program = `
    console.log(await loadTrial("broken.ts", process.cwd()).catch((error) => error.message));`;
  expect(printed(program)).toMatch(
    /^broken\.ts cannot be loaded: .*broken\.ts:2:23: Type expected\. /,
  );
});

it("of this repository uses the language and the runtime of the command", () => {
  const program = `
    const { begin } = await loadTrial("protocols/dkd", ${JSON.stringify(root)});
    const devices = [{ id: "a", sealing: {} }, { id: "b", sealing: {} }];
    const random = (length) => new Uint8Array(length).fill(7);
    const { inputs } = begin({ devices, roster: { account: "a" }, threshold: 2, random });
    try { inputs({ id: "c" }); } catch (error) {
      console.log(error instanceof ProtocolError, error.message);
    }`;
  expect(printed(program)).toMatch(/^true .*only a member of the key has a share/);
});
