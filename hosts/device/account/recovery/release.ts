/**
 * Asks the user to confirm a recovery. A recovery session hands over only one key, so this file
 * also decides whether a guardian releases its shares of the other keys to the new devices
 * afterwards.
 */
import type { Asking, RecoveryRequest, Resharing } from "../../../../protocols/index.ts";
import { hasApproved } from "../../../../protocols/recovery/account.ts";
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { KeyContext } from "../key-change/context.ts";
import { toVerdict } from "../policy.ts";
import { writeRecord } from "../secret-records.ts";
import { idsOf, isSameSharing } from "../sharing.ts";
import { cooldownOfKit, isKitId } from "../../../../runtime/account/kit.ts";

/** Returns true if the user approves the recovery. */
export async function confirmRecovery(...question: Parameters<typeof answerTo>): Promise<boolean> {
  return (await answerTo(...question)) === true;
}

/**
 * Returns the user's answer, or `undefined` if the policy gives none. It asks `policy.recovery.isWanted` once per
 * session, and again only if that question was withdrawn. An approval is stored as a marker that
 * survives a restart. After a refusal or no answer, a restart asks again.
 */
export function answerTo(
  context: KeyContext,
  session: string,
  request: RecoveryRequest,
  asking: Asking,
): Promise<boolean | undefined> {
  const { device, ledger, policy, recoveryAnswers: asked } = context;
  return getOrMake(asked, session, async () => {
    const mark = `compared-${session}`;
    if (hasApproved(ledger, session, device.id) || (await device.erasable.load(mark)) !== undefined)
      return true;
    const forget = (): void => void asked.delete(session);
    asking.signal.addEventListener("abort", forget);
    const answer = await policy?.recovery?.isWanted?.(withKit(context, request), asking);
    const isWanted = toVerdict(answer)?.accepted;
    asking.signal.removeEventListener("abort", forget);
    if (isWanted !== true || context.signal.aborted) return isWanted;
    try {
      noteApproval(context, session);
      await unguarded(device.erasable).save(mark, Uint8Array.of(1));
    } catch (error) {
      // The answer stands, and a restart asks again.
      context.onError(error);
    }
    return isWanted;
  });
}

/** A surviving device stops encrypting for the others at once, since the cooldown takes days. */
function noteApproval(context: KeyContext, session: string): void {
  const { recoveries, device, standing } = context;
  const attempt = recoveries.sessions.get(session);
  if (attempt === undefined || recoveries.isCommitted(attempt)) return;
  const { remove } = attempt.params;
  const survives = remove.length > 0 && remove.every((one) => one.device !== device.id);
  if (!survives || standing().membership !== "voter") return;
  context.approvedRecoveries.add(session);
  writeRecord(context, "ApprovedRecovery", { recovery: session });
}

/** Marks a kit's request. Its session has a cooldown of at least one epoch, even if the kit has none. */
function withKit({ ledger }: KeyContext, request: RecoveryRequest): RecoveryRequest {
  if (!isKitId(ledger.state.constitution, request.sponsor)) return request;
  const cooldown = cooldownOfKit(request.sponsor) === 0 ? 0 : request.cooldown;
  return { ...request, isByKit: true, cooldown };
}

/**
 * Decides whether this guardian releases its share of a key that the recovery session did not hand
 * over. It does so only to the new devices of a committed recovery that its user has approved, and
 * asks the user if that has not happened yet.
 */
export async function releasesShare(
  context: KeyContext,
  request: Resharing,
  asking: Asking,
): Promise<boolean> {
  const { recoveries, reconciler, ledger } = context;
  // The new device may have adopted the recovery before this guardian. Wait until this guardian's
  // constitution gives the device its vote too.
  const isBehind = (): boolean =>
    ledger.state.member(request.proposer)?.kind === "device" &&
    !idsOf(ledger.state.constitution.voters).includes(request.proposer);
  await reconciler.until(() => !isBehind(), { signal: asking.signal });
  const recovery = recoveries.awaitingKey(request.keyset);
  if (recovery === undefined || !isSameSharing(request, recovery.newDevices)) return false;
  const { attempt, base } = recovery;
  return confirmRecovery(context, attempt.id, recoveries.request(attempt, base), asking);
}
