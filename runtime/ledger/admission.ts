/**
 * The rules for admitting an event to the ledger, and the buffer of events that may be admitted
 * later. The rules run cheapest first and in a fixed order, so every replica refuses an event for
 * the same reason.
 * An account event changes the account itself, such as its locks or its constitution (membership
 * configuration), and its parsed payload is called a fact. All other events are steps of sessions.
 */

import type { Authority } from "../account/authority.ts";
import { successionFault } from "../account/amendment.ts";
import type { Constitution, FormerMember } from "../account/constitution.ts";
import { authorizationOf, isAccountEvent, readFact, slotOf } from "../account/events.ts";
import type { AccountFact } from "../account/events.ts";
import { isHeightKey } from "../crypto/voting-key.ts";
import { type SignedEvent, isSignedBy } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { QuarantineReason } from "./quarantine.ts";
import { envelopeRefusal, memberRefusal, stepRefusal, unsigned } from "./refusals.ts";
import { successorIn } from "../account/successor.ts";

/**
 * The result of appending bytes to a ledger.
 * @tier advanced
 */
export type Admission =
  | { readonly status: "admitted"; readonly event: SignedEvent }
  /** The ledger has the event already. */
  | { readonly status: "known"; readonly event: SignedEvent }
  | { readonly status: "quarantined"; readonly reason: QuarantineReason };

/** A well-formed event, with its parsed payload if it is an account event. */
export interface Candidate {
  readonly event: SignedEvent;
  readonly fact?: AccountFact;
}

export interface Refusal {
  readonly reason: QuarantineReason;
  readonly detail: string;
}

/**
 * A refusal to admit an event that depends on its author's membership. With `mayChange`, later
 * events may lift it.
 */
interface AuthorRefusal extends Refusal {
  readonly mayChange: boolean;
}

/**
 * Applies the admission rules that do not depend on the author. Returns the refusal, or else the
 * parsed fact of an account event.
 */
export function checkForm(
  event: SignedEvent,
  account: string,
): Refusal | { readonly fact?: AccountFact } {
  return (
    envelopeRefusal(event, account) ??
    (isAccountEvent(event.type) ? accountFact(event, event.type) : (stepRefusal(event) ?? {}))
  );
}

function accountFact(
  event: SignedEvent,
  type: AccountFact["type"],
): Refusal | { readonly fact: AccountFact } {
  const { account, session, authorization, payload, step, iteration } = event;
  if (session !== account) return { reason: "Misplaced", detail: `${type} in session ${session}` };
  const wanted = authorizationOf(type);
  // The only account event that a guardian may write is the offer of its sealing key.
  const isOffer = type === "OfferSealingKey" && authorization.kind === "guardian";
  if (authorization.kind !== wanted && !isOffer) {
    const how = wanted === "vote" ? "needs a vote" : `must be written by a ${wanted}`;
    return { reason: "NotAuthorized", detail: `${type} ${how}` };
  }
  const fact = readFact(type, payload);
  if (typeof fact === "string") return { reason: "BadPayload", detail: `${type}: ${fact}` };
  const [slot, turn] = slotOf(fact);
  if (slot === step && turn === iteration) return { fact };
  return { reason: "Misplaced", detail: `${type} in slot ${step} ${iteration}` };
}

/**
 * Checks an event's author and signature against the known membership. Returns the refusal, or
 * `undefined` if the event is authorised.
 * @param counts whether a removed member's event precedes its removal
 */
export function authorRefusal(
  { event, fact }: Candidate,
  authority: Authority,
  counts: (member: FormerMember, hash: string) => boolean,
): AuthorRefusal | undefined {
  const { author, authorization, hash } = event;
  if (authorization.kind === "vote") {
    const constitution = authority.known(authorization.constitution);
    if (constitution === undefined) {
      const detail = `constitution ${authorization.constitution}`;
      return { reason: "UnknownConstitution", detail, mayChange: true };
    }
    const fault = voteFault(event, constitution) ?? successorFault(fact, constitution);
    if (fault !== undefined) return { ...fault, mayChange: false };
    // Votes for constitutions stay valid after their author is removed, because the account's
    // history depends on them.
    if (fact?.type === "AdoptConstitution") return undefined;
  }
  const { members, former } = authority.constitution;
  const currentMember = members.find(({ id }) => id === author);
  const formerMember = former.find(({ id }) => id === author);
  const member = currentMember ?? formerMember;
  if (member === undefined) return { reason: "UnknownAuthor", detail: author, mayChange: true };
  const refusal = authorization.kind === "vote" ? undefined : memberRefusal(event, member);
  if (refusal !== undefined) return { ...refusal, mayChange: refusal.reason !== "BadSignature" };
  if (formerMember === undefined || counts(formerMember, hash)) return undefined;
  return { reason: "NotAMember", detail: `${author} has left the account`, mayChange: true };
}

/**
 * Checks that an event is a validly signed vote under the constitution. Returns the refusal, or
 * `undefined` if it is.
 */
export function voteFault(event: SignedEvent, constitution: Constitution): Refusal | undefined {
  const { author, authorization } = event;
  const voter = constitution.voters.find(({ id }) => id === author);
  if (authorization.kind !== "vote" || voter === undefined) {
    return { reason: "NotAuthorized", detail: `${author} has no vote` };
  }
  const isVotersKey = isHeightKey(voter.votingKey, constitution.height, authorization);
  return isVotersKey && isSignedBy(event, authorization.key) ? undefined : unsigned(event);
}

/** For a vote to adopt a constitution, checks that the new one is a valid successor of `on`. */
function successorFault(fact: AccountFact | undefined, on: Constitution): Refusal | undefined {
  if (fact?.type !== "AdoptConstitution") return undefined;
  const fault = successionFault(
    on,
    successorIn(fact.payload, () => on),
  );
  return fault === undefined ? undefined : { reason: "BadPayload", detail: fault };
}

/** The maximum number of pending events. Beyond it, the oldest are evicted. */
const MAX_PENDING = 1 << 16;
const MAX_BYTES = 16 * 1024 * 1024;

/**
 * The buffer of pending events: well formed, and possibly admissible later. It is bounded, because
 * anyone can invent an author.
 */
export class PendingEvents {
  readonly #candidates = new Map<string, Candidate>();
  readonly #evicted: (candidate: Candidate) => void;
  #bytes = 0;

  /** @param evicted called for each event that is evicted to stay within the limits */
  constructor(evicted: (candidate: Candidate) => void) {
    this.#evicted = evicted;
  }

  has(hash: string): boolean {
    return this.#candidates.has(hash);
  }

  /** Returns the pending events, oldest first. */
  events(): readonly SignedEvent[] {
    return [...this.#candidates.values()].map(({ event }) => event);
  }

  get(hash: string): Candidate | undefined {
    return this.#candidates.get(hash);
  }

  add(candidate: Candidate): void {
    const { hash, bytes } = candidate.event;
    if (this.#candidates.has(hash)) return;
    this.#candidates.set(hash, candidate);
    this.#bytes += bytes.length;
  }

  /**
   * Evicts the oldest events until the buffer is within its limits. Call it only after the latest
   * event is stored, because a failed write readmits the events that it had made pending.
   */
  trim(): void {
    for (const candidate of this.#candidates.values()) {
      if (this.#candidates.size <= MAX_PENDING && this.#bytes <= MAX_BYTES) return;
      this.delete(candidate.event.hash);
      this.#evicted(candidate);
    }
  }

  delete(hash: string): void {
    const candidate = this.#candidates.get(hash);
    if (candidate === undefined) return;
    this.#candidates.delete(hash);
    this.#bytes -= candidate.event.bytes.length;
  }
}

/**
 * Indexes admitted and pending events by the members and constitutions that their admission depends
 * on.
 */
export class DependentEvents {
  readonly #candidates = new Map<string, Map<string, Candidate>>();

  add(candidate: Candidate): void {
    const { event } = candidate;
    for (const dependency of dependenciesOf(event)) {
      getOrMake(this.#candidates, dependency, () => new Map()).set(event.hash, candidate);
    }
  }

  delete({ event }: Candidate): void {
    for (const dependency of dependenciesOf(event))
      this.#candidates.get(dependency)?.delete(event.hash);
  }

  /** Returns the events whose admission depends on this member id or constitution hash. */
  on(dependency: string): readonly Candidate[] {
    return [...(this.#candidates.get(dependency)?.values() ?? [])];
  }
}

/**
 * Returns the ids that an event's admission depends on: its author, and for a vote its
 * constitution. A vote for a successor depends only on the constitution.
 */
export function dependenciesOf({ author, authorization, type }: SignedEvent): readonly string[] {
  if (authorization.kind !== "vote") return [author];
  const { constitution } = authorization;
  return type === "AdoptConstitution" ? [constitution] : [constitution, author];
}
