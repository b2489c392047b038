/**
 * A side effect without `undo` must be reported to the application as an *orphan* if it turns out
 * to be part of no result. That can depend on two later events: whether a receiver continues with
 * its message, if the session can do without that message, and whether the other roles' remaining
 * steps succeed. This file journals each as a `Dependency`, which `conditions.ts` checks against
 * the ledger. An entry describes the event in full, because a host that restarts may not have the
 * scripts.
 */
import type { Finishing, Hold } from "../finish/complete.ts";
import type { ActionCall, Site } from "../journal/effect.ts";
import { longestRun } from "../role/duration.ts";
import { messageOf, requestTallies } from "./message-counts.ts";
import type { Author, Message } from "./message-counts.ts";
import type { LaterSteps } from "./later-steps.ts";
import { laterStepsOf } from "./later-steps.ts";

/** A pseudo action key for the steps after the role's end, on which all of its actions depend. */
export const LATER_STEPS = "later steps";

/**
 * The seconds to wait for silent peers' records after the session's last deadline, among peers and
 * on a server. The side effect is then kept, so that its role's secrets can be erased.
 */
const SILENCE_LIMIT = { peers: 30 * 86_400, server: 3600 };

export interface Dependency extends Pick<Author, "session" | "script"> {
  /**
   * The event that decides whether the side effect is kept: the use of an optional message, or the
   * success of the other roles' remaining steps.
   */
  readonly subject: Message | LaterSteps;
  /** The epoch at which the side effect is kept if no ledger record has decided otherwise. */
  readonly until: number;
}

/**
 * If the action computes an optional message, makes its side effect depend on whether a receiver
 * continues with that message. Also asks the receivers for tallies, the records that show this.
 * Call it before the action's answer is journalled.
 */
export function followMessage(
  role: Finishing,
  { key, undo }: ActionCall,
  site: Pick<Site, "call" | "to">,
): void {
  const message = messageOf(role.env, site);
  if (message?.receivers === undefined) return;
  if (undo === undefined) recordDependency(role, key, message);
  // With `failover`, the family's vote shows which messages count, so no tally is needed.
  if (message.receivers !== "vote") requestTallies(role);
}

/**
 * Returns a `Hold` (normally a wait before a role completes) that does not wait. It only journals
 * the other roles' remaining steps, so that this role's side effects are reported if one of those
 * fails. Returns `undefined` if there are no side effects.
 */
export function laterStepsHold(role: Finishing): Hold | undefined {
  const { effects, secret } = role.env;
  if (effects.all.size === 0) return undefined;
  return {
    needsRecord: false,
    *wait() {
      const steps = laterStepsOf(role);
      if (steps !== undefined) recordDependency(role, LATER_STEPS, steps);
      yield* secret.journal.flush();
      return undefined;
    },
  };
}

function recordDependency({ env }: Finishing, key: string, subject: Dependency["subject"]): void {
  const { session, script, effects, hosting, time } = env;
  const entry: Dependency = {
    session: { id: session.id, participants: session.participants },
    script: { role: script.role },
    subject,
    until:
      time.epoch() +
      Math.min(longestRun(env), Number.MAX_SAFE_INTEGER) +
      (SILENCE_LIMIT[hosting.rule.decider] * 1000) / (time.epochMs ?? 1000),
  };
  effects.dependOn(key, JSON.stringify(entry));
}

export function readDependency(text: string): Dependency;
// An unchecked cast, which is safe because the journal is authenticated and `recordDependency`
// wrote the entry.
export function readDependency(text: string): unknown {
  const entry: unknown = JSON.parse(text);
  return entry;
}
