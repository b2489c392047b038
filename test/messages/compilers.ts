/** The compilers that the types must hold on, and what they say of a folder of programs. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { FAST_GC } from "../node-flags.ts";

/** tsd's, ts-morph's, and the one that builds. */
export const versions = { "5.9": "typescript-5.9", "6.0": "typescript-6.0", "7.0": "typescript" };

export type Version = keyof typeof versions;

/** For bulk comparisons: the fast compiler in CI, and all three in `npm run soak`. */
export const sampledVersions: readonly Version[] =
  process.env["SOAK"] === undefined ? ["7.0"] : ["5.9", "6.0", "7.0"];

export interface Complaint {
  /** File name without folder and ending. */
  readonly program: string;
  /** The file's path from the repository's root. */
  readonly path: string;
  readonly line: number;
  /** What the compiler prints, its continuation lines included, without the file's path. */
  readonly text: string;
}

/** With several checkers, each works out the same types anew; other tests have work for the cores. */
export function sparing(compiler: string): readonly string[] {
  return compiler === versions["7.0"] ? ["--checkers", "1"] : [];
}

const run = promisify(execFile);

/** Everything that compiler `version` prints about `project`, in the order of the programs. */
export async function complaints(version: Version, project: string): Promise<readonly Complaint[]> {
  const compiler = `node_modules/${versions[version]}/bin/tsc`;
  const options = ["-p", project, "--pretty", "false", ...sparing(versions[version])];
  const { stdout } = await run(process.execPath, [...FAST_GC, compiler, ...options], {
    maxBuffer: 64 * 1024 * 1024,
  }).catch((failure: { readonly stdout?: string; readonly stderr?: string }) => {
    if (typeof failure.stdout === "string") return { stdout: failure.stdout };
    throw failure;
  });
  return parse(stdout);
}

function parse(output: string): readonly Complaint[] {
  const found: Complaint[] = [];
  for (const line of output.split("\n")) {
    const start = /^(.*?)([^/\\]+)\.ts\((\d+),(\d+)\): (.*)$/.exec(line);
    const last = found.at(-1);
    if (start !== null) {
      const [, folder = "", program = "", row = "", column = "", text = ""] = start;
      found.push({
        program,
        path: `${folder}${program}.ts`,
        line: Number(row),
        text: `${row}:${column} ${text}`,
      });
    } else if (line.startsWith("error ")) {
      // No file is at fault, so nothing was checked.
      throw new Error(line);
    } else if (line.trim() !== "" && last !== undefined) {
      found[found.length - 1] = { ...last, text: `${last.text}\n${line}` };
    }
  }
  return found.sort((a, b) =>
    a.program === b.program ? a.line - b.line : a.program < b.program ? -1 : 1,
  );
}
