/**
 * The only way by which an answer enters a session's inbox. A keyed answer to a `once` step stands
 * for a side effect, such as a payment. It is therefore recorded even if it is refused, and leaves
 * the inbox only when a role takes it, or it has been undone or reported.
 */
import { answersAlong } from "./choices.ts";
import { EMPTY_INBOX, isRefused, withAnswer, withLate } from "./inbox.ts";
import { withRolesWoken, withoutSpentLease } from "./lease.ts";
import { isOverdue } from "./manifest.ts";
import type { Inbox, Manifest, StoredAnswer } from "./manifest.ts";
import { mayRecord, routeReply } from "./routing.ts";
import type { Objection, Reply, Routing } from "./routing.ts";
import { withRetryBy } from "./stall.ts";
import type { Terms } from "./terms.ts";

/** The number of stored answers at which the inbox refuses those that no prompt takes at once. */
export const MAX_WAITING_ANSWERS = 100;
/** The limit on the total size of those answers. Every write of the manifest includes them. */
const MAX_WAITING_LENGTH = 4 * 1024 * 1024;

/** A reply whose value has been checked. */
export interface CheckedReply
  extends Reply, Pick<StoredAnswer, "ticket" | "value" | "reading" | "at" | "isReportOnly"> {
  /**
   * True if the reply stands for a side effect. Finding that out can call the application, so it is
   * done only for a reply that meets an objection.
   */
  readonly isEffect: boolean;
}

export interface Answered {
  readonly manifest: Manifest;
  /** The reason to give the caller, if the reply does not count. */
  readonly objection?: Objection | undefined;
  /** True if the reply is recorded despite the objection, and can still be corrected. */
  readonly isMisdirected?: boolean;
}

/** Returns the response to a repeat of an answer, or `undefined` if the answer is new. */
export function repeatOf(manifest: Manifest, ticket: string): Answered | undefined {
  if (manifest.inbox?.tickets.includes(ticket) !== true) return undefined;
  return { manifest, objection: isRefused(manifest, ticket) ? "late" : undefined };
}

/** Applies `service.answer`. */
export function applyAnswer(given: Manifest, reply: CheckedReply, terms: Terms): Answered {
  const { ticket, key, turn, value, reading, at, isReportOnly, isEffect } = reply;
  const repeat = repeatOf(given, ticket);
  if (repeat !== undefined) return repeat;
  const routing = routeReply(given, reply, terms, at);
  const { slot, prompt, objection } = routing;
  if (objection !== undefined && !(isEffect && mayRecord(objection)))
    return { manifest: given, objection };
  const inbox = withoutCorrected(given.inbox ?? EMPTY_INBOX, reply);
  const isTaken = prompt !== undefined && objection === undefined;
  if ((!isTaken && !hasCapacity(inbox)) || (objection !== undefined && !mayKeepMore(given)))
    return { manifest: given, objection: "full" };
  const answer = { ...slot, turn, ticket, key, value, reading, at, isReportOnly };
  const recorded = (next: Inbox): Manifest => ({ ...withoutSpentLease(given, terms), inbox: next });
  if (objection === "late" || objection === "branchClosed") {
    const manifest = recorded(withLate(inbox, answer, reply.promptId));
    return { manifest: withCallbacksDue(manifest, at), objection: "late" };
  }
  // With any other objection the step may still be open, so the sender can correct its answer.
  const misdirected = { ...answer, turn: turn ?? prompt?.turn, isMisdirected: true } as const;
  const next =
    objection === undefined
      ? routed(given, reply, answer, routing).reduce(withAnswer, inbox)
      : { ...inbox, answers: [...inbox.answers, misdirected] };
  // Wake the roles even without a prompt, because only they know whether the step is already past.
  return {
    manifest: withRolesWoken(recorded(next), at),
    objection,
    isMisdirected: objection !== undefined,
  };
}

/** Returns the answers to store for an accepted reply. One that decides a choice answers that too. */
function routed(
  manifest: Manifest,
  { key, promptId, turn, at }: CheckedReply,
  answer: StoredAnswer,
  { prompt, route }: Routing,
): readonly StoredAnswer[] {
  if (prompt === undefined) return [answer];
  if (route !== undefined) return answersAlong(prompt, route, answer);
  // An overdue timer may close this prompt before the role takes the answer. An answer that names
  // no prompt or iteration can then wait for the step's next prompt.
  const fitsAnyPrompt = key !== undefined && (promptId ?? turn) === undefined;
  const mayWait = (fitsAnyPrompt && isOverdue(manifest, at)) || undefined;
  return [{ ...answer, call: prompt.call, mayWait }];
}

/**
 * Removes the misdirected answers that a reply corrects: one with its key for the same step, or
 * with its key and value for another step. One with another value may still be the same payment,
 * so it can only be reported.
 */
function withoutCorrected(inbox: Inbox, { ticket, value, otherUses }: CheckedReply): Inbox {
  const answers = inbox.answers.flatMap((each): StoredAnswer | [] => {
    if (each.isMisdirected !== true) return each;
    if (!otherUses.includes(each.ticket)) return each.ticket === ticket ? [] : each;
    return each.value === value ? [] : { ...each, isReportOnly: true };
  });
  return { ...inbox, answers };
}

/**
 * Brings a blocked session's next attempt forward, because it runs no callbacks between attempts,
 * which can be a day apart. After crashes the backoff stays, since an attempt may kill the process.
 */
function withCallbacksDue(manifest: Manifest, now: number): Manifest {
  const { crashes, stall } = manifest;
  return crashes === undefined ? withRetryBy(stall?.earliest ?? now)(manifest) : manifest;
}

/** Bounds the refused answers that a server without `onOrphan` keeps as orphans. */
function mayKeepMore({ orphans = [] }: Manifest): boolean {
  return JSON.stringify(orphans).length < MAX_WAITING_LENGTH;
}

function hasCapacity({ answers }: Inbox): boolean {
  const length = answers.reduce((sum, { value }) => sum + value.length, 0);
  return answers.length < MAX_WAITING_ANSWERS && length < MAX_WAITING_LENGTH;
}
