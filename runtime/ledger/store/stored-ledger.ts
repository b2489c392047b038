/**
 * Builds a ledger from a folder's contents. A checkpoint is a saved index of events that were
 * already verified. If there is none, or it does not match the files, every event is verified
 * again.
 */
import type { AccountRoster } from "../../account/authority.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../../event/envelope.ts";
import type { Checkpoint } from "../archive/checkpoint.ts";
import { MemoryLedger, type WriteEvents } from "../memory.ts";
import type { Quarantined } from "../quarantine.ts";
import type { ArchiveFiles } from "./archive-files.ts";
import type { FolderContents } from "./contents.ts";
import { type Recovered, recover } from "./recover.ts";

/** A `MemoryLedger` with the hooks that the folder's store needs to save and restore it. */
export class StoredLedger extends MemoryLedger {
  /** Called after a compaction, with the closed sessions whose events it dropped. */
  onCompact: ((sessions: readonly string[]) => void) | undefined;
  /**
   * Called before the ledger switches to another roster (the membership that it trusts without
   * votes), so that the roster can be stored first.
   */
  onAdopt: ((roster: AccountRoster) => void) | undefined;

  /** The number of events, whether in memory, archived or expired. */
  get total(): number {
    return this.size + this.history.expired.size;
  }

  override compact(): readonly string[] {
    const sessions = super.compact();
    this.onCompact?.(sessions);
    return sessions;
  }

  /** @internal */
  override adopt(roster: AccountRoster): void {
    this.onAdopt?.(roster);
    super.adopt(roster);
  }

  /**
   * Rebuilds the quarantine, the list of rejected inputs, after a replay. A replay can reject an
   * event and accept it later, as when it is stored before the vote that admits its author. Such
   * entries are dropped. `Closed` entries, for events that came too late for their session's
   * snapshot, stay although the ledger knows those events.
   * @param stored the quarantine when the folder was last open
   */
  restoreQuarantine(stored: readonly Quarantined[]): void {
    const replayed = this.index.quarantine
      .drain()
      .filter(({ reason, bytes }) => reason === "Closed" || this.lacks(eventHash(bytes)));
    for (const { reason, detail, bytes } of [...stored.filter(this.isStillRefused), ...replayed])
      this.refuse(reason, detail, bytes);
  }

  /** Whether a quarantined event is still refused, and was not admitted or expired later. */
  readonly isStillRefused = ({ bytes }: Quarantined): boolean => {
    const hash = eventHash(bytes);
    return !this.hasExpired(hash) && this.get(hash) === undefined;
  };

  inMemory(): readonly SignedEvent[] {
    return this.index.inMemory();
  }

  sessionsInMemory(): readonly string[] {
    return this.index.sessions;
  }

  checkpoint(): Checkpoint {
    return this.index.checkpoint();
  }

  /**
   * Restores the index from a checkpoint and the logged events. Returns false if they do not match,
   * and the ledger must then be discarded.
   */
  resume(checkpoint: Checkpoint, { events, state }: FolderContents): boolean {
    const all = [...events.flatMap((file) => file.events), ...(state?.waiting ?? [])];
    const byHash = new Map(all.map((bytes) => [eventHash(bytes), bytes]));
    return this.index.resume(checkpoint, (hash) => {
      const bytes = byHash.get(hash);
      const reading = bytes && readEvent(bytes, EVENT_LIMITS, hash);
      return reading?.ok === true ? reading.event : undefined;
    });
  }
}

interface LoadOptions {
  readonly folder: string;
  readonly contents: FolderContents;
  /** The files of old events that are not kept in memory. */
  readonly archive: ArchiveFiles;
  readonly roster: AccountRoster;
  readonly checkpoint?: Checkpoint | undefined;
  /** Stores the events that the ledger admits from now on. */
  readonly store?: WriteEvents;
}

interface LoadedLedger {
  readonly ledger: StoredLedger;
  /** The counts of events that the replay restored, refused or found missing. */
  readonly found: Recovered;
  /** The checkpoint (a saved index of verified events), if the ledger was loaded from it. */
  readonly resumed: Checkpoint | undefined;
}

/**
 * Builds the ledger. Starts again without the checkpoint if it does not match the logs, or if an
 * archive file proves damaged.
 */
export function loadLedger(loading: LoadOptions): LoadedLedger {
  const { folder, contents, archive, roster, checkpoint, store } = loading;
  const ledger = new StoredLedger(roster, store);
  ledger.history.archive.store = archive;
  const loadWithoutCheckpoint = (): LoadedLedger =>
    loadLedger({ ...loading, checkpoint: undefined });
  if (checkpoint !== undefined && !ledger.resume(checkpoint, contents))
    return loadWithoutCheckpoint();
  const segmentsOutsideCheckpoint = archive
    .ids()
    .filter((id) => !ledger.history.archive.segments.has(id));
  // Restore the newest first. A removed member's event is admitted only after that member's next
  // event, and until then it waits in a bounded buffer, which could overflow.
  const archived = segmentsOutsideCheckpoint.flatMap((id) => archive.salvage(id)).toReversed();
  const found = recover(folder, contents, archived, ledger);
  ledger.restoreQuarantine(contents.state?.refusals ?? []);
  if (archive.damage === undefined) return { ledger, found, resumed: checkpoint };
  archive.damage = undefined;
  return loadWithoutCheckpoint();
}
