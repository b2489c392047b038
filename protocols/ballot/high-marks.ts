/**
 * Keeps counter values and lock tokens from being issued twice after the devices that voted on them
 * are lost or restored from a backup.
 *
 * Each counter and lock has a *floor*, and only values above it are issued. Once half of
 * `SKIP_SIZE` above the floor is used, a device raises the floor by writing a *high mark* on the
 * ledger. So no issued value is more than `SKIP_SIZE` above the floor.
 *
 * When votes may have been forgotten, a device writes a *skip*. It raises the floors of all
 * counters, or of all locks, by `SKIP_SIZE`, and so past every issued value, even for a counter or
 * lock that nobody remembers.
 */
import { keptNotes } from "../../runtime/ledger/kept-notes.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { noteType } from "../../runtime/ledger/notes.ts";
import type { NoteType } from "../../runtime/ledger/notes.ts";
import { integer, list, oneOf, record, text } from "../../runtime/schema.ts";

export type SkipKind = "counters" | "locks";

/**
 * The amount by which one skip raises the floors. For counters it covers several of the largest
 * ranges. All devices must use the same amounts.
 */
export const SKIP_SIZE: Readonly<Record<SkipKind, number>> = {
  counters: 10_000_000,
  locks: 500_000,
};

/** The ledger note of a skip, which raises the floors of all counters or of all locks. */
export interface Skip {
  readonly kind: SkipKind;
  /** The number of skips that the author has made for this `kind`, including this one. */
  readonly count: number;
  /**
   * An extra amount by which the floors rise. It is normally 0. If every voter may have forgotten
   * earlier skips, `count` could repeat a forgotten one, so this is the account's age in epochs,
   * which only grows.
   */
  readonly age: number;
  /**
   * The hash of the constitution (membership configuration) whose adoption caused the skip, so that
   * its other voters do not skip again. Empty if a restore from a backup caused it.
   */
  readonly constitution: string;
}

/** Raises the floor of one counter or lock. */
export interface HighMark {
  /** The ledger step that holds the votes on the counter or lock. */
  readonly step: string;
  /** The new floor, minus the amount that all skips add to it (`skippedIn`). */
  readonly offset: number;
}

/**
 * The limit on a skip's `count`. Together with `MAX_AGE` and `MAX_OFFSET`, it keeps 1,024 Byzantine
 * devices from using up the 2^48 counter values or lock tokens.
 */
export const MAX_SKIPS: number = 2 ** 13;
/** The limit on a skip's `age`. */
export const MAX_AGE: number = 2 ** 45;
/** The limit on a high mark's `offset`. */
export const MAX_OFFSET: number = 2 ** 47;
/**
 * The most high marks in one ledger note. A high mark raises the floor above which a counter's
 * values or a lock's tokens are issued.
 */
export const MAX_MARKS = 64;

export const skipNotes: NoteType<Skip> = noteType(
  "high-marks",
  "SkipAhead",
  record<Skip>({
    kind: oneOf("counters", "locks"),
    count: integer({ min: 1, max: MAX_SKIPS }),
    age: integer({ min: 0, max: MAX_AGE }),
    constitution: text({ max: 64 }),
  }),
);

const highMark = record<HighMark>({
  step: text({ max: 128 }),
  offset: integer({ min: 0, max: MAX_OFFSET }),
});

export const markNotes: NoteType<readonly HighMark[]> = noteType(
  "high-marks",
  "RaiseHighMarks",
  list(highMark, { max: MAX_MARKS }),
);

export function kindOf(step: string): SkipKind {
  return step.startsWith("Counter.") ? "counters" : "locks";
}

/**
 * Returns the number of skips (jumps past all issued counter values or lock tokens) and the highest
 * account age that they record, for device `by` or else for all devices.
 */
export function skipsIn(ledger: Ledger, kind: SkipKind, by?: string): Pick<Skip, "count" | "age"> {
  const counts = new Map<string, number>();
  let age = 0;
  for (const { author, payload } of keptNotes(ledger, skipNotes).map(({ note }) => note)) {
    if (payload.kind !== kind || author !== (by ?? author)) continue;
    counts.set(author, Math.max(payload.count, counts.get(author) ?? 0));
    age = Math.max(age, payload.age);
  }
  return { count: [...counts.values()].reduce((sum, count) => sum + count, 0), age };
}

/** The number of values or tokens that all skips have passed over. */
export function skippedIn(ledger: Ledger, kind: SkipKind): number {
  const { count, age } = skipsIn(ledger, kind);
  return count * SKIP_SIZE[kind] + age;
}

/** Returns the floor of a counter or lock. Only values or tokens above the floor may be issued. */
export function floorOf(ledger: Ledger, step: string): number {
  const offset = keptNotes(ledger, markNotes)
    .flatMap(({ note }) => note.payload)
    .reduce((highest, mark) => (mark.step === step ? Math.max(highest, mark.offset) : highest), 0);
  return skippedIn(ledger, kindOf(step)) + offset;
}
