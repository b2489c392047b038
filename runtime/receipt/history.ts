/**
 * Builds and verifies the membership history in a receipt. A constitution is one version of an
 * account's members and keys, and the hash of the first is the account id. The history has the
 * votes that lead from the first to one that lists the session's devices, so anyone who knows the
 * account id can verify their keys. A change without a quorum is proved instead by two survivors'
 * signatures on a device's loss, or by the guardians' endorsements of a recovery.
 */
import { successionFault } from "../account/amendment.ts";
import type { Constitution } from "../account/constitution.ts";
import type { AccountRoster } from "../account/authority.ts";
import { endorsements, endorsingQuorum } from "../membership/endorsement.ts";
import { toHex } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { checkForm, voteFault } from "../ledger/admission.ts";
import { copiedBy } from "../ledger/kept-notes.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { lossProof, lossReports } from "../membership/loss.ts";
import { successorIn } from "../account/successor.ts";
import { memberOf, describeChange } from "./changes.ts";
import type { AccountChange } from "./changes.ts";
import { currentWording } from "./wording.ts";
import type { Wording } from "./wording.ts";

/**
 * An account's constitutions up to some height, with the votes and other signed events that
 * authorised them.
 */
export interface History {
  readonly roster: AccountRoster;
  /**
   * The votes, and the loss reports, loss signatures and guardians' endorsements that stand in for
   * a quorum.
   */
  readonly votes: readonly SignedEvent[];
}

/**
 * Returns the account's history up to the first constitution that lists all of `devices`, ignoring
 * those that were never members.
 */
export function historyOf(ledger: Ledger, devices: readonly string[]): History {
  const { state } = ledger;
  const { account, constitution, earlier } = state.roster;
  const lineage: Constitution[] = [];
  for (let at: Constitution | undefined = constitution; at !== undefined;) {
    lineage.push(at);
    at = at.previous === undefined ? undefined : state.past(at.previous);
  }
  // Deduplicate by hash: a device that joined has the same constitution from its invitation and
  // from the votes.
  const byHash = new Map([...lineage, ...earlier].map((one) => [one.hash, one]));
  const all = [...byHash.values()].toSorted((a, b) => a.height - b.height);
  const known = devices.filter((id) => memberOf(constitution, id) !== undefined);
  const end = all.findIndex((one) => known.every((id) => memberOf(one, id) !== undefined));
  // A copy outlasts the removal of its author, which can retract the original.
  const copied = copiedBy(
    ledger,
    constitution.members.map(({ id }) => id),
  );
  const endorsed = [...endorsements.read(ledger), ...copied];
  // A recovery makes two constitutions: one admits the new devices, and the guardians endorse the
  // next. Include that one too, as the proof.
  const last =
    all[recoveryProofAt(all, end + 1, endorsed).length > 0 ? end + 1 : end] ?? constitution;
  const before = all.slice(0, all.indexOf(last));
  const votes = ledger.events({ session: account, type: "AdoptConstitution" });
  const losses = [
    ...ledger.events({ session: lossReports.session }),
    ...copied.filter(({ session }) => session === lossReports.session),
  ];
  const needed = [...before, last].flatMap((one, at, chain) => {
    const previous = chain[at - 1];
    if (previous === undefined) return [];
    const own = votes.filter((vote) => isVoteFor(vote, previous, one));
    const voteByAuthor = new Map(own.map((vote) => [vote.author, vote]));
    const hasQuorum = voteByAuthor.size >= previous.quorum;
    const loss = hasQuorum ? [] : lossProof(losses, previous, one, [...voteByAuthor.keys()]);
    // Leave out votes that are short of a quorum, as after a manual override or while the rest are
    // in transit. A verifier would reject them.
    const counted = hasQuorum || loss.length > 0 ? [...voteByAuthor.values()] : [];
    return [...counted.slice(0, previous.quorum), ...loss, ...recoveryProofAt(chain, at, endorsed)];
  });
  return { roster: { account, constitution: last, earlier: before }, votes: needed };
}

/**
 * Verifies a membership history, and returns its changes. A change with no proof at all is
 * accepted, and has an empty `votedBy`.
 * @returns the changes, or a description of the fault if a vote or the order is invalid
 */
export function verifyHistory(
  { roster, votes }: History,
  wording: Wording = currentWording,
): readonly AccountChange[] | string {
  const chain = [...roster.earlier, roster.constitution];
  const unusedVotes = new Set(votes);
  const changes: AccountChange[] = [];
  for (const [at, one] of chain.entries()) {
    const previous = chain[at - 1];
    const fault = previous === undefined ? undefined : orderFault(previous, one);
    if (fault !== undefined) return fault;
    const { height } = one;
    const own =
      previous === undefined ? [] : votes.filter((vote) => isVoteFor(vote, previous, one));
    for (const vote of own) unusedVotes.delete(vote);
    const votedBy = [...new Set(own.map(({ author }) => author))].toSorted();
    const loss = previous === undefined ? [] : lossProof(votes, previous, one, votedBy);
    if (loss.length > 0) {
      for (const event of loss) unusedVotes.delete(event);
      const survivors = new Set([...votedBy, ...loss.map(({ author }) => author)]);
      changes.push({
        height,
        says: `${describeChange(one, previous, wording)} after a device was lost`,
        votedBy: [...survivors].toSorted(),
      });
      continue;
    }
    if (previous !== undefined && votedBy.length > 0 && votedBy.length < previous.quorum)
      return `${votedBy.join(" and ")} cannot authorize membership change ${height} without a quorum`;
    // A recovery's endorsements prove both of its constitutions, and this may be the first or the
    // second.
    const endorsed = [at, at + 1].flatMap((index) => recoveryProofAt(chain, index, votes));
    for (const endorsement of endorsed) unusedVotes.delete(endorsement);
    const guardians = endorsed.map(({ author }) => author).toSorted();
    const says = describeChange(one, previous, wording);
    changes.push(
      guardians.length > 0
        ? { height, says: `${says} in a recovery`, votedBy: guardians }
        : { height, says, votedBy },
    );
  }
  if (unusedVotes.size > 0) return "a vote is malformed or has an invalid signature";
  return changes;
}

/**
 * Checks that one constitution can follow another. Those in between may be missing, but every
 * earlier member must still be listed with the same key.
 */
function orderFault(before: Constitution, next: Constitution): string | undefined {
  if (next.height <= before.height) return "its membership changes are out of order";
  if (next.previous === before.hash) return successionFault(before, next);
  const known = [...before.members, ...before.former];
  const other = known.find(({ id, signingKey }) => {
    const later = memberOf(next, id)?.signingKey;
    return later === undefined || toHex(later) !== toHex(signingKey);
  });
  return other === undefined
    ? undefined
    : `${other.id} has a changed or missing signing key in a later configuration`;
}

/**
 * Returns the guardians' endorsements that prove the constitution at this index to be the result of
 * a recovery, or an empty list if there are too few. A recovery starts from `base`, whose guardians
 * endorse it, and makes two constitutions: `admitted`, which adds the new devices, and `recovered`.
 */
function recoveryProofAt(
  chain: readonly Constitution[],
  index: number,
  events: readonly SignedEvent[],
): readonly SignedEvent[] {
  const base = chain[index - 2];
  const admitted = chain[index - 1];
  const recovered = chain[index];
  if (
    base === undefined ||
    admitted?.previous !== base.hash ||
    recovered?.previous !== admitted.hash
  )
    return [];
  return endorsingQuorum(events, base, recovered);
}

/**
 * Whether the event is a valid vote, under the constitution `before`, for `next` as its successor.
 */
export function isVoteFor(vote: SignedEvent, before: Constitution, next: Constitution): boolean {
  const form = checkForm(vote, vote.account);
  const { authorization } = vote;
  if (!("fact" in form) || form.fact.type !== "AdoptConstitution") return false;
  return (
    authorization.kind === "vote" &&
    authorization.constitution === before.hash &&
    successorIn(form.fact.payload, () => before).hash === next.hash &&
    voteFault(vote, before) === undefined
  );
}
