/**
 * The `accept` checks of resharing, which each device runs on received events. Resharing gives a
 * threshold key new holders or a new threshold. Each `dealer` (a current holder) publishes a
 * *dealing*: commitments to a polynomial whose secret is its own share, and an encrypted sub-share
 * for each `member` (a new holder). A *package* is the public description of one sharing of the
 * key, and a *complaint* is a member's proof that its sub-share was invalid.
 */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { provesFactor } from "../../runtime/crypto/factor-proof.ts";
import type { FactorStatement } from "../../runtime/crypto/factor-proof.ts";
import { equalBytes, labelled } from "../../runtime/crypto/hash.ts";
import { baseElement, isElement } from "../../runtime/crypto/ristretto.ts";
import { verifyingShareAt } from "../../runtime/crypto/secret-sharing.ts";
import { pureCheck } from "../../runtime/session/journal/verdicts.ts";
import { dealsTo, verifyComplaints, makesKeysFor } from "../dealing.ts";
import { memberNumber, packageHash, publicPackageOf, verifyingShareOf } from "../shared-key.ts";
import type { PublicPackage } from "../shared-key.ts";
import type { Packaged, Proposed, ResharingContext } from "./context.ts";
import type * as events from "./events.ts";

// A replay gives each `pureCheck` here the same verdict. They read only the params, the proposal, every
// member's keys, the dealings that the proposer pinned, and the package that follows from those.

/**
 * Checks that the proposal describes the package that the session names, and that the dealers and
 * new threshold are valid.
 */
export const describesKey = /* @__PURE__ */ pureCheck(function describesKey(
  key: events.ProposeResharing,
  { params, participants }: Pick<ResharingContext, "params" | "participants">,
): Verdict {
  const fault = proposalFault({ params, participants, Propose: key });
  if (fault !== undefined) return rejected("BadProposal", fault);
  const isValid = key.commitments.length === params.threshold && key.commitments.every(isElement);
  const isSessionKey =
    isValid && equalBytes(packageHash(publicPackageOf(key, key.commitments)), params.packageHash);
  return isSessionKey
    ? accepted
    : rejected("BadProposal", "it describes a different key than the session's");
});

/**
 * Returns the reason why a resharing's dealers or new threshold are invalid, or `undefined` if they
 * are valid.
 */
export function proposalFault({
  params,
  participants,
  Propose,
}: Pick<Proposed, "params" | "participants" | "Propose">): string | undefined {
  const { dealer: dealers, member: members } = participants;
  const { nextThreshold } = params;
  const stranger = dealers.find((id) => memberNumber(Propose, id) === 0);
  if (stranger !== undefined) return `${stranger} has no share of the key`;
  const isValid = nextThreshold >= Math.min(2, members.length) && nextThreshold <= members.length;
  return isValid
    ? undefined
    : `a threshold of ${nextThreshold} is invalid for ${members.length} members`;
}

/** Checks that the author published one encryption key per dealer. */
export const makesKeys = /* @__PURE__ */ pureCheck(function makesKeys(
  joining: events.JoinResharing,
  { participants }: Pick<ResharingContext, "participants">,
): Verdict {
  return makesKeysFor(participants.dealer, joining);
});

/**
 * Checks that a dealing shares the author's current key share, with a polynomial for the new
 * threshold.
 */
export const continuesShare = /* @__PURE__ */ pureCheck(function continuesShare(
  dealing: events.DistributeSubShare,
  context: Pick<Proposed, "params" | "participants" | "Propose"> & Authored,
): Verdict {
  const { author, params, participants, Propose } = context;
  const [first] = dealing.coefficients;
  if (!dealsTo(participants.member, params.nextThreshold, dealing)) {
    return rejected("BadPolynomial", "it is not a valid sharing for the new members");
  }
  const own = verifyingShareAt(Propose.commitments, memberNumber(Propose, author));
  const isOwn = first !== undefined && equalBytes(first, own);
  return isOwn
    ? accepted
    : rejected("WrongShare", "the dealt secret is not its author's share of the key");
});

/** Verifies a member's proof of possession of its new share, or its complaints if it has any. */
export const hasShareOrProvesWhyNot = /* @__PURE__ */ pureCheck(
  async function hasShareOrProvesWhyNot(
    { proof, complaints }: events.AcknowledgeSubShares,
    context: Pick<Packaged, "session" | "participants" | "Join" | "PinDealers" | "Package"> &
      Authored,
  ): Promise<Verdict> {
    const { session, author, participants, Join, PinDealers, Package } = context;
    if (complaints.length > 0) {
      const { dealer: dealers, member: members } = participants;
      const known = { session, dealers, members, made: Join, dealt: PinDealers };
      return verifyComplaints(complaints, author, known);
    }
    const holds = provesFactor(shareStatement(session, author, Package), proof);
    return holds
      ? accepted
      : rejected("BadProof", "its proof of knowledge of the share is invalid");
  },
);

/**
 * Checks that the proposer computed the same public package for the reshared key as this device.
 */
export const agreesOnPackage = /* @__PURE__ */ pureCheck(function agreesOnPackage(
  { packageHash: hash }: events.FinalizeResharing,
  { Package }: Pick<Packaged, "Package">,
): Verdict {
  const isSame = equalBytes(hash, packageHash(Package));
  return isSame
    ? accepted
    : rejected("PackageMismatch", "its author computed a different public package");
});

/**
 * Returns the statement that a member proves: it knows its share of the package, in this session.
 */
export function shareStatement(
  session: string,
  author: string,
  shared: PublicPackage,
): FactorStatement {
  const product = verifyingShareOf(shared, author);
  const occasion = labelled("aura/resharing/share/v1", session, author, packageHash(shared));
  return { base: baseElement, product, occasion };
}
