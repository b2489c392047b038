/** Erases the secret and the journal of a role that has ended, once its orphans have been reported. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SessionState } from "../../account/sessions.ts";
import type { Device } from "../../event/device.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { drive, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { Effects } from "./effects.ts";
import type { TrackedRole } from "./effects.ts";
import type { Finality } from "./finality.ts";
import { Journal, isStored } from "./journal.ts";
import { RoleEffects } from "./role-effects.ts";
import { crashCountName, roleSecretName } from "./secret.ts";

export interface Eraser {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly effects?: Effects;
  readonly off?: AbortSignal;
  /** Follows the commit points of a role that ran before a restart. */
  readonly finalityOf?: ((role: RoleEffects) => Finality | undefined) | undefined;
}

/** If the role, one of its `once` actions or `onOrphan` is still running, this happens later, in the background. */
export function* eraseRole(eraser: Eraser, session: string, role: string): Task<void> {
  const { device, effects = new Effects({}) } = eraser;
  const name = roleSecretName(session, role);
  const known = (): readonly TrackedRole[] => effects.rolesOf(session, role);
  const isDone = (): boolean => known().every((each) => each.isDone);
  const journal = new Journal(device.erasable, name);
  const wasStored = yield* isStored(device.erasable, name);
  if (wasStored && known().length === 0 && (yield* isReadable(journal)) && known().length === 0)
    reportJournal({ ...eraser, effects }, session, role, journal);
  if (!isDone()) {
    // If erasing fails, the next start tries again.
    waitUntil(isDone, effects.changes)
      .then(() => drive(eraseRole({ ...eraser, effects }, session, role)))
      .catch(() => undefined);
    return;
  }
  if (known().some(({ isUnhandled }) => isUnhandled)) return;
  if (wasStored) yield* journal.erase();
  if (wasStored && (yield* isStored(device.erasable, crashCountName(session))))
    yield* settled(device.erasable.erase(crashCountName(session)));
  yield* settled(device.erasable.erase(name));
  for (const each of known()) effects.roles.delete(each);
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

/** Whether none of the device's roles in the session can resume. */
export function isOverFor(
  { device, ledger }: Eraser,
  { id, status, participants }: SessionState,
): boolean {
  if (status === "Aborted" || status === "TimedOut") return true;
  const roles = rolesPlayedBy(participants, device.id);
  return roles.every((role) => recordsIn(ledger, id).endOf(role, device.id).hasEnded);
}

/** Also true if a journal cannot be read. */
export function* hasStoredUndo({ device, ledger }: Eraser, id: string): Task<boolean> {
  const session = sessionOn(ledger, id);
  if (session === undefined) return false;
  for (const role of rolesPlayedBy(session.participants, device.id)) {
    const journal = new Journal(device.erasable, roleSecretName(id, role));
    if (!(yield* isReadable(journal))) return true;
    if (new RoleEffects(new Effects({}), { session, role, journal }).hasUndo) return true;
  }
  return false;
}

/** A damaged journal, or one of a newer format, must not stop the erasure. */
function* isReadable(journal: Journal): Task<boolean> {
  try {
    yield* journal.recover();
    return true;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

/** Reports the orphans of a role that ran before a restart. */
function reportJournal(
  { device, ledger, effects, off, finalityOf }: Eraser & { readonly effects: Effects },
  id: string,
  role: string,
  journal: Journal,
): void {
  const session = sessionOn(ledger, id);
  if (session === undefined) return;
  const left = new RoleEffects(effects, { session, role, journal, off });
  const { isCompleted } = recordsIn(ledger, id).endOf(role, device.id);
  if (isCompleted) left.assumeUsed();
  left.finality = finalityOf?.(left);
  left.dropCommitted();
  if (effects.onLeftToUndo === undefined || !left.isLeftToUndo)
    return left.end(isCompleted ? "completed" : "aborted", true);
  left.finality?.close();
  const waiting: TrackedRole = {
    options: left.options,
    isBusy: false,
    isDone: true,
    isUnhandled: true,
    hasUndo: true,
    abandon: () => undefined,
  };
  effects.roles.add(waiting).delete(left);
  effects.joinable.add(waiting);
  effects.onLeftToUndo(waiting);
  effects.changes.notify();
}

/** The session as its opening record has it, with unparsed params. */
export function sessionOn(ledger: Ledger, id: string): Session | undefined {
  const records = ledger.events({ session: id, step: openedStep }).map(readRecord);
  const opened = records.find((record) => record.kind === "opened");
  return opened && { ...opened.session, account: ledger.account, origin: opened.origin };
}
