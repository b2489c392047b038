/**
 * The rules for a session's inbox: its open prompts, and the answers that its roles have not taken
 * yet. Any process can add an answer, but only the process that runs the roles (the lease holder)
 * opens and closes prompts.
 *
 * A *slot* is one step of one party's role, `call` identifies a prompt, and a *ticket* identifies
 * an answer. An answer is *early* until its prompt opens, then *pending* until the role takes it.
 * If no role will, it is *unused*, and has a `notice` (a scheduled callback) until it has been
 * undone or reported. An unused answer is *late* if its step got no other answer. Only a late one
 * may be undone, since a second answer may describe the same side effect as the first.
 */
import { isInTime } from "../../../runtime/interpreter/dates.ts";
import { fateOfUnused } from "../../../runtime/session/undo/unused-answer.ts";
import { isOpen, isOverdue } from "./manifest.ts";
import type {
  AskedSlot,
  Manifest,
  Inbox,
  Slot,
  Stall,
  StoredAnswer,
  StoredOrphan,
  StoredPrompt,
  StoredReport,
} from "./manifest.ts";
import { keptTickets } from "./tickets.ts";
import { hasTurn, withTurn, withoutTurn } from "./turn-set.ts";

export const EMPTY_INBOX: Inbox = {
  serial: 0,
  prompts: [],
  values: [],
  answers: [],
  tickets: [],
  asked: [],
};

/** The number of unanswered, closed prompts whose ids are remembered. */
const MAX_MISSED = 32;

/**
 * Returns the prompts that can still be answered at `now`, even if the roles have not run since.
 * Without `now`, time is ignored.
 * A prompt has two times. `until` is a date from the protocol, at which it always closes.
 * `deadline` only estimates when the receiver of the answer stops waiting, so it closes the prompt
 * only if that receiver's stored wait is overdue too.
 */
export function openPrompts(manifest: Manifest, now = -Infinity): readonly StoredPrompt[] {
  const { inbox = EMPTY_INBOX } = manifest;
  if (!takesAnswers(manifest)) return [];
  const open = inbox.prompts.filter((prompt) =>
    isInTime(now, awaitsServer(manifest, now) ? earliestDate(prompt) : prompt.until),
  );
  if (!isOverdue(manifest, now)) return open;
  const overdue = (manifest.waits ?? []).filter(({ deadline }) => deadline < now);
  const asked = new Set([...inbox.prompts, ...pendingAnswers(manifest)].map(labelOf));
  // The wait for a `local` step's prompt has the label of the next message. So if no prompt has a
  // wait's label, match the wait by the party that it awaits.
  const hasTimedOut = (prompt: StoredPrompt): boolean =>
    overdue.some(({ step, from }) =>
      asked.has(step) ? step === labelOf(prompt) : from.includes(prompt.party),
    );
  return open.filter((prompt) => (prompt.deadline ?? now) >= now || !hasTimedOut(prompt));
}

/**
 * Returns true if the session is waiting for the server's own work, not just for people, clients
 * and timers.
 */
function awaitsServer({ stall, isPaused, wake = Infinity }: Manifest, now: number): boolean {
  return stall !== undefined || isPaused === true || wake <= now;
}

/**
 * Returns the earlier of a prompt's own date and that of a `wait` which races against it. The
 * latter applies even if the server has not reached that `wait` yet, so that the server's lag gives
 * an answer no extra time.
 */
function earliestDate({ until = Infinity, rivalDate = Infinity }: Amendment): number {
  return Math.min(until, rivalDate);
}

/** Returns true while the session is open and the server's roles have not ended. */
export function takesAnswers(manifest: Manifest): boolean {
  return isOpen(manifest) && !manifest.isDone;
}

/** Returns the answers that have been matched to a prompt but not yet taken by its role. */
export function pendingAnswers({ inbox = EMPTY_INBOX }: Manifest): readonly StoredAnswer[] {
  return inbox.answers.filter(isPending);
}

/**
 * Returns true if the answer waits for its role to take it: it belongs to a prompt (`call`) or to a
 * preceding choice (`follows`), and is not unused.
 */
export function isPending({ call, follows, notice }: StoredAnswer): boolean {
  return (call ?? follows) !== undefined && notice === undefined;
}

/** Returns true if the answer arrived before its prompt, and is waiting for it. */
export function isEarly({ call, follows, notice }: StoredAnswer): boolean {
  return (call ?? follows ?? notice) === undefined;
}

/**
 * Returns true if the answer is for a branch's first message, came together with the answer to the
 * choice before it, and still waits for its own prompt to open.
 */
export function awaitsBranchPrompt(answer: StoredAnswer): boolean {
  return isPending(answer) && answer.call === undefined;
}

/** Returns true if the answer with this ticket was refused as too late. */
export function isRefused({ inbox }: Manifest, ticket: string): boolean {
  return inbox?.refused?.includes(ticket) === true;
}

/** Returns the record of the slot's latest prompt, or `undefined` if it has had none. */
export function askedAt({ inbox }: Pick<Manifest, "inbox">, slot: Slot): AskedSlot | undefined {
  return inbox?.asked.find(isAt(slot));
}

/** Lists the prompts, answers, orphans and reports, each of which can have a callback pending. */
export function noticeItems(
  manifest: Manifest,
): readonly (StoredPrompt | StoredAnswer | StoredOrphan | StoredReport)[] {
  const { inbox = EMPTY_INBOX, orphans = [], reports = [] } = manifest;
  return [...openPrompts(manifest), ...inbox.answers, ...orphans, ...reports];
}

/** Returns when the next of those callbacks is due, or the date of a choice's branch passes. */
export function noticeTime(manifest: Manifest): number {
  return Math.min(
    ...noticeItems(manifest).map(({ notice }) => notice?.at ?? Infinity),
    ...openPrompts(manifest).map(({ branchDate = Infinity }) => branchDate),
  );
}

/**
 * Returns the stall that `service.list` shows for an unused answer or a kept orphan whose `undo` or report keeps
 * failing.
 */
export function failedReport({ inbox = EMPTY_INBOX, orphans = [] }: Manifest): Stall | undefined {
  const { notice } =
    [...inbox.answers, ...orphans].find((each) => (each.notice?.failures ?? 0) > 0) ?? {};
  const cause = notice?.cause ?? "onOrphan has failed for an answer that no prompt took";
  return notice && { cause, attempts: notice.failures, retryAt: notice.at };
}

/** Makes the failed `undo` or report of unused answers and orphans due at once, for `service.retry`. */
export function withReportsDue(manifest: Manifest): Manifest {
  if (failedReport(manifest) === undefined) return manifest;
  const { inbox, orphans } = manifest;
  return {
    ...manifest,
    inbox: inbox && { ...inbox, answers: inbox.answers.map(dueNow) },
    orphans: orphans?.map(dueNow),
  };
}

function dueNow<Item extends Pick<StoredAnswer, "notice">>(item: Item): Item {
  return { ...item, notice: item.notice && { ...item.notice, at: 0 } };
}

/**
 * Returns true if a late answer, one that no role took and whose step got no other, has yet to be
 * undone.
 */
export function owesUndo({ inbox = EMPTY_INBOX }: Manifest): boolean {
  return inbox.answers.some((answer) => fateOfUnused(answer) === "undo");
}

/**
 * Stops retrying the `undo` of a late answer if it has failed, so that the answer is reported as an
 * orphan at once. Any other answer is returned unchanged.
 */
export function withUndoAbandoned(answer: StoredAnswer): StoredAnswer {
  const { notice } = answer;
  if (fateOfUnused(answer) !== "undo" || notice === undefined || notice.failures === 0)
    return answer;
  return { ...answer, unused: "abandoned", notice: { ...notice, at: 0 } };
}

/** Adds an answer and its ticket (its id) to the inbox, and closes the prompt that it answers. */
export function withAnswer(inbox: Inbox, answer: StoredAnswer): Inbox {
  const next = {
    ...withoutPrompts(inbox, ({ call }) => call === answer.call),
    answers: [...inbox.answers, answer],
    tickets: [...inbox.tickets, answer.ticket],
  };
  return { ...next, tickets: keptTickets(next) };
}

/**
 * Stores an answer that is refused as too late, so that it can be undone or reported. If its step
 * may already have an answer, it is only reported.
 */
export function withLate(inbox: Inbox, answer: StoredAnswer, promptId: string | undefined): Inbox {
  const isSecondAnswer =
    promptId !== undefined && answer.turn === undefined
      ? mayHaveAnswer(inbox, answer, promptId)
      : hasAnswer(inbox, answer);
  return withRefusedTickets(withAnswer(inbox, asUnused(answer, isSecondAnswer)), [answer.ticket]);
}

/**
 * Records tickets (ids of answers to prompts) as refused, so that a repeat of those answers is also
 * refused as too late.
 */
export function withRefusedTickets(inbox: Inbox, added: readonly string[]): Inbox {
  const tickets = new Set(inbox.tickets);
  const refused = [...(inbox.refused ?? []), ...added].filter((each) => tickets.has(each));
  return { ...inbox, refused };
}

/** Records that a role has taken the answer in the given iteration. */
export function withTaken(inbox: Inbox, answer: StoredAnswer, turn = 0): Inbox {
  const asked = inbox.asked.map((slot) =>
    isAt(answer)(slot) ? { ...slot, taken: withTurn(slot.taken, turn) } : slot,
  );
  return { ...withoutAnswer(inbox, answer.ticket), asked };
}

export function withoutAnswer(inbox: Inbox, ticket: string): Inbox {
  return { ...inbox, answers: inbox.answers.filter((answer) => answer.ticket !== ticket) };
}

/**
 * Opens a prompt, unless an answer is already waiting for it: the one that came with the preceding
 * choice, or else the oldest early one that arrived in time.
 * @param fields the prompt's context, as serialized values
 */
export function withPrompt(
  inbox: Inbox,
  { once, ...prompt }: Omit<StoredPrompt, "context" | "isRepeated"> & Pick<AskedSlot, "once">,
  fields: readonly (readonly [name: string, snapshot: string])[],
): Inbox {
  const { party, role, step, turn, call } = prompt;
  const last = askedAt({ inbox }, prompt);
  const isRepeated = last !== undefined;
  const turnsRepeat =
    last?.turnsRepeat ?? ((isRepeated && (turn ?? 0) <= (last.turn ?? 0)) || undefined);
  // Forget that this iteration has taken an answer, because an inner loop counts from 0 again each
  // time it is entered.
  const taken = withoutTurn(last?.taken ?? [], turn ?? 0);
  const asked = [
    ...inbox.asked.filter((slot) => !isAt(prompt)(slot)),
    { party, role, step, turn, taken, turnsRepeat, once },
  ];
  // A misdirected answer that names no iteration can be corrected only until this one is over.
  const bound = inbox.answers.map((each) =>
    each.isMisdirected && isAt(prompt)(each) ? { ...each, turn: each.turn ?? turn } : each,
  );
  const waiting = bound.filter((each) => isAt(prompt)(each) && !each.isMisdirected);
  const early =
    waiting.find(awaitsBranchPrompt) ??
    waiting.find(
      (answer) =>
        isEarly(answer) &&
        fitsTurn(prompt, answer.turn) &&
        isInTime(answer.at, earliestDate(prompt)),
    );
  if (early !== undefined) {
    const answers = bound.map((each) => (each === early ? { ...each, call } : each));
    return { ...inbox, asked, answers };
  }
  const values = [...new Set([...inbox.values, ...fields.map(([, snapshot]) => snapshot)])];
  const context = fields.map(([name, snapshot]) => [name, values.indexOf(snapshot)] as const);
  return {
    ...inbox,
    asked,
    answers: bound,
    values,
    prompts: [...inbox.prompts, { ...prompt, isRepeated, context }],
  };
}

/** The fields of a stored prompt that its running role can correct. */
export type Amendment = Pick<StoredPrompt, "deadline" | "until" | "rivalDate" | "routes">;

/**
 * Updates the stored prompts with their roles' corrections.
 * @param amendments keyed by each prompt's `call`
 */
export function withAmendments(inbox: Inbox, amendments: ReadonlyMap<string, Amendment>): Inbox {
  const prompts = inbox.prompts.map((prompt) => ({ ...prompt, ...amendments.get(prompt.call) }));
  return { ...inbox, prompts };
}

/**
 * Takes back prompts that were opened but never written to the store, as if they had not been
 * asked, so that they can open again.
 */
export function withoutUnseen(inbox: Inbox, unseen: readonly StoredPrompt[]): Inbox {
  const asked = inbox.asked.flatMap((slot) => {
    const prompt = unseen.find(isAt(slot));
    if (prompt === undefined) return slot;
    // Keep the record of the step's earlier prompts, but not the iteration of the withdrawn one.
    return prompt.isRepeated ? { ...slot, turn: undefined } : [];
  });
  return { ...withoutPrompts(inbox, (prompt) => unseen.includes(prompt)), asked };
}

/** Removes the closed prompts, and the context values that only they used. */
function withoutPrompts(inbox: Inbox, isClosed: (prompt: StoredPrompt) => boolean): Inbox {
  const kept = inbox.prompts.filter((prompt) => !isClosed(prompt));
  const used = [...new Set(kept.flatMap(({ context }) => context.map(([, at]) => at)))];
  return {
    ...inbox,
    values: used.flatMap((at) => inbox.values[at] ?? []),
    prompts: kept.map((prompt) => ({
      ...prompt,
      context: prompt.context.map(([name, at]) => [name, used.indexOf(at)] as const),
    })),
  };
}

/**
 * Closes prompts that got no answer, and remembers their ids. A late answer that names one is then
 * known not to be a second answer, and so may be undone.
 */
function withMissed(inbox: Inbox, isClosed: (prompt: StoredPrompt) => boolean): Inbox {
  const ids = inbox.prompts.filter(isClosed).map(({ id }) => id);
  const missed = [...(inbox.missed ?? []), ...ids].slice(-MAX_MISSED);
  const { refusesFurtherAnswers: _lifted, ...rest } = withoutPrompts(inbox, isClosed);
  return { ...rest, missed };
}

/**
 * Marks the answers that match `isLost`, and those that follow them, to be undone or reported. Of a
 * choice's answer and the branch's answer that came with it, only the latter is kept, since both
 * stand for one reply.
 */
export function withUnused(inbox: Inbox, isLost: (answer: StoredAnswer) => boolean): Inbox {
  const isUnused = (answer: StoredAnswer): boolean =>
    isLost(answer) ||
    inbox.answers.some((each) => each.ticket === answer.follows && isUnused(each));
  const others = { ...inbox, answers: inbox.answers.filter((answer) => !isUnused(answer)) };
  const answers = inbox.answers.flatMap((answer) => {
    if (!isUnused(answer) || answer.notice !== undefined) return answer;
    if (inbox.answers.some(({ follows }) => follows === answer.ticket)) return [];
    return asUnused(answer, isEarly(answer) && hasAnswer(others, answer));
  });
  // From now on, it is too late to correct a misdirected answer.
  const refused = inbox.answers.flatMap((each) =>
    each.isMisdirected && isUnused(each) ? each.ticket : [],
  );
  const next = { ...inbox, answers, tickets: [...inbox.tickets, ...refused] };
  return refused.length === 0 ? next : withRefusedTickets(next, refused);
}

/**
 * Marks a prompt's answer that no role will take, so that it is undone or reported at once.
 * @param isSecondAnswer true if its step already has an answer, in which case it is marked
 * `"further"` instead of `"late"`, and is only reported
 */
function asUnused(answer: StoredAnswer, isSecondAnswer: boolean): StoredAnswer {
  const unused = isSecondAnswer ? "further" : "late";
  return { ...answer, isMisdirected: undefined, unused, notice: { at: 0, failures: 0 } };
}

/**
 * Returns true if the step has an answer in the slot's iteration, which defaults to that of its
 * latest prompt.
 */
function hasAnswer(inbox: Inbox, slot: Slot): boolean {
  const { turn: latest, taken = [] } = askedAt({ inbox }, slot) ?? {};
  // A step without a recorded iteration, as outside a loop, counts as iteration 0.
  const turn = latest === undefined ? 0 : (slot.turn ?? latest);
  const hasPendingAnswer =
    turn === (latest ?? 0) && inbox.answers.filter(isPending).some(isAt(slot));
  return hasPendingAnswer || hasTurn(taken, turn);
}

/**
 * Returns true if the prompt with this id may have been answered. An id that is not remembered
 * could belong to any iteration.
 */
function mayHaveAnswer(inbox: Inbox, slot: Slot, promptId: string): boolean {
  const { missed = [], prompts } = inbox;
  if (missed.includes(promptId) || prompts.some(({ id }) => id === promptId)) return false;
  return hasAnswer(inbox, slot) || (askedAt({ inbox }, slot)?.taken.length ?? 0) > 0;
}

/**
 * Closes the prompts of the given action calls. Their answers become unused, except those with
 * `mayWait`, which become early answers for the step's next prompt.
 */
export function withClosedCalls(inbox: Inbox, calls: readonly string[]): Inbox {
  const isClosed = ({ call = "" }: Pick<StoredAnswer, "call">): boolean => calls.includes(call);
  const answers = inbox.answers.map((answer) =>
    isClosed(answer) && answer.mayWait === true
      ? { ...answer, call: undefined, mayWait: undefined }
      : answer,
  );
  return withUnused(withMissed({ ...inbox, answers }, isClosed), isClosed);
}

/**
 * Closes all prompts and marks all answers as unused, for a session whose roles have ended or will
 * never begin.
 */
export function withClosedInbox(manifest: Manifest): Manifest {
  const { inbox } = manifest;
  if (inbox === undefined) return manifest;
  return {
    ...manifest,
    inbox: withUnused(
      withMissed(inbox, () => true),
      () => true,
    ),
  };
}

/**
 * Wraps a lease holder's change to the inbox with a serial number, so that it is not applied twice
 * after a write that only seemed to fail.
 */
export function holderChange(
  draft: Manifest,
  change: (inbox: Inbox) => Inbox,
): (manifest: Manifest) => Manifest {
  const serial = (draft.inbox?.serial ?? 0) + 1;
  return (manifest) => {
    const { inbox = EMPTY_INBOX } = manifest;
    return inbox.serial >= serial ? manifest : { ...manifest, inbox: { ...change(inbox), serial } };
  };
}

/**
 * Returns a prompt's public `promptId`. It changes with each reassignment, because applications use
 * it to deduplicate `onPrompt` calls.
 */
export function promptIdOf({ id, moves }: StoredPrompt): string {
  return moves === undefined ? id : `${id}~${moves}`;
}

/** Converts a public `promptId` back to the prompt's stored `id`. */
export function storedIdOf(promptId: string): string {
  return promptId.replace(/~\d+$/, "");
}

/**
 * Returns a step's label without its enclosing calls (`Bill` for `Pay.Bill`), which is how stored
 * waits name it.
 */
export function labelOf({ step }: Pick<Slot, "step">): string {
  return step.slice(step.lastIndexOf(".") + 1);
}

/** Returns true if the slot is in the given loop iteration, or none is given. */
export function fitsTurn({ turn: own = 0 }: Slot, turn = own): boolean {
  return own === turn;
}

/**
 * Returns a test for whether a prompt or answer has the same party, role and step, in any
 * iteration.
 */
export function isAt({ party, role, step }: Slot): (slot: Slot) => boolean {
  return (slot) => slot.party === party && slot.role === role && slot.step === step;
}
