/** Any legal name survives import, generation, compilation and a run, as ESM and as CommonJS. Reads dist/. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { workbench } from "../codegen/workbench.ts";
import { seedOfRun } from "../seed.ts";
import { run, tsc } from "./project.ts";

const awkward = [
  ["P", "C", "D"],
  ["Host", "host", "hOst"],
  ["Event", "Protocol", "Events"],
  ["Require", "Exports", "Module"],
  ["Class", "Constructor", "ToString"],
  ["A", "A", "AProtocol"],
  ["ScriptOf", "Require", "Then"],
  ["Object", "Default", "_"],
];
const name = fc.oneof(
  fc.constantFrom(...awkward.flat()),
  fc.stringMatching(/^[A-Z_][A-Za-z0-9_]{0,3}$/),
);
const numRuns = process.env["SOAK"] === undefined ? 3 : 200;
const drawn = fc.sample(fc.uniqueArray(name, { minLength: 3, maxLength: 3 }), {
  seed: seedOfRun(),
  numRuns,
});

const program = (folders: readonly string[]) => `import { fleet } from "aura-choreography/testing";
for (const file of ${JSON.stringify(folders)}) {
  const protocol = Object.values(await import(file)).find((value) => value.scripts);
  const [first, second] = Object.keys(protocol.roles);
  await fleet("x", "y").play(protocol, { participants: { [first]: "x", [second]: "y" } });
  console.log(file);
}`;

it.each(["module", "commonjs"])("names yield code that runs in a %s project", async (type) => {
  const bench = workbench();
  onTestFinished(() => bench.close());
  const compilerOptions = { strict: true, module: "nodenext", skipLibCheck: true, types: [] };
  bench.write("tsconfig.json", JSON.stringify({ compilerOptions }));
  bench.write("package.json", JSON.stringify({ type }));
  bench.write("node_modules/.keep", "");
  symlinkSync(process.cwd(), join(bench.folder, "node_modules/aura-choreography"));
  const cases = [...awkward, ...drawn];
  for (const [at, [protocol, a, b]] of cases.entries()) {
    bench.write(
      "p.scr",
      `global protocol ${protocol}(role ${a}, role ${b}) { ${protocol}() from ${a} to ${b}; }`,
    );
    expect((await bench.aura("import", "p.scr", "-o", `${at}/choreography.ts`)).errors).toEqual([]);
  }
  const starters = ["main", "host", "new"];
  for (const starter of starters) expect((await bench.aura("new", starter)).errors).toEqual([]);
  expect((await bench.aura("generate")).errors).toEqual([]);
  const protocols = cases.map((_, at) => {
    const files = bench.list(`${at}/generated`);
    expect(new Set(files.map((file) => file.toLowerCase())).size).toBe(files.length);
    return `./${at}/generated/${files.find((file) => /^[^.]+\.protocol\.ts$/.test(file))?.replace(/ts$/, "js")}`;
  });
  expect(tsc("typescript", bench.folder)).toBe("");
  bench.write("all.mjs", program(protocols));
  expect(run(bench.folder, "all.mjs")).toMatchObject({
    stderr: "",
    stdout: `${protocols.join("\n")}\n`,
  });
  expect(run(bench.folder, "main/main.js").stdout).toBe("phone: 1 said yes\nlaptop: 1 said yes\n");
});
