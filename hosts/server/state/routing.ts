/**
 * Finds the prompt for a call of `service.answer`, or the reason why none can take it. A *slot* is
 * one step of one party's role.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { lacksRoutes, leadsTo, routeTo, withoutExpiredRoutes } from "./choices.ts";
import { EMPTY_INBOX, fitsTurn, isAt, openPrompts, takesAnswers } from "./inbox.ts";
import { assigneeAt, hasLeft } from "./manifest.ts";
import type { Manifest, Route, Slot, StoredPrompt } from "./manifest.ts";
import type { Terms } from "./terms.ts";

/** The arguments of `service.answer` that say which prompt it is meant for. */
export interface Reply {
  readonly step: string;
  /** The parties and roles for which the reply's user may answer the step. */
  readonly slots: readonly [Slot, ...Slot[]];
  /**
   * The hash of the answering user's id. It is `""` for a user without an identity, as in a request
   * without a login, and `undefined` if the call names no user.
   */
  readonly owner: string | undefined;
  /** The caller's idempotency key, such as a webhook's event id. */
  readonly key: string | undefined;
  /** The id of the one prompt for which the reply is meant, if the caller names one. */
  readonly promptId: string | undefined;
  /** The loop iteration for which the reply is meant, if the caller names one. */
  readonly turn: number | undefined;
  /** True if a loop can ask the step again, and the step is no interrupt. */
  readonly isInLoop: boolean;
  /** The tickets that the reply's key would have at the session's other steps and members. */
  readonly otherUses: readonly string[];
  /** Set if the caller's `promptId` or `turn` is malformed, and so is missing here. */
  readonly fault?: ProtocolError | undefined;
}

/**
 * The reason why a reply is refused:
 *
 * - `reassigned`: the role does not belong to the reply's user any more.
 * - `keyReused`: another step or member has had the reply's idempotency key.
 * - `ended`: the session takes no more answers.
 * - `outdated`: this process lacks the session's version.
 * - `malformed`: the reply has a `fault`.
 * - `left`: the user has left the session.
 * - `closed`: no matching prompt is open.
 * - `late`: the reply has an idempotency key, and its prompt has closed.
 * - `branchClosed`: the choice is open, but the reply's branch is not.
 * - `unrouted`: version 0.3 stored the choice's prompt, without routes to its branches.
 * - `unnamed`: the reply could be meant for several prompts of its step.
 * - `staleTurn`: the reply's `turn` could be that of an earlier prompt of its step.
 * - `full`: the inbox has reached its limits.
 */
export type Objection =
  | "reassigned"
  | "keyReused"
  | "ended"
  | "outdated"
  | "malformed"
  | "left"
  | "closed"
  | "late"
  | "branchClosed"
  | "unrouted"
  | "unnamed"
  | "staleTurn"
  | "full";

/** The destination of a reply. With neither a prompt nor an objection, the reply is early. */
export interface Routing {
  readonly slot: Slot;
  /** The open prompt of the reply's step, or of the choice before it. */
  readonly prompt?: StoredPrompt | undefined;
  /** The path from that choice to the reply's step. */
  readonly route?: Route | undefined;
  readonly objection?: Objection | undefined;
}

/**
 * Returns true if a reply to a branch's first message may also decide the choice before it. A reply
 * with an idempotency key, such as a webhook's, may do so only if it names the choice's prompt.
 * Otherwise it is kept as an early answer.
 */
export function mayChoose({ key, promptId }: Pick<Reply, "key" | "promptId">): boolean {
  return key === undefined || promptId !== undefined;
}

/**
 * Returns true if a side effect is recorded despite this objection. A wrong user's is not, and a
 * reused key already has its record, which a second one could undo.
 */
export function mayRecord(objection: Objection | undefined): boolean {
  return objection !== undefined && objection !== "reassigned" && objection !== "keyReused";
}

/** Decides where a reply that arrives at `now` belongs. */
export function routeReply(manifest: Manifest, reply: Reply, terms: Terms, now: number): Routing {
  const { step, slots, owner, key } = reply;
  const [slot] = slots;
  if (slots.some((each) => assigneeAt(manifest, each)?.owner !== owner))
    return { slot, objection: "reassigned" };
  const otherUses = new Set(reply.otherUses);
  if (manifest.inbox?.tickets.some((ticket) => otherUses.has(ticket)) === true)
    return { slot, objection: "keyReused" };
  if (!takesAnswers(manifest)) return { slot, objection: key === undefined ? "ended" : "late" };
  if (slots.every(({ party }) => hasLeft(manifest, party)))
    return { slot, objection: key === undefined ? "left" : "late" };
  const found = findPrompt(manifest, reply, now);
  const prompt = found.prompt && withoutExpiredRoutes(found.prompt, now);
  const outdated = terms.protocol === undefined ? "outdated" : undefined;
  const objection = reply.fault === undefined ? (outdated ?? found.objection) : "malformed";
  const { party, role } = prompt ?? slot;
  const routing = { slot: { party, role, step }, prompt, objection };
  if (objection !== undefined || prompt === undefined || prompt.step === step) return routing;
  if (lacksRoutes(prompt)) return { ...routing, objection: "unrouted" };
  const route = routeTo(prompt, step);
  return route === undefined ? { ...routing, objection: "branchClosed" } : { ...routing, route };
}

/**
 * Finds the open prompt that a reply is meant for. Only a reply with a key can be early or late.
 * One without must name its prompt or iteration if the step has been asked before, so that a stale
 * form cannot answer a later prompt. So must a person's reply with a key in a loop.
 */
function findPrompt(manifest: Manifest, reply: Reply, now: number): Omit<Routing, "slot"> {
  const { slots, key, promptId, turn } = reply;
  const { inbox = EMPTY_INBOX } = manifest;
  const over = key === undefined ? "closed" : "late";
  const inTurn = openPrompts(manifest, now).filter((prompt) => fitsTurn(prompt, turn));
  const own = inTurn.filter((prompt) => slots.some(isAt(prompt)));
  const isPrecedingChoice = (slot: Slot): boolean =>
    mayChoose(reply) && slots.some((each) => leadsTo(slot, each));
  const choices = inTurn.filter(isPrecedingChoice);
  // Prefer the step's own prompts to those of a choice that leads to it.
  const open = own.length > 0 ? own : choices;
  const [prompt] = open;
  const asked = inbox.asked.filter((last) => slots.some(isAt(last)));
  const isRepeated = prompt?.isRepeated === true || (own.length === 0 && asked.length > 0);
  if (promptId !== undefined) {
    const named = [...own, ...choices].find(({ id }) => id === promptId);
    if (named !== undefined) return { prompt: named };
    // An id that matches no open prompt is late only if it can be that of an earlier prompt for
    // this step. It cannot be if the step has had no prompt, if its first is still open, or if the
    // id is another open prompt's.
    const isInvalidPromptId =
      (asked.length === 0 && !inbox.asked.some(isPrecedingChoice)) ||
      (prompt !== undefined && !isRepeated) ||
      openPrompts(manifest, now).some(({ id }) => id === promptId);
    return { prompt, objection: isInvalidPromptId ? "closed" : over };
  }
  if (open.length > 1) return { prompt, objection: "unnamed" };
  if (reply.owner !== undefined && reply.isInLoop) {
    if (key !== undefined && turn === undefined) return { prompt, objection: "unnamed" };
    const earlier = prompt === undefined ? asked : inbox.asked.filter(isAt(prompt));
    if (turn !== undefined && earlier.some(({ turnsRepeat }) => turnsRepeat))
      return { prompt, objection: "staleTurn" };
  }
  if (prompt !== undefined)
    return (key ?? turn) === undefined && isRepeated ? { objection: "unnamed" } : { prompt };
  const isIterationPast = asked.some((last) => (last.turn ?? 0) >= (turn ?? Infinity));
  return key === undefined || isIterationPast ? { objection: over } : {};
}
