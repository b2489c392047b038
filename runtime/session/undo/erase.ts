/**
 * Erases the secret and the journal of a role that has ended, once its orphans (side effects that
 * are in no result) have been reported.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SessionState } from "../../account/sessions.ts";
import { unguarded } from "../../event/erasable.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { recentSessions } from "../../ledger/live.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { drive, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { EffectTable } from "../journal/effect-table.ts";
import { recoverEffects } from "../journal/effect.ts";
import { Effects } from "../journal/effects.ts";
import type { TrackedRole } from "../journal/effects.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { Journal, isStored } from "../journal/journal.ts";
import { crashCountName, isRevoked, roleSecretName } from "../journal/secret.ts";
import type { Owner } from "./owner.ts";
import { wasUnsettled } from "./conditions.ts";
import { RoleSettlement } from "./role-settlement.ts";

export interface Eraser extends Owner {
  readonly effects?: Effects;
  readonly off?: AbortSignal;
}

/**
 * Erases a role's secret and journal. If the role, one of its `once` actions or `onOrphan` is still
 * running, that happens later, in the background. Nothing is erased if an orphan is unhandled or a
 * step may still need its `undo`.
 */
export function* eraseRole(eraser: Eraser, session: string, role: string): Task<void> {
  const { device, effects = new Effects({}) } = eraser;
  const name = roleSecretName(session, role);
  const trackedRoles = (): readonly TrackedRole[] => effects.rolesOf(session, role);
  const isDone = (): boolean => trackedRoles().every((each) => each.isDone);
  const journal = new Journal(device.erasable, name);
  const wasStored = yield* isStored(device.erasable, name);
  if (wasStored && trackedRoles().length === 0)
    journal.mayBeBehind = yield* isRevoked(device, name);
  if (
    wasStored &&
    trackedRoles().length === 0 &&
    (yield* isReadable(journal)) &&
    trackedRoles().length === 0
  )
    settleJournal({ ...eraser, effects }, session, role, journal);
  if (!isDone()) {
    // If erasing fails, the next start tries again.
    waitUntil(isDone, effects.changes)
      .then(() => drive(eraseRole({ ...eraser, effects }, session, role)))
      .catch(() => undefined);
    return;
  }
  if (trackedRoles().some(({ hasUnsettledEffects }) => hasUnsettledEffects)) return;
  if (wasStored) yield* journal.erase();
  if (wasStored && (yield* isStored(device.erasable, crashCountName(session))))
    yield* settled(unguarded(device.erasable).erase(crashCountName(session)));
  yield* settled(unguarded(device.erasable).erase(name));
  for (const each of trackedRoles()) effects.drop(each);
}

/**
 * Erases leftover secrets: of sessions that peers aborted while this device was not running them, and of roles that
 * crashed just after their last record.
 */
export function* eraseLeftOver(eraser: Eraser): Task<void> {
  for (const session of recentSessions(eraser.ledger)) {
    if (!isOverFor(eraser, session)) continue;
    for (const role of rolesPlayedBy(session.participants, eraser.device.id))
      yield* eraseRole(eraser, session.id, role);
  }
}

/** Checks that none of the device's roles in the session can resume. */
export function isOverFor(
  { device, ledger }: Pick<Eraser, "device" | "ledger">,
  { id, status, participants }: SessionState,
): boolean {
  if (status === "Aborted" || status === "TimedOut") return true;
  const roles = rolesPlayedBy(participants, device.id);
  return roles.every((role) => recordsIn(ledger, id).endOf(role, device.id).hasEnded);
}

/**
 * Checks whether a session's journals have a step with an `undo`. An unreadable journal counts as
 * having one.
 */
export function* hasStoredUndo({ device, ledger }: Eraser, id: string): Task<boolean> {
  const session = sessionOn(ledger, id);
  if (session === undefined) return false;
  for (const role of rolesPlayedBy(session.participants, device.id)) {
    const journal = new Journal(device.erasable, roleSecretName(id, role));
    if (!(yield* isReadable(journal))) return true;
    if (recoverEffects(journal).some(({ call }) => call.undo !== undefined)) return true;
  }
  return false;
}

/**
 * Loads a journal. Returns false if it is damaged or of a newer format, which must not stop its
 * erasure.
 */
function* isReadable(journal: Journal): Task<boolean> {
  try {
    yield* journal.recover();
    return true;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

/**
 * Settles the effects of a role that ran before a restart. Undoing needs the application's
 * functions, so it waits until the session is joined again.
 */
function settleJournal(
  eraser: Eraser & { readonly effects: Effects },
  id: string,
  role: string,
  journal: Journal,
): void {
  const { device, ledger, effects, off } = eraser;
  const session = sessionOn(ledger, id);
  if (session === undefined) return;
  const table = new EffectTable(effects, { session, role, journal, off });
  const { isCompleted } = recordsIn(ledger, id).endOf(role, device.id);
  for (const key of table.all.keys())
    if (isCompleted && table.wasAwaited(key) && !wasUnsettled(journal, key)) table.used(key, []);
  table.end(isCompleted ? "completed" : "aborted", true);
  const settlement = new RoleSettlement(eraser, table);
  if (settlement.needsUndo && effects.awaitJoin(table.options)) settlement.close();
  else settlement.start();
}
