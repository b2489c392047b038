/**
 * The waits that a stream adds to those of its script: for a segment's end, and for peers that are
 * behind. A stream is a loop without a bound, and runs in segments: nested sessions with a fixed
 * number of iterations each.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { Stream } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import { continuedStep } from "../../event/continued.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { membersOf } from "../../event/session.ts";
import type { Instruction, Wanted } from "../../interpreter/instruction.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { Task } from "../../task.ts";
import { awaitsInterrupt } from "../../interpreter/wait-times.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import { serverRoles } from "../finish/server-rule.ts";
import { awaitReply } from "../receive/reply.ts";
import { awaitedOnServer } from "../role/awaited.ts";
import { deadlineFor } from "../role/deadline.ts";
import { requiredOnServer } from "../role/overdue.ts";
import { isRequiredInStream } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { isScheduled } from "../role/scheduled.ts";
import type { Stages } from "./stages.ts";
import { segmentOf } from "../role/segment.ts";

export type Wait = Extract<Instruction, { readonly kind: "AwaitEvent" | "AwaitBranch" }>;

/** The epochs that a device gets to catch up, if the stream can continue without it. */
const CATCH_UP_WITHIN = 10;

/**
 * Yields to the clock's timers, so that steps that never wait do not starve the rest of the
 * process.
 */
export function* pause({ abort, env: { time, timeline }, step }: Stages): Task<void> {
  let isDue = false;
  // Hold the timeline, which would otherwise mistake this pause for the end of a replay.
  const hold = timeline.isReplaying ? timeline.hold() : undefined;
  try {
    yield* waitFor({
      ...abortWatch(abort.waitAt(step)),
      check: () => isDue || undefined,
      listen: (wake) => time.at(time.epoch(), () => ((isDue = true), wake())),
    });
  } finally {
    hold?.release();
  }
}

export function wantedBy(wait: Wait): readonly Wanted[] {
  return wait.kind === "AwaitEvent"
    ? [wait.wanted]
    : wait.alternatives.map((alternative) => alternative.wanted);
}

export function hasArrived(env: RoleEnv, wanted: Wanted): boolean {
  return eventsOf(env, wanted).length > 0;
}

/** Returns the events on the ledger that a wait asks for, without validating them. */
export function eventsOf(
  { ledger, session, device }: RoleEnv,
  wanted: Wanted,
): readonly SignedEvent[] {
  const { label, addressed, iteration, from } = wanted;
  const step = addressed ? addressedStep(label, device.id) : label;
  const authors = membersOf(session.participants, from);
  return ledger.events({ session: session.id, step, iteration, authors });
}

/**
 * Waits for a message in a role that cannot count the stream's iterations, and so follows the
 * sender (its leader) into the next segment. The wait ends when the message arrives, the sender
 * leaves the segment without writing it, the deadline passes, or the session is aborted.
 * @returns `undefined` if the sender has left the segment, and otherwise the wait with its
 * remaining time
 */
export function* awaitLeader(stages: Stages, stream: Stream, wait: Wait): Task<Wait | undefined> {
  const { env, abort } = stages;
  const { ledger, session, past, time } = env;
  const all = wantedBy(wait);
  const { label, from } = wait.kind === "AwaitBranch" ? wait : wait.wanted;
  const authors = membersOf(session.participants, from);
  const left = { session: session.id, step: continuedStep(from, stream.loop), authors };
  const slot = `leader ${label} ${all.map(({ iteration }) => iteration).join()}`;
  const labels = all.map((wanted) => wanted.label);
  const isRequired = !("onTimeout" in wait);
  const limit = deadlineFor(env, wait, {
    slot,
    labels,
    lastsUntilMinDeadline: true,
    awaitedSince: (since) =>
      isRequired
        ? requiredOnServer(env, from, since, labels)
        : awaitedOnServer(env, [from], since, labels),
  });
  const { within, awaited } = limit;
  let { deadline } = limit;
  const scope = abort.waitAt(label, from);
  const hasLeft = yield* awaitReply(env, { slot, within, deadline, isRequired }, (until) => {
    deadline = until;
    return {
      ...scope,
      check: () => {
        if (scope.aborts().decided || all.some((wanted) => hasArrived(env, wanted))) return false;
        return ledger.events(left).some((event) => past.isComplete(event)) || undefined;
      },
      deadline,
      awaited,
      atDeadline: () => false,
      kind: "NewEvents",
      need: 1,
      missing: () => authors,
    };
  });
  const end = endOf({ ...scope, deadline, awaited });
  if (hasLeft) return undefined;
  // A wait until a date, or without a deadline, has no remaining duration to adjust.
  if (wait.date !== undefined || awaitsInterrupt(wait)) return wait;
  // Subtract the delay that a caller grants, because the wait that follows adds it again.
  return { ...wait, within: Math.max(0, end - nowOf(time)) - (within - wait.within) };
}

/**
 * Applies back-pressure: a role that has just left segment n waits until its peers have left
 * segment n − 1. Every role waits here alike, so no step's deadline runs meanwhile. A device that
 * the stream can do without is awaited only briefly, and only if it has left segment n − 2.
 * @param segment the segment that this role has left
 * @param previous the segment before it, unless a restart lies between
 * @param failure returns the session's error, if it has ended
 */
export function* awaitPeers(
  base: Stages,
  stream: Stream,
  { session: { segment }, keepDeadline }: RoleEnv,
  previous: RoleEnv | undefined,
  failure: () => ProtocolError | undefined,
): Task<void> {
  const { ledger, session, time, script, device: self } = base.env;
  const index = segment?.index ?? 0;
  // The session ids of segments n, n − 1 and n − 2. Segment 0 is the base session itself.
  const [left = "", awaited = "", beforeAwaited] = [index, index - 1, index - 2].map((at) =>
    at > 0 ? segmentOf(session, stream, at).id : at === 0 ? session.id : undefined,
  );
  const endRecords = (id: string, role: string, device: string) => {
    if (id === session.id)
      return ledger.events({
        session: id,
        step: continuedStep(role, stream.loop),
        authors: [device],
      });
    const { completion } = recordsIn(ledger, id).endOf(role, device);
    return completion === undefined ? [] : [completion];
  };
  const peers = pacingRoles(base.env, stream).flatMap((role) => {
    const isRequired = isRequiredInStream(base.env, stream, role);
    return membersOf(session.participants, role)
      .filter((device) => device !== self.id || role !== script.role)
      .filter(
        (device) =>
          isRequired ||
          beforeAwaited === undefined ||
          endRecords(beforeAwaited, role, device).length > 0,
      )
      .map((device) => ({ role, device, isRequired }));
  });
  const behind = () =>
    peers.filter(
      ({ role, device }) =>
        // A peer's record of the segment's end is enough only with its causal past, which has the
        // values to compare.
        !endRecords(awaited, role, device).some(
          (event) => previous?.past.isComplete(event) ?? true,
        ) &&
        endRecords(left, role, device).length === 0 &&
        recordsIn(ledger, session.id).endOf(role, device).abort === undefined,
    );
  const scope = base.abort.waitAt(stream.loop);
  const missing = (areRequired: boolean): readonly string[] =>
    behind().flatMap(({ device, isRequired }) => (isRequired === areRequired ? device : []));
  function* wait(areRequired: boolean, deadline: number): Task<void> {
    const end = yield* waitFor({
      ...scope,
      sessions: [...new Set([left, awaited, ...scope.sessions])],
      check: () => failure() ?? (missing(areRequired).length === 0 || undefined),
      deadline,
      atDeadline: () => !areRequired || timeout(missing(true), scope.place),
      kind: "NewEvents",
      need: missing(areRequired).length,
      missing: () => missing(areRequired),
    });
    if (end instanceof ProtocolError) throw end;
  }
  const since = nowOf(time);
  // Only a simulated role limits its wait for a required device to catch up.
  yield* wait(true, since + (base.env.hosting.settings.maxDoubt ?? Infinity));
  if (missing(false).length === 0) return;
  yield* wait(false, keepDeadline("peers", since + CATCH_UP_WITHIN * (session.pace ?? 1)));
}

/**
 * Returns the roles that back-pressure waits for. A server that runs the stream on a schedule, such
 * as a subscription, waits for no client. It keeps the segments that a required client has not read
 * instead.
 */
function pacingRoles(env: RoleEnv, { roles }: Stream): readonly string[] {
  const served = serverRoles(env).filter((role) => roles.includes(role));
  return isScheduled(served.flatMap((role) => env.scripts[role] ?? [])) ? served : roles;
}

function timeout(missing: readonly string[], where: ErrorPlace): ProtocolError {
  const what = `the stream timed out waiting for ${missing.join(", ")} to catch up`;
  return new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where, missing });
}
