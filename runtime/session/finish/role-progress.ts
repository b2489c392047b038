/**
 * Computes from the ledger how far each role of a session has progressed. A device uses this to
 * decide whether the session can still complete, and so whether to keep or undo its side effects
 * (docs/internals/outcomes.md).
 *
 * An abort alone does not show that the session has failed. If a shop aborts before it sends the
 * `Confirm` that ends the protocol, nobody can receive it. But if the customer times out while
 * waiting for `Confirm`, the shop may have sent it and completed. So this file also reports the
 * *work* that a role has left: messages to send, and local steps that can have a side effect.
 *
 * A *family* is a role played by several devices, and a *stream* is a loop without a bound.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { membersOf } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { hasStream } from "../../monitor/local-types.ts";
import { abortedError } from "../../wait/aborts.ts";
import { isOptionalRole } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { placeOf } from "../role/role-env.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import { ledgerViewOf } from "./ledger-view.ts";
import type { LedgerView, ProgressReader } from "./ledger-view.ts";
import { remainingAfter } from "./remaining.ts";
import { sentBy } from "./sent.ts";
import { trace } from "./trace.ts";
import type { WorkFilter } from "./trace.ts";

/** The progress of one role on one device, according to the ledger. */
export interface RoleProgress {
  readonly device: string;
  readonly role: string;
  readonly abort: SignedEvent | undefined;
  /**
   * The role's completion record, which it writes last, once its result is final. Absent if the
   * role has also aborted.
   */
  readonly completion: SignedEvent | undefined;
  /** True if the role has recorded its completion or its abort. */
  readonly hasEnded: boolean;
  /** True if the role's script has returned, although the role may still wait for the outcome. */
  readonly hasFinished: boolean;
  /**
   * True if the role has no message or action left, although it may still have messages to receive.
   */
  readonly hasNoWorkLeft: boolean;
  /** True if the role may have a message left to send. */
  readonly maySend: boolean;
  /**
   * True if the role's script has not returned, and every remaining path either has a message of
   * the role or aborts the session.
   */
  readonly mustSend: boolean;
  /**
   * True if the role has aborted with work left, which shows that the session cannot complete.
   * After a timeout, only a message that it had to send counts as such work.
   */
  readonly hasFailed: boolean;
  /** The hash of the role's last message. */
  readonly lastMessage: string | undefined;
  /** The hashes of messages in a loop's segments that precede the role's end record. */
  readonly seen: readonly string[];
  /** True if the role has calls, and so may have sent messages in nested sessions too. */
  readonly hasCalls: boolean;
}

/** A running role, of which only the environment is needed. */
export interface Role {
  readonly env: RoleEnv;
}

/**
 * Computes the progress of one role on one device.
 * @param script absent if the session can do without the role's steps, so that only its end counts
 * @param view if given, the role is traced through its loops, choices and calls; otherwise its
 * remaining work is estimated from its last message
 * @param workFilter selects whether optional messages and calls count as work
 */
export function progressOf(
  env: ProgressReader,
  role: string,
  device: string,
  script?: Script,
  view?: LedgerView,
  workFilter: WorkFilter = "needed",
): RoleProgress {
  const end = causalRecords(env).endOf(role, device);
  const { abort, unopposedCompletion: completion, hasEnded } = end;
  const hasFinished = (completion ?? end.confirmation) !== undefined;
  const known = { device, role, abort, completion, hasEnded, hasFinished };
  if (script === undefined)
    return {
      ...known,
      hasNoWorkLeft: true,
      maySend: false,
      mustSend: false,
      hasFailed: false,
      lastMessage: undefined,
      seen: [],
      hasCalls: false,
    };
  const sent = sentBy(env, script, device);
  const traced = view && trace(view, script, device, workFilter);
  const { mayAct, maySend, mustAct, mustSend } =
    traced?.left ?? remainingAfter(script, sent.labels, view?.over, view?.actionsOf(device));
  const isPartlySent = traced === undefined && sent.isPartlySent;
  const hasNoWorkLeft = hasFinished || !(mayAct || isPartlySent);
  // A timeout alone proves no failure: the awaited message may be the session's last, and its
  // author may have completed.
  const isTimeout = abort !== undefined && abortCauseOf(abort)?.code === "Timeout";
  // If the role was traced through the ledger (`view`), require work on every path, because later
  // events may yet show that it had nothing left.
  const isCutShort = !isTimeout && (view === undefined || mustAct || isPartlySent);
  const hasFailed = abort !== undefined && !hasNoWorkLeft && (mustSend || isCutShort);
  return {
    ...known,
    hasNoWorkLeft,
    maySend: !hasFinished && (maySend || isPartlySent),
    mustSend: !hasFinished && mustSend,
    hasFailed,
    lastMessage: sent.last,
    seen: sent.seen,
    hasCalls: scriptFacts(script).calls.length > 0,
  };
}

/** Builds the error that an abort record stands for. */
export function errorOfAbortRecord(
  env: RoleEnv,
  label: string,
  record: SignedEvent,
): ProtocolError {
  const aborts = { by: [record.author], left: [], decided: true, cause: abortCauseOf(record) };
  return abortedError(aborts, placeOf(env, label), []);
}

/**
 * Returns the roles that may still have to send a required message, including the members of a
 * family that has not sent enough. A session with a stream has none, because a cancellation is its
 * normal end.
 */
export function pendingSenders(
  role: Role,
  view: LedgerView = ledgerViewOf(role.env),
): readonly RoleProgress[] {
  const { env } = role;
  const scripts = Object.values(env.scripts);
  if (scripts.some(hasStream)) return [];
  return scripts.flatMap((script) => {
    const members = membersOf(env.session.participants, script.role);
    const senders = members
      .map((device) => progressOf(env, script.role, device, script, view))
      .filter(({ maySend }) => maySend);
    // A member's abort is no failure, because another member may fill the quorum. If none can, the
    // receiver aborts.
    const isReplaceable = members.length > 1 && isOptionalRole(env, script.role);
    return isReplaceable
      ? senders.map((each) => Object.assign(each, { hasFailed: false }))
      : senders;
  });
}

/**
 * Returns the families that wait for a message from one of these senders, and cannot continue
 * without it. Callers treat the abort of all members of such a family as a failure of the session.
 */
export function receivingFamilies(
  { session, scripts }: ProgressReader,
  senders: readonly Pick<RoleProgress, "role">[],
): readonly string[] {
  const sends = (name: string): boolean => senders.some(({ role }) => role === name);
  const isAwaitedBy =
    (role: string) =>
    (node: ScriptNode): boolean => {
      if (isEventWait(node)) return node.onTimeout === undefined && sends(node.from);
      // Within one family, the receivers wait at the write node.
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
