/**
 * Loads the actions (the functions that a contract leaves to its roles) for the roles that this
 * `aura run` process plays. The other roles run in other terminals.
 */
import { basename, dirname, relative, resolve } from "node:path";
import type { CommandHost } from "../../codegen/command.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { takesActions } from "../../runtime/session/actions/empty-message.ts";
import { bindRoles, requireNoPrompts } from "../../runtime/session/host/passed-actions.ts";
import { lookUp } from "../../codegen/files/text-file.ts";
import { isTrialOf, passedOverNotes, trialsBeside, unloadedTrialNotes } from "./find-trial.ts";
import { loadActions } from "./load.ts";
import { actionsInAll, actionsOfTrial, requireActions } from "./contract-actions.ts";
import type { ActionsByRole } from "./contract-actions.ts";

interface Sources {
  /** The path of the protocol's file or folder. */
  readonly file: string;
  /** The files given with `--actions`. The trial's actions are used only if this is absent. */
  readonly modules: readonly string[] | undefined;
}

/**
 * Loads and validates the roles' actions up front, so that no other terminal is kept waiting for a
 * session that cannot start.
 * @returns `undefined` if the roles take no actions and `--actions` is absent
 * @throws ProtocolError `InvalidInput` for a missing or unknown action, or for `ask`, whose prompt
 * nobody could answer here
 */
export async function actionsToPlay(
  protocol: AnyProtocol,
  roles: string[],
  { file, modules }: Sources,
  host: CommandHost,
): Promise<ActionsByRole | undefined> {
  const { scripts } = protocol;
  const played = roles.flatMap((role) => scripts[role] ?? []);
  if (modules === undefined && !takesActions(played)) return undefined;
  const actions =
    modules === undefined
      ? await fromTrial(protocol, roles, file, host)
      : actionsInAll(await loadActions(modules, Object.keys(scripts), host.cwd), roles);
  requireActions(scripts, roles, actions);
  requireNoPrompts(bindRoles(scripts, roles, actions));
  // List every played role, even one without actions, because a terminal would decline to join as a
  // role that `actions` omits.
  return { ...Object.fromEntries(roles.map((role) => [role, {}])), ...actions };
}

/**
 * Returns the roles' actions from the trial (simulation fixture) beside `file`, or none unless it
 * has one for this contract.
 */
async function fromTrial(
  { name, scripts }: AnyProtocol,
  roles: readonly string[],
  file: string,
  host: CommandHost,
): Promise<ActionsByRole> {
  const place = resolve(host.cwd, file);
  const beside = lookUp(file, host.cwd) === "folder" ? place : dirname(place);
  const folder = basename(beside) === "generated" ? dirname(beside) : beside;
  const trials = await trialsBeside(folder, host.cwd);
  const found = trials.find((each) =>
    Object.values(scripts).some((script) => isTrialOf(each, script, folder)),
  );
  for (const note of found?.notes ?? []) host.error(note);
  if (found === undefined)
    for (const note of [
      ...passedOverNotes(trials, name, host.cwd),
      ...unloadedTrialNotes(folder, host.cwd),
    ])
      host.error(note);
  if (found?.trial.contract === undefined) return {};
  host.error(`Using the actions of ${relative(host.cwd, found.modules[0] ?? "")}.`);
  return actionsOfTrial(found.trial, roles);
}
