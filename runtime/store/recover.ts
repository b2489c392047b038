/** Brings what a folder holds into a ledger: from the files of events, and what they lost from documents. */

import type { Admission } from "../ledger/admission.ts";
import type { FolderContents } from "./contents.ts";
import { refuseNewerEvent } from "./other-formats.ts";

export interface Recovered {
  readonly events: number;
  /** Events that only documents had. */
  readonly recovered: readonly Uint8Array[];
  /** Events that were waiting, and count under the roster that the folder is opened with now. */
  readonly admitted: readonly Uint8Array[];
  /** Records that hold no event of this account: quarantined. */
  readonly refused: number;
}

/**
 * @param admit offers stored bytes to the ledger
 * @throws ProtocolError `Outdated` for an event of a newer format
 */
export function recover(
  folder: string,
  { state, events, documents, problems }: FolderContents,
  admit: (bytes: Uint8Array) => Admission,
): Recovered {
  const held = new Set<string>();
  const isRefused = (bytes: Uint8Array): boolean => {
    const admission = admit(bytes);
    if (admission.status !== "quarantined") held.add(admission.event.hash);
    return admission.status === "quarantined";
  };
  const stored = events.flatMap((file) => file.events);
  // An event can stand before the one that vouches for its author.
  const refused = stored.filter(isRefused).filter(isRefused);
  for (const bytes of refused) refuseNewerEvent(`an event in ${folder}`, bytes);
  const isWhole = problems.length === 0 && held.size >= (state?.events ?? 0);
  const copies = isWhole ? [] : documents.flatMap((document) => document.events);
  const isNew = (bytes: Uint8Array): boolean => {
    const before = held.size;
    return !isRefused(bytes) && held.size > before;
  };
  const recovered = copies.filter(isNew);
  const waiting = state?.waiting ?? [];
  for (const bytes of waiting) admit(bytes);
  return { recovered, admitted: waiting.filter(isNew), refused: refused.length, events: held.size };
}
