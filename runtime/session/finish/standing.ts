/** How far each role of a session has come, as the ledger shows it. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import type { EventWait, Script } from "../../../dsl/projection/script.ts";
import { allNodes, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { abortedStep, completedStep, confirmedStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { isPartial } from "../../interpreter/wait-rule.ts";
import { calledScripts, hasStream } from "../../monitor/local-types.ts";
import { abortedError } from "../../wait/aborts.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { placeOf } from "../role/role-env.ts";
import { abortCauseOf } from "./abort-record.ts";
import type { Confirmation } from "./confirmation.ts";
import { courseOf } from "./course.ts";
import type { SessionCourse } from "./course.ts";
import { both, remainingAfter } from "./remaining.ts";
import type { CallNode, Remaining } from "./remaining.ts";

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
  /** It may have a message left. */
  readonly maySend: boolean;
  /** It has one left on every path. */
  readonly mustSend: boolean;
  /** Its abort shows that the session cannot reach its end. */
  readonly hasFailed: boolean;
  readonly lastMessage: SignedEvent | undefined;
  /** It may have sent messages in nested sessions, too. */
  readonly hasCalls: boolean;
}

type Reader = Pick<RoleEnv, "ledger" | "session" | "scripts" | "past">;

export interface Role {
  readonly env: RoleEnv;
  readonly confirmation: Confirmation;
}

/** The single-device roles that no step can do without. */
export function requiredRoles({ env: { session }, confirmation }: Role): readonly string[] {
  return Object.keys(session.participants).filter(
    (role) => typeof session.participants[role] === "string" && !confirmation.isOptional(role),
  );
}

/** @param script absent if the session can do without the role's steps, so that only its end counts */
export function standingOf(
  env: Reader,
  role: string,
  device: string,
  script?: Script,
  course?: SessionCourse,
): Standing {
  const { ledger, session, past } = env;
  const own = { session: session.id, authors: [device] };
  const record = (step: string): SignedEvent | undefined =>
    ledger.events({ ...own, step }).find((event) => past.isComplete(event));
  const abort = record(abortedStep(role));
  const completion = abort === undefined ? record(completedStep(role)) : undefined;
  const hasFinished = (completion ?? record(confirmedStep(role))) !== undefined;
  const known = { device, role, abort, completion, hasFinished };
  if (script === undefined)
    return {
      ...known,
      isThrough: true,
      maySend: false,
      mustSend: false,
      hasFailed: false,
      lastMessage: undefined,
      hasCalls: false,
    };
  const writes = allNodes(script.steps).filter(isEventWrite);
  const labels = new Set(writes.map(({ label }) => label));
  const sent = ledger
    .events(own)
    .filter((event) => labels.has(labelOf(event.step)) && past.isComplete(event));
  const { mayAct, maySend, mustAct, mustSend } = remainingAfter(
    script,
    sent.map(({ step }) => labelOf(step)),
    course?.callees === undefined
      ? course
      : { ...course, inCall: (call) => remainingIn(env, device, script, call, course) },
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
  // More of the course may yet show that the role had nothing left.
  const isCutShort = !isTimeout && (course === undefined || mustAct || isMidway);
  const hasFailed = abort !== undefined && !isThrough && (mustSend || isCutShort);
  const hasCalls = allNodes(script.steps).some((node) => node.instruction === "RunSubProtocol");
  return {
    ...known,
    isThrough,
    maySend: !hasFinished && (maySend || isMidway),
    mustSend: !hasFinished && mustSend,
    hasFailed,
    lastMessage: sent.at(-1),
    hasCalls,
  };
}

/** What a device has left in the sessions of a call, and in those that may still begin. */
function remainingIn(
  env: Reader,
  device: string,
  caller: Script,
  { label, script, onAbort }: CallNode,
  course: SessionCourse,
): Remaining {
  if (onAbort !== undefined && course.hasOptionalCalls !== true) return both([]);
  const scripts = calledScripts(env.scripts, label);
  const sessions = (course.callees?.(label) ?? []).filter(({ participants }) =>
    membersOf(participants, script.role).includes(device),
  );
  const begun = sessions.flatMap((session) => {
    const completion = { session: session.id, step: completedStep(script.role), authors: [device] };
    if (env.ledger.events(completion).length > 0) return [];
    const inner = { ledger: env.ledger, past: env.past, session, scripts };
    const own = withoutOptional(inner, { ...course, ...courseOf(inner) });
    const { abort, isThrough, maySend, mustSend, hasFailed } = standingOf(
      inner,
      script.role,
      device,
      script,
      own,
    );
    if (abort !== undefined && onAbort !== undefined) return [];
    const isNeeded = typeof session.participants[script.role] === "string";
    return {
      mayAct: !isThrough,
      maySend,
      mustSend: mustSend && isNeeded,
      mustAct: hasFailed && isNeeded,
    };
  });
  const mayRepeat = allNodes(caller.steps).some(
    (node) =>
      node.instruction === "Loop" && allNodes(node.steps).some((each) => each.label === label),
  );
  if (course.over.has(label) || (sessions.length > 0 && !mayRepeat)) return both(begun);
  return both([...begun, { ...remainingAfter(script, []), mustSend: false, mustAct: false }]);
}

/** The error that an abort record stands for. */
export function abortOf(env: RoleEnv, label: string, record: SignedEvent): ProtocolError {
  const aborts = { by: [record.author], left: [], decided: true, cause: abortCauseOf(record) };
  return abortedError(aborts, placeOf(env, label), []);
}

/**
 * The roles that may have a message left without which its receiver fails. That includes the members of a family that has not
 * sent enough. A session with a stream has none, because a cancellation is its normal end.
 */
export function sendersOf(
  role: Role,
  course: SessionCourse = courseOf(role.env),
): readonly Standing[] {
  const { env } = role;
  const scripts = Object.values(env.scripts);
  if (scripts.some(hasStream)) return [];
  const required = requiredRoles(role);
  return scripts.flatMap((script) => {
    const isRequired = required.includes(script.role);
    const own = isRequired ? course : withoutOptional(env, course);
    const members = membersOf(env.session.participants, script.role);
    const senders = members
      .map((device) => standingOf(env, script.role, device, script, own))
      .filter(({ maySend }) => maySend);
    // Another member may fill a quorum. If none can, its receiver aborts.
    const isReplaceable = members.length > 1 && role.confirmation.isOptional(script.role);
    return isReplaceable
      ? senders.map((each) => Object.assign(each, { hasFailed: false }))
      : senders;
  });
}

/** Takes optional messages for over, and those of a family that has sent enough of them. */
export function withoutOptional(
  { ledger, session, scripts }: Reader,
  course: SessionCourse,
): SessionCourse {
  const isSatisfied = (wait: EventWait): boolean => {
    if (wait.onTimeout !== undefined) return true;
    const events = ledger
      .events({ session: session.id })
      .filter(({ step }) => labelOf(step) === wait.label);
    const iteration = events.reduce((last, event) => Math.max(last, event.iteration), 0);
    const authors = new Set(
      events.flatMap((event) => (event.iteration === iteration ? event.author : [])),
    );
    const { atLeast } = {
      atLeast: 1,
      ...(wait.only === undefined && amountsOf(wait, session, iteration)),
    };
    return authors.size >= atLeast;
  };
  const waits = Object.values(scripts)
    .flatMap(({ steps }) => allNodes(steps))
    .filter(isEventWait);
  const optional = waits.filter((wait) => isPartial(wait) && isSatisfied(wait));
  return { ...course, over: new Set([...course.over, ...optional.map(({ label }) => label)]) };
}

/** The roles whose abort ends the session for all others. */
export function decisiveRoles({ env: { session }, confirmation }: Role): readonly string[] {
  return Object.keys(session.participants).filter(
    (role) => typeof session.participants[role] === "string" && !confirmation.isDispensable(role),
  );
}
