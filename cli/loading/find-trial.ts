/**
 * Decides which protocol a path stands for, and finds its trial (a simulation fixture). A folder can
 * hold several protocols, so a trial is used only if it runs the scripts of the one that was named.
 */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { basename, dirname, join, parse, relative, resolve } from "node:path";
import { isRoleModule } from "../../codegen/files/script-names.ts";
import { lookUp, readSource } from "../../codegen/files/text-file.ts";
import { generatedIn, isTypeScript } from "../../codegen/project/generated-files.ts";
import { instanceNames } from "../../codegen/project/instance-search.ts";
import type { Script } from "../../dsl/projection/script.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { builtInFolder, isBuiltIn } from "./built-in.ts";
import { generatedImports, importedFiles, isFile } from "./generated-imports.ts";
import { importFile, unusable } from "./import-file.ts";
import {
  choreographyNames,
  fieldAdvice,
  outermost,
  scriptsIn,
  trialFrom,
  trialsIn,
  unknownFields,
} from "./module-exports.ts";
import type { TrialPlace } from "./module-exports.ts";

/** A trial, with the place from which another thread can load it. */
export interface FoundTrial extends TrialPlace {
  readonly trial: Trial;
  /** Sentences on the trials, fields and protocols that were passed over. */
  readonly notes: readonly string[];
}

/**
 * Finds and loads a protocol's trial. Without one, the trial consists of the generated scripts.
 * @param path a module that exports trials, a choreography file, a folder, or `builtin:NAME`
 * @param cwd the folder that `path` is relative to
 * @param name selects a protocol, if `path` has several
 * @throws ProtocolError `InvalidInput` if there is nothing to run, if it cannot be loaded, or if
 * `path` has several protocols and none stands out
 */
export async function findTrial(path: string, cwd: string, name?: string): Promise<FoundTrial> {
  const place = isBuiltIn(path) ? (trialFileIn(builtInFolder(path)) ?? "") : resolve(cwd, path);
  const kind = lookUp(isBuiltIn(path) ? place : path, cwd);
  if (kind === undefined) {
    throw unusable(
      `${path} does not exist`,
      "Name the folder of a protocol, or a file with a trial. A built-in protocol has a name such as builtin:dkd",
    );
  }
  const shown = isBuiltIn(path) ? path : relative(cwd, place) || ".";
  if (kind === "folder") return amongGenerated({ shown, folder: place, name }, cwd);
  const exported = await importFile(place, cwd);
  const declared = choreographyNames(exported);
  if (declared.length > 0 && !Object.hasOwn(exported, "trial"))
    return amongGenerated({ shown, folder: dirname(place), file: place, declared, name }, cwd);
  // Throws for a file without trials, or a user who forgot the export would run the folder's trial.
  return chosen(await trialsOf(place, cwd), [], { shown, name });
}

/** What the user has named. */
interface Named {
  /** The path, for messages. */
  readonly shown: string;
  /** The value of `--protocol`. */
  readonly name: string | undefined;
}

/** A folder, or a file in it with the names of the choreographies that it exports. */
interface NamedPlace extends Named {
  readonly folder: string;
  readonly file?: string;
  readonly declared?: readonly string[];
}

async function amongGenerated(named: NamedPlace, cwd: string): Promise<FoundTrial> {
  const { shown, folder, file, declared } = named;
  const modules = generatedModules(folder, file);
  const loaded = await Promise.all(modules.map((each) => importFile(each, cwd)));
  const scripts = scriptsIn(loaded).filter(({ protocol }) => declared?.includes(protocol) ?? true);
  const trials = await trialsBeside(folder, cwd);
  const unloaded = unloadedTrialNotes(folder, cwd);
  const withNotes = (found: FoundTrial, notes: readonly string[] = []): FoundTrial => ({
    ...found,
    notes: [...notes, ...unloaded, ...found.notes],
  });
  if (scripts.length === 0) {
    // The scripts of a re-exported choreography, or those written by hand, are not in this folder.
    const isOwn = file !== undefined && declaresChoreography(file);
    const usable = trials.filter(
      ({ protocol }) => !isOwn && (declared?.includes(protocol) ?? true),
    );
    if (usable.length > 0) return withNotes(chosen(usable, [], named));
    throw file === undefined
      ? unusable(
          `${shown} has neither a trial nor generated scripts`,
          unloaded.length > 0
            ? "Name the trial's file, since only trial.ts or trial.js is loaded by default"
            : "Run aura generate first",
        )
      : unusable(`${shown} has no generated scripts`, `Run aura generate ${shown}`);
  }
  const bare = [...new Set(scripts.map(({ protocol }) => protocol))].map((protocol) => {
    const place = { modules, protocol };
    return { ...place, trial: trialFrom(loaded, place), notes: [] };
  });
  const tops = new Set(outermost(scripts).map(({ protocol }) => protocol));
  const fitting = trials.filter((each) =>
    scripts.some((script) => isTrialOf(each, script, folder)),
  );
  // A file stands for its callers. A trial of a callee in it runs only by name.
  const isWanted = ({ protocol }: FoundTrial): boolean =>
    named.name !== undefined || tops.has(protocol);
  const offered = file === undefined ? fitting : fitting.filter(isWanted);
  const found = chosen(offered, bare.filter(isWanted), named);
  const passedOver =
    found.exported === undefined ? passedOverNotes(trials, found.protocol, cwd) : [];
  return withNotes(found, passedOver);
}

/**
 * Chooses among trials, and then among protocols without one. The export named `trial` comes before
 * others.
 */
function chosen(
  trials: readonly FoundTrial[],
  bare: readonly FoundTrial[],
  { shown, name }: Named,
): FoundTrial {
  const names = [...new Set([...trials, ...bare].map(({ protocol }) => protocol))];
  const [found, rival] =
    [trials.filter(({ exported }) => exported === "trial"), trials, bare]
      .map((some) => some.filter(({ protocol }) => protocol === (name ?? protocol)))
      .find((some) => some.length > 0) ?? [];
  if (found === undefined)
    throw unusable(`${shown} has no protocol '${name}'`, `Choose from ${names.join(", ")}`);
  if (rival !== undefined && rival.protocol !== found.protocol)
    throw unusable(`${shown} holds several protocols: ${names.join(", ")}`, CHOOSE);
  if (rival !== undefined)
    throw unusable(
      `${found.protocol} has several trials: ${found.exported} and ${rival.exported}`,
      "Export the one to run as trial, or export it from a file of its own and name that",
    );
  const others = name === undefined ? names.filter((each) => each !== found.protocol) : [];
  const spare = trials.filter((each) => each.protocol === found.protocol && each !== found);
  const notes = [
    ...found.notes,
    ...others.map(
      (each) => `${shown} also has ${each}, which does not run. Add --protocol ${each} for that.`,
    ),
    ...spare.map(
      ({ exported }) =>
        `The trial ${exported} does not run. To run it, export it as trial from a file of its own.`,
    ),
  ];
  return { ...found, notes };
}

const CHOOSE = "Choose one with --protocol";

/** Says that a folder's trials, none of which runs `protocol`, are not used. */
export function passedOverNotes(
  trials: readonly FoundTrial[],
  protocol: string,
  cwd: string,
): readonly string[] {
  const [file] = trials.flatMap(({ modules }) => modules);
  if (file === undefined) return [];
  const names = trials.map((each) =>
    each.protocol === protocol ? `another version or copy of ${protocol}` : each.protocol,
  );
  return [
    `${relative(cwd, file)} is not used: it is for ${[...new Set(names)].join(", ")}. It can export a trial of this ${protocol} too, under any name.`,
  ];
}

/**
 * Checks whether a trial runs the protocol of `script`, which was generated in `folder`. A digest
 * omits the code that one role runs, so a copy in another folder is told apart by the trial's imports.
 */
export function isTrialOf({ trial, modules }: FoundTrial, script: Script, folder: string): boolean {
  const { protocol, role, digest, steps } = script;
  const own = (trial.contract ?? trial).scripts[role];
  if (own?.protocol !== protocol || own.digest !== digest) return false;
  if (own.steps === steps) return true;
  // The trial has changed the script, or has it from elsewhere.
  return generatedImports(modules)
    .filter((file) => basename(file).startsWith(`${protocol}.`))
    .every((file) => realpathSync.native(dirname(dirname(file))) === realpathSync.native(folder));
}

export function trialFileIn(folder: string): string | undefined {
  return ["trial.ts", "trial.js"].map((name) => join(folder, name)).find(existsSync);
}

/** Names the files of a folder, such as `trial.mts` or `order.trial.ts`, that run only if a command is given their path. */
export function unloadedTrialNotes(folder: string, cwd: string): readonly string[] {
  const used = trialFileIn(folder);
  const isLoaded = (file: string): boolean =>
    used !== undefined && (file === used || importedFiles([used]).includes(file));
  const isCompiled = (file: string): boolean =>
    /jsx?$/.test(file) && existsSync(file.replace(/js(x?)$/, "ts$1"));
  return readdirSync(folder)
    .filter((name) => /(?:^|\.)trial\.[cm]?[jt]sx?$/.test(name))
    .map((name) => join(folder, name))
    .filter((file) => isFile(file) && !isCompiled(file) && !isLoaded(file))
    .filter((file) => !declaresChoreography(file))
    .map(
      (file) =>
        `${relative(cwd, file)} is not used: only trial.ts or trial.js is loaded by default. Pass its path, or export its trial from trial.ts.`,
    );
}

/** Loads the trials that a folder's `trial.ts` exports. */
export async function trialsBeside(folder: string, cwd: string): Promise<readonly FoundTrial[]> {
  const file = trialFileIn(folder);
  return file === undefined ? [] : trialsOf(file, cwd);
}

async function trialsOf(file: string, cwd: string): Promise<readonly FoundTrial[]> {
  const trials = trialsIn(await importFile(file, cwd)).map(([exported, trial]) => {
    const protocol = Object.values(trial.scripts)[0]?.protocol ?? "";
    const notes = unknownFields(trial).map(
      (field) =>
        `The field '${field}' of the trial in ${relative(cwd, file)} is not used. ${fieldAdvice(field)}`,
    );
    return { trial, modules: [file], protocol, exported, notes };
  });
  if (trials.length > 0) return trials;
  throw unusable(
    `${relative(cwd, file)} exports no trial`,
    "Add: export const trial = trialOf({ scripts: { … } })",
  );
}

/**
 * Lists the modules in a folder's `generated/`.
 * @param file if it declares choreographies, the modules of its neighbours are left out, since one
 * of those can have the same name
 */
export function generatedModules(folder: string, file?: string): readonly string[] {
  const place = join(folder, "generated");
  const all = existsSync(place) ? readdirSync(place).filter((name) => !isRoleModule(name)) : [];
  const sources = all.filter(isTypeScript);
  // Prefer TypeScript sources, because compiled JavaScript beside them may be stale.
  const names = sources.length > 0 ? sources : all.filter((name) => name.endsWith(".js"));
  const modules = names.map((name) => join(place, name));
  if (file === undefined || !declaresChoreography(file)) return modules;
  const stemOf = (path: string): string =>
    parse(existsSync(path) ? realpathSync.native(path) : path).name;
  const foreign = generatedIn(folder).filter(({ source }) => stemOf(source) !== stemOf(file));
  return modules.filter((module) => foreign.every(({ path }) => path !== module));
}

/** Returns the file that declares a found trial's choreography, if its generated scripts name one. */
export function sourceOf({ modules, protocol }: TrialPlace): string | undefined {
  return importedSources(modules, `${protocol}.`)[0];
}

/** Returns the choreography files behind the generated files that `modules` import, whose names start with `prefix`. */
export function importedSources(modules: readonly string[], prefix = ""): readonly string[] {
  return generatedImports(modules)
    .filter((file) => basename(file).startsWith(prefix))
    .flatMap((file) => generatedIn(dirname(dirname(file))).filter(({ path }) => path === file))
    .map(({ source }) => source)
    .filter(existsSync);
}

/** Checks whether a file defines a choreography, directly or by exporting a call of a fragment (a function that returns one). */
export function declaresChoreography(file: string): boolean {
  const text = readSource(file);
  return /\bchoreography\(/.test(text) || instanceNames(file, text).length > 0;
}
