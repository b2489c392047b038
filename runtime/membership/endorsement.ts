/**
 * Guardians' endorsements of a recovery, which changes the account without its devices' votes.
 * Guardians are members that hold recovery shares of the account's keys. Each endorsement proves
 * possession of a share, so a third party can verify both the guardians and their threshold.
 */
import type { RandomBytes } from "../../dsl/model/action.ts";
import { proveFactor, provesFactor } from "../crypto/factor-proof.ts";
import type { FactorStatement } from "../crypto/factor-proof.ts";
import { equalBytes, labelled } from "../crypto/hash.ts";
import { baseElement, isElement, scalars } from "../crypto/ristretto.ts";
import { verifyingShareAt } from "../crypto/secret-sharing.ts";
import { isSignedBy } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import { show } from "../event/show.ts";
import { noteType } from "../ledger/notes.ts";
import { bytes, fits, integer, list, record, text } from "../schema.ts";
import type { Constitution } from "../account/constitution.ts";
import { isRecoveryKit } from "../account/kit.ts";

interface Endorsement {
  /** The recovery's session. */
  readonly session: string;
  /** Hashes of the constitutions before and after the recovery. */
  readonly base: string;
  readonly recovered: string;
  /**
   * The Feldman commitments of the guardians' sharing. Their count is the threshold, and `number`
   * is the number of the author's share.
   */
  readonly commitments: readonly Uint8Array[];
  readonly number: number;
  /** A zero-knowledge proof that the author knows its share. */
  readonly proof: Uint8Array;
}

type EndorsementClaim = Omit<Endorsement, "proof">;

const endorsement = record<Endorsement>({
  session: text({ max: 64 }),
  base: text({ max: 64 }),
  recovered: text({ max: 64 }),
  commitments: list(bytes(32), { max: 64 }),
  number: integer({ min: 1, max: 64 }),
  proof: bytes(64),
});

/**
 * Reads and writes endorsements as notes, the signed ledger records that belong to no protocol
 * session.
 */
export const endorsements = noteType("recovery", "EndorseRecovery", endorsement);

/** Adds to a guardian's claim the proof that it holds `share`. */
export function endorse(
  claim: EndorsementClaim,
  share: Uint8Array,
  { id, random }: { readonly id: string; readonly random: RandomBytes },
): Endorsement {
  return {
    ...claim,
    proof: proveFactor(scalars.fromBytes(share), shareStatement(claim, id), random),
  };
}

/**
 * Returns valid endorsements of the constitution `recovered` by a threshold of the guardians of
 * `base`, all with the same commitments. Returns an empty list if there are too few.
 */
export function endorsingQuorum(
  events: readonly SignedEvent[],
  base: Constitution,
  recovered: Constitution,
): readonly SignedEvent[] {
  const byCommitments = new Map<string, Map<number, SignedEvent>>();
  for (const event of events) {
    const { payload, author, session } = event;
    if (session !== endorsements.session || !fits(endorsement, payload)) continue;
    if (payload.recovered !== recovered.hash || !isValid(event, payload, base)) continue;
    const quorum = getOrMake(
      byCommitments,
      show(payload.commitments),
      () => new Map<number, SignedEvent>(),
    );
    // Count each guardian and each share number only once.
    if ([...quorum.values()].every((other) => other.author !== author))
      quorum.set(payload.number, event);
    if (quorum.size === payload.commitments.length) return [...quorum.values()];
  }
  return [];
}

/**
 * Checks that a guardian of the constitution `base` signed the endorsement, and proves that it
 * holds a share of one of that constitution's group keys. A recovery kit's signature is enough, since
 * the account need not have a key. So are those of a threshold of the guardians that `base` names.
 */
function isValid(event: SignedEvent, claim: Endorsement, base: Constitution): boolean {
  const author = base.members.find(({ id }) => id === event.author);
  const [groupKey = new Uint8Array()] = claim.commitments;
  const { members = [], threshold = 1 } = base.guardians ?? {};
  // The number of commitments is the number of endorsements that `endorsingQuorum` requires.
  const isNamed = members.includes(event.author) && claim.commitments.length >= threshold;
  return (
    claim.base === base.hash &&
    author?.kind === "guardian" &&
    isSignedBy(event, author.signingKey) &&
    (isRecoveryKit(author) ||
      isNamed ||
      base.keys.some((key) => equalBytes(key.groupKey, groupKey))) &&
    claim.commitments.every(isElement) &&
    provesFactor(shareStatement(claim, author.id), claim.proof)
  );
}

/**
 * Returns the statement that a guardian proves: it knows the discrete logarithm of its public
 * share. The proof is bound to this recovery and this author.
 */
function shareStatement(
  { base, recovered, commitments, number }: EndorsementClaim,
  author: string,
): FactorStatement {
  const occasion = labelled(
    "aura/recovery/endorsement/v1",
    base,
    recovered,
    author,
    ...commitments,
  );
  return { base: baseElement, product: verifyingShareAt(commitments, number), occasion };
}
