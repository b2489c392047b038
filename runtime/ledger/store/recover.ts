/**
 * Replays a ledger's folder when it is opened. The folder has logs of events, a state file that
 * counts them, and copies of the events as Automerge documents. The copies are read only if a file
 * is damaged or events are missing.
 * The ledger admits an event, keeps it pending because it may be admitted later, or quarantines
 * (rejects) it.
 */

import type { MemoryLedger } from "../memory.ts";
import type { FolderContents } from "./contents.ts";
import { refuseNewerEvent } from "./other-formats.ts";
import type { StoredState } from "./schema.ts";
import { eventHash } from "../../event/envelope.ts";

export interface Recovered {
  /** The number of events, including expired ones. */
  readonly events: number;
  /** The number of events that the state file counted, but whose records are gone. */
  readonly lost: number;
  /** The events that the logs had lost, and that were restored from the Automerge copies. */
  readonly recovered: readonly Uint8Array[];
  /**
   * The events that were pending when the folder was last open, and that this replay has admitted,
   * for example under a newer membership.
   */
  readonly admitted: readonly Uint8Array[];
  /** The number of stored records that are not admitted, but pending or quarantined. */
  readonly refused: number;
  /**
   * The refused records that the ledger does not keep as pending either. The store copies them
   * whenever it rewrites the log, so that they are not lost.
   */
  readonly unadmitted?: readonly Uint8Array[];
}

/**
 * Restores the stored events into `ledger`, and counts those that were refused, recovered from
 * copies or lost.
 * @param archived events of the archive files that no checkpoint covers
 * @throws ProtocolError `Outdated` for an event of a newer format
 */
export function recover(
  folder: string,
  { state, events, documents, problems }: FolderContents,
  archived: readonly Uint8Array[],
  ledger: MemoryLedger,
): Recovered {
  const restoredHashes = new Set<string>();
  const restoreFails = (bytes: Uint8Array): boolean => {
    const admission = ledger.restore(bytes);
    if (admission.status !== "quarantined") restoredHashes.add(admission.event.hash);
    return admission.status === "quarantined";
  };
  // Skip the pending events that the checkpoint restored, because checking one again would read its
  // author's whole history.
  const pendingFromCheckpoint = new Set(ledger.waiting().map(({ hash }) => hash));
  const wasResumed = ledger.size > 0;
  // Events from a checkpoint and expired events need not pass through this replay, so with either
  // the ledger's own totals are used.
  const countEvents = (): number => {
    const expired = ledger.history.expired.size;
    return wasResumed || expired > 0 ? ledger.size + expired : restoredHashes.size;
  };
  const stored = [...events.flatMap((file) => file.events), ...archived];
  // Make two passes, because an event can be stored before the vote that admits its author.
  const refused = stored.filter(restoreFails).filter(restoreFails);
  for (const bytes of refused) refuseNewerEvent(`an event in ${folder}`, bytes);
  const lost = (): number =>
    Math.max(
      0,
      (state?.events ?? 0) - countEvents() - countRetracted(state, refused, restoredHashes),
    );
  const areLogsIntact = problems.length === 0 && lost() === 0;
  const copies = areLogsIntact ? [] : documents.flatMap((document) => document.events());
  const restoresNewEvent = (bytes: Uint8Array): boolean => {
    if (ledger.history.has(eventHash(bytes))) return false;
    const before = restoredHashes.size;
    return !restoreFails(bytes) && restoredHashes.size > before;
  };
  const recovered = copies.filter(restoresNewEvent);
  const waiting = (state?.waiting ?? []).filter(
    (bytes) => !pendingFromCheckpoint.has(eventHash(bytes)),
  );
  // A first pass over the formerly pending events, which may depend on each other. The second,
  // below, collects those that are admitted.
  for (const bytes of waiting) ledger.restore(bytes);
  const unadmitted = refused.filter((bytes) => ledger.lacks(eventHash(bytes)));
  return {
    recovered,
    admitted: waiting.filter(restoresNewEvent),
    refused: refused.length,
    unadmitted,
    events: countEvents(),
    lost: lost(),
  };
}

/**
 * Returns the number of stored events that the ledger now refuses, but that the state file still
 * counted as admitted. A later membership change has retracted them, so they are not lost.
 */
function countRetracted(
  state: StoredState | undefined,
  refused: readonly Uint8Array[],
  restoredHashes: ReadonlySet<string>,
): number {
  if (state === undefined || refused.length === 0) return 0;
  const hashes = new Set(
    refused.map((bytes) => eventHash(bytes)).filter((hash) => !restoredHashes.has(hash)),
  );
  for (const bytes of [...state.waiting, ...state.refusals.map((refusal) => refusal.bytes)])
    hashes.delete(eventHash(bytes));
  return hashes.size;
}
