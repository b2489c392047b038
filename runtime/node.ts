/** The runtime's Node-only exports: ledgers on disk, and sockets. */
export { inspectLedger, readLedger } from "../hosts/device/disk/ledger-readers.ts";
export type { LedgerInspection } from "./ledger/store/inspection.ts";
export { openLedger } from "./ledger/store/open.ts";
export { socketChannel } from "./ledger/sync/socket.ts";
export type { OpenLedger } from "./ledger/store/open.ts";
export { readFormat0Ledger } from "./ledger/store/format0/ledger.ts";
export type { Format0Ledger } from "./ledger/store/format0/ledger.ts";

// For the declarations of programs that read a ledger.
export type { FileProblem } from "./ledger/store/contents.ts";
export type { EventInspection } from "./ledger/store/inspection.ts";
export type { Equivocation } from "./ledger/store/inspection.ts";
