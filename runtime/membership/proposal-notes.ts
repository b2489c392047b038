/**
 * The notes (signed ledger records outside any session) that refuse, withdraw or expire a proposed
 * membership change. Each names one event by its hash, usually a `ProposeConstitution`, and does not
 * apply to a later proposal of the same change. They only make a device abstain from the consensus, which is always
 * safe, so devices that ignore them cause no split.
 */
import { peerText } from "../event/peer-text.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { noteType } from "../ledger/notes.ts";
import { factsIn } from "./propose.ts";
import { boolean, integer, optional, record, text } from "../schema.ts";
import type { ProposalEvent } from "./proceedings.ts";

const proposalReference = record<{ readonly event: string }>({ event: text() });
/** A voter's note that it refuses a proposal. */
export const refusals = noteType("proposals", "ProposalRefused", proposalReference);
/**
 * The reason for a refusal. It is a separate note, written first, because the schema of a refusal
 * allows no other field. `event` is the hash of a proposal, or of a report that a device is lost.
 */
export const refusalReasons = noteType(
  "proposals",
  "RefusalReason",
  record<{ readonly event: string; readonly reason: string }>({
    event: text(),
    reason: text({ max: 200 }),
  }),
);
/**
 * The ledger record of agreement to a membership change that was withdrawn and then proposed again.
 */
export const renewals = noteType("proposals", "ProposalAgreedAgain", proposalReference);
/** A proposer's note that it withdraws its own proposal. */
export const withdrawals = noteType("proposals", "ProposalWithdrawn", proposalReference);
/**
 * A proposer's note that its proposal expires at the epoch `at`. A proposer that restarts withdraws
 * the proposal, unless it is `resumable`, which means that the caller will request the same change
 * again.
 */
export const expiries = noteType(
  "proposals",
  "ProposalExpires",
  record<{ readonly event: string; readonly at: number; readonly resumable?: boolean }>({
    event: text(),
    at: integer(),
    resumable: optional(boolean()),
  }),
);

/**
 * The proposed membership changes that their authors have not withdrawn, and that have not expired.
 */
export function stillOpen(
  ledger: Ledger,
  proposals: readonly ProposalEvent[],
  now: number,
): readonly ProposalEvent[] {
  if (proposals.length === 0) return proposals;
  const expired = expiries.read(ledger).filter(({ payload }) => payload.at <= now);
  const closed = new Set(
    [...withdrawals.read(ledger), ...expired].map(
      ({ author, payload }) => `${author} ${payload.event}`,
    ),
  );
  return proposals.filter(({ event, proposal }) => !closed.has(`${proposal.from} ${event}`));
}

/**
 * Returns the voters that refused a proposal event, if the rest cannot form a quorum. Otherwise
 * returns an empty list.
 */
export function blockedBy(ledger: Ledger, event: string): readonly string[] {
  const { voters, quorum } = ledger.state.constitution;
  const ids = refusedBy(ledger, event);
  return voters.length - ids.length < quorum ? ids : [];
}

/** Returns the voters that refused a proposal event. */
export function refusedBy(ledger: Ledger, event: string): readonly string[] {
  const notes = refusals.read(ledger).filter(({ payload }) => payload.event === event);
  return ledger.state.constitution.voters
    .map(({ id }) => id)
    .filter((id) => notes.some(({ author }) => author === id));
}

/**
 * Formats the reason for a refusal in parentheses, or returns an empty string. It is quoted, since
 * another device wrote it.
 */
export function quotedReason(reason: string | undefined): string {
  return reason === undefined ? "" : ` (${JSON.stringify(peerText(reason))})`;
}

/**
 * Formats the reasons that these devices gave for refusing a proposal event, as a suffix for an
 * error message. Empty if they gave none.
 */
export function reasonsFor(ledger: Ledger, event: string, devices: readonly string[]): string {
  const notes = refusalReasons.read(ledger).filter(({ payload }) => payload.event === event);
  return devices
    .map((id) => {
      const reason = notes.find(({ author }) => author === id)?.payload.reason;
      return reason === undefined ? "" : ` (${id}: ${JSON.stringify(peerText(reason))})`;
    })
    .join("");
}

/**
 * Returns the voters who have agreed anew to a change that was withdrawn and then proposed again in
 * `event`.
 */
export function agreedAgain(ledger: Ledger, event: string): readonly string[] {
  const notes = renewals.read(ledger).filter(({ payload }) => payload.event === event);
  return ledger.state.constitution.voters
    .map(({ id }) => id)
    .filter((id) => notes.some(({ author }) => author === id));
}

/** The voters who have not agreed to the constitution with this hash. */
export function notAgreed(ledger: Ledger, next: string): readonly string[] {
  const agreed = factsIn(ledger, "SupportConstitution").filter(
    ({ payload }) => payload.stage === "wanted" && payload.choice === next,
  );
  return ledger.state.constitution.voters
    .map(({ id }) => id)
    .filter((id) => agreed.every(({ author }) => author !== id));
}
