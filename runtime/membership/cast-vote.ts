/** A vote on what a quorum decides for a session: each device has one, and none where it may have forgotten another. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { AccountFact } from "../account/events.ts";
import type { VotingSecret } from "../crypto/voting-key.ts";
import { equalBytes } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { voteEvent } from "./propose.ts";
import { FORMAT_SESSION } from "../format.ts";

/** What a quorum decides on without a question to people. @tier advanced */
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
 * Signs and appends the vote, unless the device has voted on that before: then that stands. In one go, so that two
 * sessions cannot have it vote twice; and the ledger has it on the disk before anybody hears of it.
 */
export function castVote(
  ledger: Ledger,
  voter: { readonly id: string; readonly voting: VotingSecret },
  { type, payload }: Motion,
  epoch: number,
): SignedEvent {
  const vote = voteEvent(ledger, voter, type, payload, epoch);
  const { session, step, iteration } = vote;
  const said = ledger.events({ session, step, iteration, authors: [voter.id] });
  const content = encode(payload);
  const { hash } = ledger.state.constitution;
  // The same counts only with what others say under the same constitution: under a later one it is said again.
  const earlier = said.find(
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
 * Whether the ledger has all that the device has said. One that was put back to an earlier state has not, until the
 * other devices have told it; and of one that has gone on from there, two events follow one.
 *
 * @param last hash of its last vote
 * @param abandoned ends of branches that a restore has left behind
 */
export function knowsItself(
  ledger: Ledger,
  device: string,
  last: string | undefined,
  abandoned: readonly string[] = [],
): boolean {
  // A device advertises its format before it has caught up. That contradicts nothing it has said.
  const ends = ledger.ends(device).filter((hash) => ledger.get(hash)?.session !== FORMAT_SESSION);
  return (
    (last === undefined || ledger.get(last) !== undefined || ledger.hasExpired?.(last) === true) &&
    ends.slice(1).every((hash) => abandoned.includes(hash))
  );
}

/** A device that could vote against its own word. */
export function forgetful(device: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: "this device cannot vote because its ledger is missing some of its own events",
    todo: "Connect it to the other devices; if that does not help, add it again under another name",
    where: { device },
  });
}

/** @throws ProtocolError `NotAdmitted` where the ledger refuses what this device says */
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
