/**
 * `service.answer`: checks a person's answer to a prompt, and stores it in the session's inbox. The
 * role takes it from there, in whichever process runs it.
 *
 * Normally an answer needs an open prompt. An answer with an idempotency key (a *keyed* answer,
 * such as a webhook's) may also be *early*, and wait for its prompt. If its step is `once`, it is
 * recorded even when it is refused (`state/answers.ts`).
 *
 * An answer may also name the first step of a branch, and so decide the choice before it. A keyed
 * answer does so only with the choice's `promptId`. The choice's prompt stores a *route* to each
 * such step: the branches that lead there, the source of the step's value, and the date on which
 * the route expires.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { acceptAnswer, requireNoValue } from "../../../runtime/session/actions/check-answer.ts";
import type { CheckedAnswer, Expected } from "../../../runtime/session/actions/check-answer.ts";
import { drive } from "../../../runtime/task.ts";
import { mutableCopy } from "../../../runtime/value/plain.ts";
import { asRecorded, refusalError } from "./answer-errors.ts";
import { computeTicket, mayBeEffect, replyTo } from "./answer-slots.ts";
import type { Request } from "./answer-slots.ts";
import {
  afterWrite,
  requireOptions,
  invalidArgument,
  optionalText,
  requireText,
  unknownSession,
} from "./arguments.ts";
import { askedSteps } from "../options/asked-steps.ts";
import type { ServerSession } from "../session/server-session.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { repeatOf } from "../state/answers.ts";
import type { CheckedReply } from "../state/answers.ts";
import { branchesOf, lacksRoutes } from "../state/choices.ts";
import type { Slot, StoredPrompt } from "../state/manifest.ts";
import { storedIdOf } from "../state/inbox.ts";
import { ownershipOf } from "../state/owner.ts";
import { mayRecord, routeReply } from "../state/routing.ts";
import type { Objection, Reply, Routing } from "../state/routing.ts";
import { TICKET_BYTES } from "../state/tickets.ts";

/**
 * A pending write of the answer. `stored` resolves with false if the answer must be offered again,
 * for example because the session left memory first.
 */
interface PendingWrite {
  readonly stored: Promise<boolean>;
}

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
  const reply = replyTo(session, request);
  const at = context.time.epoch();
  await catchUp(session, routeReply(session.manifest, reply, context, at));
  if (!session.isResident) return undefined;
  // A concurrent call may have recorded the same answer meanwhile.
  if (repeatOf(session.manifest, ticket) !== undefined) return { stored: Promise.resolve(false) };
  const routing = routeReply(session.manifest, reply, context, at);
  const { objection } = routing;
  const isEffect = mayRecord(objection) && (await mayBeEffect(session, routing.slot, request));
  if (objection === "keyReused") throw refusal(objection);
  if (objection !== undefined && !isEffect) throw request.fault ?? refusal(objection, routing);
  const checked = await validateAnswer(session, routing, request);
  if ((request.turn ?? 0) === 0 && session.refusesFurtherAnswer(routing.slot))
    throw refusal("ended");
  const storing = session.answer({ ...reply, ...checked, ticket, at, isEffect });
  return handledLater(
    storing.then((answered) => {
      if (answered?.objection === undefined) return answered !== undefined;
      // Any objection but a full inbox has arisen since the routing, so offer the answer again.
      if (!isEffect && answered.objection !== "full") return false;
      const error = refusal(answered.objection);
      throw answered.isMisdirected === true ? asRecorded(request.fault ?? error) : error;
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
