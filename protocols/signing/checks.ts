/** The `accept` checks of threshold signing, which each device runs on received events. */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { isFrostCommitment, verifyFrostShare } from "../../runtime/crypto/frost.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { pureCheck } from "../../runtime/session/journal/verdicts.ts";
import { commitmentsOf, excludedSigners, signingOf } from "./attempt.ts";
import type { Attempting, SigningContext, Pinned } from "./context.ts";
import type {
  CommitNonces,
  FinalizeSignature,
  PinSigners,
  RetrySigning,
  ShareSignature,
} from "./events.ts";
import { maskShare, maskSignature } from "./sealed-statement.ts";

// A replay gives each `pureCheck` here the same verdict. They read only the params, the key and statement
// that the params fix, and the coordinator's broadcasts.

/**
 * Checks that the author holds a share, is not excluded, and committed to two points of prime
 * order.
 */
export const commitsWell = /* @__PURE__ */ pureCheck(function commitsWell(
  { commitment }: CommitNonces,
  context: Attempting & Authored,
): Verdict {
  const { author } = context;
  const { numberOf, memo } = signingOf(context);
  if (numberOf(author) === 0) {
    return rejected("NoShare", "its author has no share of the key");
  }
  if (excludedSigners(context).includes(author)) {
    return rejected("LeftOut", "its author was excluded after an earlier attempt");
  }
  if (isFrostCommitment(commitment, memo)) return accepted;
  return rejected("BadCommitment", "it is not two points of prime order");
});

/**
 * Checks that the coordinator selected exactly `threshold` distinct signers, in order and none
 * excluded. The commitments are not compared with the signers' events, because a signer could have
 * equivocated. Instead, each signer refuses to sign under a commitment that is not its own.
 */
export const pinsCommitters = /* @__PURE__ */ pureCheck(function pinsCommitters(
  { signers }: PinSigners,
  context: Attempting,
): Verdict {
  const { numberOf, memo } = signingOf(context);
  const numbers = signers.map(({ device }) => numberOf(device));
  const isOrdered = numbers.every((n, i) => n > (numbers[i - 1] ?? 0));
  if (numbers.length !== context.params.threshold || !isOrdered) {
    return rejected(
      "BadAttempt",
      "it does not pin exactly a threshold of the key's signers, in order",
    );
  }
  if (signers.some(({ device }) => excludedSigners(context).includes(device))) {
    return rejected("BadAttempt", "it pins an excluded signer");
  }
  const hasValidCommitments = signers.every(({ commitment }) =>
    isFrostCommitment(commitment, memo),
  );
  return hasValidCommitments ? accepted : rejected("BadAttempt", "it pins an invalid commitment");
});

/**
 * Verifies a signature share. A selected signer's empty share is accepted, and makes the attempt
 * fail without blame. No other device's share may count: the step ends at `threshold` shares, so it
 * would displace that of a slower selected signer, which the next attempt would then exclude.
 */
export const verifiesShare = /* @__PURE__ */ pureCheck(function verifiesShare(
  { share }: ShareSignature,
  context: Pinned & Authored,
): Verdict {
  const { author, Attempt } = context;
  if (!Attempt.signers.some(({ device }) => device === author)) {
    return rejected("NotPinned", "its author is not a signer in this attempt");
  }
  if (share.length === 0) return accepted;
  const signing = signingOf(context);
  const { frostKey, message, numberOf, memo } = signing;
  const own = { identifier: numberOf(author), share: maskShare(context, author, share) };
  const holds = verifyFrostShare(frostKey, commitmentsOf(context, signing), message, own, memo);
  return holds ? accepted : rejected("BadShare", "it is not a valid signature share of its author");
});

/**
 * Verifies the final signature under the group key, with the same Ed25519 rules that the ledger
 * applies to events.
 */
export const holdsForKey = /* @__PURE__ */ pureCheck(function holdsForKey(
  { signature }: FinalizeSignature,
  context: SigningContext,
): Verdict {
  const { frostKey, message } = signingOf(context);
  const holds = signatures.verify(frostKey.groupKey, message, maskSignature(context, signature));
  return holds ? accepted : rejected("BadSignature", "it does not verify under the group's key");
});

/**
 * Checks that a retry keeps all earlier exclusions and adds at least one, and that it adds only
 * signers of the failed attempt.
 */
export const leavesOutSigners = /* @__PURE__ */ pureCheck(function leavesOutSigners(
  { without }: RetrySigning,
  context: Pinned,
): Verdict {
  const before = excludedSigners(context);
  const pinned = new Set(context.Attempt.signers.map(({ device }) => device));
  const fits =
    new Set(without).size === without.length &&
    without.length > before.length &&
    before.every((device) => without.includes(device)) &&
    without.every((device) => before.includes(device) || pinned.has(device));
  return fits
    ? accepted
    : rejected(
        "BadRetry",
        "it must keep the earlier exclusions and add only signers of this attempt",
      );
});
