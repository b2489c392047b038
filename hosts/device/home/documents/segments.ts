/** Which documents each stretch of a log holds. The relay deletes only between cursors, which are the ends of pages. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { LogPage } from "../../../wire/log-client.ts";
import { Assembly, uploadOf } from "./assembly.ts";
import type { LogAuthors } from "./authors.ts";
import { decodeBatch, isAnnouncement } from "./batch.ts";
import type { DocumentPart } from "./part.ts";
import { storedSize } from "./pieces.ts";
import type { PieceCodec } from "./pieces.ts";

export interface Upload {
  readonly start: Segment;
  /** Whether another device may yet complete it. */
  isOpen: boolean;
  /** Without their data. None if the upload is incomplete. */
  parts: readonly DocumentPart[];
  /** Whether every reader accepts all its pieces. */
  counts: boolean;
}

export interface Segment {
  /** Its end. */
  readonly cursor: string;
  bytes: number;
  /** The uploads that have a piece in it. */
  readonly uploads: Set<Upload>;
}

/** The parts that the log loses with this segment, once the earlier ones are gone. */
export function partsIn(segment: Segment): readonly DocumentPart[] {
  return [...segment.uploads].flatMap(({ start, parts }) => (start === segment ? parts : []));
}

/**
 * @param authors at the start of the log
 * @param self this device, which is not posting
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
      // A fence shuts out only the pieces that follow it.
      if (authors.readFence(message)) continue;
      const opened = codec.open(message);
      start.bytes += storedSize(message);
      if (opened.kind !== "piece") continue;
      const { piece, isSignedBy } = opened;
      const verdict = authors.judge(piece.author, isSignedBy);
      if (verdict === "ignored") continue;
      const isOpen = piece.author !== self;
      const upload = getOrMake(uploads, uploadOf(piece), () => ({
        start,
        isOpen,
        parts: [],
        counts: true,
      }));
      upload.counts &&= verdict === "counts";
      upload.parts = decodeBatch(assembly.add(piece))?.parts.flatMap(outline) ?? upload.parts;
      start.uploads.add(upload);
    }
    return start;
  });
  for (const [name, upload] of uploads) upload.isOpen &&= upload.counts && assembly.isOpen(name);
  return segments;
}

function outline({ id, part }: DocumentPart): readonly DocumentPart[] {
  return isAnnouncement({ id, part }) ? [] : [{ id, part: { ...part, data: new Uint8Array() } }];
}
