/** Streams: unbounded loops, declared with `until: "cancelled"`. */

/** A stream's `atMost`. No ledger can number that many iterations, and deadlines that are computed from it stay finite. */
export const UNTIL_CANCELLED = 2 ** 32;

/**
 * Used by generated scripts: marks the segments of a bounded loop.
 * @tier internal
 */
export function boundedLoop<const Segments extends object>(
  segments: Segments,
): Segments & { readonly isBounded: true } {
  return { ...segments, isBounded: true };
}
