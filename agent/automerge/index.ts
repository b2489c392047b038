/**
 * `aura-choreography/automerge`: for applications that have an automerge-repo `Repo`. The application brings
 * the library, so nothing here imports `@automerge/*` except for types.
 */

export type { LedgerHandle } from "./ledger/handle.ts";
export { replicateWith } from "./ledger/replicate-with.ts";
export type { ReplicateWithOptions } from "./ledger/replicate-with.ts";
