/** The changes that the application and the clients ask for. Any process may make them. */
import { answersAlong, routeTo } from "./choices.ts";
import { gathered } from "./gathering.ts";
import { hasLeft, HOLDER_SECONDS, isOpen, isOverdue, withEnding, withSeat } from "./head.ts";
import type { Departure, Ending, Head, Slot, StoredPrompt } from "./head.ts";
import {
  EMPTY_INBOX,
  abandoned,
  hasRoom,
  takesAnswers,
  targetOf,
  withAnswer,
  withRefused,
  withReportsDue,
} from "./inbox.ts";
import type { CheckedReply, Objection } from "./inbox.ts";
import { needingRoles, withoutSpentLease } from "./lease.ts";
import { withCause } from "./outcome.ts";
import { isSaving } from "./phase.ts";
import { givenUp, isSpreadOut, isStalled, needsVersion, retriedBy } from "./stall.ts";
import type { Terms } from "./terms.ts";

export function endedBy(head: Head, ending: Ending, now: number): Head {
  if (head.ending !== undefined) return head;
  const [cause] = [...(head.failures ?? []), ...(head.running ?? [])].flatMap(
    (each) => each.cause ?? [],
  );
  return needingRoles(withCause(cause)(withEnding(ending)(head)), now);
}

/** For `service.answer`. A repeat changes nothing, and an early answer wakes the roles, which know whether its step is over. */
export function answered(head: Head, reply: CheckedReply): Head | Objection {
  const { ticket, key, promptId, turn, value, reading, at } = reply;
  const target = targetOf(head, reply, at);
  if (typeof target === "string") return target === "repeat" ? head : target;
  if ("call" in target && target.step !== reply.step) return chosen(head, target, reply);
  const { party, role, step } = target;
  const call = "call" in target ? target.call : undefined;
  const isUnbound = key !== undefined && (promptId ?? turn) === undefined;
  const mayWait = (call !== undefined && isUnbound && isOverdue(head, at)) || undefined;
  const answer = { party, role, step, turn, ticket, key, call, value, reading, at, mayWait };
  const next = { ...head, inbox: withAnswer(head.inbox ?? EMPTY_INBOX, answer) };
  return needingRoles(next, at);
}

/** For a reply to the first message of one of the prompt's branches. */
function chosen(head: Head, prompt: StoredPrompt, reply: CheckedReply): Head | Objection {
  const { step, ticket, key, value, reading, at } = reply;
  const route = routeTo(prompt, step);
  if (route === undefined) return "closed";
  const answers = answersAlong(prompt, route, { step, ticket, key, value, reading, at });
  return needingRoles(
    { ...head, inbox: answers.reduce(withAnswer, head.inbox ?? EMPTY_INBOX) },
    at,
  );
}

/** For a `late` reply to a `once` step. */
export function answeredLate(
  head: Head,
  slot: Slot,
  reply: CheckedReply,
  terms: Terms,
): Head | Objection {
  const { ticket, key, promptId, turn, value, at } = reply;
  const { inbox = EMPTY_INBOX } = head;
  if (targetOf(head, reply, at) !== "late") return answered(head, reply);
  if (!hasRoom(inbox)) return "full";
  const answer = { ...slot, turn, ticket, key, value, at };
  const next = { ...withoutSpentLease(head, terms), inbox: withRefused(inbox, answer, promptId) };
  // A stalled session makes no callback between its attempts, which can be a day apart.
  return head.crashes === undefined ? retriedBy(head.stall?.earliest ?? at)(next) : next;
}

/** For `service.cancel`. It is too late once the session has ended or while `save` runs, unless the session is stuck. */
export function cancelled(head: Head, why: string, terms: Terms, now: number): Head | "tooLate" {
  const given = isOpen(head) ? head : withUndosAbandoned(head);
  const next = withRolesCancelled(given, why, terms, now);
  return next === "tooLate" && given !== head ? given : next;
}

function withUndosAbandoned(head: Head): Head {
  const { inbox = EMPTY_INBOX } = head;
  const answers = inbox.answers.map(abandoned);
  const isSame = answers.every((answer, at) => answer === inbox.answers[at]);
  return isSame ? head : { ...head, inbox: { ...inbox, answers } };
}

function withRolesCancelled(given: Head, why: string, terms: Terms, now: number): Head | "tooLate" {
  const lacksVersion = terms.protocol === undefined;
  const isStuck = given.stall !== undefined || (lacksVersion && needsVersion(given));
  const isSaveRunning = isSaving(given) && !(isStuck && (isStalled(given) || lacksVersion));
  if (isSaveRunning || !(isStuck || isOpen(given))) return "tooLate";
  // Nothing is known to be wrong with such a session, so its `undo` functions keep all of their attempts.
  const isSound = isSpreadOut(given) && !isSaving(given) && !lacksVersion;
  const givesUp = isStuck && !isSound && given.isOpened === true;
  const head = givesUp ? givenUp(given, now) : retriedBy(now)(given);
  return isOpen(head) ? endedBy(head, { reason: "Cancelled", why }, now) : head;
}

/** For `service.retry`. The holder of the lease gets no head start. */
export function retried(given: Head, now: number): Head {
  const { failures, retries = 0 } = given;
  const isWaiting = failures !== undefined && isOpen(given);
  const head = isWaiting
    ? needingRoles({ ...given, failures: undefined, retries: retries + 1 }, now)
    : given;
  return retriedBy(now - HOLDER_SECONDS)(withReportsDue(head));
}

/** For `service.leave`. */
export function withDepartures(head: Head, given: readonly Departure[], now: number): Head {
  const added = given.filter(({ party }) => !hasLeft(head, party));
  if (added.length === 0 || !takesAnswers(head)) return head;
  return needingRoles({ ...head, departures: [...(head.departures ?? []), ...added] }, now);
}

/** A client has left, or is expelled. A room continues without it. */
export function withSeatEnded(
  given: Head,
  id: string,
  ending: Ending,
  terms: Terms,
  now: number,
): Head {
  const { room, seats, isDone, start, session } = given;
  const { isDurable } = terms.store;
  const seat = seats.find((each) => each.id === id);
  if (seat === undefined || seat.ending !== undefined) return given;
  // The client can fetch its result again.
  if (isDurable && isDone && seat.isDone === true && ending.reason === "Disconnected") return given;
  if (room === undefined) return endedBy(given, ending, now);
  const head = gathered(withSeat(id, { ending })(given), terms, now);
  const outlastsClients = isDurable || (start !== undefined && (!isDone || session === undefined));
  return outlastsClients || head.seats.some((each) => each.ending === undefined)
    ? head
    : endedBy(head, ending, now);
}
