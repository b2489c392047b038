/** The events of the recovery set that the relay keeps without expiry, for members that return after its retention. */
import { skipNotes } from "../../../../protocols/ballot/high-marks.ts";
import { FORMAT_SESSION } from "../../../../runtime/ledger/format-support.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { grouped } from "../../../../runtime/ledger/grouped.ts";
import { copies } from "../../../../runtime/ledger/kept-notes.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import { PACKAGES_SESSION } from "../packages.ts";
import { decidesRecovery, recoveryEvents } from "./recovery-events.ts";
import { SECRETS_SESSION, secretNotes } from "../secret-records.ts";
import { guardiansOf } from "../sharing.ts";
import { counterAndLockVotes } from "./lost-history.ts";

/** Skips cover the counters and locks that were used less recently. */
const MAX_NAMES = 128;

export function membershipEvents(ledger: Ledger): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, type: "AdoptConstitution" });
}

/** Only those of present members: a reader that lacks a removed member's whole chain would not admit the others. */
export function recordEvents(ledger: Ledger): readonly SignedEvent[] {
  const { state, account } = ledger;
  const notes = (session: string, ...omitted: readonly string[]): readonly SignedEvent[] =>
    ledger.events({ session, not: { type: omitted } });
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
    ...latest([...acknowledgements, ...offers, ...epochVotes]),
    ...recentlyUsed(ledger),
    ...recoveryEvents(ledger),
  ];
  return [...new Set(events)].filter(({ author }) => state.member(author) !== undefined);
}

/** Epochs after which the relay should have the event's effect on the records. Frequent votes are collected for longer. */
export function delayAfter(
  ledger: Ledger,
  { account, session, type }: SignedEvent,
): number | undefined {
  const sessions = [FORMAT_SESSION, SECRETS_SESSION, PACKAGES_SESSION, skipNotes.session];
  if (type === "AdoptConstitution" || [...sessions, copies.session].includes(session)) return 1;
  if (session === account) return 10;
  return decidesRecovery(ledger, session) ? 1 : undefined;
}

/** Each author's last event of each step. */
function latest(events: readonly SignedEvent[]): readonly SignedEvent[] {
  return [...grouped(events, ({ author, step }) => `${author} ${step}`).values()].flatMap((group) =>
    group.toSorted((a, b) => b.iteration - a.iteration || (a.hash < b.hash ? -1 : 1)).slice(0, 1),
  );
}

function recentlyUsed(ledger: Ledger): readonly SignedEvent[] {
  const newestFirst = latest(counterAndLockVotes(ledger)).toSorted(
    (a, b) => b.epoch - a.epoch || (a.hash < b.hash ? -1 : 1),
  );
  return [...grouped(newestFirst, ({ step }) => step).values()].slice(0, MAX_NAMES).flat();
}
