/**
 * The rules of admission, cheapest first and in one order, so that an event has one reason everywhere; and
 * the events that wait for others to lift the reason.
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

/** What became of bytes that were offered to the ledger. @tier advanced */
export type Admission =
  | { readonly status: "admitted"; readonly event: SignedEvent }
  /** The ledger has the event already. */
  | { readonly status: "known"; readonly event: SignedEvent }
  | { readonly status: "quarantined"; readonly reason: QuarantineReason };

/** A well-formed event, and what it says of the account, if it is about that. */
export interface Candidate {
  readonly event: SignedEvent;
  readonly fact?: AccountFact;
}

export interface Refusal {
  readonly reason: QuarantineReason;
  readonly detail: string;
}

/** A refusal that events that are still to come may lift. */
interface AuthorRefusal extends Refusal {
  readonly mayChange: boolean;
}

/**
 * What is wrong with the event whoever signed it; else what it says of the account, if it is about
 * that.
 */
export function objectionTo(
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
  // All that a guardian says of the account is to which key it can be sealed.
  const isOffer = type === "OfferSealingKey" && authorization.kind === "guardian";
  if (authorization.kind !== wanted && !isOffer) {
    const how = wanted === "vote" ? "is voted on" : `is for a ${wanted} to author`;
    return { reason: "NotAuthorized", detail: `${type} ${how}` };
  }
  const fact = readFact(type, payload);
  if (typeof fact === "string") return { reason: "BadPayload", detail: `${type}: ${fact}` };
  const [slot, turn] = slotOf(fact);
  if (slot === step && turn === iteration) return { fact };
  return { reason: "Misplaced", detail: `${type} in slot ${step} ${iteration}` };
}

/**
 * Why the event's author has no say in it, as far as is known of the account; else nothing.
 *
 * @param counts whether the event is one of those that count of somebody who has left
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
    // What made the account what it is stays so, whoever has left since.
    if (fact?.type === "AdoptConstitution") return undefined;
  }
  const { members, former } = authority.constitution;
  const present = members.find(({ id }) => id === author);
  const past = former.find(({ id }) => id === author);
  const member = present ?? past;
  if (member === undefined) return { reason: "UnknownAuthor", detail: author, mayChange: true };
  const refusal = authorization.kind === "vote" ? undefined : memberRefusal(event, member);
  if (refusal !== undefined) return { ...refusal, mayChange: refusal.reason !== "BadSignature" };
  if (past === undefined || counts(past, hash)) return undefined;
  return { reason: "NotAMember", detail: `${author} has left the account`, mayChange: true };
}

/** Why the event is no vote under the constitution; nothing where it is one. */
export function voteFault(event: SignedEvent, constitution: Constitution): Refusal | undefined {
  const { author, authorization } = event;
  const voter = constitution.voters.find(({ id }) => id === author);
  if (authorization.kind !== "vote" || voter === undefined) {
    return { reason: "NotAuthorized", detail: `${author} has no vote` };
  }
  const isOwn = isHeightKey(voter.votingKey, constitution.height, authorization);
  return isOwn && isSignedBy(event, authorization.key) ? undefined : unsigned(event);
}

function successorFault(fact: AccountFact | undefined, on: Constitution): Refusal | undefined {
  if (fact?.type !== "AdoptConstitution") return undefined;
  const fault = successionFault(
    on,
    successorIn(fact.payload, () => on),
  );
  return fault === undefined ? undefined : { reason: "BadPayload", detail: fault };
}

/** Most events that wait; the oldest make space. */
const MAX_WAITING = 1 << 16;
const MAX_BYTES = 16 * 1024 * 1024;

/** Well-formed events that may yet be admitted: bounded, since anyone can make up an author. */
export class Waiting {
  readonly #candidates = new Map<string, Candidate>();
  readonly #evicted: (candidate: Candidate) => void;
  #bytes = 0;

  /** @param evicted is told of those that had to make space */
  constructor(evicted: (candidate: Candidate) => void) {
    this.#evicted = evicted;
  }

  has(hash: string): boolean {
    return this.#candidates.has(hash);
  }

  /** The oldest first. */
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
   * Makes space. Only after what came last is stored: if that fails, events that it sent here to wait
   * go back.
   */
  trim(): void {
    for (const candidate of this.#candidates.values()) {
      if (this.#candidates.size <= MAX_WAITING && this.#bytes <= MAX_BYTES) return;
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

/** Candidates by whose word they rest on: admitted ones, and those that wait. */
export class Resting {
  readonly #candidates = new Map<string, Map<string, Candidate>>();

  add(candidate: Candidate): void {
    const { event } = candidate;
    for (const voucher of vouchersOf(event)) {
      getOrMake(this.#candidates, voucher, () => new Map()).set(event.hash, candidate);
    }
  }

  delete({ event }: Candidate): void {
    for (const voucher of vouchersOf(event)) this.#candidates.get(voucher)?.delete(event.hash);
  }

  on(voucher: string): readonly Candidate[] {
    return [...(this.#candidates.get(voucher)?.values() ?? [])];
  }
}

/** Whose word an event is: its author's, and that of whoever had a vote under a constitution. */
export function vouchersOf({ author, authorization, type }: SignedEvent): readonly string[] {
  if (authorization.kind !== "vote") return [author];
  const { constitution } = authorization;
  return type === "AdoptConstitution" ? [constitution] : [constitution, author];
}
