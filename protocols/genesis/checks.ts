/** What each member checks of the others' events before they count. */
import { accepted, rejected } from "../../dsl/index.ts";
import type { Authored, Awaitable } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { provesFactor } from "../../runtime/crypto/factor-proof.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { dealsTo, judge, makesKeysFor } from "../dealing.ts";
import { packageHash } from "../shared-key.ts";
import type { Committed, GenesisContext, Shared } from "./context.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "./events.ts";
import { commitmentTo, secretStatement } from "./polynomial.ts";

/** The member made a key for each other. */
export function makesKeys(
  commit: CommitGenesis,
  { participants }: Pick<GenesisContext, "participants">,
): Verdict {
  return makesKeysFor(participants.member, commit);
}

/** The member shows what it committed to, of the right degree, and knows the secret behind it. */
export function provesSecret(deal: DealGenesis, context: Committed & Authored): Verdict {
  const { coefficients, proof } = deal;
  const { session, author, params, participants, Commit } = context;
  const commit = Commit.find((each) => each.author === author);
  const commitment = commitmentTo(session, author, deal);
  if (commit === undefined || !equalBytes(commit.payload.commitment, commitment)) {
    return rejected("DealMismatch", "it is not what its author committed to");
  }
  if (!dealsTo(participants.member, params.threshold, deal)) {
    return rejected("BadPolynomial", "it is no sharing for the session's threshold");
  }
  const holds = provesFactor(secretStatement(session, author, coefficients), proof);
  return holds ? accepted : rejected("BadProof", "its author does not prove to know the secret");
}

/** The member arrived at this device's public package, and has its share, or shows that it was dealt none. */
export function agreesOrComplains(
  { packageHash: hash, complaints }: ConfirmGenesis,
  context: Shared & Authored,
): Awaitable<Verdict> {
  const { session, author, participants, Commit, Deal, Share } = context;
  if (!equalBytes(hash, packageHash(Share.publicPackage))) {
    return rejected("PackageMismatch", "it arrived at another public package");
  }
  const { member: members } = participants;
  const known = { session, dealers: members, members, made: Commit, dealt: Deal };
  return judge(complaints, author, known);
}
