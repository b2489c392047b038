/**
 * Bounds on the counter values and lock tokens that were given out, for devices that may not know the latest votes.
 *
 * Each counter and lock has a floor, and stays within one gap above it: a device raises the floor when half of the gap
 * is used. After a loss of history, a skip raises all floors by one gap, including those of names that nobody remembers.
 */
import { keptNotes } from "../../runtime/ledger/kept-notes.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { noteType } from "../../runtime/ledger/notes.ts";
import type { NoteType } from "../../runtime/ledger/notes.ts";
import { integer, list, record, text } from "../../runtime/schema.ts";

/** The sums of all skips that the author has made. */
export interface Skips {
  /** Identifies the latest loss of history, so that its other witnesses do not skip again. */
  readonly cause: string;
  readonly gaps: number;
  /** Further places, for a device that cannot know of its own earlier skips. */
  readonly places: number;
}

export interface HighMark {
  /** The step of the counter's or lock's votes. */
  readonly step: string;
  /** The floor, less all skips. */
  readonly offset: number;
}

/** With these limits, 1,024 Byzantine devices together cannot use up the 2^48 places. */
export const MAX_SKIPS: Omit<Skips, "cause"> = { gaps: 2 ** 13, places: 2 ** 35 };
export const MAX_OFFSET: number = 2 ** 47;
export const MAX_MARKS = 64;

export const skipNotes: NoteType<Skips> = noteType(
  "high-marks",
  "SkipAhead",
  record<Skips>({
    cause: text({ max: 64 }),
    gaps: integer({ min: 0, max: MAX_SKIPS.gaps }),
    places: integer({ min: 0, max: MAX_SKIPS.places }),
  }),
);

export const markNotes: NoteType<readonly HighMark[]> = noteType(
  "high-marks",
  "RaiseHighMarks",
  list(
    record<HighMark>({ step: text({ max: 128 }), offset: integer({ min: 0, max: MAX_OFFSET }) }),
    {
      max: MAX_MARKS,
    },
  ),
);

/** A counter's gap holds several of the largest ranges. A lock's is one that voters of version 0.2 follow. */
export function gapOf(step: string): number {
  return step.startsWith("Counter.") ? 10_000_000 : 500_000;
}

/** Of one device, or summed over all. */
export function skipsIn(ledger: Ledger, author?: string): Omit<Skips, "cause"> {
  const latest = new Map<string, Skips>();
  for (const { note } of keptNotes(ledger, skipNotes)) {
    const isLater = note.payload.gaps > (latest.get(note.author)?.gaps ?? 0);
    if (isLater && note.author === (author ?? note.author)) latest.set(note.author, note.payload);
  }
  const sum = (field: "gaps" | "places"): number =>
    [...latest.values()].reduce((total, skips) => total + skips[field], 0);
  return { gaps: sum("gaps"), places: sum("places") };
}

/** The places that all skips have passed over. */
export function skippedIn(ledger: Ledger, step: string): number {
  const { gaps, places } = skipsIn(ledger);
  return gaps * gapOf(step) + places;
}

/** The last place that must not be given out. */
export function floorOf(ledger: Ledger, step: string): number {
  const offset = keptNotes(ledger, markNotes)
    .flatMap(({ note }) => note.payload)
    .reduce((highest, mark) => (mark.step === step ? Math.max(highest, mark.offset) : highest), 0);
  return skippedIn(ledger, step) + offset;
}
