/**
 * Records which contact id belongs to which of the account's devices. A card does not show its
 * account, so the other devices could not otherwise tell that a session's contact has been removed.
 */
import { isBuiltInKey } from "../../../dsl/model/keys.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import type { NoteType } from "../../../runtime/ledger/notes.ts";
import { deviceId, record } from "../../../runtime/schema.ts";

export const ownCards: NoteType<{ readonly id: string }> = noteType(
  "cards",
  "RecordCard",
  record<{ readonly id: string }>({ id: deviceId }),
);

/** Returns the members, present or former, that have recorded this contact id as their own. */
export function ownersOfCard(ledger: Ledger, id: string): readonly string[] {
  return ownCards.read(ledger).flatMap(({ author, payload }) => (payload.id === id ? author : []));
}

/** Checks whether a device has yet to record its contact id. Only an account with a key for applications needs it. */
export function isRecordDue(ledger: Ledger, device: string, id: string): boolean {
  const hasKey = ledger.state.constitution.keys.some(({ keyset }) => !isBuiltInKey(keyset));
  return hasKey && !ownersOfCard(ledger, id).includes(device);
}
