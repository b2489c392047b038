/** A folder for a test's own choreographies, and the command line run in it. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { commands } from "../../cli/commands.ts";
import { runCommand } from "../../codegen/command.ts";
import { generate } from "../../codegen/generate.ts";

/** What one run of the command line did. */
export interface Run {
  readonly code: number;
  readonly out: readonly string[];
  readonly errors: readonly string[];
}

export interface Workbench {
  readonly folder: string;
  /** A source that imports `./parts.ts` gets one, unless the test has written its own. */
  write(path: string, text: string | Uint8Array): void;
  read(path: string): string;
  remove(path: string): void;
  /** Names of the files in `folder`, sorted; none where there is no such folder. */
  list(folder: string): readonly string[];
  /** When `path` was last written; `age` first makes it look older. */
  written(path: string): number;
  age(path: string): void;
  aura(...args: readonly string[]): Promise<Run>;
  close(): void;
}

/** The names that the tests' choreographies import. The generator reads them and runs none. */
const parts = [
  "Abort",
  "AbortPoll",
  "Answer",
  "Ask",
  "Other",
  "Said",
  "Tell",
  "ask",
  "count",
  "decide",
  "least",
  "longest",
  "reply",
  "tell",
]
  .map((name) => `export const ${name} = "${name}";\n`)
  .concat("export class Vote {}\n")
  .join("");

export function workbench(): Workbench {
  const around = mkdtempSync(join(tmpdir(), "aura-codegen-"));
  const folder = join(around, "project");
  for (const each of [folder, join(around, "node_modules")]) mkdirSync(each);
  for (const library of ["node_modules/valibot", "node_modules/zod"])
    symlinkSync(resolve(library), join(around, library), "junction");
  const at = (path: string) => join(folder, path);
  return {
    folder,
    write: (path, text) => {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), text);
      const beside = at(join(dirname(path), "parts.ts"));
      if (String(text).includes('"./parts.ts"') && !existsSync(beside))
        writeFileSync(beside, parts);
    },
    read: (path) => readFileSync(at(path), "utf8"),
    remove: (path) => rmSync(at(path), { recursive: true }),
    list: (path) => (existsSync(at(path)) ? readdirSync(at(path)).sort() : []),
    written: (path) => statSync(at(path)).mtimeMs,
    age: (path) => utimesSync(at(path), 1, 1),
    aura: (...args) => aura(folder, args),
    close: () => rmSync(around, { recursive: true }),
  };
}

/** Runs `aura` with `args` in `cwd`. */
export async function aura(cwd: string, args: readonly string[]): Promise<Run> {
  const out: string[] = [];
  const errors: string[] = [];
  const code = await runCommand(args, commands, {
    cwd,
    out: (line) => out.push(line),
    error: (line) => errors.push(line),
  });
  return { code, out, errors };
}

/** Generates `file`, and returns the errors that an allow comment lifts, followed by the warnings. */
export function risksIn(cwd: string, file: string): readonly string[] {
  const { refused, warnings = [] } = generate({ files: [file], cwd });
  const other = refused.find(({ todo }) => !todo.includes("@allow"));
  if (other !== undefined) throw other;
  return [...refused.map(({ message }) => message), ...warnings];
}

/** A right choreography, whose wrong versions the tests make. */
export const rightSource = `import { choreography, everyone, many, one, type } from "aura-choreography/dsl";
import { AbortPoll, Answer, Ask, ask, count, reply } from "./parts.ts";

export const poll = choreography("poll", {
  roles: { chair: one, voter: many },
  session: "Ask . Answer* . Count",
  params: type<object>(),
  abort: AbortPoll,
})
  .broadcast("Ask", { by: "chair", event: Ask, payload: ask, within: 5 })
  .collect("Answer", { by: "voter", event: Answer, payload: reply, atLeast: 2, within: 5 })
  .local("Count", { at: everyone, action: count, combines: "Answer" })
  .returns("Count");
`;

/** A wrong version of the right choreography, and what the generator says of it. */
export interface Wrong {
  readonly name: string;
  readonly edits: readonly (readonly [from: string, to: string])[];
  readonly says: readonly string[];
}

/** The right choreography with `from`, which must be in it once, replaced by `to`. */
export function edited(...edits: readonly (readonly [from: string, to: string])[]): string {
  return edits.reduce((text, [from, to]) => {
    if (text.split(from).length !== 2) throw new Error(`not once in the source: ${from}`);
    return text.replace(from, () => to);
  }, rightSource);
}

/** The files that give each role a protocol of its own, in the order in which they are written. */
export function roleModules(protocol = "poll", roles = ["chair", "voter"]): readonly string[] {
  return [
    ...roles.map((role) => `${protocol}.${role}.protocol.ts`),
    `${protocol}.role-outlines.ts`,
  ];
}

/** All generated files of a choreography whose actions are inline and whose events are elsewhere, sorted. */
export function generatedFiles(protocol = "poll", roles = ["chair", "voter"]): readonly string[] {
  const scripts = [...roles, "protocol"].map((part) => `${protocol}.${part}.ts`);
  return [...scripts, ...roleModules(protocol, roles)].toSorted();
}
