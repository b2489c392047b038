/**
 * Collects the events that an offline member needs to verify a recovery or a loss, which remove
 * devices without membership votes.
 */
import { EVENT_HASH } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { votedConstitutions } from "../../../../runtime/membership/voted.ts";

const PROOF_PROTOCOLS = new Set(["recovery", "resharing", "protected-resharing"]);

/**
 * Returns the events that prove the removals without votes, oldest first. The ledger's retention
 * never deletes these events.
 * @param left the number of removals that the reader already knows. The result is empty if every
 * later removal was voted for
 */
export function removalProof(ledger: MemoryLedger, left: number): readonly SignedEvent[] {
  const { state } = ledger;
  const voted = votedConstitutions(ledger);
  let at = state.past(state.constitution.hash);
  while (at !== undefined && voted.has(at.hash)) at = state.past(at.previous ?? "");
  if (at === undefined || at.former.length <= left) return [];
  const isNeeded = ({ type, session }: SignedEvent): boolean => {
    if (session === ledger.account) return type === "AdoptConstitution";
    const isNote = !EVENT_HASH.test(session);
    return isNote || PROOF_PROTOCOLS.has(state.session(session)?.protocol ?? "");
  };
  return ledger
    .shared()
    .below("")
    .flatMap((hash) => {
      const event = ledger.find(hash);
      return event !== undefined && isNeeded(event) ? [event] : [];
    })
    .toSorted((a, b) => a.epoch - b.epoch);
}
