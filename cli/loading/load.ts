/**
 * Loads a user's protocol for the CLI: its trial (a simulation fixture with scripts, actions and
 * params) if there is one, or else its generated scripts.
 */
import { existsSync, readdirSync } from "node:fs";
import loader from "node:module";
import { basename, dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as v from "valibot";
import { isTypeScript } from "../../codegen/project/generated-files.ts";
import { instanceNames } from "../../codegen/project/instance-search.ts";
import { isRoleModule } from "../../codegen/files/script-names.ts";
import { isFileError, lookUp, readSource } from "../../codegen/files/text-file.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { byName } from "../../runtime/event/by-name.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { builtInFolder, isBuiltIn } from "./built-in.ts";
import { byRole, isProtocol, outermost, scriptsIn, trialIn } from "./module-exports.ts";
import type { Exports } from "./module-exports.ts";
import { actionsIn, withAdditions } from "./contract-actions.ts";
import { readJson } from "../flags/json.ts";
import type { TrialFlags } from "../flags/trial.ts";
import * as hooks from "./typescript-hooks.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";

/** A trial, and the paths of the modules that it was loaded from. */
export interface FoundTrial {
  readonly trial: Trial;
  readonly modules: readonly string[];
}

/** The location and flags of a trial, as plain data that can be sent to a worker thread. */
export interface TrialSource {
  readonly path: string;
  readonly cwd: string;
  readonly actions: readonly string[];
  /** The parsed `--params`. They are read only once, because their file may be a pipe. */
  readonly params: unknown;
}

export function trialSource(path: string, cwd: string, flags: TrialFlags = {}): TrialSource {
  const params = readJson("--params", flags.params, cwd);
  return { path, cwd, actions: flags.actions ?? [], params };
}

export async function loadTrial(
  path: string,
  cwd: string,
  { actions = [], params }: Partial<TrialSource> = {},
): Promise<Trial> {
  const { trial } = await findTrial(path, cwd);
  const modules = await loadActions(actions, Object.keys(trial.scripts), cwd);
  return withAdditions(trial, { modules, params });
}

/**
 * Returns the trial with the actions and params from `--actions` and `--params`, which override its
 * own.
 */
export async function withFlags(trial: Trial, flags: TrialFlags, cwd: string): Promise<Trial> {
  const params = readJson("--params", flags.params, cwd);
  const modules = await loadActions(flags.actions ?? [], Object.keys(trial.scripts), cwd);
  return withAdditions(trial, { modules, params });
}

/**
 * Imports the modules given with `--actions`.
 * @throws ProtocolError `InvalidInput` unless each file exports the actions of one of `roles`
 */
export async function loadActions(
  files: readonly string[],
  roles: readonly string[],
  cwd: string,
): Promise<readonly Exports[]> {
  const modules: Exports[] = [];
  for (const file of files) {
    if (lookUp(file, cwd) !== "file")
      throw unusable(`--actions ${file} is not a file`, "Name a module that exports actions");
    const exported = await importFile(resolve(cwd, file), cwd);
    const found = Object.entries(actionsIn(exported, roles));
    if (found.length === 0)
      throw unusable(
        `${file} exports no actions for ${roles.join(" or ")}`,
        `Export them under the role's name, as in export const ${roles[0]} = { … }, or by role as actions or as the default`,
      );
    const [role] = found.find(([, each]) => typeof each !== "object") ?? [];
    if (role !== undefined)
      throw unusable(
        `the ${role} that ${file} exports is not an object of actions`,
        `If it is a function that makes them, call it in another module, and name that: export const actions = { ${role}: ${role}(…) }`,
      );
    modules.push(exported);
  }
  return modules;
}

/**
 * Loads the trial in the folder of a choreography or of its generated protocol, if there is one.
 */
export async function trialBeside(path: string, cwd: string): Promise<FoundTrial | undefined> {
  const place = resolve(cwd, path);
  const folder = lookUp(path, cwd) === "folder" ? place : dirname(place);
  return trialInFolder(basename(folder) === "generated" ? dirname(folder) : folder, cwd);
}

async function trialInFolder(folder: string, cwd: string): Promise<FoundTrial | undefined> {
  const file = ["trial.ts", "trial.js"].map((name) => join(folder, name)).find(existsSync);
  if (file === undefined) return undefined;
  const trial = trialIn(await importFile(file, cwd));
  if (trial !== undefined) return { trial, modules: [file] };
  throw noTrial(relative(cwd, file));
}

/**
 * Finds and loads a protocol's trial.
 * @param path a module that exports a `trial`, or a folder. A folder's `trial.ts` is used, or else
 * its generated scripts. A choreography file or `builtin:NAME` stands for its folder
 * @param cwd the folder that `path` is relative to
 * @throws ProtocolError `InvalidInput` if there is nothing to run, or if it cannot be loaded
 */
export async function findTrial(path: string, cwd: string): Promise<FoundTrial> {
  if (isBuiltIn(path)) return findTrial(builtInFolder(path), cwd);
  const place = resolve(cwd, path);
  const found = lookUp(path, cwd);
  if (found === undefined) {
    throw unusable(
      `${path} does not exist`,
      "Name the folder of a protocol, or a file with a trial. A built-in protocol has a name such as builtin:dkd",
    );
  }
  const isFolder = found === "folder";
  if (!isFolder) {
    const exported = await importFile(place, cwd);
    const named = trialIn(exported);
    if (named !== undefined) return { trial: named, modules: [place] };
    // Fail here, or a user who forgot to export `trial` would silently run the folder's trial
    // instead.
    if (!Object.values(exported).some(isChoreography)) throw noTrial(relative(cwd, place));
  }
  const folder = isFolder ? place : dirname(place);
  return (await trialInFolder(folder, cwd)) ?? trialFromGenerated(folder, cwd);
}

/**
 * Loads the protocol that a module exports, or that was generated from a choreography file or in a
 * folder.
 */
export async function loadProtocol(
  path: string,
  name: string | undefined,
  cwd: string,
): Promise<AnyProtocol> {
  const place = resolve(cwd, path);
  const kind = lookUp(path, cwd);
  if (kind === undefined)
    throw unusable(`${path} does not exist`, "Name a file with a choreography");
  const isFolder = kind === "folder";
  const exported = isFolder ? [] : Object.values(await importFile(place, cwd));
  const declared = new Set([
    ...exported.flatMap((each) => (v.is(choreographyShape, each) ? [each.name] : [])),
    ...(isFolder ? [] : instanceNames(place, readSource(place))),
  ]);
  const protocols = exported.filter(isProtocol);
  const generated = join(isFolder ? place : dirname(place), "generated");
  const files = existsSync(generated)
    ? readdirSync(generated).filter(
        (file) => /\.protocol\.[cm]?ts$/.test(file) && !isRoleModule(file),
      )
    : [];
  for (const file of files) {
    const found = Object.values(await importFile(join(generated, file), cwd)).filter(isProtocol);
    protocols.push(...found.filter((each) => isFolder || declared.has(each.name)));
  }
  const [protocol, other] = protocols.filter((each) => each.name === (name ?? each.name));
  if (protocol !== undefined && other === undefined) return protocol;
  if (protocols.length === 0)
    throw unusable(
      `${path} has no generated protocol`,
      "Name a choreography, and run aura generate first",
    );
  throw unusable(
    `${path} has these protocols: ${protocols.map((each) => each.name).join(", ")}`,
    "Choose one with --protocol",
  );
}

function noTrial(file: string): ProtocolError {
  return unusable(
    `${file} exports no trial`,
    "Add: export const trial = trialOf({ scripts: { … } })",
  );
}

const choreographyShape = v.looseObject({
  name: v.string(),
  session: v.string(),
  steps: v.array(v.looseObject({ verb: v.string() })),
});

/** The schema of a module namespace: an object of exports by name. */
const exportsShape = byName(v.unknown());

function isChoreography(value: unknown): boolean {
  return v.is(choreographyShape, value);
}

/** Builds a trial from the scripts in a folder's `generated/`. */
async function trialFromGenerated(folder: string, cwd: string): Promise<FoundTrial> {
  const place = join(folder, "generated");
  const all = existsSync(place) ? readdirSync(place).filter((name) => !isRoleModule(name)) : [];
  const sources = all.filter(isTypeScript);
  // Prefer TypeScript sources, because compiled JavaScript beside them may be stale.
  const files = sources.length > 0 ? sources : all.filter((name) => name.endsWith(".js"));
  const modules = files.map((name) => join(place, name));
  const loaded = await Promise.all(modules.map((file) => importFile(file, cwd)));
  const scripts = outermost(scriptsIn(loaded));
  const protocols = [...new Set(scripts.map(({ protocol }) => protocol))];
  const where = relative(cwd, folder) || ".";
  if (protocols.length === 0) {
    throw unusable(`${where} has neither a trial nor generated scripts`, "Run aura generate first");
  }
  if (protocols.length > 1) {
    throw unusable(
      `${where} holds several protocols: ${protocols.join(", ")}`,
      "Write a file that exports a trial of one of them, and name it",
    );
  }
  return { trial: { scripts: byRole(scripts) }, modules };
}

/** The `registerHooks` API of newer Node versions, which deprecate `register`. */
interface SyncHooks {
  readonly registerHooks?: (given: typeof hooks) => void;
}

let hasTypeScriptLoader = false;

/** Imports a user's module, first installing the loader hooks that run TypeScript. */
async function importFile(path: string, cwd: string): Promise<Exports> {
  // If the CLI itself is running from TypeScript source, a TypeScript loader is already installed.
  if (!hasTypeScriptLoader && import.meta.url.endsWith(".js")) {
    const { registerHooks }: typeof loader & SyncHooks = loader;
    if (registerHooks === undefined) loader.register("./typescript-hooks.js", import.meta.url);
    else registerHooks(hooks);
    process.setSourceMapsEnabled(true);
  }
  hasTypeScriptLoader = true;
  try {
    return v.parse(exportsShape, await import(pathToFileURL(path).href));
  } catch (cause) {
    if (isFileError(cause))
      throw fileError("InvalidInput", `${relative(cwd, path)} cannot be loaded`, cause);
    const why = errorMessage(cause);
    throw unusable(
      `${relative(cwd, path)} cannot be loaded: ${why.replace(/\.$/, "")}`,
      "Fix that error first",
      cause,
    );
  }
}

function unusable(what: string, todo: string, cause?: unknown): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo, cause });
}
