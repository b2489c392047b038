/** Actions of the `signer` role in threshold signing. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { frostShare } from "../../../runtime/crypto/frost.ts";
import type { FrostSecret } from "../../../runtime/crypto/frost-keys.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { heldKey } from "../../shared-key.ts";
import { subjectOf, commitmentsOf, excludedSigners, signingOf } from "../attempt.ts";
import type { Attempting, SigningContext, Pinned } from "../context.ts";
import type { CommitNonces, ShareSignature } from "../events.ts";
import { maskShare } from "../sealed-statement.ts";

/**
 * Asks this device's policy to approve the statement, bytes or event. If it declines, the device leaves
 * and the others continue.
 */
export async function approve(context: SigningContext): Promise<true> {
  requireApproval(await verdictOf(context), context.self, "the signing request");
  return true;
}

function verdictOf(context: SigningContext): Awaitable<Verdict> {
  const { device, participants } = context;
  const { coordinator } = participants;
  const { account, keyset } = heldKey(context).publicPackage;
  const asked = subjectOf(context, account);
  if ("event" in asked) {
    const never = rejected("NoEvents", "this device does not sign events");
    return device.approveEvent?.(asked.event, context.signal) ?? never;
  }
  if ("bytes" in asked) {
    // The policy gets a copy, since it could otherwise change what this device signs.
    const request = { keyset, message: Uint8Array.from(asked.bytes), coordinator };
    const never = rejected("NoBytes", "this device does not sign plain bytes");
    return device.approveBytes?.(request, askingIn(context)) ?? never;
  }
  const { purpose, message, until } = asked.statement;
  const { groupKey } = signingOf(context).frostKey;
  return device.approve(
    { account, purpose, message, until, groupKey, coordinator },
    askingIn(context),
  );
}

/** Commits to fresh nonces for this attempt, or leaves the session if this signer is excluded. */
export function commit(context: Attempting): CommitNonces {
  const { self, device, session, turn } = context;
  if (excludedSigners(context).includes(self)) {
    throw new ProtocolError({
      code: "Aborted",
      reason: "Failed",
      what: "the next attempt is made without this device",
      todo: "No action is needed: the coordinator receives the signature",
      where: { device: self },
    });
  }
  return { commitment: device.nonces.commit(session, turn, secretOf(context)) };
}

/**
 * Computes this device's signature share, if the coordinator selected it. The share is empty if the
 * nonces of the pinned commitment are no longer in memory, as after a restart.
 */
export async function share(context: Pinned): Promise<ShareSignature> {
  const { self, device, session, turn, Attempt } = context;
  const own = Attempt.signers.find((signer) => signer.device === self);
  const none = { share: new Uint8Array(0) };
  if (own === undefined) {
    device.nonces.forget(session);
    // An unselected signer sends nothing. It waits until the step is over, after which its return
    // value is discarded.
    const { signal } = context;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    return none;
  }
  const nonces = await device.nonces.spend(session, turn, own.commitment);
  if (nonces === undefined) return none;
  const signing = signingOf(context);
  const { frostKey, message, memo } = signing;
  const commitments = commitmentsOf(context, signing);
  const made = frostShare(frostKey, secretOf(context), nonces, commitments, message, memo);
  return { share: maskShare(context, self, made) };
}

function secretOf(context: SigningContext): FrostSecret {
  const identifier = signingOf(context).numberOf(context.self);
  return { identifier, secret: heldKey(context).secret };
}
