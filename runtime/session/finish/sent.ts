/**
 * Finds the messages that a role has sent, from which its remaining work is estimated.
 *
 * A bounded loop with checkpoints continues in nested sessions, its *segments*. Events have no
 * parents in other sessions, so a role's end record can overtake its messages there, and does not
 * show which ones the role had seen. The role therefore states both in a *progress record*, just
 * before its end record.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import { SessionComputed, isComputedPayload, progressStep } from "../../event/computed.ts";
import { continuedStep } from "../../event/continued.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { requiredRoles } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { laterSegments } from "../role/segment.ts";
import type { LaterSegment } from "../role/segment.ts";
import type { EventWriter } from "../send/write.ts";
import type { ProgressReader } from "./ledger-view.ts";
import { messagesIn, progressMarks } from "./remaining.ts";

export interface Sent {
  /** The labels from `progressMarks` that the role has sent, oldest first. */
  readonly labels: readonly string[];
  /** The hash of the role's last message. */
  readonly last: string | undefined;
  /** True if a `send` to a family has reached only some of its members. */
  readonly isPartlySent: boolean;
  /** The hashes of the required roles' last messages that the role had when it ended in a segment. */
  readonly seen: readonly string[];
}

/** Returns what a device has sent in a role, according to its events and its progress record. */
export function sentBy(env: ProgressReader, script: Script, device: string): Sent {
  const { ledger, session, past, scripts } = env;
  const sent = sentOnLedger(env, script, device);
  if (Object.values(scripts).every(({ streams }) => streams === undefined)) return sent;
  const record = ledger
    .events({ session: session.id, step: progressStep(script.role), authors: [device] })
    .find((event) => past.isComplete(event));
  if (!isComputedPayload(record?.payload)) return sent;
  const { labels = "", last, partly, seen = "" } = record.payload.hashes;
  const stated = { labels: labels.split(" "), last, isPartlySent: partly !== undefined };
  // The events take precedence if they go at least as far as the record.
  const isOvertaken = last !== undefined && last !== sent.last && !isAfter(env, sent.last, last);
  return { ...(isOvertaken ? stated : sent), seen: seen.split(" ") };
}

/** Writes the role's progress record, if its session has continued in a segment. Call it before an end record. */
export function recordProgress(env: RoleEnv, writer: EventWriter): void {
  const { session, script, scripts, device } = env;
  if (laterSegments(env).length === 0 || ownEnd(env).hasEnded) return;
  const { labels, last, isPartlySent } = sentOnLedger(env, script, device.id);
  const seen = requiredRoles(env).flatMap((role) =>
    membersOf(session.participants, role).flatMap(
      (member) => (scripts[role] && sentOnLedger(env, scripts[role], member).last) ?? [],
    ),
  );
  const hashes = {
    labels: labels.filter((label, at) => !labels.includes(label, at + 1)).join(" "),
    ...(last !== undefined && { last }),
    ...(isPartlySent && { partly: "" }),
    seen: seen.join(" "),
  };
  writer.writeRecord(progressStep(script.role), SessionComputed, { hashes });
}

/**
 * Returns the later segment that a device has reached in a role, and those that other roles have
 * opened after it. `current` is absent in the first segment.
 */
export function segmentsFrom(
  env: ProgressReader,
  script: Script,
  device: string,
): { readonly current: LaterSegment | undefined; readonly ahead: readonly LaterSegment[] } {
  const { ledger } = env;
  const segments = laterSegments(env);
  if (segments.length === 0) return { current: undefined, ahead: [] };
  const step = continuedStep(script.role, segments[0]?.loop ?? "");
  const sessions = [env, ...segments].map(({ session }) => session.id);
  const left = sessions.findLastIndex(
    (session) => ledger.events({ session, step, authors: [device] }).length > 0,
  );
  const written = sessions.findLastIndex((id) => marksIn(env, id, script, device).length > 0);
  const at = Math.min(Math.max(left + 1, written), segments.length);
  return { current: segments[at - 1], ahead: segments.slice(at) };
}

/**
 * Reads a role's messages from its session and its current segment. The segments between are left
 * out, because some devices may have dropped them.
 */
function sentOnLedger(env: ProgressReader, script: Script, device: string): Sent {
  const { current } = segmentsFrom(env, script, device);
  const progress = [env, ...(current ? [current] : [])].flatMap(({ session }) =>
    marksIn(env, session.id, script, device),
  );
  const labels = new Set(messagesIn(script.steps, script.role));
  const sent = progress.filter(({ step }) => labels.has(messageLabel(step)));
  // A `send` to a family has an event for each member, so it can be partly done.
  const isPartlySent = scriptFacts(script).writes.some(({ label, toEach, toOnly }) => {
    if (toEach === undefined || toOnly !== undefined) return false;
    const events = sent.filter(({ step }) => labelOf(step) === label);
    const last = events.at(-1);
    const { length } = events.filter(
      ({ session, iteration }) => session === last?.session && iteration === last.iteration,
    );
    return length > 0 && length < membersOf(env.session.participants, toEach).length;
  });
  return {
    labels: progress.map(({ step }) => messageLabel(step)),
    last: sent.at(-1)?.hash,
    isPartlySent,
    seen: [],
  };
}

/** Returns the device's events in one session that show the role's progress. */
function marksIn(
  { ledger, past }: ProgressReader,
  session: string,
  { steps, role }: Script,
  device: string,
): readonly SignedEvent[] {
  const marks = new Set(progressMarks(steps, role));
  return ledger
    .events({ session, authors: [device] })
    .filter((event) => marks.has(messageLabel(event.step)) && past.isComplete(event));
}

function isAfter({ past }: ProgressReader, later: string | undefined, earlier: string): boolean {
  return later !== undefined && past.isBefore(earlier, later);
}
