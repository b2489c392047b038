/** The edits that users have made, and where each has been seen. */
import type { AutomergeUrl } from "@automerge/automerge-repo";
import type { PieceCodec } from "../../../../../hosts/device/documents/pieces.ts";

/** Each edit sets a field of its own, so a document shows which edits it has. */
export interface Edit {
  readonly url: AutomergeUrl;
  readonly field: string;
  readonly value: string | Uint8Array;
  /** Of the Automerge change. A batch names it if it was the last one. */
  readonly hash?: string | undefined;
  /** The devices that its author knew to be removed. */
  readonly hiddenFrom: readonly string[];
  /** Its author had been removed. */
  readonly isForbidden: boolean;
  /** The devices on whose disks it has been seen. */
  readonly holders: Set<string>;
  /** The relay has acknowledged it, and has not lost its database since. */
  isAtRelay: boolean;
  /** A relay has acknowledged it at some time. */
  wasAtRelay?: true;
}

/** The field of the edit that deletes a document from the account. */
export const DELETED = "deleted";

/** The fields of each document that a device has. */
export type Copy = ReadonlyMap<AutomergeUrl, Readonly<Record<string, unknown>>>;

export function shows(copy: Copy, { url, field }: Edit): boolean {
  return copy.get(url)?.[field] !== undefined;
}

/** A deletion supersedes all edits of its document. */
export function covers(copy: Copy, edit: Edit): boolean {
  return shows(copy, edit) || shows(copy, { ...edit, field: DELETED });
}

export class DocumentModel {
  /** In the order of their creation, because their ids are random. */
  readonly urls: AutomergeUrl[] = [];
  readonly edits: Edit[] = [];
  /** By the id of the data key. */
  readonly codecs = new Map<string, PieceCodec>();
  /** Found inside the product's callbacks, and thrown by the next check. */
  readonly violations: string[] = [];
  /** A relay has lost data at some time after the first edit. */
  hasRelayLost = false;
  relayBackup:
    | { readonly host: string; readonly edits: readonly Edit[]; readonly restore: () => void }
    | undefined;

  nameOf({ url, field }: Pick<Edit, "url" | "field">): string {
    return `${field} of document ${this.urls.indexOf(url) + 1}`;
  }

  /** A device with this copy has been told that the relay has everything. */
  acknowledge(copy: Copy): void {
    for (const edit of this.edits)
      if (shows(copy, edit)) [edit.isAtRelay, edit.wasAtRelay] = [true, true];
  }

  /** From here on, edits survive only on devices. */
  forgetRelay(): void {
    for (const edit of this.edits) edit.isAtRelay = false;
    this.hasRelayLost ||= this.edits.length > 0;
  }

  /** The device's folder has been replaced. */
  forgetDevice(id: string): void {
    for (const { holders } of this.edits) holders.delete(id);
  }
}
