/** What each device checks of the others' events before they count. */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { isFrostCommitment, verifyFrostShare } from "../../runtime/crypto/frost.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { pureChecks } from "../../runtime/session/journal/verdicts.ts";
import { commitmentsOf, leftOut, signingOf } from "./attempt.ts";
import type { Attempting, SigningContext, Pinned } from "./context.ts";
import type {
  CommitNonces,
  FinalizeSignature,
  PinSigners,
  RetrySigning,
  ShareSignature,
} from "./events.ts";
import { maskShare, maskSignature } from "./sealed-statement.ts";

// They read only the params, the key and statement that these fix, and the coordinator's broadcasts.
for (const check of [commitsWell, pinsCommitters, verifiesShare, holdsForKey, leavesOutSigners])
  pureChecks.add(check);

/** The author has a share of the key, is not left out, and committed to points of prime order. */
export function commitsWell({ commitment }: CommitNonces, context: Attempting & Authored): Verdict {
  const { author } = context;
  const { numberOf, memo } = signingOf(context);
  if (numberOf(author) === 0) {
    return rejected("NoShare", "its author has no share of the key");
  }
  if (leftOut(context).includes(author)) {
    return rejected("LeftOut", "its author did not do its part in an attempt before");
  }
  if (isFrostCommitment(commitment, memo)) return accepted;
  return rejected("BadCommitment", "it is not two points of prime order");
}

/**
 * As many distinct signers are pinned as it takes, in order, none of them left out. Whether each has made the very
 * commitment is for itself to say, and it gives no share under another: a signer could have told two devices two.
 */
export function pinsCommitters({ signers }: PinSigners, context: Attempting): Verdict {
  const { numberOf, memo } = signingOf(context);
  const numbers = signers.map(({ device }) => numberOf(device));
  const isOrdered = numbers.every((n, i) => n > (numbers[i - 1] ?? 0));
  if (numbers.length !== context.params.threshold || !isOrdered) {
    return rejected(
      "BadAttempt",
      "it does not pin as many signers of the key as it takes, in order",
    );
  }
  if (signers.some(({ device }) => leftOut(context).includes(device))) {
    return rejected("BadAttempt", "it pins a signer that is left out");
  }
  const isWell = signers.every(({ commitment }) => isFrostCommitment(commitment, memo));
  return isWell ? accepted : rejected("BadAttempt", "it pins what is no commitment");
}

/** The share is what its author owes to the signature; or there is none. */
export function verifiesShare({ share }: ShareSignature, context: Pinned & Authored): Verdict {
  if (share.length === 0) return accepted;
  const { author, Attempt } = context;
  if (!Attempt.signers.some(({ device }) => device === author)) {
    return rejected("NotPinned", "its author does not sign in this attempt");
  }
  const signing = signingOf(context);
  const { frostKey, message, numberOf, memo } = signing;
  const own = { identifier: numberOf(author), share: maskShare(context, author, share) };
  const holds = verifyFrostShare(frostKey, commitmentsOf(context, signing), message, own, memo);
  return holds ? accepted : rejected("BadShare", "it is not its author's share of the signature");
}

/** The signature holds, by the rule that admits events to the ledger. */
export function holdsForKey({ signature }: FinalizeSignature, context: SigningContext): Verdict {
  const { frostKey, message } = signingOf(context);
  const holds = signatures.verify(frostKey.groupKey, message, maskSignature(context, signature));
  return holds ? accepted : rejected("BadSignature", "it does not hold for the group's key");
}

/** It leaves out somebody more, all of them signers of the attempt or left out before. */
export function leavesOutSigners({ without }: RetrySigning, context: Pinned): Verdict {
  const before = leftOut(context);
  const pinned = new Set(context.Attempt.signers.map(({ device }) => device));
  const fits =
    new Set(without).size === without.length &&
    without.length > before.length &&
    before.every((device) => without.includes(device)) &&
    without.every((device) => before.includes(device) || pinned.has(device));
  return fits ? accepted : rejected("BadRetry", "it leaves out others than those who were to sign");
}
