/** Checks that a server does not trust its clients' choice of roles, or input that has no schema. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { actionsForVersion, bindRoles } from "../../../runtime/session/host/passed-actions.ts";
import {
  hasUncheckedParams,
  uncheckedParamsError,
} from "../../../runtime/session/open/unchecked-params.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { mayHaveUncheckedPrompt, uncheckedPrompt } from "./asked-steps.ts";
import type { ServiceContext } from "./context.ts";
import type { Settings } from "./serve-options.ts";
import { servedScripts } from "./served-scripts.ts";
import {
  requireStreamActions,
  undeclaredUndoIn,
} from "../../../runtime/session/open/stream-undos.ts";

/**
 * @param roles the roles that the server plays
 * @throws ProtocolError `InvalidInput` if clients begin sessions, and could choose their roles or
 * pass params without a check
 */
export function requireAccessRules(
  served: AnyProtocol,
  roles: readonly string[],
  { mayPlay, invitedOnly }: Settings,
): void {
  if (mayPlay !== undefined && typeof mayPlay !== "function")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the option mayPlay is invalid",
      todo: "Pass a function, as in mayPlay: ({ user, role }) => user.roles.includes(role)",
    });
  if (invitedOnly === true) return;
  const clientRoles = (version: AnyProtocol): readonly string[] =>
    Object.keys(version.roles).filter((role) => !roles.includes(role));
  if (served.uncheckedParams === true && clientRoles(served).length > 0)
    throw uncheckedParamsError(served.name, "a client");
  const choice = versionsOf(served)
    .map(clientRoles)
    .find(({ length }) => length > 1);
  if (choice !== undefined && mayPlay === undefined)
    throw new ProtocolError({
      code: "InvalidInput",
      what: `any user could choose to play any of the roles ${choice.join(", ")}, or all of them`,
      todo: "Pass mayPlay: ({ user, role, room }) => user.roles.includes(role), or invitedOnly: true and name the users in service.start. mayPlay: () => true allows every choice",
      where: { protocol: served.name },
    });
}

/**
 * Returns true if no client may begin a session of a version: the server's actions have an
 * undeclared `undo` in it, or it is an earlier one that takes input which it cannot check.
 */
export function onlyResumes(
  { served, settings, undeclaredUndo }: ServiceContext,
  version: AnyProtocol,
): boolean {
  if (version === served) return undeclaredUndo !== undefined;
  const bound = servedScripts({ ...served, scripts: version.scripts }, settings);
  return (
    undeclaredUndoIn(bound) !== undefined ||
    hasUncheckedParams(served, version, {}) ||
    bound.some((script) => uncheckedPrompt(script) !== undefined)
  );
}

/**
 * @param bound the scripts of the server's roles, with their actions
 * @throws ProtocolError `InvalidInput` if a `local` step without a schema is a prompt
 */
export function requireCheckedPrompts(bound: readonly Script[]): void {
  for (const script of bound) {
    const step = uncheckedPrompt(script);
    if (step !== undefined)
      throw new ProtocolError({
        code: "InvalidInput",
        what: `the action of '${step}' is ask, but its result has no schema that checks the answer`,
        todo: "Give the step a schema, as in result: z.boolean(), and run aura generate. That keeps the version and its open sessions",
        where: { protocol: script.protocol, role: script.role, step },
      });
  }
}

/**
 * Applies `requireCheckedPrompts` and `requireStreamActions` to the result of an `actions` function,
 * which `serve` could not check when it was called.
 */
export function requireCheckedActions(
  { served, roles, settings }: ServiceContext,
  { scripts }: AnyProtocol,
  actions: unknown,
): void {
  if (typeof settings.actions !== "function") return;
  requireStreamActions({ ...served, scripts }, roles, actions);
  const open = roles.filter(
    (role) => scripts[role] !== undefined && mayHaveUncheckedPrompt(scripts[role]),
  );
  if (open.length > 0)
    requireCheckedPrompts(
      bindRoles(scripts, open, actionsForVersion({ ...served, scripts }, actions)),
    );
}
