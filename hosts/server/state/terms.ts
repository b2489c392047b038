/** The constants that the rules of a session take, beside its manifest. */
import type { Venue } from "./gathering.ts";

export interface StoreTraits {
  /** Whether roles can be resumed from the store. Otherwise a session stays in memory, and ends with its process. */
  readonly isDurable: boolean;
  /** Whether other processes may use the store. */
  readonly isShared: boolean;
  /** In a store that is not shared, a lease from another opening is void. */
  readonly opening: string;
}

export interface Terms extends Venue {
  readonly store: StoreTraits;
  readonly seconds: Readonly<Record<"lease" | "retention", number>>;
  /** The name under which this copy of the session takes the lease. */
  readonly holder: string;
  /** Whether the server's roles may have a side effect. */
  readonly mayHaveEffects: boolean;
}
