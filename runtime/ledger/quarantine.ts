/**
 * The quarantine: input that the ledger refused, with the reason. It is kept for inspection and
 * never applied.
 */

/** All reasons for which a ledger refuses input. */
export const QUARANTINE_REASONS = [
  /** `TooLarge`, `Malformed` and `NotCanonical` mean that the bytes are not a valid event. */
  "TooLarge",
  "Malformed",
  "NotCanonical",
  /** The event belongs to another account. */
  "WrongAccount",
  /** The event is of a version that this program does not read. */
  "UnknownVersion",
  /**
   * The author is not a known member. The event stays pending, and is admitted if the author joins.
   */
  "UnknownAuthor",
  /**
   * The event is a vote under an unknown constitution. It stays pending until that constitution is
   * known.
   */
  "UnknownConstitution",
  /** The author was removed from the account, and the event does not precede its last valid one. */
  "NotAMember",
  /** The author or its kind of key may not write this type of event. */
  "NotAuthorized",
  /**
   * An account event is outside the account's session or its prescribed slot, or a protocol event
   * is inside that session.
   */
  "Misplaced",
  /** An account event's payload is invalid for its type. */
  "BadPayload",
  /** The session is closed by a snapshot that does not cover the event. */
  "Closed",
  /** The author's nonce, which numbers its events in the session, has reached the limit. */
  "TooManyEvents",
  /** The signature is not the author's. */
  "BadSignature",
  /** A peer's replication message cannot be read. */
  "BadFrame",
  /** An event that could not be stored. It does not count until it is. */
  "NotStored",
] as const;

export type QuarantineReason = (typeof QUARANTINE_REASONS)[number];

/** @tier advanced */
export interface Quarantined {
  readonly reason: QuarantineReason;
  readonly detail: string;
  /** The refused bytes. Empty if they were too large to keep, or if there were none. */
  readonly bytes: Uint8Array;
}

const MAX_ENTRIES = 256;
const MAX_KEPT_BYTES = 64 * 1024;

/**
 * A bounded list of the latest refusals. The oldest are evicted, so a flood costs limited memory.
 */
export class Quarantine {
  readonly #entries: Quarantined[] = [];

  add(reason: QuarantineReason, detail: string, bytes: Uint8Array = new Uint8Array()): void {
    const kept = bytes.length > MAX_KEPT_BYTES ? new Uint8Array() : Uint8Array.from(bytes);
    this.#entries.push(Object.freeze({ reason, detail, bytes: kept }));
    if (this.#entries.length > MAX_ENTRIES) this.#entries.shift();
  }

  /** Empties the quarantine, and returns the refused input that it held. */
  drain(): readonly Quarantined[] {
    return this.#entries.splice(0);
  }

  list(): readonly Quarantined[] {
    return [...this.#entries];
  }
}
