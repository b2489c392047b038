/** Which documents each stretch of a log holds. The relay deletes only from the start of a log, up to the end of a page. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { LogPage } from "../../../wire/log-client.ts";
import { Assembly } from "./assembly.ts";
import { decodeBatch, isAnnouncement } from "./batch.ts";
import { storedSize } from "./pieces.ts";
import type { PieceCodec } from "./pieces.ts";

export interface Segment {
  /** Its end. */
  readonly cursor: string;
  /** Whether it begins in the middle of an upload. */
  readonly isContinuation: boolean;
  bytes: number;
  /** The documents of the uploads that begin in it, each with the heads of those parts. */
  readonly documents: Map<string, string[]>;
}

export function segmentsOf(pages: readonly LogPage[], codec: PieceCodec): Segment[] {
  const assembly = new Assembly();
  const starts = new Map<string, Segment>();
  return pages.map(({ cursor, messages }) => {
    const segment: Segment = {
      cursor,
      isContinuation: !assembly.isIdle,
      bytes: 0,
      documents: new Map(),
    };
    for (const message of messages) {
      const opened = codec.open(message);
      segment.bytes += storedSize(message);
      if (opened.kind !== "piece") continue;
      const name = `${opened.piece.author} ${opened.piece.upload}`;
      if (opened.piece.index === 0) starts.set(name, segment);
      const { documents } = starts.get(name) ?? segment;
      for (const document of decodeBatch(assembly.add(opened.piece))?.parts ?? [])
        if (!isAnnouncement(document))
          getOrMake(documents, document.id, () => []).push(...document.part.heads);
    }
    return segment;
  });
}
