/**
 * Finds the finished events, which can be moved from memory to the archive. An event is finished if
 * the account's state does not depend on it: the rest still gives the same members, locks,
 * counters, epochs, nonces and latest event of each author. Membership votes are never finished, and a
 * note (a record outside any protocol session) only if the policy says so.
 * Archived events can still be read. They *expire*, that is, are deleted, only once a quorum votes
 * for an *expiry list*, an event that names them. Applied lists and their votes never expire.
 */
import { RESERVATIONS_KEPT } from "../../account/counters.ts";
import { isPayloadOf } from "../../account/events.ts";
import { type SessionState, isOver } from "../../account/sessions.ts";
import type { AccountState } from "../../account/state.ts";
import { CONTINUED } from "../../event/continued.ts";
import { EVENT_HASH, MAX_COUNT, type SignedEvent } from "../../event/envelope.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { callerOf } from "../../event/session.ts";
import { groupEvents } from "../grouped.ts";
import { expiryListVotedFor } from "./expiry.ts";

/**
 * Events that leave memory together: a session, the votes and releases of one lock token, the votes
 * for one counter value, or a single event.
 */
export interface EventUnit {
  /** The id of the unit's session. Absent for account events. */
  readonly session?: string;
  readonly events: readonly SignedEvent[];
  /**
   * The epoch from which these events' age counts towards expiry: that of the newest one, or
   * `MAX_COUNT` if they must never expire.
   */
  readonly epoch: number;
  /** Whether these events include a quorum of votes under one constitution. */
  readonly hasQuorum?: boolean;
}

/** The host's rules for keeping events in memory that could otherwise be archived. */
export interface KeepPolicy {
  /** The current epoch. */
  readonly now: number;
  /** Whether a finished session is still needed. The sessions that it called stay with it. */
  readonly keepsSession: (session: SessionState) => boolean;
  /** Whether a session must never expire, though it may be archived. So too the sessions that it called. */
  readonly isPermanent: (session: SessionState) => boolean;
  /**
   * Whether the event in which `author` published this sealing (encryption) key is still needed.
   */
  readonly keepsOffer: (key: Uint8Array, author: string) => boolean;
  /** Whether a note is still needed. Any other may be archived, but never expires. */
  readonly keepsNote: (note: SignedEvent) => boolean;
}

/** The view of a ledger that is needed to find its finished events, those that can be archived. */
export interface Replica {
  readonly state: AccountState;
  /** The events in memory. */
  readonly events: readonly SignedEvent[];
  /** Returns the hashes of the last events in an author's hash chain. */
  readonly ends: (author: string) => readonly string[];
  /** Whether the event's predecessor and, in a session, its parents have arrived. */
  readonly isLinked: (event: SignedEvent) => boolean;
  /**
   * Whether `id` is the id of a session that has expired, or the hash of an expiry list that has
   * been applied.
   */
  readonly isExpired: (id: string) => boolean;
}

/**
 * The number of each author's latest events per account step that stay in memory. It exceeds the
 * number of sealing keys that a device keeps.
 */
const LATEST_KEPT = 10;
/** Epochs by which a lease or ticket must have run out, to allow for clock skew. */
const GRACE_EPOCHS = 600;
/**
 * The number of later constitutions after which the proposals and consensus messages for one leave
 * memory. A retracted vote takes a replica back by far fewer.
 */
const HEIGHTS_KEPT = 4;
/** The account events that never expire. */
const PERMANENT: ReadonlySet<string> = new Set([
  "CommitSnapshot",
  "ProposeConstitution",
  "SupportConstitution",
]);
const GRANT = "GrantOperationLock.";
const RELEASE = "ReleaseOperationLock.";
const COUNTER = "Counter.";

/** Returns the groups of events that can move from memory to the archive, oldest first. */
export function finishedUnits(replica: Replica, policy: KeepPolicy): readonly EventUnit[] {
  const kept = hashesToKeep(replica);
  return [
    ...sessionUnits(replica, policy),
    ...accountUnits(replica, policy),
    ...noteUnits(replica, policy),
  ]
    .filter(({ events }) =>
      events.every((event) => !kept.has(event.hash) && replica.isLinked(event)),
    )
    .sort((a, b) => a.epoch - b.epoch);
}

/**
 * Returns the steps whose events of one iteration form a unit with this step's, such as a lock's
 * grants and releases. Empty if each event is its own unit.
 */
export function stepsInSameUnit(step: string): readonly string[] {
  const name = step.slice(step.indexOf(".") + 1);
  if (step.startsWith(GRANT) || step.startsWith(RELEASE)) return [GRANT + name, RELEASE + name];
  return step.startsWith(COUNTER) ? [step] : [];
}

/**
 * Returns the lowest iteration of a lock's grants or a counter's votes on which the account's state
 * still depends. `Infinity` for any other step.
 */
export function firstNeeded(state: AccountState, step: string): number {
  if (step.startsWith(GRANT)) return state.lock(step.slice(GRANT.length))?.token ?? 1;
  if (!step.startsWith(COUNTER)) return Infinity;
  const { latest } = state.counter(step.slice(COUNTER.length));
  return latest.at(-RESERVATIONS_KEPT)?.first ?? 1;
}

/**
 * Returns the hashes of the events that must stay in memory: the ends of each author's hash chain,
 * and its events with the highest epoch, nonce and iterations.
 */
function hashesToKeep({ events, ends }: Replica): ReadonlySet<string> {
  const highest = (
    group: readonly SignedEvent[],
    field: "epoch" | "nonce" | "iteration",
    count: number,
  ): string[] =>
    group
      .toSorted((a, b) => b[field] - a[field] || (a.hash < b.hash ? -1 : 1))
      .slice(0, count)
      .map(({ hash }) => hash);
  const signer = ({ author, authorization }: SignedEvent): string =>
    `${author} ${authorization.kind}`;
  const account = events.filter(isOfAccount);
  // Each proposal has steps of its own, which no later event continues.
  const repeated = account.filter(
    ({ type }) => type !== "ProposeConstitution" && type !== "SupportConstitution",
  );
  return new Set([
    ...[...new Set(events.map(({ author }) => author))].flatMap(ends),
    ...[...groupEvents(events, signer).values()].flatMap((group) => highest(group, "epoch", 1)),
    ...[...groupEvents(account, signer).values()].flatMap((group) => highest(group, "nonce", 1)),
    ...[...groupEvents(repeated, ({ author, step }) => `${author} ${step}`).values()].flatMap(
      (group) => highest(group, "iteration", LATEST_KEPT),
    ),
  ]);
}

/**
 * Returns one unit for each session that has ended, and whose callers have too. It skips the
 * sessions that a snapshot has closed, because compaction drops their events instead.
 */
function sessionUnits(
  { state, events: all, isExpired }: Replica,
  { keepsSession, isPermanent }: KeepPolicy,
): readonly EventUnit[] {
  const sessions = groupEvents(
    all.filter((event) => !isOfAccount(event)),
    ({ session }) => session,
  );
  const openingOf = (id: string) =>
    (sessions.get(id) ?? [])
      .filter(({ step }) => step === openedStep)
      .map(readRecord)
      .find((record) => record.kind === "opened");
  const neverExpires = (id: string | undefined): boolean => {
    const session = id === undefined ? undefined : state.session(id);
    if (session === undefined) return false;
    const opened = openingOf(session.id);
    return isPermanent(session) || neverExpires(opened && callerOf(opened.origin));
  };
  const isFinished = (id: string | undefined): boolean => {
    // A calling session is no obstacle to archiving if there is none, or if it has already left
    // memory or expired.
    if (id === undefined || !sessions.has(id) || isExpired(id)) return true;
    const session = state.session(id);
    if (session === undefined || keepsSession(session)) return false;
    const opened = openingOf(id);
    const isCallerFinished = (): boolean => isFinished(opened && callerOf(opened.origin));
    // An unbounded loop runs as a series of nested sessions (`segment`, unrelated to the archive's
    // segment files). One that has continued into the next is finished even while its caller runs,
    // because a restart resumes in the last.
    const hasContinued =
      isOver(session) && sessions.get(id)?.some(({ type }) => type === CONTINUED) === true;
    if (opened?.session.segment !== undefined) return hasContinued || isCallerFinished();
    return isOver(session) && isCallerFinished();
  };
  return [...sessions].flatMap(([session, events]) => {
    if (isNoteSession(session) || state.closedRoot(session) !== undefined) return [];
    const appliedLists = events.filter(({ hash }) => isExpired(hash)).length;
    // A session that holds only applied expiry lists (of events to delete) does not have to end
    // before it is archived.
    if (appliedLists < events.length && !isFinished(session)) return [];
    const isKeptForGood = appliedLists > 0 || neverExpires(session);
    return [{ session, events, epoch: isKeptForGood ? MAX_COUNT : newestEpoch(events) }];
  });
}

/** A session id that is not a hash is reserved for notes. */
export function isNoteSession(session: string): boolean {
  return !EVENT_HASH.test(session);
}

/** Each author's latest note of a session stays, since it gives the next nonce. */
function noteUnits({ events }: Replica, { keepsNote }: KeepPolicy): readonly EventUnit[] {
  const notes = events.filter(({ session }) => isNoteSession(session));
  return [...groupEvents(notes, ({ session, author }) => `${session} ${author}`).values()]
    .flatMap((own) => own.toSorted((a, b) => a.nonce - b.nonce).slice(0, -1))
    .filter((note) => !keepsNote(note))
    .map((note) => ({ events: [note], epoch: MAX_COUNT }));
}

/**
 * Returns the units (groups that are archived together) of account events that have lapsed, and no
 * longer determine a lock or counter.
 */
function accountUnits(replica: Replica, policy: KeepPolicy): readonly EventUnit[] {
  const { state } = replica;
  const groups = groupEvents(
    replica.events.filter(isOfAccount),
    ({ step, iteration, hash }) => `${stepsInSameUnit(step)[0] ?? hash} ${iteration}`,
  );
  return [...groups.values()].flatMap((events) => {
    if (!events.every((event) => hasLapsed(event, events, replica, policy))) return [];
    const votes = groupEvents(events, ({ authorization: by }) =>
      by.kind === "vote" ? by.constitution : "",
    );
    const hasQuorum = [...votes].some(
      ([hash, { length }]) => length >= (state.authority.known(hash)?.quorum ?? Infinity),
    );
    if (hasQuorum && events.some(({ step, iteration }) => iteration >= firstNeeded(state, step)))
      return [];
    return [
      {
        events,
        hasQuorum,
        epoch: PERMANENT.has(events[0]?.type ?? "") ? MAX_COUNT : newestEpoch(events),
      },
    ];
  });
}

/**
 * Whether an account event is past its use. A grant must be released or have run out, a ticket must
 * have run out, a sealing key must no longer be kept, and a snapshot vote must be for an applied
 * expiry list. A proposal or a consensus message must be for a constitution that is long past. Lock
 * releases and counter votes always qualify, and other types never do.
 * @param unit the events that would leave memory with this one
 */
function hasLapsed(
  event: SignedEvent,
  unit: readonly SignedEvent[],
  { state, isExpired }: Replica,
  { now, keepsOffer }: KeepPolicy,
): boolean {
  const { type, payload } = event;
  const isLongPast = (hash = ""): boolean =>
    (state.past(hash)?.height ?? Infinity) < state.constitution.height - HEIGHTS_KEPT;
  switch (type) {
    case "ProposeConstitution":
      return isPayloadOf(type, payload) && isLongPast(payload.constitution.previous);
    case "SupportConstitution":
      return isPayloadOf(type, payload) && isLongPast(payload.on);
    case "GrantOperationLock":
      return (
        isPayloadOf(type, payload) &&
        (payload.from + payload.lease + GRACE_EPOCHS < now ||
          unit.some(
            (other) => other.type === "ReleaseOperationLock" && other.author === payload.holder,
          ))
      );
    case "CachePresenceTicket":
      return isPayloadOf(type, payload) && payload.expires + GRACE_EPOCHS < now;
    case "OfferSealingKey":
      return isPayloadOf(type, payload) && !keepsOffer(payload.key, event.author);
    case "CommitSnapshot":
      return isExpired(expiryListVotedFor(event) ?? "");
    default:
      return stepsInSameUnit(event.step).length > 0;
  }
}

/**
 * Whether the event is an account event, such as a lock vote, and not part of a protocol session.
 */
function isOfAccount({ session, account }: SignedEvent): boolean {
  return session === account;
}

function newestEpoch(events: readonly SignedEvent[]): number {
  return events.reduce((latest, { epoch }) => Math.max(latest, epoch), 0);
}
