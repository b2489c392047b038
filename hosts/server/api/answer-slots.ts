/**
 * Finds the slots at which a caller of `service.answer` may answer, and the answer's tickets. A
 * *slot* is one step of one party's role, and a *ticket* identifies an answer so that a repeat
 * counts once.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { loopedSteps } from "../options/asked-steps.ts";
import type { ServerSession } from "../session/server-session.ts";
import { branchSteps } from "../state/choices.ts";
import { askedAt, openPrompts, takesAnswers } from "../state/inbox.ts";
import { assigneeAt, ownParties } from "../state/manifest.ts";
import type { Slot } from "../state/manifest.ts";
import { firstOwnerAt } from "../state/reassignments.ts";
import { mayChoose } from "../state/routing.ts";
import type { Reply } from "../state/routing.ts";
import { TICKET_BYTES } from "../state/tickets.ts";
import { neverAskedError, refusalError } from "./answer-errors.ts";

/** The validated arguments of `service.answer`. `Reply` documents the inherited fields. */
export interface Request extends Omit<Reply, "slots" | "otherUses" | "isInLoop"> {
  readonly value: unknown;
  /**
   * Random bytes that identify the answer (as its ticket) if the request has no idempotency key.
   */
  readonly nonce: Uint8Array;
}

/**
 * Computes an answer's ticket, the id by which a repeat is recognised. It is random without an
 * idempotency key. A key is hashed with the step and the role's first user, so that a repeated
 * webhook counts once even after the role was reassigned.
 */
export function computeTicket({ manifest, context }: ServerSession, request: Request): string {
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
  return keyedTicket(first, step, key);
}

function keyedTicket(firstOwner: string, step: string, key: string): string {
  const hash = labelled("aura/web/answer/v1", firstOwner, step, key);
  return toHex(hash.subarray(0, TICKET_BYTES.keyed));
}

/**
 * Adds to a request what its routing must know of the session's protocol.
 * @throws ProtocolError if the request's user may not answer its step
 */
export function replyTo(session: ServerSession, request: Request): Reply {
  const { protocol = session.context.served } = session.context;
  const slots = slotsFor(session, request);
  const isInLoop = slots.some(({ role, step }) => {
    const script = protocol.scripts[role];
    return script !== undefined && loopedSteps(script).has(step);
  });
  return { ...request, slots, isInLoop, otherUses: otherUsesOfKey(session, request) };
}

/**
 * Returns the tickets that an answer's key would have at the session's other steps, and at other
 * members. A choice and the first message of its branch are one reply, and so may share a key.
 */
function otherUsesOfKey(session: ServerSession, request: Request): readonly string[] {
  const { manifest } = session;
  const { key, step: own } = request;
  if (key === undefined) return [];
  const slots = [...askableSlots(session), ...(manifest.inbox?.asked ?? [])];
  const owners = new Map(
    manifest.start?.users.map(({ party = "", role, owner }) => [
      `${party} ${role}`,
      firstOwnerAt(manifest, { party, role, owner }),
    ]),
  );
  const isSameReply = (step: string): boolean =>
    branchSteps(step).includes(own) || branchSteps(own).includes(step);
  const places = slots.flatMap(({ party, role, step: asked }) => {
    const owner = owners.get(`${party} ${role}`) ?? "";
    const steps = [asked, ...branchSteps(asked)].filter((step) => !isSameReply(step));
    return steps.map((step) => [`${owner} ${step}`, { owner, step }] as const);
  });
  const ticket = computeTicket(session, request);
  return [...new Map(places).values()]
    .map(({ owner, step }) => keyedTicket(owner, step, key))
    .filter((each) => each !== ticket);
}

/**
 * Returns true if an answer may stand for a side effect, such as a payment. That takes a key, and a
 * step that has a prompt and may be marked `once`. An answer to a step without a prompt only
 * selects a branch.
 */
export async function mayBeEffect(
  session: ServerSession,
  slot: Slot,
  { key }: Request,
): Promise<boolean> {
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
