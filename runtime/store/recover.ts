/** Brings what a folder holds into a ledger: from the files of events, and what they lost from documents. */

import type { MemoryLedger } from "../ledger/memory.ts";
import type { FolderContents } from "./contents.ts";
import { refuseNewerEvent } from "./other-formats.ts";
import { eventHash } from "../event/envelope.ts";

export interface Recovered {
  /** Including the expired ones. */
  readonly events: number;
  /** Events that only documents had. */
  readonly recovered: readonly Uint8Array[];
  /** Events that were waiting, and count under the roster that the folder is opened with now. */
  readonly admitted: readonly Uint8Array[];
  /** Records that hold no event of this account: quarantined. */
  readonly refused: number;
  /** Those of them that do not wait either. */
  readonly unadmitted?: readonly Uint8Array[];
}

/**
 * @param archived events of the segments that no checkpoint covers
 * @throws ProtocolError `Outdated` for an event of a newer format
 */
export function recover(
  folder: string,
  { state, events, documents, problems }: FolderContents,
  archived: readonly Uint8Array[],
  ledger: MemoryLedger,
): Recovered {
  const held = new Set<string>();
  const isRefused = (bytes: Uint8Array): boolean => {
    const admission = ledger.restore(bytes);
    if (admission.status !== "quarantined") held.add(admission.event.hash);
    return admission.status === "quarantined";
  };
  const wasResumed = ledger.size > 0;
  const count = (): number => {
    const expired = ledger.history.expired.size;
    return wasResumed || expired > 0 ? ledger.size + expired : held.size;
  };
  const stored = [...events.flatMap((file) => file.events), ...archived];
  // An event can stand before the one that vouches for its author.
  const refused = stored.filter(isRefused).filter(isRefused);
  for (const bytes of refused) refuseNewerEvent(`an event in ${folder}`, bytes);
  const isWhole = problems.length === 0 && count() >= (state?.events ?? 0);
  const copies = isWhole ? [] : documents.flatMap((document) => document.events);
  const isNew = (bytes: Uint8Array): boolean => {
    if (ledger.history.has(eventHash(bytes))) return false;
    const before = held.size;
    return !isRefused(bytes) && held.size > before;
  };
  const recovered = copies.filter(isNew);
  const waiting = state?.waiting ?? [];
  for (const bytes of waiting) ledger.restore(bytes);
  const unadmitted = refused.filter((bytes) => ledger.lacks(eventHash(bytes)));
  return {
    recovered,
    admitted: waiting.filter(isNew),
    refused: refused.length,
    unadmitted,
    events: count(),
  };
}
