/** The fixed settings that a session's state rules need besides its manifest. */
import type { Venue } from "./gathering.ts";

export interface StoreTraits {
  /**
   * True if roles can be resumed from the store. Otherwise a session stays in memory, and ends with
   * its process.
   */
  readonly isDurable: boolean;
  /** True if other processes may use the store. */
  readonly isShared: boolean;
  /**
   * An id that changes each time the store is opened. In a store that is not shared, a lease that
   * was taken under another id is void.
   */
  readonly opening: string;
}

/**
 * The settings of one process's copy of a session, which the pure state functions take beside the
 * manifest (the session's stored state).
 */
export interface Terms extends Venue {
  readonly store: StoreTraits;
  /** How long a lease lasts, and how long an ended session is kept. */
  readonly seconds: Readonly<Record<"lease" | "retention", number>>;
  /** The time since which this process has been able to take answers. */
  readonly availability: { readonly since: number };
  /** The fencing token under which this copy of the session takes the lease. */
  readonly holder: string;
  /** True if the server's roles may have a side effect. */
  readonly mayHaveEffects: boolean;
}
