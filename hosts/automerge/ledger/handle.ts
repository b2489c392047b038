/**
 * The type and validation of the application's `DocHandle`, which may come from any copy of
 * automerge-repo.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { valueAt } from "../../../runtime/ledger/automerge/entries.ts";

export interface HandleChange {
  readonly patches: readonly { readonly path: readonly (string | number)[] }[];
}

/**
 * The part of a `DocHandle` that `replicateWith` uses. The type is structural, so that a handle of
 * any automerge-repo 2 fits.
 * @tier advanced
 */
export interface LedgerHandle {
  isReady(): boolean;
  isDeleted(): boolean;
  isReadOnly(): boolean;
  doc(): unknown;
  change(edit: (root: unknown) => void): void;
  on(event: "change", listener: (change: HandleChange) => void): unknown;
  on(event: "heads-changed" | "delete", listener: () => void): unknown;
  off(event: "change", listener: (change: HandleChange) => void): unknown;
  off(event: "heads-changed" | "delete", listener: () => void): unknown;
}

/**
 * Throws `InvalidInput` unless `handle` is a `DocHandle` of automerge-repo 2 or later, recognized
 * by its method `isReadOnly`, whose document is not deleted.
 */
export function checkHandle(handle: LedgerHandle): void {
  if (typeof valueAt(handle, "isReadOnly") !== "function") {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "replicateWith needs a DocHandle of automerge-repo 2 or later",
      todo: "Pass the result of repo.create() or of await repo.find(url)",
    });
  }
  if (handle.isDeleted()) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the document was deleted from its Repo",
      todo: "Create a document, or find this one again, and pass the new handle",
    });
  }
}
