/**
 * This process's copy of a session's manifest (its stored state), events and secrets, with
 * optimistic concurrency control. Changes collect in a *draft* and are committed together, but only
 * if no other process has written since the last read. Otherwise they are applied again to the
 * newer manifest.
 */
import { CONTINUED } from "../../../runtime/event/continued.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { obsoleteSessions } from "../../../runtime/ledger/obsolete-segments.ts";
import { hasSegments, hasStream } from "../../../runtime/monitor/local-types.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { countsOf } from "../../wire/ledger.ts";
import type { Change, Manifest } from "../state/manifest.ts";
import { dueTime } from "../state/lease.ts";
import type { Report } from "../state/report.ts";
import type { Revision } from "../store/session-row.ts";
import { SessionSecrets } from "../store/session-secrets.ts";
import type { RecordWriteOptions, SessionRecord } from "../store/session-store.ts";
import type { SessionContext } from "./session-context.ts";

/**
 * The replica's store record and callbacks. The inherited `refusal` is passed to each write, and
 * builds the frame for a client that reconnects after the session's end.
 */
interface ReplicaOptions extends Pick<RecordWriteOptions, "refusal"> {
  readonly context: SessionContext;
  readonly record: SessionRecord;
  /** Called when the session's unwritten state (`draft`) or the replica's status has changed. */
  readonly onChange: () => void;
  /** Called after each write by this process, with the previous manifest if the session existed. */
  readonly onWritten: (manifest: Manifest, before: Manifest | undefined) => void;
  /**
   * Called after each read of the session from the store, before the next write. `hasNews` is true
   * if the store had a newer version.
   */
  readonly onRead: (manifest: Manifest, hasNews: boolean) => void;
  /**
   * Called when this copy must be dropped: the session was deleted or rolled back in the store,
   * another session has taken its room's name, or another process wrote first after `speculate`.
   */
  readonly onGone: () => void;
  /** Called when the store fails. The replica then retries. */
  readonly onError: (error: unknown) => void;
}

const RETRY_SECONDS = 1;

export class SessionReplica {
  /**
   * The stored events, in the order in which every process sends them. The list is replaced
   * whenever `manifest.dropped` changes.
   */
  readonly events: SignedEvent[] = [];
  /**
   * The secrets of the server's roles, such as their journals and the key that decrypts sealed
   * messages. They are stored as a log of edits.
   */
  readonly secrets = new SessionSecrets(() => this.touch());
  /**
   * True if the protocol has a stream: an unbounded loop, whose finished segments may be dropped
   * from the log. In any other protocol a client could fake segments to evade its byte limit.
   */
  readonly hasStreams: boolean;
  /** True if a loop runs in segments, of which the old ones are dropped. */
  readonly hasSegments: boolean;
  /** The manifest as last stored, or the initial one until the first write. */
  manifest: Manifest;
  /** The session's manifest (its stored state) with the unwritten changes applied. */
  draft: Manifest;
  /**
   * The stored session's version at the last write or read. It is 0 until the session is stored.
   */
  version = 0;
  readonly #options: ReplicaOptions;
  readonly #hashes = new Set<string>();
  readonly #ioDone = new Notifier();
  #changes: Change[] = [];
  #unstored: SignedEvent[] = [];
  /** Counts the requested and completed writes. `#reads` does the same for reads. */
  readonly #writes = { wanted: 0, done: 0 };
  readonly #reads = { wanted: 0, done: 0 };
  /** True if a role has left a stream segment since the last check for segments to drop. */
  #mayCompact = false;
  #isSpeculative = false;
  /**
   * True from the start of a write until one is known to have succeeded. It stays true after a
   * conflict or a store error.
   */
  #isWriting = false;
  #io: "idle" | "busy" | "closed" = "idle";

  constructor(first: Manifest | Revision, options: ReplicaOptions) {
    this.#options = options;
    const scripts = Object.values(options.context.protocol?.scripts ?? {});
    this.hasStreams = scripts.some(hasStream);
    this.hasSegments = scripts.some(hasSegments);
    this.manifest = this.draft = "manifest" in first ? first.manifest : first;
    // `first` is the stored revision of an existing session, or only the manifest of a new one.
    if ("manifest" in first) this.#adoptRevision(first);
  }

  /**
   * `busy` during a read or write, `dirty` if there are changes to write, and otherwise `clean`.
   */
  get status(): Report["replica"] {
    if (this.#io === "busy") return "busy";
    return this.#writes.done < this.#writes.wanted ? "dirty" : "clean";
  }

  /**
   * True if no write is in flight, so that a new change is stored together with all pending ones.
   */
  get isCollecting(): boolean {
    return !this.#isWriting;
  }

  /**
   * True if the roles may act on the unstored draft of the manifest (see `speculate`), and its
   * write has not been sent yet. The draft will then either be stored exactly as it is, or
   * discarded with this copy of the session.
   */
  get isSpeculating(): boolean {
    return this.#isSpeculative && !this.#isWriting;
  }

  /**
   * Lets the roles act on the session's changes before they are stored. If another process writes
   * first, their work is invalid, so this copy is dropped instead of applying its changes again.
   */
  speculate(): void {
    this.#isSpeculative = true;
  }

  /** All events, including those that are not stored yet. */
  get allEvents(): readonly SignedEvent[] {
    return [...this.events, ...this.#unstored];
  }

  /**
   * Applies a change to the draft of the session's manifest, and keeps it to apply again after a
   * write conflict.
   */
  update(change: Change): void {
    const draft = change(this.draft);
    if (draft === this.draft || this.#isClosed()) return;
    this.draft = draft;
    this.#changes.push(change);
    this.touch();
  }

  /** Adds events to the next write, except those that are already stored. */
  append(events: readonly SignedEvent[]): void {
    const added = events.filter(({ hash }) => !this.#hashes.has(hash));
    if (added.length === 0 || this.#isClosed()) return;
    this.#unstored.push(...added);
    this.touch();
  }

  /** Requests a write of the session to the store, even if nothing has changed. */
  touch(): void {
    if (this.#isClosed()) return;
    this.#writes.wanted += 1;
    this.#options.onChange();
  }

  /**
   * Writes the session's uncommitted changes to the store, if there are any and no read or write is
   * under way.
   */
  commit(): void {
    if (this.status === "dirty") void this.#runIo(() => this.#write());
  }

  /**
   * Resolves with true when the changes so far are stored, or with false if the replica closes
   * first.
   */
  flushed(): Promise<boolean> {
    return this.#awaitDone(this.#writes);
  }

  /**
   * Reads other processes' writes, or waits until a new session is stored. Resolves with false if
   * the replica closes first.
   */
  refresh(): Promise<boolean> {
    if (this.version === 0) return this.flushed();
    // The memory store has no other writer, so the copy is always current.
    if (!this.#options.context.store.isDurable) return Promise.resolve(true);
    this.#reads.wanted += 1;
    // Read only if no write is pending. A write also shows whether the copy is current, and reads
    // must not starve it.
    if (this.status === "clean") void this.#runIo(() => this.#read());
    return this.#awaitDone(this.#reads);
  }

  /**
   * Deletes the session. If another write came first, it reads that write and resolves with false.
   */
  async delete(): Promise<boolean> {
    const { record, onGone } = this.#options;
    const isDeleted = await record.delete();
    if (isDeleted) onGone();
    else await this.refresh();
    return isDeleted;
  }

  /** Closes the replica, discarding any changes that are not stored. */
  close(): void {
    this.#io = "closed";
    this.#ioDone.notify();
  }

  /**
   * Resolves with true once the reads or writes requested so far are done, or with false if the
   * replica closes first.
   */
  async #awaitDone(counter: { readonly wanted: number; readonly done: number }): Promise<boolean> {
    const { wanted } = counter;
    await waitUntil(() => counter.done >= wanted || this.#isClosed(), this.#ioDone);
    return counter.done >= wanted;
  }

  #isClosed(): boolean {
    return this.#io === "closed";
  }

  /**
   * Performs a read or write, and then any reads requested meanwhile. After a store error, it keeps
   * trying to read.
   */
  async #runIo(first: () => Promise<void>): Promise<void> {
    if (this.#isClosed()) return;
    this.#io = "busy";
    for (let call = first; !this.#isClosed(); call = () => this.#read())
      try {
        await call();
        const areReadsDone = this.#reads.done >= this.#reads.wanted;
        if (areReadsDone || this.#writes.done < this.#writes.wanted) break;
      } catch (error) {
        // Back off and then read, since a write that failed may still have taken effect.
        await this.#backOff(error);
      }
    if (!this.#isClosed()) this.#io = "idle";
    this.#options.onChange();
  }

  async #backOff(error: unknown): Promise<void> {
    const { time } = this.#options.context;
    if (!this.#isClosed()) this.#options.onError(error);
    const deadline = { time, epoch: time.epoch() + RETRY_SECONDS };
    await waitUntil(() => this.#isClosed(), { watch: this.#ioDone.watch, deadline });
  }

  /**
   * Reads what other processes have written, and applies the pending changes on top. Drops this
   * copy of the session if it cannot be reconciled with the store.
   */
  async #read(): Promise<void> {
    const { record, onGone, onRead } = this.#options;
    const { wanted } = this.#reads;
    const news = await record.read(this.version);
    if (this.#isClosed()) return;
    if (news === "lost") return onGone();
    if (news !== "current") {
      // Before its first confirmed write, this copy may find its session stored. A different first
      // client shows that another process created it.
      const isCreatedElsewhere =
        this.version === 0 && news.manifest.seats[0]?.id !== this.manifest.seats[0]?.id;
      if (this.#isSpeculative || isCreatedElsewhere) return onGone();
      this.#adoptRevision(news);
    }
    onRead(this.manifest, news !== "current");
    this.#reads.done = wanted;
    this.#ioDone.notify();
  }

  /**
   * Stores the session's changed manifest with the new events and secrets. After a conflict it
   * reads the newer version instead, or drops this process's copy if that is new or speculative.
   */
  async #write(): Promise<void> {
    const { context, record, refusal, onGone, onWritten } = this.#options;
    const includedInWrite = {
      changes: this.#changes.length,
      writes: this.#writes.wanted,
      reads: this.#reads.wanted,
    };
    const before = this.version === 0 ? undefined : this.manifest;
    const { isWasteful } = this.secrets;
    const revision = this.#nextRevision();
    const { version, manifest, secrets } = revision;
    // Delete the stored edits of the secrets if no secret is left, or if most of the edits are
    // superseded.
    const erasesSecrets = secrets.length > 0 && (manifest.isErased === true || isWasteful);
    this.#isWriting = true;
    const isWritten = await record.write(revision, {
      due: dueTime(manifest, context),
      erasesSecrets,
      before,
      refusal,
    });
    if (!isWritten) return before === undefined || this.#isSpeculative ? onGone() : this.#read();
    this.#isWriting = this.#isSpeculative = false;
    this.#changes = this.#changes.slice(includedInWrite.changes);
    this.#adoptRevision(revision);
    if (erasesSecrets) this.secrets.forgetWaste();
    this.#writes.done = includedInWrite.writes;
    this.#reads.done = includedInWrite.reads;
    onWritten(manifest, before);
    this.#ioDone.notify();
    // This write was a compaction and contains the whole log, so the earlier entries can be
    // deleted.
    if (manifest.dropped?.version === version) await record.truncate(version);
  }

  /**
   * Builds the next write. It normally appends to the log, but replaces the log if enough old
   * stream segments can be dropped.
   */
  #nextRevision(): Revision {
    const { draft } = this;
    const version = this.version + 1;
    const obsolete = this.#obsoleteSegments();
    const droppedEvents =
      obsolete.size === 0 ? [] : this.events.filter(({ session }) => obsolete.has(session));
    // Compaction rewrites the whole log, so do it only once a third of the events can go.
    const isCompaction = droppedEvents.length * 3 > this.events.length;
    const secrets = isCompaction ? this.secrets.snapshot() : this.secrets.edits();
    const manifest = {
      ...draft,
      isErased: secrets.length > 0 ? this.secrets.isEmpty : draft.isErased,
    };
    if (!isCompaction) return { version, manifest, events: [...this.#unstored], secrets };
    const dropped = { version, counts: countsOf(droppedEvents, manifest.dropped?.counts) };
    const kept = this.events.filter(({ session }) => !obsolete.has(session));
    return {
      version,
      manifest: { ...manifest, dropped },
      events: [...kept, ...this.#unstored],
      secrets,
    };
  }

  /**
   * Returns the session ids of the stream segments that no role needs any more. It looks only once
   * after a role has left a segment, and never during `save`.
   */
  #obsoleteSegments(): ReadonlySet<string> {
    const shouldCheck = this.#mayCompact && this.hasSegments && this.draft.saved === undefined;
    this.#mayCompact = false;
    return shouldCheck ? obsoleteSessions(this.events) : new Set();
  }

  /**
   * Adopts a version of the session that was read or written, and reapplies the pending changes to
   * its manifest.
   */
  #adoptRevision({ version, manifest, events, secrets }: Revision): void {
    const isCompaction = (manifest.dropped?.version ?? 0) > this.version;
    if (isCompaction) {
      this.events.length = 0;
      this.#hashes.clear();
    }
    this.version = version;
    this.manifest = manifest;
    this.draft = this.#changes.reduce((draft, change) => change(draft), manifest);
    for (const event of events) {
      this.events.push(event);
      this.#hashes.add(event.hash);
      this.#mayCompact ||= event.type === CONTINUED;
    }
    this.#unstored = this.#unstored.filter(({ hash }) => !this.#hashes.has(hash));
    // Forget the stored secrets explicitly. A write that erases or compacts them removes their
    // earlier edits from the log, so no edit would delete them here.
    if (manifest.isErased === true || isCompaction) this.secrets.forgetStored();
    this.secrets.apply(secrets);
  }
}
