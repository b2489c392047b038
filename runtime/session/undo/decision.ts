/**
 * Decides from a session's records whether its side effects are kept or undone. Every device computes the same
 * decision, and no later record changes it. `docs/compensation.md` states the rule.
 */
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { abortedStep, completedStep, confirmedStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { abortCauseOf } from "../finish/abort-record.ts";
import type { Finishing } from "../finish/complete.ts";
import { remainingAfter } from "../finish/remaining.ts";

export type Decision = "keep" | "undo";

/** What the ledger shows of one role on one device. */
export interface Standing {
  readonly device: string;
  readonly role: string;
  readonly abort: SignedEvent | undefined;
  readonly completion: SignedEvent | undefined;
  /** Its script has returned. */
  readonly hasFinished: boolean;
  /** It has no message or action left. */
  readonly isThrough: boolean;
  /** Its abort shows that the session cannot reach its end. */
  readonly hasFailed: boolean;
  readonly lastMessage: SignedEvent | undefined;
  /** It may have sent messages in nested sessions, too. */
  readonly hasCalls: boolean;
}

export interface Outlook {
  readonly decision: Decision | undefined;
  /** The roles whose records decide. */
  readonly deciders: readonly Standing[];
}

/** A decision, or the devices whose records it waits for. */
export interface Verdict {
  readonly decision: Decision | undefined;
  readonly missing: readonly string[];
}

export type Role = Pick<Finishing, "env" | "confirmation">;

/** The single-device roles that no step can do without. */
export function requiredRoles({ env: { session }, confirmation }: Role): readonly string[] {
  return Object.keys(session.participants).filter(
    (role) => typeof session.participants[role] === "string" && !confirmation.isOptional(role),
  );
}

export function isRequired(role: Role): boolean {
  return requiredRoles(role).includes(role.env.script.role);
}

/** The record that this device has written for the role, such as its abort. */
export function ownRecord(
  { env }: Role,
  stepOf: (role: string) => string,
): SignedEvent | undefined {
  const { ledger, session, script, device } = env;
  return ledger.events({ session: session.id, step: stepOf(script.role), authors: [device.id] })[0];
}

export function outlookOf(role: Role): Outlook {
  const { participants } = role.env.session;
  const required = requiredRoles(role);
  const deciders = (required.length > 0 ? required : Object.keys(participants)).flatMap((name) =>
    membersOf(participants, name).map((device) =>
      standingOf(role, name, device, required.length > 0 ? role.env.scripts[name] : undefined),
    ),
  );
  return { decision: decisionOf(role, deciders), deciders };
}

/** @param collectors of a call with `each`: a session that none of them has counted is undone */
export function callVerdict(role: Role, collectors: readonly string[]): Verdict {
  const { decision, deciders } = outlookOf(role);
  const counting = collectors.flatMap((name) =>
    membersOf(role.env.session.participants, name).map((device) => standingOf(role, name, device)),
  );
  const isCounted = counting.length === 0 || counting.some(({ completion }) => completion);
  if (isCounted || decision === "undo") return { decision, missing: missingOf(deciders) };
  const missing = missingOf(counting);
  return { decision: missing.length === 0 ? "undo" : undefined, missing };
}

export function missingOf(standings: readonly Standing[]): readonly string[] {
  return standings.flatMap((each) => (hasEnded(each) ? [] : each.device));
}

/** The roles of the session's server. If it has any, their end decides. */
export function serverRoles({ env }: Role): readonly string[] {
  const { server } = env.hosting.rule;
  const { participants } = env.session;
  return Object.keys(participants).filter((role) => participants[role] === server);
}

export function isServer({ env }: Role): boolean {
  return env.device.id === env.hosting.rule.server;
}

export function serverState({ env }: Role): "stopped" | "unknown" | undefined {
  const { rule } = env.hosting;
  return rule.decider === "server" ? rule.serverState?.() : undefined;
}

/** Whether a client holds the abort that decides its session. */
export function hasServerAborted(role: Role): boolean {
  const { server = "" } = role.env.hosting.rule;
  const hasAbort = serverRoles(role).some(
    (name) => standingOf(role, name, server).abort !== undefined,
  );
  return hasAbort && !isServer(role) && serverDecision(role) === "undo";
}

export function serverDecision(role: Role): Decision | undefined {
  const { server = "" } = role.env.hosting.rule;
  const ends = serverRoles(role).map((name) => standingOf(role, name, server));
  const reasons = ends.flatMap(({ abort }) => (abort ? [abortCauseOf(abort)?.reason] : []));
  // The server has cut off a `save` that may still succeed.
  if (reasons.includes("OutcomeUnknown")) return undefined;
  if (ends.every(({ completion }) => completion !== undefined)) return "keep";
  return reasons.length > 0 || serverState(role) === "stopped" ? "undo" : undefined;
}

function hasEnded({ abort, completion }: Standing): boolean {
  return (abort ?? completion) !== undefined;
}

function decisionOf({ env: { past } }: Role, deciders: readonly Standing[]): Decision | undefined {
  if (deciders.some(({ hasFailed }) => hasFailed)) return "undo";
  if (!deciders.every((each) => each.isThrough || hasEnded(each))) return undefined;
  // A role that completed early says nothing about the steps after it.
  const isFinal = (peer: Standing, { hash }: SignedEvent): boolean =>
    deciders.every(({ lastMessage, abort, isThrough }) => {
      if (lastMessage !== undefined && !past.isBefore(lastMessage.hash, hash)) return false;
      if (abort === undefined || isThrough) return true;
      // It timed out with a step left. Only the peer whose message it missed can overrule that.
      const missed = peer.hasCalls ? peer.completion : peer.lastMessage;
      return missed !== undefined && !past.isBefore(missed.hash, abort.hash);
    });
  if (deciders.some((each) => each.completion !== undefined && isFinal(each, each.completion)))
    return "keep";
  return deciders.every(hasEnded) ? "undo" : undefined;
}

/** @param script absent if the session can do without the role's steps, so that only its end counts */
function standingOf({ env }: Role, role: string, device: string, script?: Script): Standing {
  const { ledger, session, past } = env;
  const own = { session: session.id, authors: [device] };
  const record = (step: string): SignedEvent | undefined =>
    ledger.events({ ...own, step }).find((event) => past.isComplete(event));
  const abort = record(abortedStep(role));
  const completion = abort === undefined ? record(completedStep(role)) : undefined;
  const hasFinished = (completion ?? record(confirmedStep(role))) !== undefined;
  const known = { device, role, abort, completion, hasFinished };
  if (script === undefined)
    return { ...known, isThrough: true, hasFailed: false, lastMessage: undefined, hasCalls: false };
  const writes = allNodes(script.steps).filter(isEventWrite);
  const labels = new Set(writes.map(({ label }) => label));
  const sent = ledger
    .events(own)
    .filter((event) => labels.has(labelOf(event.step)) && past.isComplete(event));
  const { mayAct, mustSend } = remainingAfter(
    script,
    sent.map(({ step }) => labelOf(step)),
  );
  // A `send` to a family has an event for each member.
  const isMidway = writes.some(({ label, toEach, toOnly }) => {
    const events = sent.filter(({ step }) => labelOf(step) === label);
    const latest = events.filter(({ iteration }) => iteration === events.at(-1)?.iteration);
    const needed =
      toEach !== undefined && toOnly === undefined
        ? membersOf(session.participants, toEach).length
        : 1;
    return latest.length > 0 && latest.length < needed;
  });
  const isThrough = hasFinished || !(mayAct || isMidway);
  // The message that it timed out on may be the session's last, and its author may have completed.
  const isTimeout = abort !== undefined && abortCauseOf(abort)?.code === "Timeout";
  const hasFailed = abort !== undefined && !isThrough && (mustSend || !isTimeout);
  const hasCalls = allNodes(script.steps).some((node) => node.instruction === "RunSubProtocol");
  return { ...known, isThrough, hasFailed, lastMessage: sent.at(-1), hasCalls };
}
