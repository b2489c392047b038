/**
 * Vector clocks over side effects, which show the effects that precede a commit point: a message
 * after which earlier effects are never undone. The ledger's causal order cannot serve for that. A
 * called choreography runs as a separate session, and that order does not link its events to the
 * caller's. The order also includes events that an author had received without waiting for them,
 * such as those of a parallel block or of the next iteration.
 */
import { lengthPrefixed, sha256Hex } from "../../crypto/hash.ts";
import { isComputedPayload } from "../../event/computed.ts";
import type { SignedEvent } from "../../event/envelope.ts";

/**
 * A vector clock that maps each thread (one sequence of a role's steps) to the stamp of its latest
 * side effect. A role's later stamps sort after its earlier ones.
 */
export type Clock = Readonly<Record<string, string>>;

const COUNT_DIGITS = 12;
/**
 * Limits the size of a received clock, so that a Byzantine sender cannot make an honest role's next
 * record too large.
 */
const MAX_THREADS = 1024;

/** Returns the first 80 bits of a domain-separated SHA-256 hash of the parts, in hex. */
function shortHash(...parts: readonly string[]): string {
  return sha256Hex(lengthPrefixed("aura/commit/v1", ...parts)).slice(0, 20);
}

/** Derives a thread's key in a clock from its device and role, or from its parent and its name. */
export function threadId(owner: string, name: string): string {
  return shortHash(owner, name);
}

/**
 * Returns the stamp of a role's side effect number `count`: that number followed by its MAC. A peer
 * cannot forge a stamp, so it can make final only the effects whose stamps it has received.
 */
export function stampOf(secret: string, thread: string, count: number): string {
  const digits = count.toString(16).padStart(COUNT_DIGITS, "0");
  const mac = shortHash(secret, thread, digits);
  return digits + mac;
}

/**
 * Returns the entries of a vector clock whose MACs are valid under a role's secret. That drops
 * other roles' stamps, and forged ones.
 */
export function authenticatedStamps(secret: string, clock: Clock): Clock {
  const hasValidMac = ([thread, stamp]: readonly [string, string]): boolean =>
    stamp === stampOf(secret, thread, Number.parseInt(stamp.slice(0, COUNT_DIGITS), 16));
  return Object.fromEntries(Object.entries(clock).filter(hasValidMac));
}

/** Checks whether `clock` includes every side effect that `other` does. */
export function covers(clock: Clock, other: Clock): boolean {
  return Object.entries(other).every(([thread, stamp]) => (clock[thread] ?? "") >= stamp);
}

export function merged(clock: Clock, other: Clock): Clock {
  const later = Object.entries(other).filter(([thread, stamp]) => stamp > (clock[thread] ?? ""));
  return later.length === 0 ? clock : { ...clock, ...Object.fromEntries(later) };
}

/** Reads the vector clock of side effects from a ledger record, without its malformed entries. */
export function clockIn(record: SignedEvent | undefined): Clock {
  const entries = Object.entries(isComputedPayload(record?.payload) ? record.payload.hashes : {});
  const valid = entries.filter((entry) => /^[0-9a-f]{20},[0-9a-f]{32}$/.test(entry.join()));
  return Object.fromEntries(valid.slice(0, MAX_THREADS));
}
