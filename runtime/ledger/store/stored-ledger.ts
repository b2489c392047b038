/** Builds a ledger from a folder's contents: from its checkpoint if that fits, and otherwise by verifying every event. */
import type { AccountRoster } from "../../account/authority.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../../event/envelope.ts";
import type { Checkpoint } from "../archive/checkpoint.ts";
import { MemoryLedger, type WriteEvents } from "../memory.ts";
import type { Quarantined } from "../quarantine.ts";
import type { ArchiveFiles } from "./archive-files.ts";
import type { FolderContents } from "./contents.ts";
import { type Recovered, recover } from "./recover.ts";

export class StoredLedger extends MemoryLedger {
  onCompact: ((sessions: readonly string[]) => void) | undefined;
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
   * Restores the saved quarantine after a replay. It discards the replay's own refusals of events
   * that were admitted later or are pending, since those are not rejected input.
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

interface Loading {
  readonly folder: string;
  readonly contents: FolderContents;
  readonly archive: ArchiveFiles;
  readonly roster: AccountRoster;
  readonly checkpoint?: Checkpoint | undefined;
  readonly store?: WriteEvents;
}

interface Loaded {
  readonly ledger: StoredLedger;
  readonly found: Recovered;
  /** The checkpoint, if it was used. */
  readonly resumed: Checkpoint | undefined;
}

export function loadLedger(loading: Loading): Loaded {
  const { folder, contents, archive, roster, checkpoint, store } = loading;
  const ledger = new StoredLedger(roster, store);
  ledger.history.archive.store = archive;
  const again = (): Loaded => loadLedger({ ...loading, checkpoint: undefined });
  if (checkpoint !== undefined && !ledger.resume(checkpoint, contents)) return again();
  const uncovered = archive.ids().filter((id) => !ledger.history.archive.segments.has(id));
  // Restore the newest first. A removed member's event is admitted only after its successor, and
  // until then it waits in a bounded buffer, which could overflow.
  const archived = uncovered.flatMap((id) => archive.salvage(id)).toReversed();
  const found = recover(folder, contents, archived, ledger);
  ledger.restoreQuarantine(contents.state?.refusals ?? []);
  if (archive.damage === undefined) return { ledger, found, resumed: checkpoint };
  archive.damage = undefined;
  return again();
}
