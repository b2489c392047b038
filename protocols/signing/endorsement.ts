/**
 * Obtains the receiver's verdict on an event that needs the account's threshold signature and is
 * sent to one device. Only that receiver, called the judge, can run the event's `accept`, so the
 * other signers wait until the signing session shows its approval.
 */
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { abortedStep } from "../../runtime/event/record.ts";
import { membersOf } from "../../runtime/event/session.ts";
import type { Session } from "../../runtime/event/session.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { abortCauseOf } from "../../runtime/session/role/abort-record.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";

/**
 * The abort reason by which a judge without a key share says that it approves the event. Other
 * devices compare the text, so it must not change.
 */
export const APPROVED_WITHOUT_SHARE = "it accepts the event and has no key share";

/**
 * Resolves with the verdict of `judge`, the receiver of an event that is being threshold-signed, or
 * with a rejecting verdict when `signal` fires.
 */
export async function endorsementBy(
  judge: string,
  signing: Session,
  ledger: Ledger,
  signal: AbortSignal,
): Promise<Verdict> {
  const verdict = (): Verdict | undefined => verdictOf(judge, signing, ledger);
  await waitUntil(() => verdict() !== undefined, {
    watch: (wake) => ledger.subscribe(wake, { session: signing.id }),
    signal,
  });
  return verdict() ?? rejected("ReceiverSilent", `${judge} has not judged the event`);
}

/**
 * Infers the judge's verdict from its events in the signing session. Returns `undefined` while it
 * has neither committed nor aborted.
 */
function verdictOf(judge: string, signing: Session, ledger: Ledger): Verdict | undefined {
  if (!membersOf(signing.participants, "signer").includes(judge)) {
    return rejected("ReceiverNotAsked", `${judge} must judge the event and was not asked`);
  }
  const events = ledger.events({ session: signing.id, authors: [judge] });
  // A signer commits to its nonces only after it has approved.
  if (events.some(({ step }) => step === "Commit")) return accepted;
  const abortRecord = events.find(({ step }) => step === abortedStep("signer"));
  if (abortRecord === undefined) return undefined;
  if (abortCauseOf(abortRecord)?.detail === APPROVED_WITHOUT_SHARE) return accepted;
  return rejected("ReceiverRefused", `${judge} does not accept the event`);
}
