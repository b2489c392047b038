/**
 * The orphans that a stored session keeps until an `onOrphan` has taken them. A process with that
 * handler gives each a `notice`, and a process without one removes it, so that nothing wakes the
 * session meanwhile.
 */
import type { Change, Manifest, Notice, StoredOrphan } from "./manifest.ts";

export function hasOrphans({ orphans }: Manifest): boolean {
  return orphans !== undefined;
}

/** Keeps an orphan. It replaces an earlier report of the same call, such as one made while it ran. */
export function withOrphan(orphan: StoredOrphan): Change {
  return (manifest) => ({ ...manifest, orphans: [...others(manifest, orphan), orphan] });
}

export function withoutOrphan(orphan: StoredOrphan): Change {
  return (manifest) => {
    const orphans = others(manifest, orphan);
    return { ...manifest, orphans: orphans.length === 0 ? undefined : orphans };
  };
}

/** Schedules the next call of `onOrphan` for an orphan, or none. */
export function withOrphanNotice({ id }: StoredOrphan, notice: Notice | undefined): Change {
  return (manifest) => ({
    ...manifest,
    orphans: manifest.orphans?.map((each) => (each.id === id ? { ...each, notice } : each)),
  });
}

/** Returns true if no call of `onOrphan` is scheduled for some orphan. */
export function hasUnofferedOrphans({ orphans = [] }: Manifest): boolean {
  return orphans.some(({ notice }) => notice === undefined);
}

/** Returns when the next call of `onOrphan` for a kept orphan is due. */
export function orphanTime({ orphans = [] }: Manifest): number {
  return Math.min(...orphans.map(({ notice }) => notice?.at ?? Infinity));
}

/** Schedules a call of `onOrphan` for each orphan that has none. */
export function withOrphansOffered(manifest: Manifest, now: number): Manifest {
  if (!hasUnofferedOrphans(manifest)) return manifest;
  const due = { at: now, failures: 0 };
  const orphans = manifest.orphans?.map((each) => ({ ...each, notice: each.notice ?? due }));
  return { ...manifest, orphans };
}

function others({ orphans = [] }: Manifest, { id }: StoredOrphan): readonly StoredOrphan[] {
  return orphans.filter((each) => each.id !== id);
}
