/** How far each role of a session has come, as the ledger shows it. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { hasStream } from "../../monitor/local-types.ts";
import { abortedError } from "../../wait/aborts.ts";
import { isOptionalRole } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { placeOf } from "../role/role-env.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import { courseOf } from "./ledger-view.ts";
import type { Course, Reader } from "./ledger-view.ts";
import { messagesIn, progressMarks, remainingAfter } from "./remaining.ts";
import { trace } from "./trace.ts";
import type { Counted } from "./trace.ts";

/** What the ledger shows of one role on one device. */
export interface Standing {
  readonly device: string;
  readonly role: string;
  readonly abort: SignedEvent | undefined;
  /** Absent if the role has also aborted. */
  readonly completion: SignedEvent | undefined;
  readonly hasEnded: boolean;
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

export interface Role {
  readonly env: RoleEnv;
}

/** @param script absent if the session can do without the role's steps, so that only its end counts */
export function standingOf(
  env: Reader,
  role: string,
  device: string,
  script?: Script,
  course?: Course,
  counted: Counted = "needed",
): Standing {
  const { ledger, session, past } = env;
  const own = { session: session.id, authors: [device] };
  const end = causalRecords(env).endOf(role, device);
  const { abort, unopposedCompletion: completion, hasEnded } = end;
  const hasFinished = (completion ?? end.confirmation) !== undefined;
  const known = { device, role, abort, completion, hasEnded, hasFinished };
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
  const { writes, calls } = scriptFacts(script);
  const labels = new Set(messagesIn(script.steps, role));
  const marks = new Set(progressMarks(script.steps, role));
  const progress = ledger
    .events(own)
    .filter((event) => marks.has(messageLabel(event.step)) && past.isComplete(event));
  const sent = progress.filter(({ step }) => labels.has(messageLabel(step)));
  const traced = course && trace(course, script, device, counted);
  const { mayAct, maySend, mustAct, mustSend } =
    traced?.left ??
    remainingAfter(
      script,
      progress.map(({ step }) => messageLabel(step)),
      course?.over,
      course?.actionsOf(device),
    );
  // A `send` to a family has an event for each member.
  const isMidway =
    traced === undefined &&
    writes.some(({ label, toEach, toOnly }) => {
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
  return {
    ...known,
    isThrough,
    maySend: !hasFinished && (maySend || isMidway),
    mustSend: !hasFinished && mustSend,
    hasFailed,
    lastMessage: sent.at(-1),
    hasCalls: calls.length > 0,
  };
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
export function sendersOf(role: Role, course: Course = courseOf(role.env)): readonly Standing[] {
  const { env } = role;
  const scripts = Object.values(env.scripts);
  if (scripts.some(hasStream)) return [];
  return scripts.flatMap((script) => {
    const members = membersOf(env.session.participants, script.role);
    const senders = members
      .map((device) => standingOf(env, script.role, device, script, course))
      .filter(({ maySend }) => maySend);
    // Another member may fill a quorum. If none can, its receiver aborts.
    const isReplaceable = members.length > 1 && isOptionalRole(env, script.role);
    return isReplaceable
      ? senders.map((each) => Object.assign(each, { hasFailed: false }))
      : senders;
  });
}

/** The families that wait for these senders. The abort of all of one's members shows that their messages will not come. */
export function receivingFamilies(
  { session, scripts }: Reader,
  senders: readonly Pick<Standing, "role">[],
): readonly string[] {
  const sends = (name: string): boolean => senders.some(({ role }) => role === name);
  const isAwaitedBy =
    (role: string) =>
    (node: ScriptNode): boolean => {
      if (isEventWait(node)) return node.onTimeout === undefined && sends(node.from);
      // Within one family, the receivers wait at the write.
      return (
        isEventWrite(node) && node.addressed === true && node.onTimeout === undefined && sends(role)
      );
    };
  return Object.values(scripts).flatMap(({ role, steps }) =>
    typeof session.participants[role] !== "string" &&
    scriptFacts({ steps }).nodes.some(isAwaitedBy(role))
      ? role
      : [],
  );
}
