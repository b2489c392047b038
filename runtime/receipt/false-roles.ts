/**
 * Adds a warning (`doubts`) for a participant that signed the end record of a role that it does not
 * play. The outcome ignores such a record, but the list of events shows it, as "completes as shop".
 */
import { recordStep } from "../event/record.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { rolesPlayedBy } from "../event/session.ts";
import { printable } from "../event/show.ts";
import type { Receipt } from "./receipt.ts";
import { openedBy } from "./sessions.ts";

/** @param events the signed events of the receipt's proof */
export function withFalseRoles(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  const participantsOf = new Map(
    openedBy(events).map(({ id, participants }) => [id, participants]),
  );
  const doubts = events.flatMap(({ session, step, author }) => {
    const role = recordStep(step)?.role;
    const played = rolesPlayedBy(participantsOf.get(session) ?? {}, author);
    // An author without any role already has a warning.
    if (role === undefined || played.length === 0 || played.includes(role)) return [];
    return printable(
      `${author} does not play '${role}', so its records for that role do not count`,
    );
  });
  return { ...receipt, doubts: [...new Set([...receipt.doubts, ...doubts])] };
}
