/**
 * Selects the ledger events that the relay stores without expiry: the membership votes and the
 * records that a recovery needs besides the guardians' shares (the *recovery set*). A member that
 * returns after the relay's retention period can then still catch up.
 */
import { skipNotes } from "../../../../protocols/ballot/high-marks.ts";
import { FORMAT_SESSION } from "../../../../runtime/ledger/format-support.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { groupEvents } from "../../../../runtime/ledger/grouped.ts";
import { copies } from "../../../../runtime/ledger/kept-notes.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import { PACKAGES_SESSION } from "../packages.ts";
import { decidesRecovery, recoveryEvents } from "./recovery-events.ts";
import { SECRETS_SESSION, secretNotes } from "../secret-records.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import { counterAndLockVotes } from "./lost-history.ts";
import { KITS_SESSION, kitMembers, neededShares } from "../kit-records.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";

/**
 * The number of most recently used counters and locks whose votes are stored. The others cannot
 * repeat a value either, because counters and locks jump far ahead when votes may have been lost
 * (see lost-history.ts).
 */
const MAX_NAMES = 128;

/** Returns the votes for new constitutions, from which a member follows each membership change. */
export function membershipEvents(ledger: Ledger): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, type: "AdoptConstitution" });
}

/**
 * Returns the events, other than membership votes, that the relay stores without expiry:
 * - the format that each member has advertised;
 * - the notes about data keys and links, except partial decryptions and keys sent to removed
 *   devices;
 * - the notes about threshold keys, except answers to planned key changes;
 * - the notes that keep counter values and lock tokens from repeating, and their latest votes;
 * - each guardian's latest public key for sealed messages, and each member's latest vote to revoke
 *   presence tickets;
 * - the acknowledgements in which members copy the recovery set: all that hold copies, and each
 *   member's latest;
 * - the events that decide recoveries;
 * - the notes about kits, with the sealed shares that are still needed, and all that a kit has signed.
 *
 * Events of removed members are omitted, since a reader would not admit them without all of their
 * author's earlier events.
 */
export function recoverySetEvents(ledger: Ledger): readonly SignedEvent[] {
  const { state, account } = ledger;
  const notes = (session: string, ...omitted: readonly string[]): readonly SignedEvent[] =>
    recentEvents(ledger, { session, not: { type: omitted } });
  const offers = recentEvents(ledger, {
    session: account,
    type: "OfferSealingKey",
    authors: guardiansOf(ledger),
  });
  const acknowledgements = copies.read(ledger);
  const epochVotes = recentEvents(ledger, { session: account, type: "BumpSessionEpoch" });
  const events = [
    ...notes(FORMAT_SESSION),
    ...notes(SECRETS_SESSION, "DecryptionShare", "WrappedDataKey"),
    ...secretNotes.WrappedDataKey.read(ledger).filter(
      ({ payload }) => state.member(payload.to) !== undefined,
    ),
    ...notes(PACKAGES_SESSION, "AnswerKeyChange"),
    ...notes(skipNotes.session),
    ...acknowledgements.filter(({ payload }) => payload.events.length > 0),
    ...latestPerAuthorAndStep([...acknowledgements, ...offers, ...epochVotes]),
    ...recentCounterAndLockVotes(ledger),
    ...recoveryEvents(ledger),
    ...notes(KITS_SESSION, "SealedShare"),
    ...neededShares(ledger).flatMap(({ note, isAdmitted }) => (isAdmitted ? note : [])),
    ...endorsements.read(ledger).filter(({ author }) => idsOf(kitMembers(ledger)).includes(author)),
  ];
  return [...new Set(events)].filter(({ author }) => state.member(author) !== undefined);
}

/**
 * Returns the epochs to wait after this event before updating the relay's stored set, or
 * `undefined` if the event does not affect the set. Frequent votes are batched for longer.
 */
export function uploadDelayAfter(
  ledger: Ledger,
  { account, session, type }: SignedEvent,
): number | undefined {
  const sessions = [FORMAT_SESSION, SECRETS_SESSION, PACKAGES_SESSION, skipNotes.session];
  if (type === "AdoptConstitution" || [...sessions, copies.session, KITS_SESSION].includes(session))
    return 1;
  if (session === account) return 10;
  return decidesRecovery(ledger, session) ? 1 : undefined;
}

/** Returns each author's last event of each step. */
function latestPerAuthorAndStep(events: readonly SignedEvent[]): readonly SignedEvent[] {
  return [...groupEvents(events, ({ author, step }) => `${author} ${step}`).values()].flatMap(
    (group) =>
      group.toSorted((a, b) => b.iteration - a.iteration || (a.hash < b.hash ? -1 : 1)).slice(0, 1),
  );
}

/**
 * Returns each voter's latest vote on the `MAX_NAMES` most recently used counters and locks. Each
 * counter or lock has a ledger step of its own.
 */
function recentCounterAndLockVotes(ledger: Ledger): readonly SignedEvent[] {
  const newestFirst = latestPerAuthorAndStep(counterAndLockVotes(ledger)).toSorted(
    (a, b) => b.epoch - a.epoch || (a.hash < b.hash ? -1 : 1),
  );
  return [...groupEvents(newestFirst, ({ step }) => step).values()].slice(0, MAX_NAMES).flat();
}
