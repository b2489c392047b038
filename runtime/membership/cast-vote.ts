/**
 * Casts a device's vote on a lock, counter, snapshot or session epoch. A slot is one such decision,
 * for example one grant of one lock. A device must never vote for two outcomes of a slot, so it
 * must not vote if its ledger may have lost an earlier vote.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { AccountFact } from "../account/events.ts";
import type { VotingSecret } from "../crypto/voting-key.ts";
import { equalBytes } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { voteEvent } from "./propose.ts";
import { FORMAT_SESSION } from "../format.ts";

/**
 * A decision on which devices vote without asking their users: a lock, a counter, a snapshot or a
 * session epoch.
 */
export type Motion = Extract<
  AccountFact,
  {
    readonly type:
      | "BumpSessionEpoch"
      | "GrantOperationLock"
      | "IncrementCounter"
      | "ReserveCounterRange"
      | "CommitSnapshot";
  }
>;

/**
 * Signs and appends a vote, or returns the device's earlier vote in that slot. It is synchronous,
 * so two sessions cannot make the device vote twice, and the ledger stores the vote before sending
 * it.
 */
export function castVote(
  ledger: Ledger,
  voter: { readonly id: string; readonly voting: VotingSecret },
  { type, payload }: Motion,
  epoch: number,
): SignedEvent {
  const vote = voteEvent(ledger, voter, type, payload, epoch);
  const { session, step, iteration } = vote;
  const ownVotes = ledger.events({ session, step, iteration, authors: [voter.id] });
  const content = encode(payload);
  const { hash } = ledger.state.constitution;
  // Reuse an earlier vote in this slot if it was cast under the current constitution (membership
  // configuration), or if it is for another outcome, which must never be contradicted. Votes are
  // tallied per constitution, so the same vote under an older one is signed again.
  const earlier = ownVotes.find(
    ({ authorization: by, ...one }) =>
      (by.kind === "vote" && by.constitution === hash) ||
      one.type !== type ||
      !equalBytes(encode(one.payload), content),
  );
  if (earlier !== undefined) return earlier;
  requireAdmitted(ledger, vote);
  return vote;
}

/**
 * Whether the ledger has all of the device's own events, each of which names its predecessor. A
 * ledger restored from a backup lacks the latest ones until peers resend them. If the device writes
 * before that, its chain of events forks.
 * @param last hash of the device's last vote, which is stored outside the ledger
 * @param abandoned hashes of the last events of forked branches that are known and accepted
 */
export function hasOwnHistory(
  ledger: Ledger,
  device: string,
  last: string | undefined,
  abandoned: readonly string[] = [],
): boolean {
  // `ends` has the last event of each branch of the device's chain, so every entry after the first
  // is a fork. Ignore format advertisements: a device writes one before it has caught up, and it
  // contradicts nothing.
  const ends = ledger.ends(device).filter((hash) => ledger.get(hash)?.session !== FORMAT_SESSION);
  return (
    (last === undefined || ledger.get(last) !== undefined || ledger.hasExpired?.(last) === true) &&
    ends.slice(1).every((hash) => abandoned.includes(hash))
  );
}

/**
 * Returns the error for a device that must not vote, because it could contradict a vote that its
 * ledger has lost.
 */
export function missingHistoryError(device: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: "this device cannot vote because its ledger is missing some of its own events",
    todo: "Connect it to the other devices; if that does not help, add it again under another name",
    where: { device },
  });
}

/**
 * Appends this device's own event to the ledger.
 * @throws ProtocolError `NotAdmitted` if the ledger refuses this device's event
 */
export function requireAdmitted(ledger: Ledger, event: SignedEvent): void {
  const admission = ledger.append(event.bytes);
  if (admission.status !== "quarantined") return;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: `the ledger rejected this device's account event (${admission.reason})`,
    todo: "Check that the device belongs to the account, with the keys that it has here",
    where: { device: event.author, step: event.step },
  });
}
