/** The log of documents under one data key, on one connection to a relay: reading, admitting and posting batches. */
import type { ProtocolError } from "../../../../dsl/errors.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { newerFormat } from "../../../../runtime/format.ts";
import type { Constitution, Ledger } from "../../../../runtime/index.ts";
import { fits, integer, list, optional, record } from "../../../../runtime/schema.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import { TAG_BYTES, fenceTag } from "./fences.ts";
import type { LogClient, LogPage } from "../../../wire/log-client.ts";
import { Assembly } from "./assembly.ts";
import type { LogPosition } from "./journal.ts";
import { documentPart } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { PieceCodec } from "./pieces.ts";
import type { OpenedPiece, Piece, SealedPiece } from "./pieces.ts";
import { tryDecoding } from "./sealed.ts";

export interface Batch {
  readonly parts: readonly DocumentPart[];
  /** Follows a truncation, which readers that were past it do not notice: the size of what remained. */
  readonly remaining?: number | undefined;
}

export interface DocumentLogOptions {
  readonly key: DataKey;
  readonly logs: LogClient;
  readonly device: Device;
  readonly ledger: Ledger;
  readonly position: LogPosition | undefined;
  readonly time: TimeSource;
  /** Asks for `read` to be called, at once or in that epoch. */
  readonly wake: (epoch?: number) => void;
}

export interface LogReader {
  readonly onGap: () => void;
  readonly onPart: (document: DocumentPart) => void;
}

interface OwnUpload {
  readonly upload: string;
  /** Messages that need not be decrypted when they come back. */
  readonly unread: SealedPiece[];
  /** Set when the last piece has come back: whether all had. */
  isRead?: boolean;
}

/** What the relay charges for a message beyond its length. */
const ROW_BYTES = 200;

/** Epochs for the votes of a removal to arrive after its fence. Without them, the fence is of a fork. */
const VOTES_WAIT = 15;

const batchSchema = record<Batch>({
  parts: list(documentPart),
  remaining: optional(integer({ min: 0 })),
});

export class DocumentLog {
  readonly key: DataKey;
  readonly logs: LogClient;
  cursor: string;
  /** The size of the log up to the cursor. */
  bytes: number;
  /** The number of pieces that other devices have been seen to post. */
  foreignPieces = 0;
  /** Counts the gaps and reconnections, after which an acknowledged message may be gone. */
  interruptions = 0;
  /** Set if the log has a message of a later release. */
  outdated: ProtocolError | undefined;
  readonly #options: DocumentLogOptions;
  readonly #codec: PieceCodec;
  readonly #fenceMark: Uint8Array;
  readonly #fenced: Set<string>;
  readonly #pages: LogPage[] = [];
  readonly #progress = new Notifier();
  readonly #stop: readonly (() => void)[];
  #assembly = new Assembly();
  #isAtEnd = false;
  #pausedUntil = -Infinity;
  /** The membership under which an author was unknown. */
  #strangerAt: string | undefined;
  #own: OwnUpload | undefined;
  #isClosed = false;

  constructor(options: DocumentLogOptions) {
    const { key, logs, device, position, wake } = options;
    [this.#options, this.key, this.logs] = [options, key, logs];
    [this.cursor, this.bytes] = [position?.cursor ?? "", position?.bytes ?? 0];
    this.#fenced = new Set(position?.fenced);
    this.#codec = new PieceCodec(key, device);
    this.#fenceMark = fenceTag(key, "");
    this.#stop = [
      logs.onConnect(() => this.#interrupt()),
      logs.read(this.#codec.channel, this.cursor, (page) => {
        this.#pages.push(page);
        this.#isAtEnd = page.isCurrent;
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
    return this.#strangerAt === undefined && this.outdated === undefined;
  }

  /** Whether reading could resume at the cursor. */
  get isBetweenUploads(): boolean {
    return this.#assembly.isIdle && !this.#isPaused;
  }

  /** Whether it was closed, or a change of members may have admitted an author whose messages were passed over. */
  get needsRereading(): boolean {
    return (
      this.#isClosed || (this.#strangerAt ?? this.#constitution.hash) !== this.#constitution.hash
    );
  }

  /** Whether another device has said that this one was removed. */
  get shutsOutDevice(): boolean {
    return this.#fenced.has(this.#options.device.id) && !this.#isPaused;
  }

  get position(): LogPosition {
    return { cursor: this.cursor, bytes: this.bytes, fenced: [...this.#fenced] };
  }

  /** Applies the pages that have arrived. Call it only while the membership is up to date. */
  read({ onGap, onPart }: LogReader): void {
    for (let page = this.#pages[0]; page !== undefined; page = this.#pages[0]) {
      if (page.isGap) {
        [this.#assembly, this.bytes] = [new Assembly(), 0];
        [this.#strangerAt, this.outdated] = [undefined, undefined];
        this.interruptions += 1;
        onGap();
      }
      const messages = [...page.messages];
      for (const message of page.messages) {
        if (this.#isPaused) break;
        this.#receive(message)?.parts.forEach(onPart);
        messages.shift();
      }
      if (messages.length > 0 || this.#isPaused) {
        this.#pages[0] = { ...page, messages, isGap: false };
        this.#options.wake(this.#pausedUntil);
        break;
      }
      this.#pages.shift();
      this.cursor = page.cursor;
    }
    this.#progress.notify();
  }

  /**
   * Posts a batch, and returns whether it was read back whole. An acknowledgement alone would not show that.
   *
   * @throws ProtocolError `Storage` over the quota
   */
  async post(batch: Batch): Promise<boolean> {
    const own: OwnUpload = { upload: this.#codec.newUpload(), unread: [] };
    this.#own = own;
    for (const sealed of this.#codec.seal(own.upload, encode(batch))) {
      const { message } = sealed;
      if (this.#isClosed) return false;
      own.unread.push(sealed);
      await this.#unlessClosed(this.logs.append(this.#codec.channel, message, "until-truncated"));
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

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#stop) stop();
    this.#progress.notify();
  }

  get #constitution(): Constitution {
    return this.#options.ledger.state.constitution;
  }

  /** A fence can overtake its removal. The device then neither reads nor posts until it knows. */
  get #isPaused(): boolean {
    if (this.#options.time.epoch() >= this.#pausedUntil) return false;
    return this.#constitution.voters.some(({ id }) => this.#fenced.has(id));
  }

  /** A request on a connection that the device has left may never be answered. */
  async #unlessClosed(request: Promise<void>): Promise<void> {
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      unwatch = this.#progress.watch(() => this.#isClosed && resolve());
    });
    await Promise.race([request, closed]).finally(unwatch);
  }

  #interrupt(): void {
    this.#isAtEnd = false;
    this.interruptions += 1;
    this.#progress.notify();
  }

  #receive(message: Uint8Array): Batch | undefined {
    if (equalBytes(message.subarray(0, TAG_BYTES), this.#fenceMark)) return this.#fence(message);
    const opened = this.#open(message);
    this.bytes += ROW_BYTES + message.length;
    // Behind a fence, the writer may be a removed device.
    if (opened.kind === "newer" && this.#fenced.size === 0)
      this.outdated ??= newerFormat("a document at the relay", opened.version);
    if (opened.kind !== "piece") return undefined;
    const key = this.#keyOf(opened.piece.author);
    return key !== undefined && opened.isSignedBy(key) ? this.#assemble(opened.piece) : undefined;
  }

  #open(message: Uint8Array): OpenedPiece {
    const [own] = this.#own?.unread ?? [];
    if (own === undefined || !equalBytes(own.message, message)) return this.#codec.open(message);
    this.#own?.unread.shift();
    return { kind: "piece", piece: own.piece, isSignedBy: () => true };
  }

  #fence(message: Uint8Array): undefined {
    const { members, former } = this.#constitution;
    const before = this.#fenced.size;
    for (const { id } of [...members, ...former]) {
      const tag = fenceTag(this.key, id);
      for (let at = TAG_BYTES; at < message.length; at += TAG_BYTES)
        if (equalBytes(message.subarray(at, at + TAG_BYTES), tag)) this.#fenced.add(id);
    }
    if (this.#fenced.size > before) this.#pausedUntil = this.#options.time.epoch() + VOTES_WAIT;
  }

  /** The signing key of an author whose message counts at this point of the log. */
  #keyOf(author: string): Uint8Array | undefined {
    const { voters, former, hash } = this.#constitution;
    const voter = voters.find(({ id }) => id === author);
    if (voter !== undefined) return voter.signingKey;
    const removed = former.find(({ id }) => id === author);
    if (removed === undefined && this.#fenced.size === 0) this.#strangerAt = hash;
    return removed?.kind === "device" && !this.#fenced.has(author) ? removed.signingKey : undefined;
  }

  #assemble(piece: Piece): Batch | undefined {
    const bytes = this.#assembly.add(piece);
    if (piece.upload !== this.#own?.upload) this.foreignPieces += 1;
    else if (piece.index === piece.count - 1) this.#own.isRead = bytes !== undefined;
    const batch = tryDecoding(bytes);
    if (!fits(batchSchema, batch)) return undefined;
    this.bytes = Math.min(this.bytes, batch.remaining ?? Infinity);
    return batch;
  }
}
