import type { Segment } from "./archive.ts";

type Entries<Value> = readonly (readonly [string, Value])[];

/**
 * A replica's saved index. Together with the events in its logs, it restores the replica without
 * reading the archive or verifying a signature.
 */
export interface Checkpoint {
  /** Hash of the constitution under which the events were admitted. */
  readonly constitution: string;
  /** Hashes of the events in memory, in order of admission. */
  readonly admitted: readonly string[];
  /** Hashes of the pending events, which may be admitted later. */
  readonly waiting: readonly string[];
  /**
   * Hashes of the events whose author's next event is archived or expired. They would otherwise be
   * mistaken for the end of the author's hash chain.
   */
  readonly succeeded: readonly string[];
  /** For authors with several last events, the length of the hash chain that ends at each. */
  readonly lengths: Entries<number>;
  /** The causal depth of each account event in memory. */
  readonly depths: Entries<number>;
  /**
   * The cached digests of the top levels of the hash tree that replicas compare, by event hash
   * prefix.
   */
  readonly digests: Entries<Uint8Array>;
  /** The archive's segments: immutable files of events that have left memory. */
  readonly segments: readonly Segment[];
  /**
   * The index tables as bytes, in this order: archived events, archived sessions, expired events,
   * and the ids of expired sessions and applied expiry lists.
   */
  readonly tables: readonly Uint8Array[];
}
