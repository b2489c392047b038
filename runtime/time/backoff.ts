/** Capped exponential backoff. */

export interface BackoffPolicy {
  /** The pause before the first retry. It sets the unit of `max` and of the computed pauses. */
  readonly first: number;
  readonly max: number;
  /** Each pause is this many times the last. Default: 2. */
  readonly factor?: number;
  /** A source of random bytes. Shortens each pause by up to half, so that clients that failed together spread out. */
  readonly jitter?: (length: number) => Uint8Array;
}

/** Returns the pause before a retry, given the number of earlier retries. */
export function backoff(
  retries: number,
  { first, max, factor = 2, jitter }: BackoffPolicy,
): number {
  const pause = Math.min(first * factor ** retries, max);
  if (jitter === undefined) return pause;
  const [byte = 0] = jitter(1);
  return Math.ceil(pause * (0.5 + byte / 512));
}
