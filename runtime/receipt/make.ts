/** Makes the receipt of a session from a ledger's events. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { openedStep } from "../event/record.ts";
import type { FixedLedger } from "../ledger/fixed.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { recentSessions } from "../ledger/live.ts";
import { creationEntry } from "./changes.ts";
import { historyOf } from "./history.ts";
import { isUnreadOpening } from "./keys.ts";
import { devicesIn, receiptOf, receiptWith } from "./receipt.ts";
import type { Receipt } from "./receipt.ts";
import { openedBy, treeOf } from "./sessions.ts";

/**
 * Makes a receipt: a transcript of a session and its calls, with any faults and the proof that
 * `checkReceipt` verifies. It contains only data that the session's participants can read.
 * @param session the session id, in hex
 * @throws ProtocolError `InvalidInput` if the ledger never had the session, has deleted its
 * events, or cannot decrypt them
 * @tier advanced
 */
export function makeReceipt(ledger: Ledger, session: string): Receipt {
  const { participants, events } = readSessionEvents(ledger, session);
  ledger.syncDeferred?.();
  return receiptOf({ ...historyOf(ledger, devicesIn(participants, events)), events });
}

/** Like {@link makeReceipt}, for a ledger whose membership never changes. */
export function makeFixedReceipt(ledger: FixedLedger, session: string): Receipt {
  const { roster } = ledger.state;
  const { events } = readSessionEvents(ledger, session);
  return receiptWith({ roster, votes: [], events }, [creationEntry(roster.constitution)]);
}

/**
 * Returns a session's participants, and its events with those of its calls. Throws if the ledger
 * does not have them.
 */
function readSessionEvents(
  ledger: Ledger,
  session: string,
): { readonly participants: Participants; readonly events: readonly SignedEvent[] } {
  if (ledger.hasExpired?.(session) === true)
    throw noReceipt(
      "it was deleted under the account's retention",
      "Make receipts within the retention, or raise `retention`",
    );
  const state = ledger.state.session(session);
  if (state === undefined)
    throw noReceipt("this ledger lacks its opening event", "Name another session");
  if (ledger.closed(session) !== undefined)
    throw noReceipt("its events were removed by compaction", "Ask a device that has them");
  const isUnread = (id: string): boolean =>
    ledger.events({ session: id, step: openedStep }).some(isUnreadOpening);
  if (isUnread(session))
    throw noReceipt(
      "it is encrypted, and this member lacks its key",
      "Ask a participant, or a device of the account that has been online since. The ledger needs its device's keys folder beside it",
    );
  // A call that the session's secret does not decrypt is no call of it.
  const calls = callsOf(ledger, session, isUnread);
  const events = [session, ...calls].flatMap((id) => ledger.events({ session: id }));
  return { participants: state.participants, events };
}

/** The ids of the session's calls, to any depth, whose events the ledger still has. */
function callsOf(
  ledger: Ledger,
  session: string,
  isUnread: (id: string) => boolean,
): readonly string[] {
  const openingsOf = (id: string) => ledger.events({ session: id, step: openedStep });
  const [root] = openedBy(openingsOf(session));
  if (root === undefined) return [];
  const all = [
    ...recentSessions(ledger).flatMap(({ id }) => openingsOf(id)),
    ...(ledger.archivedOpenings?.() ?? []),
  ]
    .filter(
      ({ session: id }) => ledger.closed(id) === undefined && ledger.hasExpired?.(id) !== true,
    )
    // A receipt must not depend on which of its sessions this replica has archived.
    .toSorted((a, b) => (a.session < b.session ? -1 : Number(a.session > b.session)));
  const calls = treeOf(root, openedBy(all)).filter(({ id }) => id !== session && !isUnread(id));
  return treeOf(root, calls)
    .slice(1)
    .map(({ id }) => id);
}

function noReceipt(why: string, todo: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `cannot create a receipt for this session: ${why}`,
    todo,
  });
}
