import type { Segment } from "./archive.ts";

type Entries<Value> = readonly (readonly [string, Value])[];

/** With the bytes of the events in memory, all that restores a replica without reading its archive or verifying a signature. */
export interface Checkpoint {
  /** Hash of the constitution under which the events were admitted. */
  readonly constitution: string;
  /** Hashes of the events in memory, in order of admission. */
  readonly admitted: readonly string[];
  readonly waiting: readonly string[];
  /** Hashes of the events whose author's next event is archived or expired. */
  readonly succeeded: readonly string[];
  /** The chain length at each end of an author that has several. */
  readonly lengths: Entries<number>;
  /** The causal depth of each account event in memory. */
  readonly depths: Entries<number>;
  /** The top levels of the hash tree, by prefix. */
  readonly digests: Entries<Uint8Array>;
  readonly segments: readonly Segment[];
  /** Archived events, archived sessions, expired events and expired ids. */
  readonly tables: readonly Uint8Array[];
}
