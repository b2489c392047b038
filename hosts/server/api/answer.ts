/**
 * `service.answer`: checks a person's answer to a prompt, and stores it in the session's inbox. The
 * role takes it from there, in whichever process runs it.
 *
 * A *slot* is one step of one party's role, and a *ticket* identifies an answer so that a repeat
 * counts once. Normally an answer needs an open prompt. An answer with an idempotency key (a
 * *keyed* answer, such as a webhook's) may also be *early*, and wait for its prompt. If its step is
 * `once`, it is recorded even when it is refused (`state/answers.ts`).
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
import type { CheckedAnswer, Expected } from "../../../runtime/session/actions/check-answer.ts";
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
import { MAX_WAITING_ANSWERS, repeatOf } from "../state/answers.ts";
import type { CheckedReply } from "../state/answers.ts";
import { branchSteps, branchesOf, lacksRoutes } from "../state/choices.ts";
import { assigneeAt, ownParties } from "../state/manifest.ts";
import type { Slot, StoredPrompt } from "../state/manifest.ts";
import { askedAt, labelOf, openPrompts, storedIdOf, takesAnswers } from "../state/inbox.ts";
import { ownershipOf } from "../state/owner.ts";
import { firstOwnerAt } from "../state/reassignments.ts";
import type { KeyUse } from "../state/reused-keys.ts";
import { mayChoose, routeReply } from "../state/routing.ts";
import type { Objection, Reply, Routing } from "../state/routing.ts";
import { TICKET_BYTES } from "../state/tickets.ts";

/** The validated arguments of `service.answer`. `Reply` documents the inherited fields. */
interface Request extends Omit<Reply, "slots"> {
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
 * The error for each reason why an answer is refused. `keyed` is for a keyed answer that would decide
 * a choice without naming its prompt.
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
  malformed: { code: "InvalidInput", what: "the promptId or turn is invalid", todo: SHOW_PROMPTS },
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
    what: `${MAX_WAITING_ANSWERS} answers, or 4 MiB of them, already wait for the session's prompts, undo or onOrphan`,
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
} as const satisfies Record<Exclude<Objection, "outdated" | "branchClosed"> | "keyed", unknown>;

/** Validates the arguments, and offers the answer to its session until it is stored or refused. */
export async function answerPrompt(
  sessions: ServedSessions,
  given: { readonly id: unknown; readonly step: unknown; readonly value: unknown },
  options: unknown,
): Promise<void> {
  const fields = requireOptions("answer", options, ["user", "key", "promptId", "turn"]);
  const id = requireText("session's id", given.id);
  const step = requireText("step", given.step);
  const { key: name } = fields;
  const key = optionalText("key", Number.isSafeInteger(name) ? String(name) : name);
  const address = addressIn(fields);
  if (address.fault !== undefined && key === undefined) throw address.fault;
  // Hash the user's id. A user without an identity gets `""`, which matches no role. Only a call
  // without `user` may answer for a role that has no user.
  const owner = "user" in fields ? (ownershipOf(fields["user"]).owner ?? "") : undefined;
  const nonce = random(TICKET_BYTES.random);
  const request = { step, value: mutableCopy(given.value), owner, nonce, key, ...address };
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

/** Reads `promptId` and `turn`. A fault is returned, because a side effect is recorded even so. */
function addressIn({
  promptId,
  turn,
}: Readonly<Record<string, unknown>>): Pick<Reply, "promptId" | "turn" | "fault"> {
  try {
    const shownId = optionalText("promptId", promptId);
    if (turn === undefined || (typeof turn === "number" && Number.isSafeInteger(turn) && turn >= 0))
      return { promptId: shownId === undefined ? undefined : storedIdOf(shownId), turn };
    throw invalidArgument(
      "the option turn is invalid",
      "Pass the number in an action's context.turn",
    );
  } catch (fault) {
    if (!(fault instanceof ProtocolError)) throw fault;
    return { promptId: undefined, turn: undefined, fault };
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
  const { context } = session;
  const refusal = (objection: Objection, routing?: Routing): ProtocolError =>
    refusalError(objection, { protocol: context.served.name, step: request.step }, routing);
  const ticket = computeTicket(session, request);
  const repeat = repeatOf(session.manifest, ticket);
  if (repeat?.objection !== undefined) throw refusal(repeat.objection);
  if (repeat !== undefined) return { stored: Promise.resolve(true) };
  const reply = { ...request, slots: slotsFor(session, request) };
  const at = context.time.epoch();
  await catchUp(session, routeReply(session.manifest, reply, context, at));
  if (!session.isResident) return undefined;
  // A concurrent call may have recorded the same answer meanwhile.
  if (repeatOf(session.manifest, ticket) !== undefined) return { stored: Promise.resolve(false) };
  const routing = routeReply(session.manifest, reply, context, at);
  const { objection } = routing;
  const isEffect = objection !== undefined && (await mayBeEffect(session, routing.slot, request));
  if (objection !== undefined && !isEffect) throw request.fault ?? refusal(objection, routing);
  const checked = await validateAnswer(session, routing, request);
  const otherUses = otherUsesOfKey(session, request);
  const storing = session.answer({ ...reply, ...checked, ticket, at, otherUses, isEffect });
  return handledLater(
    storing.then((answered) => {
      if (answered?.objection === undefined) return answered !== undefined;
      // This objection has arisen since the routing, so offer the answer again.
      if (!isEffect) return false;
      const error = refusal(answered.objection);
      throw answered.isMisdirected ? asRecorded(request.fault ?? error) : error;
    }),
  );
}

/**
 * Lets the roles run first if that can change an answer's routing. Its prompt may be about to open
 * after the previous answer, or to close with an expired timer.
 */
async function catchUp(session: ServerSession, { prompt, objection }: Routing): Promise<void> {
  if (objection === "outdated") return;
  if (session.isOverdue || objection === "closed" || objection === "late")
    await session.awaitPrompts();
  // Version 0.3 stored a choice's prompt without routes, so run the role to get them.
  if (prompt !== undefined && lacksRoutes(prompt)) await session.wake();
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
 * Returns the tickets that an answer's key has at the session's other steps. It leaves out choices,
 * which may share a key with their message, and the steps of other members, who have their own keys.
 */
function otherUsesOfKey(session: ServerSession, request: Request): readonly KeyUse[] {
  const isChoice = (step: string): boolean => branchSteps(step).length > 0;
  if (request.key === undefined || isChoice(request.step)) return [];
  const others = askableSlots(session).filter(
    ({ step }) => step !== request.step && !isChoice(step),
  );
  const uses = others.flatMap(({ party, role, step }) => {
    const { owner, isMember = false } = assigneeAt(session.manifest, { party, role }) ?? {};
    if (isMember && owner !== request.owner) return [];
    return { role, step, ticket: computeTicket(session, { ...request, step, owner }) };
  });
  return [...new Map(uses.map((use) => [use.ticket, use])).values()];
}

/**
 * Returns true if an answer may stand for a side effect, such as a payment. That takes a key, and a
 * step that has a prompt and may be marked `once`. An answer to a step without a prompt only
 * selects a branch.
 */
async function mayBeEffect(session: ServerSession, slot: Slot, { key }: Request): Promise<boolean> {
  const { manifest, context } = session;
  const hasPrompt =
    askedAt(manifest, slot) !== undefined ||
    context.askedOf(context.protocol ?? context.served, slot.role).includes(slot.step);
  return key !== undefined && hasPrompt && session.mayBeOnce(slot);
}

/**
 * Lists the slots that can have a prompt. If this process lacks the session's version, the current
 * one stands in for it.
 */
function askableSlots({ manifest, context }: ServerSession): readonly Slot[] {
  const { protocol = context.served, askedOf } = context;
  return ownParties(manifest).flatMap(({ id: party, roles }) =>
    roles.flatMap((role) => askedOf(protocol, role).map((step) => ({ party, role, step }))),
  );
}

/** Returns the slots at which this user may answer the step, and throws if there are none. */
function slotsFor(session: ServerSession, request: Request): Reply["slots"] {
  const { manifest, context } = session;
  const { step, owner, key } = request;
  const where = { protocol: context.served.name, step };
  const askable = askableSlots(session);
  // A stored prompt may predate a deployment that gave its step a function instead of `ask`. A
  // payment can follow even after that prompt has closed.
  const stored = key === undefined ? openPrompts(manifest) : (manifest.inbox?.asked ?? []);
  const all = [...askable, ...stored];
  const slots = all.filter(
    (slot) => slot.step === step || (mayChoose(request) && branchSteps(slot.step).includes(step)),
  );
  const [first] = slots;
  const isOwn = (slot: Slot): boolean => assigneeAt(manifest, slot)?.owner === owner;
  if (context.protocol === undefined && (first === undefined || key === undefined))
    throw refusalError(takesAnswers(manifest) ? "outdated" : "ended", { protocol: where.protocol });
  if (first === undefined)
    throw all.some((slot) => branchSteps(slot.step).includes(step))
      ? refusalError("keyed", where)
      : neverAskedError(
          context.served,
          step,
          owner === undefined ? askable : askable.filter(isOwn),
        );
  const [own, ...more] = slots.filter(isOwn).map(({ party, role }) => ({ party, role, step }));
  if (own !== undefined) return [own, ...more];
  const hasUser = assigneeAt(manifest, first) !== undefined;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: hasUser
      ? `only the role's user may answer, and this is ${(owner ?? "") === "" ? "a user without a comparable id" : "another user"}`
      : "the role has no user in this session, so no user may answer for it",
    todo: hasUser
      ? "Pass the user that service.start or service.reassign assigned to the role"
      : "Name one in service.start. Or check the caller yourself, as for a webhook, and leave the option user out",
    where: { ...where, role: first.role },
  });
}

/**
 * Returns the error for a step for which the server's roles never open a prompt in this session.
 * The code is `InvalidState` if some version of the protocol could ask the step, and `InvalidInput`
 * otherwise, as for a misspelt name.
 * @param asked the steps to offer instead. A user is shown only those of its own roles
 */
function neverAskedError(served: AnyProtocol, step: string, asked: readonly Slot[]): ProtocolError {
  const scripts = versionsOf(served).flatMap((version) => Object.values(version.scripts));
  const steps = [...new Set(asked.map((slot) => JSON.stringify(slot.step)))];
  const fault = {
    what: `no role on the server leaves ${quoted(step)} to ask in this session`,
    todo:
      steps.length === 0
        ? "Pass ask as the step's action, and the user of its role"
        : `Pass the step of an open prompt, which is one of ${steps.join(", ")}`,
    where: { protocol: served.name },
  };
  return scripts.some((script) => askedSteps(script).has(step))
    ? new ProtocolError({ code: "InvalidState", ...fault })
    : new ProtocolError({ code: "InvalidInput", ...fault });
}

/**
 * Validates the answer's value. Without the schema of the session's own version, a side effect must
 * be recorded all the same, but can only be reported.
 */
async function validateAnswer(
  { context }: ServerSession,
  { slot, prompt, route, objection }: Routing,
  { value }: Request,
): Promise<Pick<CheckedReply, "value" | "reading" | "isReportOnly">> {
  const { protocol = context.served } = context;
  const where = { protocol: protocol.name, role: slot.role, step: slot.step };
  // The branch's first message is empty or computed by a function, so the answer only selects it.
  if (route !== undefined && route.payload !== "asked") {
    requireNoValue(route.payload === "empty", value, where);
    return drive(acceptAnswer({}, undefined, where));
  }
  const target = objection === undefined && prompt?.step === slot.step ? prompt : slot;
  const script = protocol.scripts[slot.role];
  const forms = (script && askedSteps(script).get(slot.step)) ?? [];
  try {
    if (forms.length > 0) return await validateAgainstSchema(forms, target, value, where);
  } catch (error) {
    if (objection !== "outdated") throw error;
  }
  return { ...(await drive(acceptAnswer({}, value, where))), isReportOnly: true };
}

/**
 * Validates an answer against its prompt's schema. Several steps can share a label, and an open
 * prompt's `form` is its index among them. An early answer has no prompt yet, so it must fit the
 * schema of any one.
 */
async function validateAgainstSchema(
  all: readonly Expected[],
  target: Slot | StoredPrompt,
  value: unknown,
  where: ErrorPlace,
): Promise<CheckedAnswer> {
  const own = "form" in target ? all[target.form] : undefined;
  const open = "call" in target ? branchesOf(target) : undefined;
  let failure: unknown;
  for (const expected of own === undefined ? all : [own])
    try {
      const accepted = await drive(acceptAnswer({ ...expected, open }, value, where));
      // Drop the parsed output if the schema is not yet certain, since the prompt may turn out to
      // have another.
      return own === undefined && all.length > 1 ? { value: accepted.value } : accepted;
    } catch (error) {
      failure ??= error;
    }
  throw failure;
}

/** Adds to the error of a misdirected answer that the server will settle it. */
function asRecorded({ code, reason, what, todo, where }: ProtocolError): ProtocolError {
  const fate =
    "Do not refund this answer: unless it is sent again and counts, it goes to the step's undo or to onOrphan";
  return new ProtocolError({ code, reason, what, todo: `${todo}. ${fate}`, where });
}

function refusalError(
  name: Objection | "keyed",
  where: ErrorPlace & { readonly protocol: string },
  { slot, prompt }: Partial<Routing> = {},
): ProtocolError {
  if (name === "outdated") return new ProtocolError(versionGone(where.protocol));
  if (name !== "branchClosed")
    return new ProtocolError({ code: "InvalidState", ...OBJECTIONS[name], where });
  const open = (prompt && branchesOf(prompt)) ?? [];
  return closedBranchError(slot ? labelOf(slot) : "", open, { ...where, role: slot?.role ?? "" });
}
