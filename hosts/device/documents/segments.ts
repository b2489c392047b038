/**
 * Indexes which documents each segment of a relay's document log holds, so that a device can tell
 * what deleting a segment would lose. A *segment* is one page of messages, since the relay deletes
 * only between page cursors. Each message is one *piece* of an upload, and an upload holds *parts*,
 * chunks of a document's changes.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { LogPage } from "../../wire/log-client.ts";
import { Assembly, uploadKey } from "./assembly.ts";
import type { LogAuthors } from "./authors.ts";
import { decodeBatch, isAnnouncement } from "./batch.ts";
import type { DocumentPart } from "./part.ts";
import { storedSize } from "./pieces.ts";
import type { PieceCodec } from "./pieces.ts";

/** One batch of document changes in a log. Its pieces may span several segments. */
export interface Upload {
  /**
   * The segment with the upload's first piece. Deleting that segment makes the whole upload
   * unreadable.
   */
  readonly start: Segment;
  /** True if the upload is unfinished and another device may still complete it. */
  isOpen: boolean;
  /** The upload's document parts, without their data. Empty if the upload is incomplete. */
  parts: readonly DocumentPart[];
  /**
   * True if the upload is valid: each piece was signed by a voter, or by a removed device before
   * its fence (removal marker). False if a piece's author is unverified, so that readers may not
   * apply the upload.
   */
  counts: boolean;
}

export interface Segment {
  /** The relay's cursor at the end of this page of the document log. */
  readonly cursor: string;
  /**
   * The quota that the segment's messages use at the relay. Fences are not counted, since they are
   * never deleted.
   */
  bytes: number;
  /** The uploads of document changes that have a message in this segment of the relay's log. */
  readonly uploads: Set<Upload>;
}

/**
 * Returns the chunks of document changes that the relay's log loses when this segment (page of
 * messages) is deleted, given that the earlier segments are gone.
 */
export function partsIn(segment: Segment): readonly DocumentPart[] {
  return [...segment.uploads].flatMap(({ start, parts }) => (start === segment ? parts : []));
}

/**
 * Builds one segment for each page of a log.
 * @param authors judges each piece by its author. It must not have read any message of the log yet
 * @param self this device's id. It is not posting meanwhile, so its unfinished uploads are not open
 */
export function segmentsOf(
  pages: readonly LogPage[],
  codec: PieceCodec,
  authors: LogAuthors,
  self: string,
): Segment[] {
  const assembly = new Assembly();
  const uploads = new Map<string, Upload>();
  const segments = pages.map(({ cursor, messages }) => {
    const start: Segment = { cursor, bytes: 0, uploads: new Set() };
    for (const message of messages) {
      // Process removal markers (fences) in order, since one invalidates only the pieces that
      // follow it.
      if (authors.readFence(message)) continue;
      const opened = codec.open(message);
      start.bytes += storedSize(message);
      if (opened.kind !== "piece") continue;
      const { piece, isSignedBy } = opened;
      const verdict = authors.judge(piece.author, isSignedBy);
      if (verdict === "ignored") continue;
      const isOpen = piece.author !== self;
      const upload = getOrMake(uploads, uploadKey(piece), () => ({
        start,
        isOpen,
        parts: [],
        counts: true,
      }));
      upload.counts &&= verdict === "counts";
      upload.parts = decodeBatch(assembly.add(piece))?.parts.flatMap(withoutData) ?? upload.parts;
      start.uploads.add(upload);
    }
    return start;
  });
  for (const [name, upload] of uploads) upload.isOpen &&= upload.counts && assembly.isOpen(name);
  return segments;
}

function withoutData({ id, part }: DocumentPart): readonly DocumentPart[] {
  return isAnnouncement({ id, part }) ? [] : [{ id, part: { ...part, data: new Uint8Array() } }];
}
