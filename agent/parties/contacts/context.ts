/** The parts of a device that its sessions with contacts use. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { Device, Observer, Orphan, TimeSource } from "../../../runtime/index.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import type { RelayAccess } from "../../network/place.ts";
import type { FromContact } from "./card.ts";
import type { SessionFiles } from "./files.ts";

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
  readonly access: RelayAccess;
  readonly observe: Observer | undefined;
  readonly onOrphan: (orphan: Orphan & FromContact) => Awaitable<void>;
  readonly onError: (error: unknown) => void;
}

export const RETRY_SECONDS = 10;
