/**
 * Removal of one lost voter of three. An ordinary change needs all three votes, so the two
 * survivors use this procedure instead.
 *
 * 1. One survivor, the reporter, reports the loss.
 * 2. The other, the witness, asks its user and signs the successor: the next constitution
 *    (membership configuration), which only removes the lost device.
 * 3. The reporter signs the same successor, and erases its voting key for the current constitution
 *    as it does for a vote.
 *
 * Both sign with voting keys, so neither old keys nor an application's signature can do this. No
 * rival successor can be adopted as well: it would need the reporter's vote, or a second signature
 * from a survivor while its first still stands.
 */
import type { AccountRoster } from "../account/authority.ts";
import { MAX_ENDS } from "../account/constitution-schema.ts";
import { amendConstitution } from "../account/amendment.ts";
import type { Constitution } from "../account/constitution.ts";
import { labelled } from "../crypto/hash.ts";
import { signatures } from "../crypto/signature.ts";
import { MAX_PATH } from "../crypto/voting-path.ts";
import { heightKey, isHeightKey } from "../crypto/voting-key.ts";
import type { HeightKey, VotingSecret } from "../crypto/voting-key.ts";
import { EVENT_HASH, isSignedBy } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { noteType } from "../ledger/notes.ts";
import { bytes, deviceId, fits, list, record, text } from "../schema.ts";
import { rosterWithOverride } from "./by-hand.ts";
import { votedBy } from "./proceedings.ts";

/**
 * A surviving voter's signature on the constitution that removes the lost device. `report` is the
 * hash of the loss report.
 */
interface LossSignature extends HeightKey {
  readonly report: string;
  /**
   * The lost device's last valid events. They determine the next constitution, which removes that
   * device.
   */
  readonly last: readonly string[];
  readonly signature: Uint8Array;
}

const hash = text({ matches: EVENT_HASH });
const reportSchema = record<{ readonly on: string; readonly lost: string }>({
  on: hash,
  lost: deviceId,
});
const signatureSchema = record<LossSignature>({
  report: hash,
  last: list(hash, { max: MAX_ENDS }),
  key: bytes(32),
  path: list(bytes(32), { max: MAX_PATH }),
  signature: bytes(64),
});
const aboutReport = record<{ readonly report: string }>({ report: hash });

/**
 * The ledger note in which one surviving device reports another as `lost`. `on` is the hash of the
 * current constitution.
 */
export const lossReports = noteType("losses", "LossReported", reportSchema);
/**
 * Cancels a loss report. From the witness it is a refusal. From the reporter it is a promise never
 * to sign, after which a witness that has signed may vote again.
 */
export const lossCancellations = noteType("losses", "LossCancelled", aboutReport);
/**
 * Records that a member without a vote, such as a guardian, has seen a loss report. That member
 * adopts the removal only after a delay, which starts here.
 */
export const lossNotices = noteType("losses", "LossNoticed", aboutReport);
export const lossSignatures = noteType("losses", "LossSigned", signatureSchema);

/**
 * A reported loss, and the progress of the removal. `lost`, `reporter` and `witness` are device
 * ids.
 */
export interface Loss {
  /** Hash of the event that reported the device as lost. */
  readonly report: string;
  /** The epoch of the report. */
  readonly reportedAt: number;
  readonly lost: string;
  readonly reporter: string;
  readonly witness: string;
  /** Whether the reporter has cancelled the report. */
  readonly isWithdrawn: boolean;
  /** Whether the witness, the survivor that must confirm the loss, has cancelled the report. */
  readonly isRefused: boolean;
  /**
   * The next constitution, without the lost device, as signed by the witness: the survivor that did
   * not report the loss.
   */
  readonly witnessed: Constitution | undefined;
  /**
   * The roster to adopt, once both surviving voters have signed the removal of the lost third. If
   * both had already voted for another change, the roster has that change instead.
   */
  readonly outcome: AccountRoster | undefined;
}

/**
 * Returns the reports of lost devices under the current constitution (membership configuration).
 */
export function lossesIn(ledger: Ledger): readonly Loss[] {
  const { constitution: on } = ledger.state;
  if (on.voters.length !== 3) return [];
  return lossReports.read(ledger).flatMap(({ author: reporter, hash: report, epoch, payload }) => {
    const { lost } = payload;
    const [witness, ...more] = on.voters
      .map(({ id }) => id)
      .filter((id) => id !== reporter && id !== lost);
    // Ignore an outdated report, or one whose reporter and lost device are not two different
    // voters.
    if (payload.on !== on.hash || witness === undefined || more.length > 0) return [];
    const cancelled = lossCancellations
      .read(ledger)
      .filter((note) => note.payload.report === report);
    const witnessed = signedBy(ledger, witness, { report, lost });
    const next =
      commonSuccessor(signedBy(ledger, reporter, { report, lost }), witnessed) ??
      // Both survivors voted for another change before the loss, which erased their keys. Adopt
      // that change first.
      commonSuccessor(votedBy(ledger, reporter), votedBy(ledger, witness));
    return {
      report,
      reportedAt: epoch,
      lost,
      reporter,
      witness,
      isWithdrawn: cancelled.some(({ author }) => author === reporter),
      isRefused: cancelled.some(({ author }) => author === witness),
      witnessed: witnessed[0],
      outcome: next && rosterWithOverride(ledger.state.roster, next),
    };
  });
}

/**
 * Whether the device has signed a lost device's removal as its witness, while the survivor that
 * reported the loss may still sign. Such a witness must not vote. Otherwise the lost device could
 * cast the same vote, report the reporter as lost, and so have a rival change adopted by two votes.
 */
export function awaitsReporter(ledger: Ledger, device: string): boolean {
  return lossesIn(ledger).some(
    ({ witness, witnessed, isWithdrawn, reporter }) =>
      witness === device &&
      witnessed !== undefined &&
      !isWithdrawn &&
      votedBy(ledger, reporter).length === 0,
  );
}

/** Signs `next`, which removes the lost device. */
export function signLoss(
  { report, lost }: Pick<Loss, "report" | "lost">,
  next: Constitution,
  secret: VotingSecret,
): LossSignature {
  const { key, path, secretKey } = heightKey(secret, next.height - 1);
  const last = next.former.find(({ id }) => id === lost)?.last ?? [];
  return {
    report,
    last,
    key,
    path,
    signature: signatures.sign(secretKey, lossMessage(report, next)),
  };
}

/** Returns the successors that `signer` has validly signed for this loss report. */
function signedBy(
  ledger: Ledger,
  signer: string,
  { report, lost }: Pick<Loss, "report" | "lost">,
): readonly Constitution[] {
  const { constitution: on } = ledger.state;
  return lossSignatures.read(ledger).flatMap(({ author, payload }) => {
    if (author !== signer || payload.report !== report) return [];
    const next = amendConstitution(on, { remove: [lost] }, () => payload.last);
    return isValidLossSignature(payload, author, on, next) ? [next] : [];
  });
}

function isValidLossSignature(
  signed: LossSignature,
  signer: string,
  on: Constitution,
  next: Constitution,
): boolean {
  const voter = on.voters.find(({ id }) => id === signer);
  return (
    voter !== undefined &&
    isHeightKey(voter.votingKey, on.height, signed) &&
    signatures.verify(signed.key, lossMessage(signed.report, next), signed.signature)
  );
}

/**
 * Returns the events that prove to a receipt's verifier that two survivors of three have adopted
 * `next` as the successor of `on`, or an empty list if there is no proof. The proof is the loss
 * report and both survivors' signatures.
 * @param voterIds the devices with a valid vote for `next`. If both survivors are among them, the
 * report alone is returned
 */
export function lossProof(
  events: readonly SignedEvent[],
  on: Constitution,
  next: Constitution,
  voterIds: readonly string[],
): readonly SignedEvent[] {
  const notes = events.filter(
    (event) =>
      event.session === lossReports.session &&
      on.voters.some(({ id, signingKey }) => id === event.author && isSignedBy(event, signingKey)),
  );
  for (const report of on.voters.length === 3 ? notes : []) {
    if (!fits(reportSchema, report.payload) || report.payload.on !== on.hash) continue;
    const { lost } = report.payload;
    const survivors = on.voters.map(({ id }) => id).filter((id) => id !== lost);
    if (survivors.length !== 2 || report.author === lost) continue;
    if (survivors.every((id) => voterIds.includes(id))) return [report];
    const signed = survivors.flatMap(
      (id) =>
        notes.find(
          ({ author, payload }) =>
            author === id &&
            fits(signatureSchema, payload) &&
            payload.report === report.hash &&
            isValidLossSignature(payload, id, on, next) &&
            amendConstitution(on, { remove: [lost] }, () => payload.last).hash === next.hash,
        ) ?? [],
    );
    if (signed.length === 2) return [report, ...signed];
  }
  return [];
}

function commonSuccessor(
  some: readonly Constitution[],
  others: readonly Constitution[],
): Constitution | undefined {
  return some.find((one) => others.some((other) => other.hash === one.hash));
}

function lossMessage(report: string, next: Constitution): Uint8Array {
  return labelled("aura/loss/v1", report, next.hash);
}
