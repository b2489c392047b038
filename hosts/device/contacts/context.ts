/**
 * The services and limits that a device's sessions with *contacts*, devices of other accounts,
 * share.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Device, Observer, Orphan, TimeSource } from "../../../runtime/index.ts";
import type { KeyHolder } from "../../../runtime/session/role/key-holder.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import type { RelayAccess } from "../transport/place.ts";
import type { FromContact } from "./card.ts";
import type { SessionFiles } from "./files.ts";
import type { InboxConnections } from "./inbox-connections.ts";
import type { RelayWatches } from "./relay-watches.ts";

export interface ContactsContext {
  /**
   * This device, with the name and keys that it uses towards contacts instead of those of its
   * account.
   */
  readonly device: Device;
  /** The sessions' time in seconds, whatever the length of the account's epochs. */
  readonly time: TimeSource;
  /**
   * The clock for network timeouts, which keeps running even if the application's `time` stands
   * still.
   */
  readonly clock: TimeSource;
  /** Reports whether any of this device's inboxes has unread messages. */
  readonly backlog: Backlog;
  /** The threshold keys of this device's own account. */
  readonly keyHolder: KeyHolder;
  /** Reports whether that account has unread events, which may reshare a key or remove a device. */
  readonly accountBacklog: Backlog;
  readonly files: SessionFiles;
  readonly limits: typeof LIMITS;
  /** The settings for connecting to a relay. */
  readonly access: RelayAccess;
  readonly connections: InboxConnections;
  /** Reports reconnections to contacts' relays, after which messages may have been lost. */
  readonly watches: RelayWatches;
  readonly observe: Observer | undefined;
  readonly onOrphan: ((orphan: Orphan & FromContact) => Awaitable<void>) | undefined;
  /** Stores an orphan that no `onOrphan` has taken. */
  readonly keepOrphan: (orphan: Orphan, parties: FromContact) => Awaitable<void>;
  readonly onError: (error: unknown) => void;
}

const MIB = 1024 * 1024;
/**
 * Limits on the storage that contacts can make this device use. A session is *unsolicited* until
 * this device joins it. Above `unsolicited` such sessions, or `unsolicitedBytes` in all of them,
 * the oldest are archived. A session accepts no more of an author's events once it has
 * `bytesPerParty` of them.
 */
export const LIMITS: Readonly<
  Record<"unsolicited" | "unsolicitedBytes" | "bytesPerParty", number>
> = {
  unsolicited: 1000,
  unsolicitedBytes: 64 * MIB,
  bytesPerParty: 64 * MIB,
};

/** The pause before trying again to send to an inbox, or to store its messages. */
export const RETRY_SECONDS = 10;
/**
 * Seconds that an invitation waits for an answer, and a finished session for the other parties,
 * before it is archived.
 */
export const ARCHIVE_AFTER_SECONDS: number = 30 * 86_400;
