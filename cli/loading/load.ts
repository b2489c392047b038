/**
 * Loads a user's protocol for the CLI: its trial (a simulation fixture with scripts, actions and
 * params) if there is one, or else its generated scripts.
 */
import { dirname, resolve } from "node:path";
import { instanceNames } from "../../codegen/project/instance-search.ts";
import { lookUp, readSource } from "../../codegen/files/text-file.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { readJson } from "../flags/json.ts";
import type { TrialFlags } from "../flags/trial.ts";
import { actionsIn, unusedActions, withAdditions } from "./contract-actions.ts";
import { findTrial, generatedModules, sourceOf } from "./find-trial.ts";
import { importFile, unusable } from "./import-file.ts";
import { paramsNotes } from "./json-params.ts";
import { choreographyNames, isProtocol } from "./module-exports.ts";
import type { Exports, TrialPlace } from "./module-exports.ts";
import { mayDeclare } from "./needs-trial.ts";
import { reexportNotes } from "./reexports.ts";
import { expectCurrent } from "./stale-scripts.ts";

/** The location and flags of a trial, as plain data that can be sent to a worker thread. */
export interface TrialSource extends TrialPlace {
  readonly path: string;
  readonly cwd: string;
  readonly actions: readonly string[];
  /** The JSON value of `--params`. It is read only once, because its file may be a pipe. */
  readonly params: unknown;
  /** The file that declares the protocol's choreography, if it is known. */
  readonly choreography: string | undefined;
  /** The roles of the protocol that was generated from that file. */
  readonly roles: Trial["roles"];
}

/**
 * Finds the trial that a command's path and flags stand for.
 * @param note is told of each trial, protocol, export or param that will not be used
 * @throws ProtocolError `InvalidInput` if there is nothing to run, or its scripts are out of date
 */
export async function trialSource(
  path: string,
  cwd: string,
  flags: TrialFlags,
  note: (sentence: string) => void,
): Promise<TrialSource> {
  const { actions = [] } = flags;
  const params = readJson("--params", flags.params, cwd);
  expectCurrent(path, cwd);
  const noteReexports = (running?: string): void => {
    const isSkipped = (name: string): boolean =>
      name !== running && name === (flags.protocol ?? name);
    for (const each of reexportNotes(path, cwd, isSkipped)) note(each);
  };
  const { trial, notes, ...place } = await findTrial(path, cwd, flags.protocol).catch(
    (error: unknown) => {
      noteReexports();
      throw error;
    },
  );
  noteReexports(place.protocol);
  for (const each of notes) note(each);
  const choreography = sourceOf(place);
  const roles = Object.keys(trial.scripts);
  const modules = await loadActions(actions, roles, cwd);
  for (const each of unusedActions(actions, modules, roles)) note(each);
  const [script] = Object.values(trial.scripts);
  if (params !== undefined && script !== undefined) {
    if (script.params === undefined && !mayDeclare(trial, choreography, ["params"]))
      note(`${script.protocol} declares no params, so it has no use for --params.`);
    else for (const each of paramsNotes(script, params)) note(each);
  }
  const generated =
    choreography === undefined
      ? []
      : await generatedProtocols(dirname(choreography), choreography, cwd);
  const protocol = generated.find(({ digest }) => digest === script?.digest);
  return { ...place, path, cwd, actions, params, choreography, roles: protocol?.roles };
}

/** Loads a trial, with the actions and params from `--actions` and `--params` in place of its own. */
export async function loadTrial(
  path: string,
  cwd: string,
  { protocol, actions = [], params, roles }: Partial<TrialSource> = {},
): Promise<Trial> {
  const { trial } = await findTrial(path, cwd, protocol);
  const modules = await loadActions(actions, Object.keys(trial.scripts), cwd);
  return withAdditions(trial, { modules, params, roles });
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
  const exported = isFolder ? {} : await importFile(place, cwd);
  const declared = new Set([
    ...choreographyNames(exported),
    ...(isFolder ? [] : instanceNames(place, readSource(place))),
  ]);
  const generated = isFolder
    ? await generatedProtocols(place, undefined, cwd)
    : await generatedProtocols(dirname(place), place, cwd);
  const protocols = [
    ...Object.values(exported).filter(isProtocol),
    ...generated.filter((each) => isFolder || declared.has(each.name)),
  ];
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

/** Loads the protocols that were generated in `folder`, or from one `file` in it. */
async function generatedProtocols(
  folder: string,
  file: string | undefined,
  cwd: string,
): Promise<readonly AnyProtocol[]> {
  const protocols: AnyProtocol[] = [];
  for (const module of generatedModules(folder, file).filter((each) =>
    each.endsWith(".protocol.ts"),
  ))
    protocols.push(...Object.values(await importFile(module, cwd)).filter(isProtocol));
  return protocols;
}
