/**
 * Decides which of a session's events this device must deliver to a contact (a device of another
 * account). A device that has joined sends everything up to its own last event. The inbox addresses
 * in an invitation come from a stranger, so a device that has not joined sends at most its
 * *decline* (the abort that refuses the invitation), and only to its own relay or that of the
 * session's starter.
 */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import { relayOf } from "../../wire/inbox-address.ts";
import type { Card } from "./card.ts";
import type { StoredPartyLedger } from "./stored-party-ledger.ts";

/**
 * Returns the index of the session's last event that `self` must deliver to the contact `to`, or -1
 * if there is none.
 */
export function lastDue(
  { cards, party: { events } }: StoredPartyLedger,
  self: string,
  to: Card,
): number {
  const starter = cards[0];
  const own = cards.find(({ id }) => id === self);
  if (starter === undefined || own === undefined) return -1;
  // The device that started the session also forwards other parties' declines, which may have
  // reached no one else.
  if (starter === own)
    return events.findLastIndex(
      (event) => event.author === self || (event.author !== to.id && isDecline(event)),
    );
  const hasJoined = events.some((event) => event.author === self && !isDecline(event));
  return hasJoined || receivesDecline(to, own, starter)
    ? events.findLastIndex(({ author }) => author === self)
    : -1;
}

/**
 * Returns true if a decline may be sent to this party, whose inbox must be at this device's or the
 * starter's relay. A device whose relay uses TLS also requires TLS, so that a stranger's card
 * cannot point it at services on its own network.
 */
function receivesDecline(to: Card, own: Card, starter: Card): boolean {
  if (own.inbox.startsWith("wss:") && !to.inbox.startsWith("wss:")) return false;
  return [own, starter].some(({ inbox }) => relayOf(inbox) === relayOf(to.inbox));
}

/**
 * Returns true for an abort record that may be a decline. A cancellation looks the same, but
 * timeouts and rejections come only from a party that has joined.
 */
function isDecline(event: SignedEvent): boolean {
  const code = recordStep(event.step)?.kind === "aborted" && abortCauseOf(event)?.code;
  return code === "Aborted" || code === "Outdated";
}
