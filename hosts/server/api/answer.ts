/**
 * `service.answer`: checks a person's answer to a prompt, and stores it in the session's inbox. The
 * role takes it from there, in whichever process runs it.
 *
 * A *slot* is one step of one party's role, and a *ticket* identifies an answer so that a repeat
 * counts once. Normally an answer needs an open prompt. An answer with an idempotency key (a
 * *keyed* answer, such as a webhook's) may also be *early*, and wait for its prompt, or *late*, and
 * be stored only to be undone or reported.
 *
 * An answer may also name the first step of a branch, and so decide the choice before it. A keyed
 * answer does so only with the choice's `promptId`. The choice's prompt stores a *route* to each
 * such step: the branches that lead there, the source of the step's value, and the date on which
 * the route expires.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import {
  acceptAnswer,
  closedBranchError,
  requireNoValue,
} from "../../../runtime/session/actions/check-answer.ts";
import type { CheckedAnswer } from "../../../runtime/session/actions/check-answer.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { drive } from "../../../runtime/task.ts";
import { mutableCopy } from "../../../runtime/value/plain.ts";
import {
  afterWrite,
  requireOptions,
  invalidArgument,
  optionalText,
  quoted,
  requireText,
  unknownSession,
} from "./arguments.ts";
import { versionGone } from "../state/refusals.ts";
import { askedSteps } from "../options/asked-steps.ts";
import type { ServerSession } from "../session/server-session.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import {
  branchSteps,
  branchesOf,
  lacksRoutes,
  withoutExpiredRoutes,
  routeTo,
} from "../state/choices.ts";
import { assigneeAt, ownParties } from "../state/manifest.ts";
import type { Slot, StoredPrompt } from "../state/manifest.ts";
import {
  MAX_EARLY_ANSWERS,
  askedAt,
  isRefused,
  labelOf,
  mayChoose,
  openPrompts,
  storedIdOf,
  takesAnswers,
  routeReply,
} from "../state/inbox.ts";
import type { Objection, Reply } from "../state/inbox.ts";
import { ownershipOf } from "../state/owner.ts";
import { firstOwnerAt } from "../state/reassignments.ts";
import { TICKET_BYTES } from "../state/tickets.ts";

/** The validated arguments of `service.answer`. `Reply` documents the inherited fields. */
interface Request extends Omit<Reply, "slots" | "ticket"> {
  readonly value: unknown;
  /**
   * Random bytes that identify the answer (as its ticket) if the request has no idempotency key.
   */
  readonly nonce: Uint8Array;
}

/**
 * A pending write of the answer. `stored` resolves with false if the answer must be offered again,
 * for example because the session left memory first.
 */
interface PendingWrite {
  readonly stored: Promise<boolean>;
}

const SHOW_PROMPTS = "Show the user the current prompts from service.prompts";
/**
 * The error for each reason why an answer is refused. The inbox gives those of `Objection`.
 * `unrouted` is for a choice's prompt that was stored without routes, and `keyed` for a keyed
 * answer that would decide a choice without naming its prompt.
 */
const OBJECTIONS = {
  reassigned: {
    code: "NotAdmitted",
    what: "the role has just been reassigned to another user",
    todo: SHOW_PROMPTS,
  },
  ended: {
    what: "the session no longer accepts answers",
    todo: "See service.result for how it has ended",
  },
  left: { what: "this member has left the session", todo: SHOW_PROMPTS },
  closed: {
    what: "the prompt is not open: it was answered, has closed, or has not opened yet",
    todo: `${SHOW_PROMPTS}. Only for a webhook that may come early, pass key without promptId, and turn in a loop: it then answers the next such prompt`,
  },
  late: {
    reason: "TooLate",
    what: "the answer is too late: its prompt was answered or has closed, or the session has ended",
    todo: "Do not send it again. If its step is once, the answer goes to the step's undo or to onOrphan",
  },
  unnamed: {
    what: "the step is asked more than once, so this answer may be meant for another prompt",
    todo: "Put the prompt's promptId into the form or the request, and pass it with the answer",
  },
  full: {
    reason: "LimitExceeded",
    what: `${MAX_EARLY_ANSWERS} answers, or 4 MiB of them, already wait for the session's prompts, undo or onOrphan`,
    todo: "Send this one again later",
  },
  unrouted: {
    what: "an earlier release stored the choice's prompt, and its role cannot run now",
    todo: "Answer the choice itself, or answer again when the session is not stalled",
  },
  keyed: {
    what: "an answer with a key decides a choice only with the choice's promptId, and this branch has no prompt of its own to wait for",
    todo: "Pass the promptId of the choice's prompt too, from service.prompts or onPrompt. Or answer the choice's own step, with the branch's name as the value",
  },
} as const satisfies Record<Objection | "unrouted" | "keyed", unknown>;

/** Validates the arguments, and offers the answer to its session until it is stored or refused. */
export async function answerPrompt(
  sessions: ServedSessions,
  given: { readonly id: unknown; readonly step: unknown; readonly value: unknown },
  options: unknown,
): Promise<void> {
  const fields = requireOptions("answer", options, ["user", "key", "promptId", "turn"]);
  const id = requireText("session's id", given.id);
  const step = requireText("step", given.step);
  const { key: name, turn } = fields;
  const key = optionalText("key", Number.isSafeInteger(name) ? String(name) : name);
  const shownId = optionalText("promptId", fields["promptId"]);
  const promptId = shownId === undefined ? undefined : storedIdOf(shownId);
  if (turn !== undefined && (typeof turn !== "number" || !Number.isSafeInteger(turn) || turn < 0))
    throw invalidArgument(
      "the option turn is invalid",
      "Pass the number in an action's context.turn",
    );
  // Hash the user's id. A user without an identity gets `""`, which matches no role. Only a call
  // without `user` may answer for a role that has no user.
  const owner = "user" in fields ? (ownershipOf(fields["user"]).owner ?? "") : undefined;
  const nonce = random(TICKET_BYTES.random);
  const request = { step, value: mutableCopy(given.value), owner, nonce, key, promptId, turn };
  // Only the first attempt may use a cached session. A later one follows a write that may have been
  // stored, so its errors say that the answer may still count.
  for (let isFirst = true; ; isFirst = false) {
    const attempt = await sessions
      .lookUp(id, (rowId) =>
        sessions.use(
          rowId,
          (session) => tryAnswer(session, request),
          isFirst ? (session) => tryAnswerOnCached(session, request) : undefined,
        ),
      )
      .catch((error: unknown) => Promise.reject(isFirst ? error : afterWrite("answer", error)));
    if (attempt === undefined) throw unknownSession(id);
    if (await attempt.stored) return;
  }
}

/**
 * Offers the answer to a cached copy of the session without reading the store first. The copy may
 * be stale, so the result counts only once the answer's write, or else a read, has shown that it
 * was current.
 */
async function tryAnswerOnCached(
  session: ServerSession,
  request: Request,
): Promise<PendingWrite | undefined> {
  const confirm = session.assumeCurrent();
  const attempt = await tryAnswer(session, request).catch(async (error: unknown) => {
    if (await confirm()) throw error;
    return undefined;
  });
  return attempt && handledLater(confirm().then((isCurrent) => isCurrent && attempt.stored));
}

/**
 * Finds the prompt for an answer, validates the value, and starts storing it. It returns before the
 * write completes, so that the session can leave memory with that same write. Returns `undefined`
 * if the session has left memory meanwhile, and throws if the answer is refused.
 */
async function tryAnswer(
  session: ServerSession,
  request: Request,
): Promise<PendingWrite | undefined> {
  const { served, time } = session.context;
  const where = { protocol: served.name, step: request.step };
  const ticket = computeTicket(session, request);
  // Recognises a repeat by its ticket. A repeat of an answer that came too late is refused again.
  const isStored = (): boolean => {
    if (isRefused(session.manifest, ticket)) throw refusalError("late", where);
    return session.manifest.inbox?.tickets.includes(ticket) === true;
  };
  if (isStored()) return { stored: Promise.resolve(true) };
  const protocol = versionFor(session, request);
  const reply = { ...request, ticket, slots: slotsFor(session, protocol, request) };
  const at = time.epoch();
  const firstTarget = routeReply(session.manifest, reply, at);
  // Let the roles catch up first, since the prompt may be about to open after the previous answer,
  // or to close with an expired timer.
  if (session.isOverdue || firstTarget === "closed" || firstTarget === "late")
    await session.awaitPrompts();
  // Version 0.3 stored a choice's prompt without routes, so run the role to get them. Only an open
  // prompt has the field `call`.
  if (typeof firstTarget === "object" && "call" in firstTarget && lacksRoutes(firstTarget))
    await session.wake();
  if (!session.isResident) return undefined;
  const found = routeReply(session.manifest, reply, at);
  if (found === "repeat") return { stored: Promise.resolve(isStored()) };
  const [slot] = reply.slots;
  const isLateEffect =
    found === "late" && slot !== undefined && (await mayBeEffect(session, protocol, slot));
  const target = isLateEffect ? slot : found;
  if (typeof target === "string") throw refusalError(target, where);
  const accepted = {
    ...reply,
    ...(await validateAnswer(protocol, withoutExpiredRoutes(target, at), request)),
    at,
  };
  const storing = isLateEffect ? session.answerLate(slot, accepted) : session.answer(accepted);
  const judged = storing.then((outcome) => {
    // If it has meanwhile become too late for the answer's prompt, offer the answer again, so that
    // it is stored only to be undone or reported.
    if (outcome === undefined || outcome === "late") return false;
    // Another call has answered the choice, so retry: the step's own prompt may be about to open.
    if (outcome === "closed" && target.step !== request.step) return false;
    if (outcome !== "stored") throw refusalError(outcome, where);
    // Check again, since this may repeat an earlier call that was refused as too late.
    return isStored();
  });
  return handledLater(judged);
}

/**
 * Suppresses the unhandled-rejection warning, because the caller attaches its handler a moment
 * later.
 */
function handledLater(stored: Promise<boolean>): PendingWrite {
  stored.catch(() => undefined);
  return { stored };
}

/**
 * Computes an answer's ticket, the id by which a repeat is recognised. It is random without an
 * idempotency key. A key is hashed with the step and the role's first user, so that a repeated
 * webhook counts once even after the role was reassigned.
 */
function computeTicket({ manifest, context }: ServerSession, request: Request): string {
  const { step, owner = "", key, nonce } = request;
  if (key === undefined) return toHex(nonce);
  const { protocol = context.served, askedOf } = context;
  const { start, reassignments = [] } = manifest;
  const assignment = [...(start?.users ?? []), ...reassignments.toReversed()].find(
    (each) =>
      each.owner === owner &&
      askedOf(protocol, each.role).some((asked) => [asked, ...branchSteps(asked)].includes(step)),
  );
  const first = assignment === undefined ? owner : firstOwnerAt(manifest, assignment);
  return toHex(labelled("aura/web/answer/v1", first, step, key).subarray(0, TICKET_BYTES.keyed));
}

/**
 * Returns true if a late answer may stand for a side effect, such as a payment, and so must be
 * stored to be undone or reported. That takes a step that has a prompt and may be marked `once`. An
 * answer to a step without a prompt only selects a branch.
 */
async function mayBeEffect(
  session: ServerSession,
  protocol: AnyProtocol,
  slot: Slot,
): Promise<boolean> {
  const { manifest, context } = session;
  const hasPrompt =
    askedAt(manifest, slot) !== undefined ||
    context.askedOf(protocol, slot.role).includes(slot.step);
  return hasPrompt && session.mayBeOnce(slot);
}

/**
 * Returns the protocol version against which to validate the answer. A keyed answer, such as a
 * payment, can arrive after its ended session's version was dropped, and then uses the current one.
 */
function versionFor({ manifest, context }: ServerSession, { step, key }: Request): AnyProtocol {
  const { protocol, served, askedOf } = context;
  if (protocol !== undefined) return protocol;
  if (takesAnswers(manifest)) throw new ProtocolError(versionGone(served.name));
  const roles = ownParties(manifest).flatMap((party) => party.roles);
  if (key !== undefined && roles.some((role) => askedOf(served, role).includes(step)))
    return served;
  throw refusalError("ended", { protocol: served.name });
}

/**
 * Returns the slots (party, role and step) at which this user may answer the step, and throws if
 * there are none.
 */
function slotsFor(
  { manifest, context }: ServerSession,
  protocol: AnyProtocol,
  request: Request,
): readonly Slot[] {
  const { step, owner } = request;
  const all = ownParties(manifest).flatMap(({ id: party, roles }) =>
    roles.flatMap((role) =>
      context.askedOf(protocol, role).map((each) => ({ party, role, step: each })),
    ),
  );
  // Include the stored prompts, since one may predate a deployment that gave its step a function
  // instead of `ask`.
  const slots = [...all, ...openPrompts(manifest)].filter(
    (slot) => slot.step === step || (mayChoose(request) && branchSteps(slot.step).includes(step)),
  );
  const [first] = slots;
  if (first === undefined)
    throw [...all, ...openPrompts(manifest)].some((slot) => branchSteps(slot.step).includes(step))
      ? refusalError("keyed", { protocol: protocol.name, step })
      : neverAskedError(context.served, step, all);
  const own = slots.filter((slot) => assigneeAt(manifest, slot)?.owner === owner);
  if (own.length > 0) return own.map(({ party, role }) => ({ party, role, step }));
  const hasUser = assigneeAt(manifest, first) !== undefined;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: hasUser
      ? `only the role's user may answer, and this is ${(owner ?? "") === "" ? "a user without a comparable id" : "another user"}`
      : "the role has no user in this session, so no user may answer for it",
    todo: hasUser
      ? "Pass the user that service.start or service.reassign assigned to the role"
      : "Name one in service.start. Or check the caller yourself, as for a webhook, and leave the option user out",
    where: { protocol: protocol.name, step, role: first.role },
  });
}

/**
 * Returns the error for a step for which the server's roles never open a prompt in this session.
 * The code is `InvalidState` if some version of the protocol could ask the step, and `InvalidInput`
 * otherwise, as for a misspelt name.
 */
function neverAskedError(served: AnyProtocol, step: string, asked: readonly Slot[]): ProtocolError {
  const scripts = versionsOf(served).flatMap((version) => Object.values(version.scripts));
  const steps = [...new Set(asked.map((slot) => JSON.stringify(slot.step)))];
  const fault = {
    what: `no role on the server leaves ${quoted(step)} to ask in this session`,
    todo:
      steps.length === 0
        ? "Pass ask as the step's action"
        : `Pass the step of an open prompt. The server's roles have ${steps.join(", ")}`,
    where: { protocol: served.name },
  };
  return scripts.some((script) => askedSteps(script).has(step))
    ? new ProtocolError({ code: "InvalidState", ...fault })
    : new ProtocolError({ code: "InvalidInput", ...fault });
}

/**
 * Validates the answer's value. If the answer names a branch of the choice that `target` asks, that
 * branch must be open and the value must fit its first message.
 */
async function validateAnswer(
  protocol: AnyProtocol,
  target: Slot | StoredPrompt,
  { step, value }: Request,
): Promise<CheckedAnswer> {
  if (!("call" in target) || target.step === step)
    return validateAgainstSchema(protocol, target, value);
  const { party, role } = target;
  const where = { protocol: protocol.name, role, step };
  if (lacksRoutes(target)) throw refusalError("unrouted", where);
  const route = routeTo(target, step);
  if (route === undefined)
    throw closedBranchError(labelOf({ party, role, step }), branchesOf(target) ?? [], where);
  // If the branch's first step is a prompt, the value answers it. Otherwise the message is empty or
  // computed by a function, and the answer only selects the branch.
  if (route.payload === "asked")
    return validateAgainstSchema(protocol, { party, role, step }, value);
  requireNoValue(route.payload === "empty", value, where);
  return drive(acceptAnswer({}, undefined, where));
}

/**
 * Validates an answer against its prompt's schema. Several steps can share a label, and an open
 * prompt's `form` is its index among them. An early answer has no prompt yet, so it must fit the
 * schema of any one.
 */
async function validateAgainstSchema(
  { name, scripts }: AnyProtocol,
  target: Slot | StoredPrompt,
  value: unknown,
): Promise<CheckedAnswer> {
  const { role, step } = target;
  const script = scripts[role];
  const all = (script && askedSteps(script).get(step)) ?? [];
  const own = "form" in target ? all[target.form] : undefined;
  const open = "call" in target ? branchesOf(target) : undefined;
  let failure: unknown;
  for (const expected of own === undefined ? all : [own])
    try {
      const accepted = await drive(
        acceptAnswer({ ...expected, open }, value, { protocol: name, role, step }),
      );
      // Drop the parsed output if the schema is not yet certain, since the prompt may turn out to
      // have another.
      return own === undefined && all.length > 1 ? { value: accepted.value } : accepted;
    } catch (error) {
      failure ??= error;
    }
  throw failure;
}

function refusalError(name: keyof typeof OBJECTIONS, where: ErrorPlace): ProtocolError {
  return new ProtocolError({ code: "InvalidState", ...OBJECTIONS[name], where });
}
