/** An engine that runs expense claims. A claim's number is also its amount. */
export interface Office {
  readonly start: (claim: number) => Promise<void>;
  /** Both answers have an idempotency key, so that either engine keeps one that comes early. */
  readonly approve: (claim: number, note: string) => Promise<void>;
  readonly settle: (claim: number, transfer: string) => Promise<void>;
  readonly result: (claim: number) => Promise<unknown>;
  /** Resolves when no session is in memory. DBOS keeps its waiting workflows there. */
  readonly unloaded?: () => Promise<void>;
  /** Throws unless the claim's receipt verifies. */
  readonly verify?: (claim: number) => Promise<void>;
  readonly close: () => Promise<void>;
}

export type Pay = (cents: number) => Promise<number>;

export const AT_ONCE = 20;

export function idOf(claim: number): string {
  return `claim-${claim}`;
}

/** Calls `work` for the claims from `first` up to `end`, `AT_ONCE` at a time. */
export async function forClaims(
  first: number,
  end: number,
  work: (claim: number) => Promise<void>,
): Promise<void> {
  let next = first;
  const worker = async (): Promise<void> => {
    while (next < end) await work(next++);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}
