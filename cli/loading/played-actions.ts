/** Finds the actions of the roles that a terminal plays. */
import { relative } from "node:path";
import type { CommandHost } from "../../codegen/command.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { takesActions } from "../../runtime/session/actions/empty-message.ts";
import { bindRoles, unattended } from "../../runtime/session/host/passed-actions.ts";
import { loadActions, trialBeside } from "./load.ts";
import { actionsInAll, actionsOfTrial, requirePassed } from "./contract-actions.ts";
import type { ActionsByRole } from "./contract-actions.ts";

interface Sources {
  /** Where the protocol is. */
  readonly file: string;
  /** The files of `--actions`. Only without them are the trial's actions used. */
  readonly modules: readonly string[] | undefined;
}

/** @throws ProtocolError `InvalidInput` for a missing or unknown action, before any other terminal is kept waiting */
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
  requirePassed(scripts, roles, actions);
  unattended(bindRoles(scripts, roles, actions));
  // A handler declines a role that its actions do not list.
  return { ...Object.fromEntries(roles.map((role) => [role, {}])), ...actions };
}

async function fromTrial(
  { name }: AnyProtocol,
  roles: readonly string[],
  file: string,
  host: CommandHost,
): Promise<ActionsByRole> {
  const found = await trialBeside(file, host.cwd);
  const [script] = Object.values(found?.trial.contract?.scripts ?? {});
  if (found === undefined || script?.protocol !== name) return {};
  host.error(`Using the actions of ${relative(host.cwd, found.modules[0] ?? "")}.`);
  return actionsOfTrial(found.trial, roles);
}
