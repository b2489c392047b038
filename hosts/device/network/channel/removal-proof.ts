/**
 * Collects the events with which an offline member verifies a removal that had no membership votes:
 * one by a recovery, or after a device was reported lost. A voter posts them in the old relay
 * channel, the only one that such a member can read.
 */
import { EVENT_HASH } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { votedConstitutions } from "../../../../runtime/membership/voted.ts";
import { isKitId } from "../../../../runtime/account/kit.ts";

/** The protocols whose sessions belong to the proof. */
const PROOF_PROTOCOLS = new Set(["recovery", "resharing", "protected-resharing"]);

/**
 * Returns the events that prove the removals without votes, oldest first: all membership votes, all
 * notes (records outside any session, such as the report of a lost device), and the sessions of
 * `PROOF_PROTOCOLS`. The ledger's retention never deletes these events.
 * @param left the number of removals that the reader already knows. The result is empty if every
 * later removal was voted for
 */
export function removalProof(ledger: MemoryLedger, left: number): readonly SignedEvent[] {
  const { state } = ledger;
  const voted = votedConstitutions(ledger);
  // Walk back to the latest membership configuration that was adopted without votes.
  let unvoted = state.past(state.constitution.hash);
  while (unvoted !== undefined && voted.has(unvoted.hash))
    unvoted = state.past(unvoted.previous ?? "");
  if (unvoted === undefined || unvoted.former.length <= left) return [];
  const isNeeded = ({ type, session, payload }: SignedEvent): boolean => {
    // Omit the secrets for a kit: the proof is permanent, and a revoked kit can still read this channel.
    const to = typeof payload === "object" && payload !== null && "to" in payload && payload.to;
    if (typeof to === "string" && isKitId(state.constitution, to)) return false;
    if (session === ledger.account) return type === "AdoptConstitution";
    // A session's id is normally an event hash. Notes use reserved names instead.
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
