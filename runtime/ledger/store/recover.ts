/** Brings what a folder holds into a ledger: from the files of events, and what they lost from documents. */

import type { MemoryLedger } from "../memory.ts";
import type { FolderContents } from "./contents.ts";
import { refuseNewerEvent } from "./other-formats.ts";
import type { StoredState } from "./schema.ts";
import { eventHash } from "../../event/envelope.ts";

export interface Recovered {
  /** Including the expired ones. */
  readonly events: number;
  /** Events that were counted when the state was written, and whose records are gone. */
  readonly lost: number;
  /** Events that only documents had. */
  readonly recovered: readonly Uint8Array[];
  /** Events that were waiting, and count under the roster that the folder is opened with now. */
  readonly admitted: readonly Uint8Array[];
  /** Records that are not admitted: they wait, or are quarantined. */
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
  // Weighing an event of the checkpoint again would read its author's whole history.
  const resumed = new Set(ledger.waiting().map(({ hash }) => hash));
  const wasResumed = ledger.size > 0;
  const count = (): number => {
    const expired = ledger.history.expired.size;
    return wasResumed || expired > 0 ? ledger.size + expired : held.size;
  };
  const stored = [...events.flatMap((file) => file.events), ...archived];
  // An event can stand before the one that vouches for its author.
  const refused = stored.filter(isRefused).filter(isRefused);
  for (const bytes of refused) refuseNewerEvent(`an event in ${folder}`, bytes);
  const lost = (): number =>
    Math.max(0, (state?.events ?? 0) - count() - retractedSince(state, refused, held));
  const isWhole = problems.length === 0 && lost() === 0;
  const copies = isWhole ? [] : documents.flatMap((document) => document.events);
  const isNew = (bytes: Uint8Array): boolean => {
    if (ledger.history.has(eventHash(bytes))) return false;
    const before = held.size;
    return !isRefused(bytes) && held.size > before;
  };
  const recovered = copies.filter(isNew);
  const waiting = (state?.waiting ?? []).filter((bytes) => !resumed.has(eventHash(bytes)));
  for (const bytes of waiting) ledger.restore(bytes);
  const unadmitted = refused.filter((bytes) => ledger.lacks(eventHash(bytes)));
  return {
    recovered,
    admitted: waiting.filter(isNew),
    refused: refused.length,
    unadmitted,
    events: count(),
    lost: lost(),
  };
}

/** How many of the refused records the state still counted. A membership change since then has retracted them. */
function retractedSince(
  state: StoredState | undefined,
  refused: readonly Uint8Array[],
  held: ReadonlySet<string>,
): number {
  if (state === undefined || refused.length === 0) return 0;
  const hashes = new Set(
    refused.map((bytes) => eventHash(bytes)).filter((hash) => !held.has(hash)),
  );
  for (const bytes of [...state.waiting, ...state.refusals.map((refusal) => refusal.bytes)])
    hashes.delete(eventHash(bytes));
  return hashes.size;
}
