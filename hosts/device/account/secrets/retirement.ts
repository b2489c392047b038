/**
 * Retires a current data key that the wrong parties could open, although no device has been removed.
 * A record does that, so that all devices agree, and the key never becomes current again.
 */
import { releaseOf } from "../../../../runtime/ledger/format-support.ts";
import { voterIds } from "../calls.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Sharing } from "../options.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";
import type { DataKeys, Step } from "./data-keys.ts";
import { SPLITS_DATA_KEYS, comingSharings, escrowSharing, hasReached } from "./escrow-sharing.ts";
import { recipientKeyOf } from "./recipients.ts";
import { isReachable } from "../sharing.ts";

/** Returns the devices and guardians that keep the account from using only pieces. */
export function awaitedUpgrades(context: KeyContext): readonly string[] {
  const guardians = escrowSharing(context)?.members;
  if (guardians === undefined) return [];
  return notUpgraded(context, [...voterIds(context), ...guardians]);
}

export function stepToRetire(context: KeyContext, keys: DataKeys): Step | undefined {
  // Version 0.5 ignores the record, and the devices would keep moving the documents back and forth.
  if (notUpgraded(context, voterIds(context)).length > 0) return undefined;
  const current = [...keys.currentIds(), ...keys.currentIds("interim")];
  if (current.length === 0) return undefined;
  const recovery = failedRelease(context);
  if (recovery !== undefined)
    return () => writeRecord(context, "RetiredDataKeys", { ids: current, recovery });
  const exposed = new Set([...withOldEscrow(context), ...withLaxPieces(context, current)]);
  const ids = current.filter((id) => exposed.has(id));
  return ids.length === 0 ? undefined : () => writeRecord(context, "RetiredDataKeys", { ids });
}

function notUpgraded({ ledger }: KeyContext, members: readonly string[]): readonly string[] {
  return members.filter((id) => releaseOf(ledger, id) < SPLITS_DATA_KEYS);
}

/** Returns none while the guardians could recover the next key less well than this one. */
function withOldEscrow(context: KeyContext): readonly string[] {
  const { ledger, packages } = context;
  const sharing = escrowSharing(context);
  const isReady = isReachable(sharing)
    ? sharing.members.every((id) => recipientKeyOf(ledger, id) !== undefined)
    : ledger.state.constitution.keys.every(({ keyset }) => packages.held(keyset) === undefined);
  if (!isReady) return [];
  return readRecords(context, "EscrowedDataKey").map(({ id }) => id);
}

/** Returns the keys that other or fewer guardians can open than the escrow now allows. */
function withLaxPieces(context: KeyContext, current: readonly string[]): readonly string[] {
  const splits = readRecords(context, "EscrowPiece")
    .filter(({ isByVoter, split }) => isByVoter && split.ids.some((id) => current.includes(id)))
    // A later basis may allow what this device would not, and the two would rotate without end.
    .filter(({ basis }) => hasReached(context, basis))
    .map(({ split }) => split);
  if (splits.length === 0) return [];
  const allowed = [escrowSharing(context) ?? [], comingSharings(context)].flat();
  const isAllowed = ({ members, threshold }: Sharing): boolean =>
    allowed.some(
      (one) => threshold >= one.threshold && members.every((id) => one.members.includes(id)),
    );
  return splits.filter((split) => !isAllowed(split)).flatMap(({ ids }) => ids);
}

/**
 * Returns a recovery that has failed after a release, and has retired no keys yet. One release
 * counts, since other guardians may have passed on their pieces unseen.
 */
function failedRelease(context: KeyContext): string | undefined {
  const { ledger, recoveries, time } = context;
  const released = secretNotes.ReleasedPiece.read(ledger).map(({ payload }) => payload.recovery);
  return [...new Set(released)].find((id) => {
    const attempt = recoveries.sessions.get(id);
    return (
      attempt !== undefined &&
      !recoveries.isCommitted(attempt) &&
      !recoveries.sessions.isOpen(attempt, time.epoch()) &&
      readRecords(context, "RetiredDataKeys").every(({ recovery }) => recovery !== id)
    );
  });
}
