/** Actions of the `member` role in distributed key generation. */
import { requireDegree, sumOfCommitments } from "../../../runtime/crypto/secret-sharing.ts";
import { combineShares, dealTo, keysFor, keysFrom } from "../../dealing.ts";
import type { MadeShare } from "../../dealing.ts";
import { packageHash, publicPackageOf } from "../../shared-key.ts";
import type { Committed, Dealt, GenesisContext, Shared } from "../context.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "../events.ts";
import { commitmentTo, ownContribution, ownPolynomial } from "../polynomial.ts";

/**
 * Commits to this member's polynomial. Without a commitment, a member that saw the others'
 * polynomials first could try many of its own. With one, it can only abort the session to get
 * another key.
 */
export async function commit(context: GenesisContext): Promise<CommitGenesis> {
  const { session, self, participants } = context;
  const commitment = commitmentTo(session, self, ownContribution(context));
  return { commitment, keys: await keysFor(participants.member, context) };
}

/**
 * Publishes this member's Feldman commitments, its proof of knowledge, and an encrypted share for
 * each member.
 */
export async function deal(context: Committed): Promise<DealGenesis> {
  const { self, participants, Commit } = context;
  const members = keysFrom(Commit, participants.member, participants.member.indexOf(self));
  const { proof } = ownContribution(context);
  return { ...(await dealTo(members, ownPolynomial(context), context)), proof };
}

/** Combines the sub-shares that all members have dealt to this member into its key share. */
export async function share(context: Dealt): Promise<MadeShare> {
  const { params, device, participants, Deal } = context;
  const commitments = sumOfCommitments(Deal.map(({ payload }) => ({ part: payload.coefficients })));
  requireDegree(commitments);
  const about = { account: device.account, keyset: params.keyset, members: participants.member };
  return combineShares(Deal, publicPackageOf(about, commitments), context);
}

/** Publishes the hash of the public package that this member computed, and any complaints. */
export function confirm({ Share }: Pick<Shared, "Share">): ConfirmGenesis {
  return { packageHash: packageHash(Share.publicPackage), complaints: Share.complaints };
}
