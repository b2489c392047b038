/**
 * Finds the finished events, which can be archived: without them, the rest still gives the same
 * members, locks, counters, epochs, nonces and chain ends. Membership events and notes are never
 * finished.
 */
import { REMEMBERED } from "../../account/counters.ts";
import { isPayloadOf } from "../../account/events.ts";
import { type SessionState, isOver } from "../../account/sessions.ts";
import type { AccountState } from "../../account/state.ts";
import { CONTINUED } from "../../event/continued.ts";
import { EVENT_HASH, MAX_COUNT, type SignedEvent } from "../../event/envelope.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { callerOf } from "../../event/session.ts";
import { grouped } from "../grouped.ts";
import { manifestVotedFor } from "./expiry.ts";

/** Events that leave memory together: a session, the votes and releases of one token, or a single event. */
export interface Unit {
  /** The id of the unit's session. Absent for account events. */
  readonly session?: string;
  readonly events: readonly SignedEvent[];
  /** The epoch of the unit's newest event; `MAX_COUNT` if it must never expire. */
  readonly epoch: number;
  readonly hasQuorum?: boolean;
}

export interface KeepPolicy {
  /** The current epoch. */
  readonly now: number;
  /** Whether a finished session is still needed. The sessions that it called stay with it. */
  readonly keepsSession: (session: SessionState) => boolean;
  readonly keepsOffer: (key: Uint8Array, author: string) => boolean;
}

export interface Replica {
  readonly state: AccountState;
  /** The events in memory. */
  readonly events: readonly SignedEvent[];
  readonly ends: (author: string) => readonly string[];
  /** Whether the event's predecessor and, in a session, its parents have arrived. */
  readonly isLinked: (event: SignedEvent) => boolean;
  /** Whether `id` is the id of an expired session, or the hash of an applied manifest. */
  readonly isExpired: (id: string) => boolean;
}

/**
 * The number of each author's latest events per account step that stay in memory. It exceeds the
 * number of sealing keys that a device keeps.
 */
const LATEST = 10;
/** Epochs by which a lease or ticket must have run out, to allow for clock skew. */
const GRACE = 600;
const GRANT = "GrantOperationLock.";
const RELEASE = "ReleaseOperationLock.";
const COUNTER = "Counter.";

/** Returns the groups of events that can leave memory, oldest first. */
export function finishedUnits(replica: Replica, policy: KeepPolicy): readonly Unit[] {
  const pinned = pinnedIn(replica);
  return [...sessionUnits(replica, policy), ...accountUnits(replica, policy)]
    .filter(({ events }) =>
      events.every((event) => !pinned.has(event.hash) && replica.isLinked(event)),
    )
    .sort((a, b) => a.epoch - b.epoch);
}

/** The steps whose events of one iteration form a unit; empty if each event is its own. */
export function stepsWith(step: string): readonly string[] {
  const name = step.slice(step.indexOf(".") + 1);
  if (step.startsWith(GRANT) || step.startsWith(RELEASE)) return [GRANT + name, RELEASE + name];
  return step.startsWith(COUNTER) ? [step] : [];
}

/** The first iteration from which the step's decided votes determine the account's state. */
export function firstNeeded(state: AccountState, step: string): number {
  if (step.startsWith(GRANT)) return state.lock(step.slice(GRANT.length))?.token ?? 1;
  if (!step.startsWith(COUNTER)) return Infinity;
  const { latest } = state.counter(step.slice(COUNTER.length));
  return latest.at(-REMEMBERED)?.first ?? 1;
}

function pinnedIn({ events, ends }: Replica): ReadonlySet<string> {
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
  return new Set([
    ...[...new Set(events.map(({ author }) => author))].flatMap(ends),
    ...[...grouped(events, signer).values()].flatMap((group) => highest(group, "epoch", 1)),
    ...[...grouped(account, signer).values()].flatMap((group) => highest(group, "nonce", 1)),
    ...[...grouped(account, ({ author, step }) => `${author} ${step}`).values()].flatMap((group) =>
      highest(group, "iteration", LATEST),
    ),
  ]);
}

function sessionUnits(
  { state, events: all, isExpired }: Replica,
  { keepsSession }: KeepPolicy,
): readonly Unit[] {
  const sessions = grouped(
    all.filter((event) => !isOfAccount(event)),
    ({ session }) => session,
  );
  const isFinished = (id: string | undefined): boolean => {
    if (id === undefined || !sessions.has(id) || isExpired(id)) return true;
    const session = state.session(id);
    if (session === undefined || keepsSession(session)) return false;
    const records = (sessions.get(id) ?? [])
      .filter(({ step }) => step === openedStep)
      .map(readRecord);
    const opened = records.find((record) => record.kind === "opened");
    const isCallerFinished = (): boolean => isFinished(opened && callerOf(opened.origin));
    // A stream's earlier segments are finished while it still runs, but a restart resumes in the
    // last one.
    const isLeft =
      isOver(session) && sessions.get(id)?.some(({ type }) => type === CONTINUED) === true;
    if (opened?.session.segment !== undefined) return isLeft || isCallerFinished();
    return isOver(session) && isCallerFinished();
  };
  return [...sessions].flatMap(([session, events]) => {
    if (!EVENT_HASH.test(session) || state.closedRoot(session) !== undefined) return [];
    const manifests = events.filter(({ hash }) => isExpired(hash)).length;
    if (manifests < events.length && !isFinished(session)) return [];
    return [{ session, events, epoch: manifests > 0 ? MAX_COUNT : newest(events) }];
  });
}

function accountUnits(replica: Replica, policy: KeepPolicy): readonly Unit[] {
  const { state } = replica;
  const groups = grouped(
    replica.events.filter(isOfAccount),
    ({ step, iteration, hash }) => `${stepsWith(step)[0] ?? hash} ${iteration}`,
  );
  return [...groups.values()].flatMap((events) => {
    if (!events.every((event) => isSettled(event, events, replica, policy))) return [];
    const votes = grouped(events, ({ authorization: by }) =>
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
        epoch: events[0]?.type === "CommitSnapshot" ? MAX_COUNT : newest(events),
      },
    ];
  });
}

function isSettled(
  event: SignedEvent,
  unit: readonly SignedEvent[],
  { isExpired }: Replica,
  { now, keepsOffer }: KeepPolicy,
): boolean {
  const { type, payload } = event;
  switch (type) {
    case "GrantOperationLock":
      return (
        isPayloadOf(type, payload) &&
        (payload.from + payload.lease + GRACE < now ||
          unit.some(
            (other) => other.type === "ReleaseOperationLock" && other.author === payload.holder,
          ))
      );
    case "CachePresenceTicket":
      return isPayloadOf(type, payload) && payload.expires + GRACE < now;
    case "OfferSealingKey":
      return isPayloadOf(type, payload) && !keepsOffer(payload.key, event.author);
    case "CommitSnapshot":
      return isExpired(manifestVotedFor(event) ?? "");
    default:
      return stepsWith(event.step).length > 0;
  }
}

function isOfAccount({ session, account }: SignedEvent): boolean {
  return session === account;
}

function newest(events: readonly SignedEvent[]): number {
  return events.reduce((latest, { epoch }) => Math.max(latest, epoch), 0);
}
