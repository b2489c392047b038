/**
 * The archive: events that the account's state does not need any more, moved out of memory into
 * *segments*, which are immutable files of about 1,024 events. Only their index stays in memory.
 * `SegmentStore` reads and writes the files.
 */
import { boundedCache } from "../../bounded-cache.ts";
import { equalBytes, fromHex } from "../../crypto/hash.ts";
import { openedStep } from "../../event/record.ts";
import { encode } from "../../value/cbor.ts";
import { EVENT_LIMITS, type SignedEvent, readEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { EventFilter } from "../filter.ts";
import { SessionIndex } from "../session-index.ts";
import type { EventUnit } from "./finished.ts";
import { KEY_BYTES, SortedTable } from "./table.ts";

export interface SegmentStore {
  /**
   * Stores the events durably as a new segment. `offsets` has the start of each event, and then the
   * file's length.
   */
  write(events: readonly Uint8Array[]): {
    readonly id: number;
    readonly offsets: readonly number[];
  };
  /** The intact events in a byte range. Reports damage instead of throwing. */
  read(id: number, from: number, to: number): readonly Uint8Array[];
}

/**
 * The range of iterations that a segment holds for one step of account events, such as the grants
 * of one lock. It lets a query skip the other segments. Notes have their session's id as the `step`.
 */
interface StepRange {
  readonly step: string;
  readonly type: string;
  first: number;
  last: number;
  /**
   * The step's last iteration in the archive segment that has a quorum of votes, or 0. The segment
   * returns to memory if a lock or counter comes to depend on that iteration again.
   */
  decided: number;
}

/** The index entry of one segment file. `bytes` is the file's length. */
export interface Segment {
  readonly id: number;
  readonly bytes: number;
  /**
   * The lowest `epoch` of the segment's units (groups of events that are archived together), by
   * which a search for old events to delete can skip the segment.
   */
  readonly oldest: number;
  readonly steps: readonly StepRange[];
}

/**
 * The size of an index row: a key, then the segment id, start offset and end offset as 32-bit
 * integers.
 */
const ROW_BYTES = KEY_BYTES + 12;
const SEGMENT_EVENTS = 1024;
const CACHED_SESSIONS = 32;

/**
 * Finds archived events by hash, by session or by step, and reads them from their segments on
 * demand.
 */
export class Archive {
  /** Event hash → segment id and byte range of the event. */
  readonly events = new SortedTable(ROW_BYTES);
  /** Session id → segment id and byte range of the session's events. */
  readonly sessions = new SortedTable(ROW_BYTES);
  readonly segments = new Map<number, Segment>();
  /** The segment files. Absent in an in-memory ledger, whose archive stays empty. */
  store: SegmentStore | undefined;
  #sessionCache = boundedCache<SessionIndex>(CACHED_SESSIONS);

  event(hash: string): SignedEvent | undefined {
    return this.#readAt(this.events.get(hash)).find((event) => event.hash === hash);
  }

  session(id: string): SessionIndex | undefined {
    const place = this.sessions.get(id);
    return place && this.#sessionCache.getOrMake(id, () => new SessionIndex(this.#readAt(place)));
  }

  /** Returns the archive file (segment) that holds an event or a session. */
  segmentOf(table: "events" | "sessions", key: string): Segment | undefined {
    const place = this[table].get(key);
    return place && this.segments.get(viewOf(place).getUint32(0));
  }

  /** Returns the archive's segments (files) that may hold account events matching the filter. */
  matching({
    step,
    type,
    iteration,
  }: Pick<EventFilter, "step" | "type" | "iteration">): readonly Segment[] {
    const types = typeof type === "string" ? [type] : type;
    const fits = (range: StepRange): boolean =>
      (iteration === undefined || (range.first <= iteration && iteration <= range.last)) &&
      (step === undefined || step === range.step) &&
      (types?.includes(range.type) ?? true);
    return [...this.segments.values()].filter(({ steps }) => steps.some(fits));
  }

  read({ id, bytes }: Segment): readonly SignedEvent[] {
    return this.#read(id, 0, bytes);
  }

  /** Returns the events that open the archived sessions, and decodes no others. */
  openings(): readonly SignedEvent[] {
    // `step` is the first field of an event's canonical encoding, after the byte that counts the fields.
    const start = encode({ step: openedStep }).subarray(1);
    const isOpening = (event: Uint8Array): boolean =>
      equalBytes(event.subarray(1, 1 + start.length), start);
    return [...this.segments.values()].flatMap(({ id, bytes }) =>
      this.#read(id, 0, bytes, isOpening),
    );
  }

  /** Writes events to new segments and indexes them. If a write fails, the index is unchanged. */
  add(units: readonly EventUnit[]): void {
    const written = packIntoSegments(units).map((batch) => this.#write(batch));
    this.events.insert(written.flatMap(({ events }) => events));
    this.sessions.insert(written.flatMap(({ sessions }) => sessions));
    for (const { segment } of written) this.segments.set(segment.id, segment);
  }

  /**
   * Removes a segment from the archive's index, and returns its events. Its file stays until the
   * index is next saved, in a checkpoint.
   */
  take(segment: Segment): readonly SignedEvent[] {
    if (!this.segments.delete(segment.id)) return [];
    const events = this.read(segment).filter(({ hash }) => this.events.has(hash));
    this.events.delete(events.map(({ hash }) => hash));
    this.sessions.delete(events.map(({ session }) => session));
    this.#sessionCache = boundedCache(CACHED_SESSIONS);
    return events;
  }

  #write(units: readonly EventUnit[]) {
    if (this.store === undefined) throw new TypeError("this ledger has no archive storage");
    const all = units.flatMap(({ events }) => events);
    const { id, offsets } = this.store.write(all.map(({ bytes }) => bytes));
    const row = (key: string, from: number, to: number): Uint8Array => {
      const bytes = new Uint8Array(ROW_BYTES);
      bytes.set(fromHex(key));
      for (const [at, value] of [id, offsets[from], offsets[to]].entries())
        viewOf(bytes).setUint32(KEY_BYTES + 4 * at, value ?? 0);
      return bytes;
    };
    let end = 0;
    const sessions = units.flatMap(({ session, events }) => {
      end += events.length;
      return session === undefined ? [] : [row(session, end - events.length, end)];
    });
    const oldest = Math.min(...units.map(({ epoch }) => epoch));
    const segment: Segment = { id, bytes: offsets.at(-1) ?? 0, oldest, steps: stepRanges(units) };
    return { segment, sessions, events: all.map(({ hash }, at) => row(hash, at, at + 1)) };
  }

  /** Reads the events that an index entry (segment id, start and end offset) points to. */
  #readAt(place: Uint8Array | undefined): readonly SignedEvent[] {
    if (place === undefined) return [];
    const view = viewOf(place);
    return this.#read(view.getUint32(0), view.getUint32(4), view.getUint32(8));
  }

  #read(
    id: number,
    from: number,
    to: number,
    isWanted: (event: Uint8Array) => boolean = () => true,
  ): readonly SignedEvent[] {
    return (this.store?.read(id, from, to) ?? []).filter(isWanted).flatMap((bytes) => {
      const reading = readEvent(bytes, EVENT_LIMITS);
      return reading.ok ? [reading.event] : [];
    });
  }
}

/** Packs groups of events into batches of about `SEGMENT_EVENTS`, without splitting a group. */
function packIntoSegments(units: readonly EventUnit[]): readonly EventUnit[][] {
  const batches: EventUnit[][] = [];
  let size = Infinity;
  for (const unit of units) {
    if (size >= SEGMENT_EVENTS) {
      batches.push([]);
      size = 0;
    }
    batches.at(-1)?.push(unit);
    size += unit.events.length;
  }
  return batches;
}

/**
 * Summarises the account events and notes of an archive segment, with one range of iterations per step and
 * type.
 */
function stepRanges(units: readonly EventUnit[]): readonly StepRange[] {
  const ranges = new Map<string, StepRange>();
  for (const { events, hasQuorum } of units.filter(({ session }) => session === undefined)) {
    for (const event of events) {
      const { type, iteration } = event;
      const step = event.session === event.account ? event.step : event.session;
      const range = getOrMake(ranges, `${step} ${type}`, () => ({
        step,
        type,
        first: iteration,
        last: 0,
        decided: 0,
      }));
      range.first = Math.min(range.first, iteration);
      range.last = Math.max(range.last, iteration);
      if (hasQuorum === true) range.decided = Math.max(range.decided, iteration);
    }
  }
  return [...ranges.values()];
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
