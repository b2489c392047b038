/**
 * The `accept` checks of deterministic key derivation (DKD), which each device runs on received
 * events. Each device that is to learn the key publishes a *blinded input*: the hashed request
 * times a secret scalar, labelled with a `name`. Each participant *evaluates* these inputs by
 * multiplying them by its key share, and proves that it did.
 */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected, uncounted } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { pureCheck } from "../../runtime/session/journal/verdicts.ts";
import { verifyEvaluation } from "../evaluation.ts";
import { heldKey, verifyingShareOf } from "../shared-key.ts";
import { isSessionInput, ownName } from "./blinded-input.ts";
import type { Committed, DerivedKey, Initiated } from "./context.ts";
import type { DescribeDkdSession, FinalizeDkdSession, RevealDkdPoint } from "./events.ts";
import { memoOf, revealKey } from "./memo.ts";
import { checkValueOf } from "./prf.ts";

// A replay gives each `pureCheck` here the same verdict. They read only the key that the params fix, the
// role's stored entropy, the coordinator's messages and the journalled set of commitments.

/**
 * Checks the request against the coordinator's public blinded input, which ensures that all
 * participants received the same request.
 */
export const describesInput = /* @__PURE__ */ pureCheck(function describesInput(
  about: DescribeDkdSession,
  context: Initiated,
): Verdict {
  const { Initiate, participants } = context;
  const isSame = isSessionInput(context, about, participants.coordinator, Initiate);
  return isSame
    ? accepted
    : rejected("BadBlind", "the coordinator blinded a different input than the requested one");
});

/**
 * Verifies that the author evaluated with its key share. The event counts towards this device's
 * quorum only if it covers this device's input.
 */
export const usesShare = /* @__PURE__ */ pureCheck(function usesShare(
  { evaluations, proof }: RevealDkdPoint,
  context: Committed & Authored,
): Verdict {
  const { publicPackage } = heldKey(context);
  const verifyingShare = verifyingShareOf(publicPackage, context.author);
  const blinded = evaluations.map((each) => each.blinded);
  const elements = evaluations.map(({ element }) => element);
  const memo = memoOf(context);
  const isProofValid = memo.proofs.getOrMake(
    revealKey(context.author, { evaluations, proof }),
    () => verifyEvaluation(verifyingShare, blinded, { elements, proof }),
  );
  if (!isProofValid) return rejected("BadProof", "its author did not use its share of the key");
  const name = ownName(context);
  const isOwn = (each: { readonly name: Uint8Array }): boolean => equalBytes(each.name, name);
  const own = [context.Initiate, ...context.Commit.map(({ payload }) => payload)].find(isOwn);
  const evaluated = evaluations.find(isOwn);
  const coversOwnInput =
    own !== undefined && evaluated !== undefined && equalBytes(own.element, evaluated.blinded);
  return coversOwnInput ? accepted : uncounted;
});

/** Checks that the coordinator derived the same key as this device. */
export const agreesOnKey = /* @__PURE__ */ pureCheck(function agreesOnKey(
  { checkValue }: FinalizeDkdSession,
  { session, Aggregate }: { readonly session: string; readonly Aggregate: DerivedKey },
): Verdict {
  const isSame = equalBytes(checkValue, checkValueOf(Aggregate.secretKey, session));
  return isSame
    ? accepted
    : rejected("DkdDispute", "its check value does not match the key that this device derived");
});
