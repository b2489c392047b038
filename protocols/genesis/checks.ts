/** The `accept` checks of distributed key generation, which each member runs on received events. */
import { accepted, rejected } from "../../dsl/index.ts";
import type { Authored, Awaitable } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { provesFactor } from "../../runtime/crypto/factor-proof.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { pureCheck } from "../../runtime/session/journal/verdicts.ts";
import { dealsTo, verifyComplaints, makesKeysFor } from "../dealing.ts";
import { packageHash } from "../shared-key.ts";
import type { Committed, GenesisContext, Shared } from "./context.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "./events.ts";
import { commitmentTo, secretStatement } from "./polynomial.ts";

// A replay gives each `pureCheck` here the same verdict. They read only the params, steps that need every
// member's message, and the public package that follows from those.

/** Checks that the author published one encryption key for each member. */
export const makesKeys = /* @__PURE__ */ pureCheck(function makesKeys(
  commit: CommitGenesis,
  { participants }: Pick<GenesisContext, "participants">,
): Verdict {
  return makesKeysFor(participants.member, commit);
});

/**
 * Checks that a dealing matches its author's commitment, has the right degree, and proves knowledge
 * of its secret.
 */
export const provesSecret = /* @__PURE__ */ pureCheck(function provesSecret(
  deal: DealGenesis,
  context: Committed & Authored,
): Verdict {
  const { coefficients, proof } = deal;
  const { session, author, params, participants, Commit } = context;
  const commit = Commit.find((each) => each.author === author);
  const commitment = commitmentTo(session, author, deal);
  if (commit === undefined || !equalBytes(commit.payload.commitment, commitment)) {
    return rejected("DealMismatch", "it does not match its author's commitment");
  }
  if (!dealsTo(participants.member, params.threshold, deal)) {
    return rejected("BadPolynomial", "it is not a valid sharing for the session's threshold");
  }
  const holds = provesFactor(secretStatement(session, author, coefficients), proof);
  return holds ? accepted : rejected("BadProof", "its proof of knowledge of the secret is invalid");
});

/**
 * Checks that the author computed the same public package as this device, and that any complaints
 * are justified.
 */
export const agreesOrComplains = /* @__PURE__ */ pureCheck(function agreesOrComplains(
  { packageHash: hash, complaints }: ConfirmGenesis,
  context: Shared & Authored,
): Awaitable<Verdict> {
  const { session, author, participants, Commit, Deal, Share } = context;
  if (!equalBytes(hash, packageHash(Share.publicPackage))) {
    return rejected("PackageMismatch", "its author computed a different public package");
  }
  const { member: members } = participants;
  const known = { session, dealers: members, members, made: Commit, dealt: Deal };
  return verifyComplaints(complaints, author, known);
});
