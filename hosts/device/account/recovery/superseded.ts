/**
 * Detects that the surviving devices have changed the constitution (membership configuration) that
 * a recovery started from. A recovery replaces that constitution without a vote, so committing it
 * then would split the account: the guardians and the new devices would follow one successor, and
 * the surviving devices another.
 */
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { successorIn } from "../../../../runtime/account/successor.ts";
import { isPayloadOf } from "../../../../runtime/account/events.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Constitution, Ledger } from "../../../../runtime/index.ts";
import { lossProof, lossReports, lossSignatures } from "../../../../runtime/membership/loss.ts";
import { idsOf } from "../sharing.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";

/**
 * Returns true if the devices have changed `base`, the constitution that the recovery started from:
 * a quorum has voted for a successor, or a *survivor* (a device that the recovery keeps) has signed
 * a report that removes a lost device. It is always false if there is no survivor. A thief gains no
 * new power to block a recovery, since a quorum can veto anyway and a report counts only with a
 * survivor's signature.
 */
export function isSuperseded(
  ledger: Ledger,
  { params }: RecoveryAttempt,
  base: Constitution,
): boolean {
  const survivors = idsOf(base.voters).filter((id) =>
    params.remove.every(({ device }) => device !== id),
  );
  if (survivors.length === 0) return false;
  return (
    hasSuccessor(ledger, base) ||
    provenLossSigners(ledger, base).some((id) => survivors.includes(id))
  );
}

/** Returns true if a quorum of `base` has voted for one and the same next constitution. */
function hasSuccessor(ledger: Ledger, base: Constitution): boolean {
  const type = "AdoptConstitution";
  const voters = new Map<string, Set<string>>();
  const votes = ledger.events({ session: ledger.account, type, iteration: base.height + 1 });
  for (const { author, payload, authorization } of votes) {
    const isOnBase = authorization.kind === "vote" && authorization.constitution === base.hash;
    if (!isOnBase || !isPayloadOf(type, payload)) continue;
    getOrMake(voters, successorIn(payload, () => base).hash, () => new Set<string>()).add(author);
  }
  return [...voters.values()].some(({ size }) => size >= base.quorum);
}

/**
 * Returns the devices whose signatures prove that a lost device was removed from `base`. They sign
 * the successor configuration, so this rebuilds that successor for each report, and has `lossProof`
 * verify the signatures against it. Nothing is changed. A report that lacks either remaining
 * voter's signature yields no device. Such reports apply only to an account with three voters.
 */
function provenLossSigners(ledger: Ledger, base: Constitution): readonly string[] {
  if (base.voters.length !== 3) return [];
  return lossReports.read(ledger).flatMap((report) => {
    const { on, lost } = report.payload;
    if (on !== base.hash || !idsOf(base.voters).includes(lost)) return [];
    const signed = lossSignatures
      .read(ledger)
      .filter(({ payload }) => payload.report === report.hash);
    return signed
      .filter(({ author }) => author === report.author)
      .map(({ payload }) => amendConstitution(base, { remove: [lost] }, () => payload.last))
      .flatMap((next) => lossProof([report, ...signed], base, next, []))
      .map(({ author }) => author);
  });
}

export const SUPERSEDED = "the owner's devices have changed the account since the recovery began";
