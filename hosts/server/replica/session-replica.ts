/**
 * This process's copy of a session: its head, events and secrets. Without a store, a change counts at once. With one,
 * changes are written together, and only if nobody else has written since the last read. Otherwise they are applied again.
 */
import { CONTINUED } from "../../../runtime/event/continued.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { passedSessions } from "../../../runtime/ledger/passed.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { soon } from "../../../runtime/time/wall-clock.ts";
import { countsOf } from "../../wire/ledger.ts";
import { SessionSecrets } from "../store/session-secrets.ts";
import type { Revision, SessionRow } from "../store/session-row.ts";
import { isOpen } from "../state/head.ts";
import type { Change, Head } from "../state/head.ts";

export interface ReplicaOptions {
  readonly stored: SessionRow | undefined;
  readonly time: TimeSource;
  readonly retention: number;
  /** The last change before each write. */
  readonly stamp: Change;
  /** Whether old segments may be dropped. Otherwise a client could make some up, to get round its limit of bytes. */
  readonly hasStreams: boolean;
  /** Whether more changes are about to follow, which can share the next write. */
  readonly expectsMore: () => boolean;
  readonly dueOf: (head: Head) => number;
  /** Called after each write of this process, with the head before it if the session existed. */
  readonly onWritten: (head: Head, before: Head | undefined) => void;
  /** Called after each read that found news, before the next write. */
  readonly onRead: (head: Head) => void;
  /** The session was deleted or set back in the store, its room is another session's, or a speculation has failed. */
  readonly onGone: () => void;
  /** The store failed. The log tries again. */
  readonly onError: (error: unknown) => void;
}

/** A link's backlog takes two turns of the event loop to drain. After three, a quick answer shares its question's write. */
const [TURNS, MAX_TURNS] = [3, 12];
const RETRY_SECONDS = 1;

export class SessionReplica {
  /** The stored events, in the order in which every process sends them. They are replaced whenever `head.dropped` changes. */
  readonly events: SignedEvent[] = [];
  readonly secrets: SessionSecrets;
  /** The stored head, or the first one until that is stored. */
  head: Head;
  /** The head with the changes that are not stored yet. */
  draft: Head;
  /** 0 until the session is stored. */
  version = 0;
  readonly #options: ReplicaOptions;
  readonly #hashes = new Set<string>();
  readonly #progress = new Notifier();
  #changes: Change[] = [];
  #unstored: SignedEvent[] = [];
  /** Counters of the requests to write and to read, and of those that are met. */
  readonly #writes = { wanted: 0, done: 0 };
  readonly #reads = { wanted: 0, done: 0 };
  /** A role has left a segment since the last look. */
  #mayDrop = false;
  #isSpeculative = false;
  /** A write has been sent, and its outcome is not known. */
  #isWriting = false;
  #isRunning = false;
  #isClosed = false;

  constructor(first: Head | Revision, options: ReplicaOptions) {
    this.#options = options;
    this.secrets = new SessionSecrets(options.stored && (() => this.touch()));
    this.head = this.draft = "head" in first ? first.head : first;
    if ("head" in first) this.#take(first);
  }

  /** Nothing is left to write or to read. */
  get isClean(): boolean {
    return !this.#isRunning;
  }

  /** Whether a change is stored together with all those before it. */
  get isCollecting(): boolean {
    return !this.#isWriting;
  }

  /** Whether the draft is either stored as it is, or given up with this copy. */
  get isSpeculating(): boolean {
    return this.#isSpeculative && !this.#isWriting;
  }

  /** The roles run ahead of the next write. If another comes first, their work is void, and the copy is given up. */
  speculate(): void {
    this.#isSpeculative = true;
  }

  get hasStreams(): boolean {
    return this.#options.hasStreams;
  }

  /** With the events that are not stored yet. */
  get allEvents(): readonly SignedEvent[] {
    return [...this.events, ...this.#unstored];
  }

  update(change: Change): void {
    const draft = change(this.draft);
    if (draft === this.draft || this.#isClosed) return;
    this.draft = draft;
    this.#changes.push(change);
    this.touch();
  }

  append(events: readonly SignedEvent[]): void {
    const added = events.filter(({ hash }) => !this.#hashes.has(hash));
    if (added.length === 0 || this.#isClosed) return;
    this.#unstored.push(...added);
    this.touch();
  }

  /** Asks for a write, even if nothing has changed. */
  touch(): void {
    const { stored } = this.#options;
    if (this.#isClosed) return;
    this.#writes.wanted += 1;
    if (stored !== undefined) return void this.#run(stored);
    this.#written({ ...this.#next(), secrets: [] }, this.#changes.length, this.#writes.wanted);
  }

  /** Resolves when the changes so far are stored: with false, if the log closes first. */
  flushed(): Promise<boolean> {
    return this.#until(this.#writes);
  }

  /** Reads what others have written, or waits until a new session is stored. Resolves like `flushed`. */
  refresh(): Promise<boolean> {
    const { stored } = this.#options;
    if (this.version === 0) return this.flushed();
    if (stored !== undefined && !this.#isClosed) {
      this.#reads.wanted += 1;
      void this.#run(stored);
    }
    return this.#until(this.#reads);
  }

  /** Discards what is not stored. */
  close(): void {
    this.#isClosed = true;
    this.#progress.notify();
  }

  async #until(counter: { readonly wanted: number; readonly done: number }): Promise<boolean> {
    const { wanted } = counter;
    await waitUntil(() => counter.done >= wanted || this.#isClosed, this.#progress);
    return counter.done >= wanted;
  }

  async #run(stored: SessionRow): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const [reads, writes] = [this.#reads, this.#writes];
    while (!this.#isClosed && (reads.done < reads.wanted || writes.done < writes.wanted)) {
      try {
        await (reads.done < reads.wanted ? this.#read(stored) : this.#write(stored));
      } catch (error) {
        // A write that failed may have taken effect.
        reads.wanted += 1;
        await this.#backOff(error);
      }
    }
    this.#isRunning = false;
  }

  async #backOff(error: unknown): Promise<void> {
    const { time, onError } = this.#options;
    if (!this.#isClosed) onError(error);
    const deadline = { time, epoch: time.epoch() + RETRY_SECONDS };
    await waitUntil(() => this.#isClosed, { watch: this.#progress.watch, deadline });
  }

  async #read(stored: SessionRow): Promise<void> {
    const { wanted } = this.#reads;
    const row = await stored.tables.read(stored.id, this.version);
    if (this.#isClosed) return;
    if ((row?.version ?? 0) < this.version) return this.#options.onGone();
    if (row !== undefined && row.version > this.version) {
      if (this.#isSpeculative) return this.#options.onGone();
      const revision = stored.revisionOf(row);
      // Only this copy can have made a session of its id with this first seat.
      if (this.version === 0 && revision.head.seats[0]?.id !== this.head.seats[0]?.id)
        return this.#options.onGone();
      this.#take(revision);
    }
    this.#options.onRead(this.head);
    this.#reads.done = wanted;
    this.#progress.notify();
  }

  async #write(stored: SessionRow): Promise<void> {
    for (let turn = 0; turn < (this.#options.expectsMore() ? MAX_TURNS : TURNS); turn += 1)
      await new Promise<void>(soon);
    if (this.#isClosed) return;
    this.#isWriting = true;
    const [{ dueOf, retention }, { wanted }] = [this.#options, this.#writes];
    const [next, changes] = [this.#next(), this.#changes.length];
    const isReplacement = next.head.dropped?.version === next.version;
    const secrets = isReplacement ? this.secrets.snapshot() : this.secrets.edits();
    const isErased = secrets.length > 0 ? this.secrets.isEmpty : next.head.isErased;
    const head = { ...next.head, isErased };
    const revision = { ...next, head, secrets };
    const isWritten = await stored.write(revision, {
      due: dueOf(head),
      expires: head.reportedAt === undefined ? undefined : head.reportedAt + retention,
      erasesSecrets: secrets.length > 0 && isErased === true,
      before: this.version === 0 ? undefined : this.head,
    });
    if (isWritten) this.#written(revision, changes, wanted);
    else if (this.version > 0 && !this.#isSpeculative) this.#reads.wanted += 1;
    else this.#options.onGone();
    if (isWritten && isReplacement) await stored.tables.truncate(stored.id, next.version);
  }

  #next(): Omit<Revision, "secrets"> {
    const head = this.#options.stamp(this.draft);
    const isJustOver = head.overAt === undefined && !isOpen(head);
    const version = this.version + 1;
    const over = isJustOver && { overAt: this.#options.time.epoch() };
    const passed = this.#passed();
    const gone = passed.size === 0 ? [] : this.events.filter(({ session }) => passed.has(session));
    // Replacing the log writes all of it again, so that waits until it saves enough.
    if (gone.length * 3 <= this.events.length)
      return { version, head: { ...head, ...over }, events: [...this.#unstored] };
    const dropped = { version, counts: countsOf(gone, head.dropped?.counts) };
    const kept = this.events.filter(({ session }) => !passed.has(session));
    return { version, head: { ...head, ...over, dropped }, events: [...kept, ...this.#unstored] };
  }

  #passed(): ReadonlySet<string> {
    const isDue = this.#mayDrop && this.#options.hasStreams && this.draft.saved === undefined;
    this.#mayDrop = false;
    return isDue ? passedSessions(this.events) : new Set();
  }

  #written(revision: Revision, changes: number, wanted: number): void {
    const before = this.version === 0 ? undefined : this.head;
    [this.#isWriting, this.#isSpeculative] = [false, false];
    this.#changes = this.#changes.slice(changes);
    this.#take(revision);
    this.#writes.done = wanted;
    this.#options.onWritten(this.head, before);
    this.#progress.notify();
  }

  #take({ version, head, events, secrets }: Revision): void {
    const isReplaced = (head.dropped?.version ?? 0) > this.version;
    if (isReplaced) {
      this.events.length = 0;
      this.#hashes.clear();
    }
    [this.version, this.head] = [version, head];
    this.draft = this.#changes.reduce((draft, change) => change(draft), head);
    for (const event of events) {
      this.events.push(event);
      this.#hashes.add(event.hash);
      this.#mayDrop ||= event.type === CONTINUED;
    }
    this.#unstored = this.#unstored.filter(({ hash }) => !this.#hashes.has(hash));
    if (this.#options.stored === undefined) return;
    // The write that erased the secrets also removed the edits that would say so.
    if (head.isErased === true || isReplaced) this.secrets.forgetStored();
    this.secrets.apply(secrets);
  }
}
