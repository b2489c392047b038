/**
 * Reads and writes one document log: the encrypted messages that the relay stores for one data key.
 * A device posts a *batch* of *parts* (chunks of Automerge changes) as one *upload*, cut into
 * signed *pieces* of one message each. Reading verifies each piece's author, reassembles the
 * batches, and passes on their parts.
 *
 * Devices also delete superseded messages. Readers that are already past those would not notice, so
 * the deleting device then posts a batch whose `remaining` is the log's new size. The special value
 * `EVICTING` instead announces an *eviction*, a rewrite of the log in place to free quota, which
 * lasts until the next batch with `remaining`.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { Budget, LogClient, LogPage, LogRange } from "../../wire/log-client.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import { Assembly, ABANDON_AFTER_BYTES } from "./assembly.ts";
import { LogAuthors } from "./authors.ts";
import type { AuthorsOptions } from "./authors.ts";
import { EVICTING, decodeBatch, isAnnouncement } from "./batch.ts";
import type { Batch } from "./batch.ts";
import type { LogPosition } from "./journal.ts";
import type { DocumentPart } from "./part.ts";
import { PIECE_BYTES, PieceCodec, storedSize } from "./pieces.ts";
import type { OpenedPiece, Piece, SealedPiece } from "./pieces.ts";
import { readToEnd } from "./read-to-end.ts";
import { segmentsOf } from "./segments.ts";
import type { Segment } from "./segments.ts";

export interface DocumentLogOptions extends AuthorsOptions {
  /** The client for the relay's log service. */
  readonly logs: LogClient;
  /** Schedules a call of the document log's `read`, at once or in the given epoch. */
  readonly wake: (epoch?: number) => void;
  /** Called whenever a page of messages arrives, as a sign of progress. */
  readonly onPage: () => void;
}

export interface LogReader {
  /**
   * Called if the relay did not know the cursor. The log is then read again from its start, and may
   * have lost messages.
   */
  readonly onGap?: () => void;
  readonly onPart: (document: DocumentPart) => void;
}

/** This device's latest upload, tracked until it has been read back from the relay. */
interface OwnUpload {
  /** The id that all pieces (relay messages) of the upload carry. */
  readonly upload: string;
  /**
   * The pieces that were posted and not yet read back. They are recognised by their bytes, which
   * avoids decrypting them.
   */
  readonly unread: SealedPiece[];
  /**
   * Set when the upload's last message has been read back from the relay: true if the whole upload
   * was reassembled.
   */
  isRead?: boolean;
}

export class DocumentLog {
  readonly key: DataKey;
  readonly logs: LogClient;
  /**
   * The relay's token for the position up to which this device has applied the document log. Empty
   * at the log's start.
   */
  cursor: string;
  /** The size of the log up to the cursor. */
  bytes: number;
  /** The number of pieces read that do not belong to this device's current upload. */
  foreignPieces = 0;
  /** The epoch in which this device last read a piece of another device's upload. */
  lastForeignAt: number = -Infinity;
  /** The ids of new documents that some device has announced it will post. */
  readonly announced: Set<string> = new Set();
  /**
   * Parts by removed or unknown authors, which stay unapplied until the user accepts or discards
   * them.
   */
  unverified: DocumentPart[] = [];
  /**
   * True if this log has held unverified changes, so that other devices may be asking their users
   * about them. Once they are resolved here, the uploader deletes them from the relay and clears
   * this flag.
   */
  hadUnverified = false;
  /**
   * True while another device is rewriting the document logs in place to free quota, during which
   * this device posts nothing.
   */
  isEvictedByOther = false;
  /**
   * The log's segments, the ranges that the relay can delete. Absent until `index` has been called.
   */
  segments: Segment[] | undefined;
  /**
   * Counts the reconnections and the gaps (the relay did not know the cursor). After either, a
   * message that the relay acknowledged may be gone.
   */
  interruptions = 0;
  /** The error to report if the log has a message that only a later release can read. */
  outdated: ProtocolError | undefined;
  readonly #options: DocumentLogOptions;
  readonly #codec: PieceCodec;
  readonly #authors: LogAuthors;
  readonly #pages: LogPage[] = [];
  readonly #progress = new Notifier();
  readonly #stopWatching: () => void;
  #stopReading: () => void;
  /** Reassembles the uploads of valid authors from their pieces. */
  #assembly = new Assembly();
  #isAtEnd = false;
  /**
   * False during the first read from the log's start to its end. A truncation or eviction that is
   * announced in that part of the log is history, and must not be acted on.
   */
  #isPastFirstRead: boolean;
  #unverifiedAssembly = new Assembly();
  /** True if a message from a later release was skipped, and may be valid. */
  #hasSkippedNewerFormat = false;
  #ownUpload: OwnUpload | undefined;
  #isClosed = false;

  constructor(options: DocumentLogOptions) {
    const { open, key, logs, position } = options;
    this.#options = options;
    this.key = key;
    this.logs = logs;
    this.cursor = position?.cursor ?? "";
    this.bytes = position?.bytes ?? 0;
    this.#isPastFirstRead = this.cursor !== "";
    this.#authors = new LogAuthors(options);
    this.#codec = new PieceCodec(key, open.device);
    this.#stopWatching = logs.onConnect(() => this.#onReconnect());
    this.#stopReading = this.#subscribe();
  }

  /** True if the log has been read to its end on the latest connection. */
  get isCurrent(): boolean {
    return this.#isAtEnd && this.#pages.length === 0;
  }

  /**
   * True if every message up to the cursor has been applied or is known to be invalid, so that
   * deleting them loses nothing.
   */
  get isFullyApplied(): boolean {
    return this.unverified.length === 0 && !this.#hasSkippedNewerFormat;
  }

  /**
   * True if no upload is partly read and reading is not paused, so that it could resume at the
   * cursor.
   */
  get isBetweenUploads(): boolean {
    return this.#assembly.isIdle && !this.#authors.isPaused;
  }

  /**
   * True if the log must be read again from its start: it was closed, or a change of members may
   * have admitted an author whose messages were skipped.
   */
  get needsRereading(): boolean {
    return this.#isClosed || this.#authors.mayKnowSkippedAuthor;
  }

  /**
   * True if the log has a fence (a removal marker) that names this device, which means that another
   * device has removed it.
   */
  get shutsOutDevice(): boolean {
    return this.#authors.shutsOutDevice;
  }

  /**
   * The read position to save for this document log. It is the start of the log if the next read
   * has to verify the messages again.
   */
  get position(): LogPosition {
    const { fenced, canResume } = this.#authors;
    const { cursor, bytes } =
      canResume && this.isFullyApplied && !this.isEvictedByOther ? this : { cursor: "", bytes: 0 };
    return { cursor, bytes, fenced };
  }

  /**
   * Removes and returns the document parts by removed or unknown authors, once the user has
   * accepted or discarded them.
   */
  takeUnverified(): readonly DocumentPart[] {
    this.#authors.forgetUnknownAuthors();
    return this.unverified.splice(0);
  }

  /**
   * Applies the pages of the document log that have arrived from the relay. Call it only while the
   * membership is up to date.
   */
  read({ onGap, onPart }: LogReader): void {
    for (let page = this.#pages[0]; page !== undefined; page = this.#pages[0]) {
      if (page.isGap) {
        this.#resetAfterGap();
        onGap?.();
      }
      const messages = [...page.messages];
      for (const message of page.messages) {
        if (this.#authors.isPaused) break;
        for (const document of this.#receive(message)?.parts ?? [])
          if (isAnnouncement(document)) this.announced.add(document.id);
          else onPart(document);
        messages.shift();
      }
      if (messages.length > 0 || this.#authors.isPaused) {
        this.#pages[0] = { ...page, messages, isGap: false };
        this.#options.wake(this.#authors.pausedUntil);
        break;
      }
      this.#pages.shift();
      this.cursor = page.cursor;
      this.#isPastFirstRead ||= page.isCurrent;
    }
    this.#progress.notify();
  }

  /**
   * Posts a batch, and returns true if it was read back whole. The relay's acknowledgements alone
   * would not show that readers can reassemble it.
   * @param budget `headroom` lets the batch exceed the quota, for a post that allows other messages
   * to be deleted
   * @throws ProtocolError `Storage` over the quota
   */
  post(batch: Batch, budget?: Budget): Promise<boolean> {
    return this.#upload(encode(batch), budget);
  }

  /**
   * Makes every reader abandon the unfinished uploads, which they do once enough other bytes have
   * followed, by posting zeros that compress to almost nothing. The authors of those uploads then
   * start again.
   */
  async abandonUploads(): Promise<void> {
    for (let sent = 0; sent <= ABANDON_AFTER_BYTES && !this.#assembly.isIdle; sent += PIECE_BYTES)
      await this.#upload(new Uint8Array(PIECE_BYTES), "headroom");
  }

  async #upload(bytes: Uint8Array, budget: Budget | undefined): Promise<boolean> {
    const own: OwnUpload = { upload: this.#codec.newUpload(), unread: [] };
    this.#ownUpload = own;
    for (const sealed of this.#codec.seal(own.upload, bytes)) {
      const { message } = sealed;
      if (this.#isClosed) return false;
      own.unread.push(sealed);
      await this.#unlessClosed(
        this.logs.append(this.#codec.channel, message, "until-truncated", budget),
      );
    }
    const { interruptions } = this;
    const mayStopWaiting = (): boolean =>
      own.isRead !== undefined || this.#isClosed || interruptions !== this.interruptions;
    await waitUntil(mayStopWaiting, this.#progress);
    return own.isRead === true;
  }

  /** Deletes the log's messages up to the cursor at the relay. */
  truncate(cursor: string): Promise<void> {
    return this.#unlessClosed(this.logs.truncate(this.#codec.channel, cursor));
  }

  /** Deletes a range of the log's messages at the relay. */
  erase(range: LogRange): Promise<void> {
    return this.#unlessClosed(this.logs.erase(this.#codec.channel, range));
  }

  /**
   * Downloads the log again to compute `segments`. They stay absent unless the download ends
   * exactly at the cursor that `read` has reached, since a message that was never applied must not
   * be deleted.
   */
  async index(): Promise<void> {
    if (this.segments?.at(-1)?.cursor === this.cursor) return;
    const storeSegments = async (pages: readonly LogPage[]): Promise<void> => {
      // Verify authors from a blank state, as a device that a recovery adds would.
      const authors = new LogAuthors({ ...this.#options, position: undefined });
      const segments = segmentsOf(pages, this.#codec, authors, this.#options.open.device.id);
      const bytes = segments.reduce((sum, one) => sum + one.bytes, 0);
      const hasReadAsFar = (): boolean => bytes === 0 || this.cursor === segments.at(-1)?.cursor;
      await waitUntil(() => hasReadAsFar() || this.isCurrent || this.#isClosed, this.#progress);
      if (hasReadAsFar()) {
        this.segments = segments;
        this.bytes = bytes;
      }
    };
    this.segments = undefined;
    const pages = readToEnd(this.logs, this.#codec.channel, this.#options.onPage);
    await this.#unlessClosed(pages.then(storeSegments));
  }

  /**
   * Resumes reading at the last page, as a restart does. The relay tells no reader of a deletion,
   * but answers with a gap if the cursor's message is gone.
   */
  recheck(): void {
    if (this.#isClosed) return;
    this.#stopReading();
    this.#isAtEnd = false;
    this.#stopReading = this.#subscribe();
  }

  close(): void {
    this.#isClosed = true;
    this.#stopWatching();
    this.#stopReading();
    this.#progress.notify();
  }

  #subscribe(): () => void {
    const { cursor } = this.#pages.at(-1) ?? this;
    return this.logs.read(this.#codec.channel, cursor, (page) => {
      this.#pages.push(page);
      this.#isAtEnd = page.isCurrent;
      this.#options.onPage();
      this.#options.wake();
    });
  }

  /**
   * Waits for a request, or until the log is closed. A request on a connection that the device has
   * left may never be answered.
   */
  async #unlessClosed(request: Promise<void>): Promise<void> {
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      if (this.#isClosed) resolve();
      unwatch = this.#progress.watch(() => this.#isClosed && resolve());
    });
    await Promise.race([request, closed]).finally(unwatch);
  }

  #onReconnect(): void {
    this.#isAtEnd = false;
    this.interruptions += 1;
    this.#progress.notify();
  }

  #resetAfterGap(): void {
    this.#assembly = new Assembly();
    this.#unverifiedAssembly = new Assembly();
    this.bytes = 0;
    this.unverified = [];
    this.segments = undefined;
    this.#hasSkippedNewerFormat = false;
    this.outdated = undefined;
    this.#isPastFirstRead = false;
    this.isEvictedByOther = false;
    this.#authors.restart();
    this.interruptions += 1;
  }

  /**
   * Processes the log's next message. Returns the batch that it completes, if its author is valid.
   * Changes by an unverifiable author are set aside in `unverified`.
   */
  #receive(message: Uint8Array): Batch | undefined {
    const authors = this.#authors;
    if (authors.readFence(message)) return undefined;
    const opened = this.#decryptPiece(message);
    this.bytes += storedSize(message);
    // The author of a message in a newer format cannot be checked. After a removal's marker (a
    // fence) it may be a removed device, which must not be able to block deletion or raise an
    // error.
    if (opened.kind === "newer" && !authors.isBehindFence) {
      this.#hasSkippedNewerFormat = true;
      if (authors.fenced.length === 0)
        this.outdated ??= newerFormat("a document at the relay", opened.version);
    }
    if (opened.kind !== "piece") return undefined;
    const verdict = authors.judge(opened.piece.author, opened.isSignedBy);
    if (verdict === "counts") return this.#assemble(opened.piece);
    if (verdict === "ignored") return undefined;
    this.hadUnverified = true;
    for (const document of decodeBatch(this.#unverifiedAssembly.add(opened.piece))?.parts ?? [])
      if (!isAnnouncement(document)) this.unverified.push(document);
    return undefined;
  }

  #decryptPiece(message: Uint8Array): OpenedPiece {
    const [own] = this.#ownUpload?.unread ?? [];
    if (own === undefined || !equalBytes(own.message, message)) return this.#codec.open(message);
    this.#ownUpload?.unread.shift();
    return { kind: "piece", piece: own.piece, isSignedBy: () => true };
  }

  /**
   * Adds a valid piece to its upload, and returns the batch if that is complete. Also notes whether
   * this device's own upload came back, and any truncation or eviction that the batch announces.
   */
  #assemble(piece: Piece): Batch | undefined {
    const bytes = this.#assembly.add(piece);
    const { device, time } = this.#options.open;
    if (piece.upload !== this.#ownUpload?.upload) this.foreignPieces += 1;
    else if (piece.index === piece.count - 1) this.#ownUpload.isRead = bytes !== undefined;
    if (piece.author !== device.id) this.lastForeignAt = time.epoch();
    const batch = decodeBatch(bytes);
    if (batch === undefined) return undefined;
    if (batch.remaining !== undefined && piece.author !== device.id)
      this.isEvictedByOther = batch.remaining === EVICTING && this.#isPastFirstRead;
    // A batch with `remaining` follows a truncation, so another device may have resolved the
    // unverified changes and deleted them. Read the log again to see whether any are left.
    if (batch.remaining !== undefined && this.unverified.length > 0 && this.#isPastFirstRead) {
      this.close();
      this.#options.wake();
    }
    // Adopt the log size that the batch announces after a deletion.
    if (this.unverified.length === 0)
      this.bytes = Math.min(this.bytes, batch.remaining ?? Infinity);
    return batch;
  }
}
