/**
 * Decides whether a member of a family (a role that several devices play) may still join a
 * completed session. A session counts as completed once its single-device roles are done, while
 * families may still exchange events. For example, a chair announces a vote and completes, and the
 * voters then send their votes to each other. A voter that comes online late must still join.
 */
import { isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { membersOf, rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

/**
 * Checks whether this device sends a message that a role on another, unfinished device waits for. A
 * step that a single-device role also waited for is excluded, because that role's completion shows
 * that the step is over. Always false without a single-device role, or if a script's format does
 * not allow late joining.
 */
export function isStillAwaited(
  { ledger, device }: { readonly ledger: Ledger; readonly device: string },
  { id, participants }: Session,
  scripts: ScriptsByRole,
): boolean {
  const roles = Object.keys(participants);
  const singles = roles.filter((role) => typeof participants[role] === "string");
  if (
    singles.length === 0 ||
    Object.values(scripts).some((script) => !rulesFor(script).joinsCompleted)
  )
    return false;
  const labels = (of: readonly string[], kind: (node: ScriptNode) => boolean) =>
    nodesWithin(of.flatMap((role) => scripts[role] ?? []))
      .filter(kind)
      .map(({ label }) => label);
  const unfinished = roles.filter((role) =>
    membersOf(participants, role).some(
      (other) => other !== device && !recordsIn(ledger, id).endOf(role, other).hasEnded,
    ),
  );
  const passedBySingles = labels(singles, isEventWait);
  const awaited = labels(unfinished, isEventWait);
  return labels(rolesPlayedBy(participants, device), isEventWrite).some(
    (label) => awaited.includes(label) && !passedBySingles.includes(label),
  );
}
