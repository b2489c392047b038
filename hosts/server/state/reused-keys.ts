/**
 * Detects one idempotency key at two steps of a session, or at two members of a family. The
 * application may mean that, as with an order's id, so both answers count. But its route may also
 * have passed a redelivered payment to the prompt that is now open, so the operator is told.
 */
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { EMPTY_INBOX, askedAt } from "./inbox.ts";
import { assigneeAt } from "./manifest.ts";
import type { Manifest, StoredAnswer } from "./manifest.ts";
import { EMPTY_REPORT, withReport } from "./session-reports.ts";

/** The ticket that a key has at one step. */
export type KeyUse = Pick<StoredAnswer, "role" | "step" | "ticket">;

/** The number of most recent keyed answers whose values can be compared. */
const MAX_DIGESTS = 32;
const DIGEST_BYTES = 8;

/**
 * Compares a newly recorded answer with the others that have its key. Those of several steps may be
 * one payment, unless their values are known to differ and they were not misdirected. Such an
 * answer is not undone if no prompt takes it, because that could refund a payment that is kept.
 * @param otherUses the tickets that its key would have at the other steps
 */
export function withKeyCompared(
  manifest: Manifest,
  answer: StoredAnswer,
  otherUses: readonly KeyUse[],
): Manifest {
  const { role, step, ticket, key, value, at } = answer;
  // Each member of a family has its own keys, so only an equal side effect suggests a reuse.
  const isMember =
    assigneeAt(manifest, answer)?.isMember === true && askedAt(manifest, answer)?.once === true;
  if (key === undefined || (otherUses.length === 0 && !isMember)) return manifest;
  const { inbox = EMPTY_INBOX } = manifest;
  const digest = toHex(labelled("aura/web/answer-value/v1", key, value).subarray(0, DIGEST_BYTES));
  const digests = new Map(inbox.digests);
  const stored = new Set([...inbox.tickets, ...inbox.answers.map((each) => each.ticket)]);
  const ofMembers = [...digests].flatMap(([other, each]) =>
    isMember && each === digest && other !== ticket ? { role, step, ticket: other } : [],
  );
  const ofSteps = otherUses.filter((use) => stored.has(use.ticket));
  const earlier = ofSteps.length > 0 ? ofSteps : ofMembers.filter((use) => stored.has(use.ticket));
  const copies = ofSteps.flatMap((use) =>
    (digests.get(use.ticket) ?? digest) === digest ? [use.ticket, ticket] : [],
  );
  const involved = ofSteps.flatMap((use) => [use.ticket, ticket]);
  const answers = inbox.answers.map((each): StoredAnswer => {
    const mayBeCopy = (each.isMisdirected ? involved : copies).includes(each.ticket);
    // The `undo` of an earlier late answer may already be running.
    const isSettling = each.notice !== undefined && each.ticket !== ticket;
    return mayBeCopy && !isSettling ? { ...each, isReportOnly: true } : each;
  });
  const latest = [...digests.set(ticket, digest)].slice(-MAX_DIGESTS);
  const next = { ...manifest, inbox: { ...inbox, answers, digests: latest } };
  if (earlier.length === 0) return next;
  const uses = new Map([...earlier, answer].map((use) => [use.step, use.role]));
  const effects = [...uses].map(([label, by]) => ({ role: by, step: label, keys: [key] }));
  return withReport(next, { ...EMPTY_REPORT, reason: "KeyReused", at, effects });
}
