/**
 * Queries the events that this device has already written in a session. A role that resumes must
 * stay consistent with them.
 */
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { FirstEvent, OpenStep } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentEvents } from "../../ledger/live.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { RoleEnv } from "./role-env.ts";

type Author = Pick<RoleEnv, "ledger" | "session" | "device">;

/** Returns the epoch of the device's last event in a session, or 0. */
export function lastEpoch(ledger: Ledger, author: string, session: string): number {
  const own = recentEvents(ledger, { session, authors: [author] });
  return own.reduce((last, { epoch }) => Math.max(last, epoch), 0);
}

/** Returns the clock, shifted forward if necessary so that it shows at least `epoch`. */
export function clockFrom(time: TimeSource, epoch: number): TimeSource {
  const ahead = epoch - time.epoch();
  if (ahead <= 0) return time;
  return {
    epochMs: time.epochMs ?? 1000,
    ...(time.fraction && { fraction: time.fraction.bind(time) }),
    epoch: () => time.epoch() + ahead,
    at: (due, callback, order) => time.at(due - ahead, callback, order),
  };
}

/**
 * Returns the branch of a choice that this device has already begun to write, if any. A replay must
 * follow that branch: it may see events that the first run lacked, and could otherwise decide on a
 * second branch.
 */
export function branchWritten(
  { ledger, session, device }: Author,
  firsts: readonly FirstEvent[],
): string | undefined {
  const branches = new Map<SignedEvent | undefined, string>();
  const events: SignedEvent[] = [];
  for (const { branch, step, iteration } of firsts) {
    for (const event of ledger.events({
      session: session.id,
      step,
      iteration,
      authors: [device.id],
    })) {
      if (!branches.has(event)) branches.set(event, branch);
      events.push(event);
    }
  }
  return branches.get(ledger.ordered(session.id, events)[0]);
}

/**
 * Tells whether this device can still write its event for a step that can end without that event.
 * The result is `"open"` if it can, and `"written"` if it already has. It is `"passed"` if an
 * earlier run skipped the step and wrote later ones, so that the event would be out of order.
 */
export function contributionState(
  { ledger, session, device, script }: RoleEnv,
  open: OpenStep,
): "open" | "written" | "passed" {
  const slot = {
    session: session.id,
    step: open.step,
    iteration: open.iteration,
    authors: [device.id],
  };
  if (ledger.events(slot).length > 0) return "written";
  const latest = latestIterations(ledger, session, device.id);
  const hasLater = open.later.some(({ step, iteration }) => (latest.get(step) ?? -1) >= iteration);
  return hasLater || ownEnd({ ledger, session, device, script }).hasReturned ? "passed" : "open";
}

interface Progress {
  readonly author: string;
  readonly latest: Map<string, number>;
  nextNonce: number;
}

/**
 * The cache for `latestIterations`. It is updated incrementally, because a loop reads it in every
 * iteration.
 */
const progressCache = new WeakMap<Ledger, WeakMap<Session, Progress>>();

/**
 * Returns the author's highest iteration of each step, by the step's full name and by its label.
 */
function latestIterations(
  ledger: Ledger,
  session: Session,
  author: string,
): ReadonlyMap<string, number> {
  const sessions = getOrMake(progressCache, ledger, () => new WeakMap<Session, Progress>());
  const cached = sessions.get(session);
  if (cached?.author === author && cached.nextNonce === ledger.nextNonce(author, session.id))
    return cached.latest;
  const progress: Progress = { author, latest: new Map(), nextNonce: 0 };
  for (const event of ledger.events({ session: session.id, authors: [author] }))
    addEvent(progress, event);
  sessions.set(session, progress);
  return progress.latest;
}

/** Adds a newly written event to the cache of `latestIterations`. */
export function noteWritten(ledger: Ledger, session: Session, event: SignedEvent): void {
  const progress = progressCache.get(ledger)?.get(session);
  if (progress?.author === event.author && progress.nextNonce === event.nonce)
    addEvent(progress, event);
}

function addEvent(progress: Progress, { step, iteration, nonce }: SignedEvent): void {
  for (const name of [step, labelOf(step)])
    progress.latest.set(name, Math.max(progress.latest.get(name) ?? 0, iteration));
  progress.nextNonce = Math.max(progress.nextNonce, nonce + 1);
}
