/** Builds the result of `documents(home).status()`. */
import type { AutomergeUrl } from "@automerge/automerge-repo/slim";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { DocumentLibrary } from "../../device/documents/library.ts";

/** The state of an account's documents on one device. @tier everyday */
export interface DocumentsStatus {
  /** All documents of the account that this device knows, in ascending order. */
  readonly urls: readonly AutomergeUrl[];
  /**
   * Whether the device had read all that the relay holds when it was last connected. False until
   * its first complete read, and while it lacks the key to some of that.
   */
  readonly isCurrent: boolean;
  /** The number of documents with changes that the relay does not have. */
  readonly unsent: number;
  /** Why changes are not being saved, sent or read, such as a full quota. `onError` receives it once. */
  readonly error: ProtocolError | undefined;
}

type Urls = DocumentsStatus["urls"];

/**
 * Caches the sorted URLs for each array of document ids, so that an unchanged array is not sorted
 * again.
 */
const urlLists = new WeakMap<readonly string[], Urls>();

/**
 * Computes the status, reusing `before` and its `urls` if they are unchanged, as
 * `useSyncExternalStore` needs.
 */
export function nextStatus(
  before: DocumentsStatus | undefined,
  library: DocumentLibrary,
  { isCurrent, error }: Pick<DocumentsStatus, "isCurrent" | "error">,
): DocumentsStatus {
  const unsent = library.unsent().length;
  const urls = urlsOf(library.held, before?.urls);
  const isSame =
    before?.urls === urls &&
    before.isCurrent === isCurrent &&
    before.unsent === unsent &&
    before.error === error;
  return isSame ? before : Object.freeze({ urls, isCurrent, unsent, error });
}

function urlsOf(ids: readonly string[], before: Urls | undefined): Urls {
  return getOrMake(urlLists, ids, () => {
    const all = ids
      .toSorted()
      .map((id) => `automerge:${id}`)
      .filter(isUrl);
    const isSame = before?.length === all.length && before.every((url, at) => url === all[at]);
    return isSame ? before : Object.freeze(all);
  });
}

function isUrl(text: string): text is AutomergeUrl {
  return text.startsWith("automerge:");
}
