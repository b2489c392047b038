/**
 * A session's open prompts, and the answers that its roles have not taken yet. Any process can add an answer. Only the
 * lease's holder opens and closes prompts.
 */
import { hasLeft, isOpen, isOverdue } from "./head.ts";
import type { Head, Inbox, Slot, Stall, StoredAnswer, StoredPrompt } from "./head.ts";

/** A call of `service.answer`, by a user who may answer at these slots. */
export interface Reply {
  readonly slots: readonly Slot[];
  readonly ticket: string;
  readonly key: string | undefined;
  readonly promptId: string | undefined;
  readonly turn: number | undefined;
}

/** A reply whose value fits its step. */
export type CheckedReply = Reply & Pick<StoredAnswer, "value" | "reading" | "at">;

/** Why a reply is not taken. An `unnamed` one could be meant for another prompt of its step. */
export type Objection = "ended" | "left" | "closed" | "unnamed" | "full";

export const EMPTY_INBOX: Inbox = {
  serial: 0,
  prompts: [],
  values: [],
  answers: [],
  tickets: [],
  asked: [],
};

export const MAX_EARLY_ANSWERS = 100;
/** Each write of the session repeats them. */
const MAX_EARLY_LENGTH = 4 * 1024 * 1024;
/** A stream has no last answer. */
const MAX_TICKETS = 1000;

/** A prompt's deadline is only an estimate, so it closes the prompt only if a wait for that prompt is overdue too. */
export function openPrompts(head: Head, now = -Infinity): readonly StoredPrompt[] {
  const { inbox = EMPTY_INBOX } = head;
  if (!takesAnswers(head)) return [];
  if (!isOverdue(head, now)) return inbox.prompts;
  const overdue = (head.waits ?? []).filter(({ deadline }) => deadline < now);
  const asked = new Set([...inbox.prompts, ...pendingAnswers(head)].map(labelOf));
  // The wait for a `local` step's prompt has the label of the message after it.
  const hasTimedOut = (prompt: StoredPrompt): boolean =>
    overdue.some(({ step, from }) =>
      asked.has(step) ? step === labelOf(prompt) : from.includes(prompt.party),
    );
  return inbox.prompts.filter((prompt) => (prompt.deadline ?? now) >= now || !hasTimedOut(prompt));
}

export function takesAnswers(head: Head): boolean {
  return isOpen(head) && !head.isDone;
}

/** The answers that are on their way from a prompt to its role. */
export function pendingAnswers({ inbox = EMPTY_INBOX }: Head): readonly StoredAnswer[] {
  return inbox.answers.filter(({ call, notice }) => call !== undefined && notice === undefined);
}

/** When `onPrompt` or the report of an unused answer is next due. */
export function noticeTime(head: Head): number {
  const items = [...openPrompts(head), ...(head.inbox?.answers ?? [])];
  return Math.min(...items.map(({ notice }) => notice?.at ?? Infinity));
}

/** How `service.list` shows an unused answer whose report keeps failing. */
export function failedReport({ inbox = EMPTY_INBOX }: Head): Stall | undefined {
  const { notice } = inbox.answers.find((answer) => (answer.notice?.failures ?? 0) > 0) ?? {};
  const cause = "onOrphan has failed for an answer that no prompt took";
  return notice && { cause, attempts: notice.failures, retryAt: notice.at };
}

export function withReportsDue(head: Head): Head {
  if (head.inbox === undefined || failedReport(head) === undefined) return head;
  const answers = head.inbox.answers.map((each) => ({
    ...each,
    notice: each.notice && { ...each.notice, at: 0 },
  }));
  return { ...head, inbox: { ...head.inbox, answers } };
}

/** The prompt that a reply answers, or the slot at which it waits for one. */
export function targetOf(
  head: Head,
  { slots, ticket, key, promptId, turn }: Reply,
  now: number,
): StoredPrompt | Slot | Objection | "repeat" {
  const { tickets, answers, asked } = head.inbox ?? EMPTY_INBOX;
  if (tickets.includes(ticket)) return "repeat";
  if (!takesAnswers(head)) return "ended";
  if (slots.every(({ party }) => hasLeft(head, party))) return "left";
  const open = openPrompts(head, now).filter(
    (prompt) => slots.some(isAt(prompt)) && fitsTurn(prompt, turn),
  );
  const [first] = open;
  if (promptId !== undefined) return open.find(({ id }) => id === promptId) ?? "closed";
  if (open.length > 1) return "unnamed";
  const isPast = asked.some(
    (last) => slots.some(isAt(last)) && (last.turn ?? 0) >= (turn ?? Infinity),
  );
  if (first === undefined && isPast) return "closed";
  const length = answers.reduce((sum, { value }) => sum + value.length, 0);
  const hasRoom = answers.length < MAX_EARLY_ANSWERS && length < MAX_EARLY_LENGTH;
  if (key !== undefined) return first ?? (hasRoom ? (slots[0] ?? "closed") : "full");
  return first?.isRepeated === true && turn === undefined ? "unnamed" : (first ?? "closed");
}

export function withAnswer(inbox: Inbox, answer: StoredAnswer): Inbox {
  return {
    ...withoutPrompts(inbox, ({ call }) => call === answer.call),
    answers: [...inbox.answers, answer],
    tickets: [...inbox.tickets, answer.ticket].slice(-MAX_TICKETS),
  };
}

export function withoutAnswer(inbox: Inbox, ticket: string): Inbox {
  return { ...inbox, answers: inbox.answers.filter((answer) => answer.ticket !== ticket) };
}

/**
 * The oldest early answer takes the prompt, which then never opens.
 *
 * @param fields of the context, as snapshots
 */
export function withPrompt(
  inbox: Inbox,
  prompt: Omit<StoredPrompt, "context" | "isRepeated">,
  fields: readonly (readonly [name: string, snapshot: string])[],
): Inbox {
  const { party, role, step, turn, call } = prompt;
  const isRepeated = inbox.asked.some(isAt(prompt));
  const asked = [...inbox.asked.filter((slot) => !isAt(prompt)(slot)), { party, role, step, turn }];
  const early = inbox.answers.find(
    (answer) =>
      (answer.call ?? answer.notice) === undefined &&
      isAt(prompt)(answer) &&
      fitsTurn(prompt, answer.turn),
  );
  if (early !== undefined) {
    const answers = inbox.answers.map((each) => (each === early ? { ...each, call } : each));
    return { ...inbox, asked, answers };
  }
  const values = [...new Set([...inbox.values, ...fields.map(([, snapshot]) => snapshot)])];
  const context = fields.map(([name, snapshot]) => [name, values.indexOf(snapshot)] as const);
  return {
    ...inbox,
    asked,
    values,
    prompts: [...inbox.prompts, { ...prompt, isRepeated, context }],
  };
}

/** Takes back prompts that nobody has seen, so that they can open again. */
export function withoutUnseen(inbox: Inbox, unseen: readonly StoredPrompt[]): Inbox {
  const asked = inbox.asked.flatMap((slot) => {
    const prompt = unseen.find(isAt(slot));
    if (prompt === undefined) return slot;
    return prompt.isRepeated ? { ...slot, turn: undefined } : [];
  });
  return { ...withoutPrompts(inbox, (prompt) => unseen.includes(prompt)), asked };
}

/** The values that only these prompts have go with them. */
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

/** These answers are to be reported, because no role will take them. */
export function withUnused(inbox: Inbox, isUnused: (answer: StoredAnswer) => boolean): Inbox {
  const answers = inbox.answers.map((answer) =>
    isUnused(answer) ? { ...answer, notice: answer.notice ?? { at: 0, failures: 0 } } : answer,
  );
  return { ...inbox, answers };
}

/** Closes the prompts of these calls. Their answers are reported, unless they may wait for the next prompt. */
export function withClosedCalls(inbox: Inbox, calls: readonly string[]): Inbox {
  const isClosed = ({ call = "" }: Pick<StoredAnswer, "call">): boolean => calls.includes(call);
  const answers = inbox.answers.map((answer) =>
    isClosed(answer) && answer.mayWait === true
      ? { ...answer, call: undefined, mayWait: undefined }
      : answer,
  );
  return withUnused(withoutPrompts({ ...inbox, answers }, isClosed), isClosed);
}

/** For a session whose roles have ended, or will never begin. */
export function withClosedInbox(head: Head): Head {
  const { inbox } = head;
  if (inbox === undefined) return head;
  return { ...head, inbox: { ...withUnused(inbox, () => true), prompts: [], values: [] } };
}

/** A change by the lease's holder, on top of `draft`. It is not repeated after a write that only seemed to fail. */
export function holderChange(draft: Head, change: (inbox: Inbox) => Inbox): (head: Head) => Head {
  const serial = (draft.inbox?.serial ?? 0) + 1;
  return (head) => {
    const { inbox = EMPTY_INBOX } = head;
    return inbox.serial >= serial ? head : { ...head, inbox: { ...change(inbox), serial } };
  };
}

/** A step without the calls that it is in, as a wait names it. */
export function labelOf({ step }: Slot): string {
  return step.slice(step.lastIndexOf(".") + 1);
}

function fitsTurn({ turn: own = 0 }: Slot, turn = own): boolean {
  return own === turn;
}

function isAt({ party, role, step }: Slot): (slot: Slot) => boolean {
  return (slot) => slot.party === party && slot.role === role && slot.step === step;
}
