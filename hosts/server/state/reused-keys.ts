/**
 * Detects one idempotency key at two steps of a session. The application may mean that, as with an
 * order's id, so both answers count. But its route may also have passed a redelivered payment to
 * the step that is now open, so the operator is told.
 */
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { EMPTY_INBOX } from "./inbox.ts";
import type { Manifest, StoredAnswer } from "./manifest.ts";
import { withReport } from "./session-reports.ts";

/** The ticket that a key has at one step. */
export type KeyUse = Pick<StoredAnswer, "role" | "step" | "ticket">;

/** The number of most recent keyed answers whose values can be compared. */
const MAX_DIGESTS = 32;
const DIGEST_BYTES = 8;

/**
 * Compares a newly recorded answer with the answers that have its key at other steps. Unless their
 * values are known to differ, they may describe one payment. None of them is then undone if no
 * prompt takes it, because that could refund a payment that is kept.
 * @param otherUses the tickets that its key would have at the other steps
 */
export function withKeyCompared(
  manifest: Manifest,
  { role, step, ticket, key, value, at }: StoredAnswer,
  otherUses: readonly KeyUse[],
): Manifest {
  if (key === undefined || otherUses.length === 0) return manifest;
  const { inbox = EMPTY_INBOX } = manifest;
  const digest = toHex(labelled("aura/web/answer-value/v1", value).subarray(0, DIGEST_BYTES));
  const known = new Map(inbox.digests);
  const earlier = otherUses.filter((use) => inbox.tickets.includes(use.ticket));
  const copies = earlier.flatMap((use) =>
    (known.get(use.ticket) ?? digest) === digest ? [use.ticket, ticket] : [],
  );
  const answers = inbox.answers.map((each): StoredAnswer => {
    // The `undo` of an earlier late answer may already be running.
    const isSettling = each.notice !== undefined && each.ticket !== ticket;
    return copies.includes(each.ticket) && !isSettling ? { ...each, isReportOnly: true } : each;
  });
  const digests = [...known.set(ticket, digest)].slice(-MAX_DIGESTS);
  const next = { ...manifest, inbox: { ...inbox, answers, digests } };
  if (earlier.length === 0) return next;
  const effects = [...earlier, { role, step }].map((use) => ({
    role: use.role,
    step: use.step,
    keys: [key],
  }));
  return withReport(next, { reason: "KeyReused", at, effects, notRun: [], expired: [] });
}
