/** What was refused, and why: kept for inspection, never applied. */

/** Why input was refused. The list is closed. */
export const QUARANTINE_REASONS = [
  /** These three: the bytes are not an event. */
  "TooLarge",
  "Malformed",
  "NotCanonical",
  /** The event belongs to another account. */
  "WrongAccount",
  /** The event is of a version that this program does not read. */
  "UnknownVersion",
  /** Nobody has vouched for the author, so far. The event is kept, and admitted once somebody does. */
  "UnknownAuthor",
  /** It is a vote under a constitution that is not known, so far. The event is kept as above. */
  "UnknownConstitution",
  /** The author has left the account, and this is not among what counts of it. */
  "NotAMember",
  /** Events of this type are for others to author. */
  "NotAuthorized",
  /** An account event outside the account's session or its own slot, or another event inside. */
  "Misplaced",
  /** The payload of an account event is not one of its type. */
  "BadPayload",
  /** The session is closed by a snapshot that does not know the event. */
  "Closed",
  /** The author's nonce is too high. */
  "TooManyEvents",
  /** The signature is not the author's. */
  "BadSignature",
  /** A frame of a peer that cannot be read. */
  "BadFrame",
  /** An event that could not be stored. It does not count until it is. */
  "NotStored",
] as const;

export type QuarantineReason = (typeof QUARANTINE_REASONS)[number];

/** @tier advanced */
export interface Quarantined {
  readonly reason: QuarantineReason;
  readonly detail: string;
  /** The refused bytes; empty where they were too large to keep, or where there were none. */
  readonly bytes: Uint8Array;
}

const MAX_ENTRIES = 256;
const MAX_KEPT_BYTES = 64 * 1024;

/** The latest refusals; the oldest make space, so that a flood costs bounded memory. */
export class Quarantine {
  readonly #entries: Quarantined[] = [];

  add(reason: QuarantineReason, detail: string, bytes: Uint8Array = new Uint8Array()): void {
    const kept = bytes.length > MAX_KEPT_BYTES ? new Uint8Array() : Uint8Array.from(bytes);
    this.#entries.push(Object.freeze({ reason, detail, bytes: kept }));
    if (this.#entries.length > MAX_ENTRIES) this.#entries.shift();
  }

  /** Removes and returns all entries. */
  drain(): readonly Quarantined[] {
    return this.#entries.splice(0);
  }

  list(): readonly Quarantined[] {
    return [...this.#entries];
  }
}
