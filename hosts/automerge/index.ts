/**
 * The entry point `aura-choreography/automerge`, for applications that have an automerge-repo
 * `Repo`. The application provides that library, so nothing here imports `@automerge/*` except for
 * types.
 */

export { dismissUnreadable, documents } from "./documents/adapter.ts";
export type { DocumentsAdapter } from "./documents/adapter.ts";
export type { TrackedRepo } from "./documents/edit-tracker.ts";
export { encryptedStorage } from "./documents/encrypted-storage.ts";
export type { ImportedDocuments } from "./documents/export.ts";
export type { DocumentsStatus } from "./documents/status.ts";
export type { LedgerHandle } from "./ledger/handle.ts";
export { replicateWith } from "./ledger/replicate-with.ts";
export type { ReplicateWithOptions } from "./ledger/replicate-with.ts";
