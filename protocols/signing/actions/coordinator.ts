/**
 * Actions of the `coordinator` role in threshold signing. The coordinator knows no secret that a
 * signer lacks.
 *
 * In each *attempt* of FROST (RFC 9591), the coordinator *pins* (selects) a threshold of the
 * signers that have committed to nonces, and adds up their signature shares. If a share is missing,
 * it starts another attempt without that signer. If the statement to sign is encrypted, the shares
 * and the signature are published masked (see `sealed-statement.ts`).
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { frostAggregate } from "../../../runtime/crypto/frost.ts";
import { commitmentsOf, excludedSigners, signingOf } from "../attempt.ts";
import type { Attempted, Attempting, Committed, Shared } from "../context.ts";
import type { FinalizeSignature, PinSigners, RetrySigning } from "../events.ts";
import { maskShare, maskSignature } from "../sealed-statement.ts";

/** Selects the first `threshold` signers that committed, sorted by share number. */
export function pin(context: Committed): PinSigners {
  const { params, Commit } = context;
  const { numberOf } = signingOf(context);
  const signers = Commit.map(({ author, payload }) => ({
    device: author,
    commitment: payload.commitment,
  }));
  const inOrder = (a: { readonly device: string }, b: { readonly device: string }): number =>
    numberOf(a.device) - numberOf(b.device);
  return { signers: signers.slice(0, params.threshold).toSorted(inOrder) };
}

/** Aggregates the signature shares, or lists the selected signers whose shares are missing. */
export function aggregate(context: Shared): Attempted {
  const { Attempt, Share } = context;
  const signing = signingOf(context);
  const given = new Map(Share?.map(({ author, payload }) => [author, payload.share]));
  const shares = Attempt.signers.map(({ device }) => ({
    device,
    identifier: signing.numberOf(device),
    share: maskShare(context, device, given.get(device) ?? new Uint8Array(0)),
  }));
  const failed = shares.filter(({ share }) => share.length === 0).map(({ device }) => device);
  if (failed.length > 0) return { failed };
  const { frostKey, message, memo } = signing;
  const commitments = commitmentsOf(context, signing);
  const signature = frostAggregate(frostKey, commitments, message, shares, memo);
  return { signature: maskSignature(context, signature) };
}

/** An action's context after the coordinator has tried to aggregate the shares. */
interface Ended extends Attempting {
  readonly Aggregate: Attempted;
}

/**
 * Chooses the branch after an attempt: `Finalize` if it produced a signature, otherwise `Retry`.
 */
export function isSigned({ Aggregate }: Ended): "Finalize" | "Retry" {
  return "signature" in Aggregate ? "Finalize" : "Retry";
}

/**
 * Publishes the aggregated signature.
 * @throws ProtocolError `InvalidState` if the `Finalize` branch was chosen, but `Aggregate` holds
 * no signature
 */
export function finalize({ Aggregate }: Ended): FinalizeSignature {
  if ("signature" in Aggregate) return { signature: Aggregate.signature };
  throw new ProtocolError({
    code: "InvalidState",
    what: "this device completed the attempt, but no longer has its signature shares",
    todo: "Sign again, in a new session",
  });
}

/** Lists the signers that the next attempt excludes. */
export function retry(context: Ended): RetrySigning {
  const failed = "failed" in context.Aggregate ? context.Aggregate.failed : [];
  return { without: [...new Set([...excludedSigners(context), ...failed])].toSorted() };
}
