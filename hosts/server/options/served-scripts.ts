/**
 * Determines the scripts and possible side effects of the server's roles, before any session
 * begins.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { hasOnceStep } from "../../../runtime/monitor/local-types.ts";
import { takesActions } from "../../../runtime/session/actions/empty-message.ts";
import { bindRoles, actionsForVersion } from "../../../runtime/session/host/passed-actions.ts";
import type { Versioned } from "../../../runtime/session/host/passed-actions.ts";
import type { Settings } from "./serve-options.ts";

/**
 * Returns the scripts of the server's roles, with their actions bound unless `actions` is a
 * per-session function.
 * @throws ProtocolError `InvalidInput` if the `actions` option does not match the roles' steps
 */
export function servedScripts(protocol: Versioned, { role, actions }: Settings): readonly Script[] {
  const roles = [role].flat();
  return typeof actions === "function"
    ? roles.flatMap((each) => protocol.scripts[each] ?? [])
    : bindRoles(protocol.scripts, roles, actionsForVersion(protocol, actions));
}

/**
 * Returns true if a session may have a side effect on the server. Per-session actions are assumed
 * to, since they may come with an `undo`.
 */
export function mayHaveEffects(protocol: Versioned, settings: Settings): boolean {
  const scripts = servedScripts(protocol, settings);
  const mayHaveUndo = typeof settings.actions === "function" && takesActions(scripts);
  return settings.save !== undefined || hasOnceStep(scripts) || mayHaveUndo;
}
