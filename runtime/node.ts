/** What the runtime has for Node alone: files, and loading Automerge. */
export { loadAutomerge } from "./automerge/library.ts";
export { inspectLedger, readLedger } from "../agent/disk/ledger-readers.ts";
export type { ReadLedgerOptions } from "../agent/disk/ledger-readers.ts";
export type { FileProblem } from "./store/contents.ts";
export type {
  Equivocation,
  EventInspection,
  LedgerInspection,
  SessionInspection,
} from "./store/inspection.ts";
export { openLedger } from "./store/node-files.ts";
export { socketChannel } from "./sync/socket.ts";
export type { ByteSocket } from "./sync/socket.ts";
export type { OpenLedger, OpenLedgerOptions, OpenReport } from "./store/open.ts";
export { readFormat0Ledger } from "./compat/format0/ledger.ts";
export type { Format0Event, Format0Ledger } from "./compat/format0/ledger.ts";

export * from "./deprecated/node.ts";
