/** The periods in which a server's roles could have acted but were not run, and how they extend a deadline. */

/**
 * A period, in whole epochs, in which a server's roles were not run. Lists of outages are sorted
 * and have no overlaps.
 */
export type Outage = readonly [from: number, to: number];

/**
 * The most outages that are kept. A long-lived session can have any number, and each write of the
 * session stores the whole list.
 */
const MAX_OUTAGES = 16;

/**
 * Adds an outage, and merges it with those that it touches. Beyond `MAX_OUTAGES`, the shortest is
 * folded into its successor.
 */
export function withOutage(outages: readonly Outage[], [from, to]: Outage): readonly Outage[] {
  if (to <= from) return outages;
  const before = outages.filter(([, end]) => end < from);
  const after = outages.filter(([start]) => start > to);
  const touched = outages.slice(before.length, outages.length - after.length).flat();
  const merged: Outage = [Math.min(from, ...touched), Math.max(to, ...touched)];
  const all = [...before, merged, ...after];
  return all.length > MAX_OUTAGES ? withoutShortest(all) : all;
}

/**
 * Extends a deadline by the outages that fall between `since` and that deadline. An outage that
 * begins before the deadline counts to its end: `[20, 50]` moves a deadline at 30 to 60.
 */
export function extendedBy(outages: readonly Outage[], deadline: number, since: number): number {
  return outages.reduce((end, [from, to]) => {
    const start = Math.max(from, Math.floor(since));
    return start < Math.floor(end) ? end + Math.max(0, to - start) : end;
  }, deadline);
}

/**
 * Removes the shortest outage other than the last, and makes the next one begin earlier by its
 * length. A wait that spans both keeps its whole extension.
 */
function withoutShortest(outages: readonly Outage[]): readonly Outage[] {
  const lengths = outages.slice(0, -1).map(([from, to]) => to - from);
  const length = Math.min(...lengths);
  const shortest = lengths.indexOf(length);
  return outages
    .toSpliced(shortest, 1)
    .map(([from, to], at) => [at === shortest ? from - length : from, to]);
}
