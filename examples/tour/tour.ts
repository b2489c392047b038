/** Runs the compiler and the generator on copies of the DKD choreography, and prints what they produce. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { generate } from "aura-choreography/codegen";
import { outlineOf, swapSteps } from "./source.ts";

type Print = (line: string) => void;

export const DKD = "protocols/dkd/choreography.ts";
export const clone: string = dirname(
  createRequire(import.meta.url).resolve("aura-choreography/package.json"),
);

/**
 * @param source the text of the choreography
 * @throws if the compiler refuses it, or accepts it with the reveal before the commitment
 */
export function tour(source: string, print: Print): void {
  const { session, roles } = outlineOf(source);
  const indented: Print = (line) => print(`   ${line}`);
  const folder = mkdtempSync(join(tmpdir(), "aura-tour-"));
  try {
    const copy = withBuiltImports(source);
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    writeFileSync(join(folder, "original.ts"), copy);
    writeFileSync(join(folder, "swapped.ts"), swapSteps(copy, "Commit", "Reveal"));

    print("1. A session type gives the order of a protocol's steps\n");
    indented("In deterministic key derivation (DKD), several devices derive one key together.");
    indented(`${DKD} declares:\n`);
    indented(`  ${session}\n`);
    indented("(. then    * from many devices    ? may time out    {role} computed by that role)");

    print("\n2. A step out of order does not compile\n");
    indented("tsc checks the original, and a copy that reveals before it commits:\n");
    for (const line of compileBoth(folder)) indented(`  ${line}`);

    print("\n3. The generator projects the original into one script per role\n");
    indented("Roles communicate through the ledger, a replicated log of signed messages.");
    const [problem] = generate({ cwd: folder, files: ["original.ts"] }).refused;
    if (problem !== undefined) throw problem;
    for (const role of roles) {
      const file = `dkd.${role}.ts`;
      print(`\n   ${file}`);
      const script = readFileSync(join(folder, "generated", file), "utf8");
      for (const line of instructionsOf(script)) indented(`  ${line}`);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Points the relative imports at dist/, so that a copy compiles outside the clone. */
function withBuiltImports(source: string): string {
  return source.replaceAll(/from "(\..*)\.ts"/g, (_, path: string) => {
    const built = join(clone, "dist", dirname(DKD), `${path}.js`);
    return `from ${JSON.stringify(built)}`;
  });
}

function compileBoth(folder: string): readonly string[] {
  const unexpected = compile(folder, "original.ts");
  if (unexpected.length > 0) throw new Error(`tsc refused the original:\n${unexpected.join("\n")}`);
  const errors = compile(folder, "swapped.ts");
  if (errors.length === 0) throw new Error("tsc accepted a reveal before its commitment");
  return ["original.ts: no errors", ...errors];
}

/** Type-checks a file with tsc, and returns the lines of its errors. */
function compile(folder: string, file: string): readonly string[] {
  const tsc = join(clone, "node_modules/typescript/bin/tsc");
  const flags = [
    "--ignoreConfig",
    "--noEmit",
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
  ];
  const { status, stdout, stderr, error } = spawnSync(
    process.execPath,
    [tsc, file, ...flags, "--pretty", "false"],
    { cwd: folder, encoding: "utf8" },
  );
  if (error !== undefined) throw error;
  if (status === 0) return [];
  if (!stdout.startsWith(file)) throw new Error(`tsc did not check ${file}:\n${stdout}${stderr}`);
  return stdout.trimEnd().split(/\r?\n/);
}

/**
 * Lists each instruction of a generated script, with the comment that the generator wrote above it.
 */
function instructionsOf(script: string): readonly string[] {
  return [...script.matchAll(/\/\/ (.*)\s+\{\s*instruction: "(\w+)"/g)].map(
    ([, comment = "", instruction = ""]) => `${instruction.padEnd(16)}${comment}`,
  );
}
