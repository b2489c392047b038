/**
 * Replicates a ledger through an application's Automerge document. The document is only a
 * transport: the ledger validates every entry. An entry is an event under its hash, or the list of
 * a closed session's event hashes.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import {
  type Entry,
  entryOf,
  isEntryKey,
  putEntries,
  valueAt,
} from "../../../runtime/ledger/automerge/entries.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { batches } from "../../../runtime/ledger/sync/batches.ts";
import type { Replicator } from "../../../runtime/ledger/sync/replicator.ts";
import { type TimeSource, nowOf } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { type HandleChange, type LedgerHandle, checkHandle } from "./handle.ts";
import { DocumentHistory } from "./history.ts";
import { LedgerEntries, checkLedger } from "./ledger-entries.ts";

/** @tier advanced */
export interface ReplicateWithOptions {
  /**
   * Paces retries and the repair of deleted or overwritten ledger entries: at most one round in
   * each epoch. Defaults to the wall clock, with epochs of a second.
   */
  readonly time?: TimeSource;
}

/**
 * Copies the ledger's events into the document's root, each under its hash, and offers the document's entries to the
 * ledger, until `close()` or until the document is deleted. Entries that somebody deletes or overwrites are written
 * again. Other keys are left alone. A handle that is not ready is waited for, and a read-only one is only read. After
 * `repo.removeFromCache`, close the replicator and call this again with the new handle.
 *
 * @throws ProtocolError `InvalidInput` if `ledger` is no `Ledger`, `handle` is no `DocHandle`, or its document is deleted
 * @tier advanced
 * @example
 * ```ts
 * import type { DocHandle } from "@automerge/automerge-repo";
 * import { replicateWith } from "aura-choreography/automerge";
 * import type { Ledger } from "aura-choreography/runtime";
 *
 * declare const ledger: Ledger, handle: DocHandle<{ title: string }>;
 * const replicator = replicateWith(ledger, handle);
 * replicator.close();
 * ```
 */
export function replicateWith(
  ledger: Ledger,
  handle: LedgerHandle,
  { time = wallClock({ epochMs: 1000 }) }: ReplicateWithOptions = {},
): Replicator {
  checkLedger(ledger);
  checkHandle(handle);
  const replicator = new DocumentReplicator(ledger, handle, time);
  replicator.reconcile();
  return { reconcile: () => replicator.reconcile(), close: () => replicator.close() };
}

/**
 * The most entries and bytes in one Automerge change, one batch offered to the ledger, or one round
 * of repairs.
 */
const MAX_ENTRIES = 256;
const MAX_BYTES = 256 * 1024;

class DocumentReplicator {
  readonly #ledger: LedgerEntries;
  readonly #handle: LedgerHandle;
  readonly #time: TimeSource;
  readonly #unsubscribers: (() => void)[];
  /**
   * The reader of the document's history. Absent until the whole document has been compared with
   * the ledger.
   */
  #history: DocumentHistory | undefined;
  /** The entry keys that the document's changes have touched since the last read. */
  readonly #touched = new Set<string>();
  /** Entries from the Automerge document that have yet to be offered to the ledger, by key. */
  readonly #incoming = new Map<string, Entry>();
  /** The keys of new ledger entries to write to the document. */
  readonly #outgoing = new Set<string>();
  /**
   * The sessions with new entries, which may have closed and so need the list of their event hashes
   * written to the document.
   */
  readonly #changedSessions = new Set<string>();
  /**
   * The keys of ledger entries that were deleted or overwritten in the Automerge document, and must
   * be written again.
   */
  readonly #damaged = new Set<string>();
  /**
   * True if the document has an entry that the ledger has not admitted. The ledger keeps only a
   * limited number waiting, so it may have to be offered again.
   */
  #hasRefused = false;
  /**
   * True if a new event, such as a membership change, may make the ledger admit entries that it has
   * refused.
   */
  #mayAdmitRefused = false;
  /**
   * True after a ledger snapshot, which can close (compact) any session, so that every session must
   * be checked for a new list of its event hashes.
   */
  #mayHaveClosed = false;
  #isDiskFull = false;
  #isQueued = false;
  /** The earliest epoch for the next round of repairs and retries. */
  #nextRound = Number.NEGATIVE_INFINITY;
  #cancelTimer: (() => void) | undefined;

  constructor(ledger: Ledger, handle: LedgerHandle, time: TimeSource) {
    this.#ledger = new LedgerEntries(ledger);
    this.#handle = handle;
    this.#time = time;
    const onChange = ({ patches }: HandleChange): void => {
      for (const { path } of patches) if (isEntryKey(path[0])) this.#touched.add(path[0]);
    };
    const onHeads = (): void => {
      // Compare everything again later, since an unloaded document may come back with different
      // changes.
      if (!handle.isReady()) this.#history = undefined;
      this.#scheduleStep();
    };
    const stop = (): void => this.#stop();
    handle.on("change", onChange);
    handle.on("heads-changed", onHeads);
    handle.on("delete", stop);
    this.#unsubscribers = [
      () => handle.off("change", onChange),
      () => handle.off("heads-changed", onHeads),
      () => handle.off("delete", stop),
      this.#ledger.onEvents((events) => this.#onEvents(events)),
    ];
  }

  reconcile(): void {
    this.#history = undefined;
    this.#step();
  }

  close(): void {
    try {
      this.#step();
    } finally {
      this.#stop();
    }
  }

  #stop(): void {
    this.#cancelTimer?.();
    for (const stop of this.#unsubscribers.splice(0)) stop();
  }

  #onEvents(events: readonly SignedEvent[]): void {
    for (const event of events) {
      this.#outgoing.add(event.hash);
      this.#changedSessions.add(event.session);
      this.#mayHaveClosed ||= event.type === "CommitSnapshot";
      this.#mayAdmitRefused ||= this.#ledger.mayAdmitOthers(event);
    }
    this.#scheduleStep();
  }

  /**
   * Schedules a step in a microtask, so that neither side is changed from within its own callback,
   * and events that come together share one change.
   */
  #scheduleStep(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    void Promise.resolve().then(() => {
      this.#isQueued = false;
      return this.#step();
    });
  }

  #isActive(): boolean {
    return this.#unsubscribers.length > 0 && this.#handle.isReady();
  }

  /**
   * Exchanges new entries between the ledger and the document, and schedules any repairs and
   * retries, at most once per epoch.
   */
  #step(): void {
    if (!this.#isActive()) return;
    if (this.#history === undefined) {
      for (const key of this.#ledger.keys()) this.#outgoing.add(key);
      this.#rewind();
    }
    this.#exchange();
    if (!this.#isActive() || !this.#hasRateLimitedWork() || this.#cancelTimer !== undefined) return;
    if (nowOf(this.#time) >= this.#nextRound) return this.#runRateLimitedWork();
    this.#cancelTimer = this.#time.at(this.#nextRound, () => {
      this.#cancelTimer = undefined;
      if (this.#isActive()) this.#runRateLimitedWork();
    });
  }

  #hasRateLimitedWork(): boolean {
    this.#mayAdmitRefused &&= this.#hasRefused;
    return this.#damaged.size > 0 || this.#isDiskFull || this.#mayAdmitRefused;
  }

  /**
   * Runs the rate-limited work, which a hostile peer or a full disk could trigger repeatedly:
   * repairs, retries and rereading the document.
   */
  #runRateLimitedWork(): void {
    this.#nextRound = nowOf(this.#time) + 1;
    this.#isDiskFull = false;
    if (this.#mayAdmitRefused && this.#history !== undefined) this.#rewind();
    this.#repair();
    this.#step();
  }

  /** Makes the next exchange with the ledger read the whole Automerge document and its history. */
  #rewind(): void {
    this.#history = new DocumentHistory();
    this.#hasRefused = this.#mayAdmitRefused = false;
    for (const key of Object.keys(this.#handle.doc() ?? {}))
      if (isEntryKey(key) && this.#ledger.lacks(key)) this.#touched.add(key);
  }

  #exchange(): void {
    this.#read();
    this.#admit();
    const sessions = drain(this.#changedSessions);
    const lists = this.#ledger.newLists(this.#mayHaveClosed ? undefined : sessions);
    this.#mayHaveClosed = false;
    // A subscriber of the ledger may have closed this replicator, or unloaded the document.
    if (!this.#isActive()) return;
    this.#write(
      [...drain(this.#outgoing), ...lists].flatMap((key) => this.#entryIfNotShown(key) ?? []),
    );
  }

  /**
   * Queues the document's entries that the ledger lacks, and notes the entries that were deleted or
   * overwritten.
   */
  #read(): void {
    const document = this.#handle.doc();
    const isWanted = (key: string): boolean => !this.#incoming.has(key) && this.#ledger.lacks(key);
    for (const key of drain(this.#touched)) {
      const entry = entryOf(key, valueAt(document, key));
      if (entry !== undefined && isWanted(key)) this.#incoming.set(key, entry);
      if (entry === undefined && !this.#ledger.lacks(key)) this.#damaged.add(key);
    }
    for (const entry of this.#history?.read(document, isWanted) ?? [])
      if (isWanted(entry.key)) this.#incoming.set(entry.key, entry);
  }

  /**
   * Offers the queued entries to the ledger. On a full disk it stops, and leaves the rest queued
   * for a retry.
   */
  #admit(): void {
    if (this.#isDiskFull) return;
    // Offer events, whose keys are shorter, before closed-session lists. A list is checked against
    // a snapshot, which may be among those events.
    const all = [...this.#incoming.values()].sort((a, b) => a.key.length - b.key.length);
    for (const entries of inBatches(all)) {
      try {
        for (const session of this.#ledger.take(entries)) this.#changedSessions.add(session);
      } catch (error) {
        if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
        this.#ledger.noteUnstored(error.message);
        this.#isDiskFull = true;
        return;
      }
      for (const { key } of entries) {
        this.#incoming.delete(key);
        this.#hasRefused ||= this.#ledger.find(key) === undefined;
      }
    }
  }

  /**
   * Rewrites one batch of damaged entries, oldest first, so that repeatedly deleting some entries
   * delays no others.
   */
  #repair(): void {
    const entries: Entry[] = [];
    let count = 0;
    let bytes = 0;
    for (const key of this.#damaged) {
      const entry = this.#entryIfNotShown(key);
      count = count + 1;
      bytes = bytes + (entry?.bytes.length ?? 0);
      if (count > MAX_ENTRIES || (bytes > MAX_BYTES && entries.length > 0)) break;
      this.#damaged.delete(key);
      if (entry !== undefined) entries.push(entry);
    }
    this.#write(entries);
  }

  /**
   * Returns the ledger's entry for a key, unless the Automerge document already holds a valid one.
   */
  #entryIfNotShown(key: string): Entry | undefined {
    const isShown = entryOf(key, valueAt(this.#handle.doc(), key)) !== undefined;
    const entry = isShown ? undefined : this.#ledger.find(key);
    return entry?.key === key ? entry : undefined;
  }

  #write(entries: readonly Entry[]): void {
    for (const some of inBatches(entries)) {
      if (!this.#isActive() || this.#handle.isReadOnly()) return;
      this.#handle.change((root) => putEntries(root, some));
    }
  }
}

function inBatches(entries: readonly Entry[]): readonly Entry[][] {
  return batches(entries, MAX_ENTRIES, MAX_BYTES, ({ bytes }) => bytes.length);
}

function drain(set: Set<string>): readonly string[] {
  const all = [...set];
  set.clear();
  return all;
}
