/** The log of documents under one data key, on one connection to a relay: reading, admitting and posting batches. */
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../../runtime/format.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { Budget, LogClient, LogPage, LogRange } from "../../../wire/log-client.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import { Assembly, PATIENCE_BYTES } from "./assembly.ts";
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
  readonly logs: LogClient;
  /** Asks for `read` to be called, at once or in that epoch. */
  readonly wake: (epoch?: number) => void;
  readonly onPage: () => void;
}

export interface LogReader {
  readonly onGap?: () => void;
  readonly onPart: (document: DocumentPart) => void;
}

interface OwnUpload {
  readonly upload: string;
  /** Messages that need not be decrypted when they come back. */
  readonly unread: SealedPiece[];
  /** Set when the last piece has come back: whether all had. */
  isRead?: boolean;
}

export class DocumentLog {
  readonly key: DataKey;
  readonly logs: LogClient;
  cursor: string;
  /** The size of the log up to the cursor. */
  bytes: number;
  /** The number of pieces that other devices have been seen to post. */
  foreignPieces = 0;
  /** The epoch in which the last piece of another author was read. */
  lastForeignAt: number = -Infinity;
  /** New documents that a device has said it will post. */
  readonly announced: Set<string> = new Set();
  /** See `UnverifiedChanges`. */
  unverified: DocumentPart[] = [];
  /** Whether other devices may be asking their users about changes in this log. */
  hadUnverified = false;
  /** See `EVICTING`. */
  isEvictedByOther = false;
  /** Absent until `index` has been called. */
  segments: Segment[] | undefined;
  /** Counts the gaps and reconnections, after which an acknowledged message may be gone. */
  interruptions = 0;
  /** Set if the log has a message of a later release. */
  outdated: ProtocolError | undefined;
  readonly #options: DocumentLogOptions;
  readonly #codec: PieceCodec;
  readonly #authors: LogAuthors;
  readonly #pages: LogPage[] = [];
  readonly #progress = new Notifier();
  readonly #stop: readonly (() => void)[];
  #assembly = new Assembly();
  #isAtEnd = false;
  /** False on the first way from the start to the end, which sees the log as it is. */
  #hasReadBefore: boolean;
  #unverifiedAssembly = new Assembly();
  /** Whether a message of a later release may count, although a removed device may have written it. */
  #hasSkipped = false;
  #own: OwnUpload | undefined;
  #isClosed = false;

  constructor(options: DocumentLogOptions) {
    const { open, key, logs, position, wake, onPage } = options;
    this.#options = options;
    this.key = key;
    this.logs = logs;
    this.cursor = position?.cursor ?? "";
    this.bytes = position?.bytes ?? 0;
    this.#hasReadBefore = this.cursor !== "";
    this.#authors = new LogAuthors(options);
    this.#codec = new PieceCodec(key, open.device);
    this.#stop = [
      logs.onConnect(() => this.#interrupt()),
      logs.read(this.#codec.channel, this.cursor, (page) => {
        this.#pages.push(page);
        this.#isAtEnd = page.isCurrent;
        onPage();
        wake();
      }),
    ];
  }

  /** Whether the log has been read to its end on the latest connection. */
  get isCurrent(): boolean {
    return this.#isAtEnd && this.#pages.length === 0;
  }

  /** Whether the device has understood every message up to the cursor, or knows it to be invalid. */
  get isUnderstood(): boolean {
    return this.unverified.length === 0 && !this.#hasSkipped;
  }

  /** Whether reading could resume at the cursor. */
  get isBetweenUploads(): boolean {
    return this.#assembly.isIdle && !this.#authors.isPaused;
  }

  /** Whether it was closed, or a change of members may have admitted an author whose messages were passed over. */
  get needsRereading(): boolean {
    return this.#isClosed || this.#authors.mayKnowStranger;
  }

  /** Whether another device has said that this one was removed. */
  get shutsOutDevice(): boolean {
    return this.#authors.shutsOutDevice;
  }

  /** The start of the log, if the next reading has to judge its messages again. */
  get position(): LogPosition {
    const { fenced, canResume } = this.#authors;
    const { cursor, bytes } =
      canResume && this.isUnderstood && !this.isEvictedByOther ? this : { cursor: "", bytes: 0 };
    return { cursor, bytes, fenced };
  }

  takeUnverified(): readonly DocumentPart[] {
    this.#authors.forgetStrangers();
    return this.unverified.splice(0);
  }

  /** Applies the pages that have arrived. Call it only while the membership is up to date. */
  read({ onGap, onPart }: LogReader): void {
    for (let page = this.#pages[0]; page !== undefined; page = this.#pages[0]) {
      if (page.isGap) {
        this.#restart();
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
      this.#hasReadBefore ||= page.isCurrent;
    }
    this.#progress.notify();
  }

  /**
   * Posts a batch, and returns whether it was read back whole. An acknowledgement alone would not show that.
   *
   * @throws ProtocolError `Storage` over the quota
   */
  post(batch: Batch, budget?: Budget): Promise<boolean> {
    return this.#upload(encode(batch), budget);
  }

  /** Posts zeros, which compress to little, until every reader has abandoned the stalled uploads. Their authors then start again. */
  async abandonUploads(): Promise<void> {
    for (let sent = 0; sent <= PATIENCE_BYTES && !this.#assembly.isIdle; sent += PIECE_BYTES)
      await this.#upload(new Uint8Array(PIECE_BYTES), "headroom");
  }

  async #upload(bytes: Uint8Array, budget: Budget | undefined): Promise<boolean> {
    const own: OwnUpload = { upload: this.#codec.newUpload(), unread: [] };
    this.#own = own;
    for (const sealed of this.#codec.seal(own.upload, bytes)) {
      const { message } = sealed;
      if (this.#isClosed) return false;
      own.unread.push(sealed);
      await this.#unlessClosed(
        this.logs.append(this.#codec.channel, message, "until-truncated", budget),
      );
    }
    const { interruptions } = this;
    const isOver = (): boolean =>
      own.isRead !== undefined || this.#isClosed || interruptions !== this.interruptions;
    await waitUntil(isOver, this.#progress);
    return own.isRead === true;
  }

  truncate(cursor: string): Promise<void> {
    return this.#unlessClosed(this.logs.truncate(this.#codec.channel, cursor));
  }

  erase(range: LogRange): Promise<void> {
    return this.#unlessClosed(this.logs.erase(this.#codec.channel, range));
  }

  /** Downloads the log again to find its `segments`. They stay absent if it has changes that `read` may not have seen. */
  async index(): Promise<void> {
    if (this.segments?.at(-1)?.cursor === this.cursor) return;
    const keep = async (pages: readonly LogPage[]): Promise<void> => {
      // As a device that a recovery adds would judge them.
      const authors = new LogAuthors({ ...this.#options, position: undefined });
      const segments = segmentsOf(pages, this.#codec, authors, this.#options.open.device.id);
      const bytes = segments.reduce((sum, one) => sum + one.bytes, 0);
      const isRead = (): boolean => bytes === 0 || this.cursor === segments.at(-1)?.cursor;
      await waitUntil(() => isRead() || this.isCurrent || this.#isClosed, this.#progress);
      if (isRead()) {
        this.segments = segments;
        this.bytes = bytes;
      }
    };
    this.segments = undefined;
    const pages = readToEnd(this.logs, this.#codec.channel, this.#options.onPage);
    await this.#unlessClosed(pages.then(keep));
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#stop) stop();
    this.#progress.notify();
  }

  /** A request on a connection that the device has left may never be answered. */
  async #unlessClosed(request: Promise<void>): Promise<void> {
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      if (this.#isClosed) resolve();
      unwatch = this.#progress.watch(() => this.#isClosed && resolve());
    });
    await Promise.race([request, closed]).finally(unwatch);
  }

  #interrupt(): void {
    this.#isAtEnd = false;
    this.interruptions += 1;
    this.#progress.notify();
  }

  #restart(): void {
    this.#assembly = new Assembly();
    this.#unverifiedAssembly = new Assembly();
    this.bytes = 0;
    this.unverified = [];
    this.segments = undefined;
    this.#hasSkipped = false;
    this.outdated = undefined;
    this.#hasReadBefore = false;
    this.isEvictedByOther = false;
    this.#authors.restart();
    this.interruptions += 1;
  }

  #receive(message: Uint8Array): Batch | undefined {
    const authors = this.#authors;
    if (authors.readFence(message)) return undefined;
    const opened = this.#open(message);
    this.bytes += storedSize(message);
    if (opened.kind === "newer" && !authors.isBehindFence) {
      this.#hasSkipped = true;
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

  #open(message: Uint8Array): OpenedPiece {
    const [own] = this.#own?.unread ?? [];
    if (own === undefined || !equalBytes(own.message, message)) return this.#codec.open(message);
    this.#own?.unread.shift();
    return { kind: "piece", piece: own.piece, isSignedBy: () => true };
  }

  #assemble(piece: Piece): Batch | undefined {
    const bytes = this.#assembly.add(piece);
    const { device, time } = this.#options.open;
    if (piece.upload !== this.#own?.upload) this.foreignPieces += 1;
    else if (piece.index === piece.count - 1) this.#own.isRead = bytes !== undefined;
    if (piece.author !== device.id) this.lastForeignAt = time.epoch();
    const batch = decodeBatch(bytes);
    if (batch === undefined) return undefined;
    if (batch.remaining !== undefined && piece.author !== device.id)
      this.isEvictedByOther = batch.remaining === EVICTING && this.#hasReadBefore;
    // Another device has decided on the changes, and deleted them. The next reading shows whether any are left.
    if (batch.remaining !== undefined && this.unverified.length > 0 && this.#hasReadBefore) {
      this.close();
      this.#options.wake();
    }
    if (this.unverified.length === 0)
      this.bytes = Math.min(this.bytes, batch.remaining ?? Infinity);
    return batch;
  }
}
