/** The parts of a device that its sessions with contacts use. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Device, Observer, Orphan, TimeSource } from "../../../runtime/index.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import type { RelayAccess } from "../transport/place.ts";
import type { FromContact } from "./card.ts";
import type { SessionFiles } from "./files.ts";
import type { InboxConnections } from "./inbox-connections.ts";
import type { RelayWatches } from "./relay-watches.ts";

export interface ContactsContext {
  /** With its name and keys as a party. */
  readonly device: Device;
  /** In seconds, whatever the account's epochs are. */
  readonly time: TimeSource;
  /** Bounds the waits for the network, even if `time` stands still. */
  readonly clock: TimeSource;
  /** Of all inboxes. */
  readonly backlog: Backlog;
  readonly files: SessionFiles;
  readonly limits: typeof LIMITS;
  readonly access: RelayAccess;
  readonly connections: InboxConnections;
  readonly watches: RelayWatches;
  readonly observe: Observer | undefined;
  readonly onOrphan: (orphan: Orphan & FromContact) => Awaitable<void>;
  readonly onError: (error: unknown) => void;
}

const MIB = 1024 * 1024;
/** What others can make this device store. Beyond the first two, the oldest sessions that it has not joined are archived. */
export const LIMITS: Readonly<
  Record<"unsolicited" | "unsolicitedBytes" | "bytesPerParty", number>
> = {
  unsolicited: 1000,
  unsolicitedBytes: 64 * MIB,
  bytesPerParty: 64 * MIB,
};

export const RETRY_SECONDS = 10;
/** How long an invitation waits for an answer, and a finished session for the other parties. */
export const PATIENCE_SECONDS: number = 30 * 86_400;
