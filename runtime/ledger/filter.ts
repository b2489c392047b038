/** Filters that select ledger events, and their evaluation. */

import { ProtocolError } from "../../dsl/errors/errors.ts";
import { addresseeOf } from "../event/addressed.ts";
import type { EventBody, SignedEvent } from "../event/envelope.ts";

/**
 * A condition on events, as plain data. Every key that is given must hold, so that `{}` matches all.
 *
 * @tier advanced
 * @example
 * ```ts
 * import type { Predicate } from "aura-choreography/runtime";
 *
 * const commitmentOfAlice: Predicate = { type: "RecordCommitment", authors: ["alice"] };
 * const toMeOrToAll: Predicate = { or: [{ addressee: "bob" }, { addressee: null }] };
 * const lateAndNotMine: Predicate = { epoch: { atLeast: 8 }, not: { authors: ["bob"] } };
 * ```
 */
export interface Predicate {
  /** Path of the step. */
  readonly step?: string;
  /** Matches only the events of this loop iteration. */
  readonly iteration?: number;
  /** The event's declared name, or a list of alternatives. An empty list matches nothing. */
  readonly type?: string | readonly string[];
  /** Device ids; an empty list matches nothing. */
  readonly authors?: readonly string[];
  /**
   * The receiver of an event that is addressed to one member of a family, or `null` for events that
   * are not addressed.
   */
  readonly addressee?: string | null;
  /** An inclusive range for the epoch at which the author wrote the event. */
  readonly epoch?: { readonly atLeast?: number; readonly atMost?: number };
  /** The kind of key that signed the event: `device`, `guardian` or `vote`. */
  readonly authorization?: EventBody["authorization"]["kind"];
  /** Matches if all of these predicates match. */
  readonly and?: readonly Predicate[];
  /** Matches if any of these predicates matches. An empty list matches nothing. */
  readonly or?: readonly Predicate[];
  /** Matches if this predicate does not. */
  readonly not?: Predicate;
}

/**
 * Selects the events of one session that meet every given condition.
 * @tier advanced
 */
export interface EventFilter extends Predicate {
  /**
   * Hex id of the session. It is required because results are in causal order, which is defined per
   * session.
   */
  readonly session: string;
  /**
   * An additional condition, which must be a pure function of the event. If it throws, the event
   * does not match, so that a peer's event cannot crash the reader.
   */
  readonly where?: (event: SignedEvent) => boolean;
}

/**
 * Limits on a filter: the nesting depth of `and`, `or` and `not`, and the total number of
 * predicates.
 */
const MAX_DEPTH = 16;
const MAX_PREDICATES = 1024;

/**
 * Whether the event passes the filter. Never throws: a condition that fails with an error does not
 * match.
 */
export function matches(filter: EventFilter, event: SignedEvent): boolean {
  if (filter.session !== event.session) return false;
  try {
    return holds(filter, event) && (filter.where === undefined || filter.where(event));
  } catch {
    return false;
  }
}

/**
 * Rejects a filter that would be too slow to evaluate. This is a run-time check, because a
 * predicate may come from untyped data.
 * @throws ProtocolError `InvalidInput` for predicates nested more than 16 deep, or more than 1024
 */
export function checkFilter(filter: EventFilter): void {
  if ((filter.and ?? filter.or ?? filter.not) === undefined) return;
  let level: readonly Predicate[] = [filter];
  let count = 0;
  for (let depth = 0; level.length > 0; depth += 1) {
    count += level.length;
    if (depth > MAX_DEPTH || count > MAX_PREDICATES) throw tooLarge();
    level = level.flatMap(partsOf);
  }
}

function partsOf({ and = [], or = [], not }: Predicate): readonly Predicate[] {
  return [...and, ...or, ...(not === undefined ? [] : [not])];
}

function holds(predicate: Predicate, event: SignedEvent): boolean {
  const { and, or, not } = predicate;
  return (
    matchesSlot(predicate, event) &&
    matchesContent(predicate, event) &&
    (and === undefined || and.every((part) => holds(part, event))) &&
    (or === undefined || or.some((part) => holds(part, event))) &&
    (not === undefined || !holds(not, event))
  );
}

/** Checks the conditions on an event's slot: its step, iteration, author and addressee. */
function matchesSlot(
  { step, iteration, authors, addressee }: Predicate,
  event: SignedEvent,
): boolean {
  return (
    (step === undefined || step === event.step) &&
    (iteration === undefined || iteration === event.iteration) &&
    (authors === undefined || authors.includes(event.author)) &&
    (addressee === undefined || addressee === (addresseeOf(event.step) ?? null))
  );
}

/** Checks the conditions on an event's type, epoch and authorization. */
function matchesContent({ type, epoch, authorization }: Predicate, event: SignedEvent): boolean {
  return (
    (type === undefined || isOneOf(type, event.type)) &&
    (epoch?.atLeast === undefined || epoch.atLeast <= event.epoch) &&
    (epoch?.atMost === undefined || epoch.atMost >= event.epoch) &&
    (authorization === undefined || isOneOf(authorization, event.authorization.kind))
  );
}

function isOneOf(wanted: string | readonly string[], name: string): boolean {
  return typeof wanted === "string" ? wanted === name : wanted.includes(name);
}

function tooLarge(): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `a filter holds more than ${MAX_PREDICATES} predicates, or nests them more than ${MAX_DEPTH} deep`,
    todo: "simplify the filter: lists of types and authors count as one predicate",
  });
}
