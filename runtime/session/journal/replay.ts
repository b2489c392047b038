/**
 * Limits how long a resumed role waits for the actions and checks that it calls again during its
 * replay. Their journalled answers stand, but the functions still run in order, because they may
 * rebuild state on `device`, the private inputs. Those that do not use `device` are awaited only
 * briefly.
 */
import { getOrMake } from "../../get-or-make.ts";
import { nowOf } from "../../time/time-source.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Journal } from "./journal.ts";
import type { RoleSecret } from "./secret.ts";

/**
 * The time limit for an action or check that a replay calls again. It halves with each step that
 * exceeds it, so all such steps together take less than twice as long.
 */
const CALL_LIMIT_MS = 5000;

/** The replay state by journal, which a role shares with its calls. */
const replays = new WeakMap<Journal, Replay>();

/** Returns a role's replay state, or `undefined` in its first run. */
export function replayOf({ journal, isResumed }: RoleSecret): Replay | undefined {
  return isResumed === true ? getOrMake(replays, journal, () => new Replay()) : undefined;
}

export class Replay {
  /**
   * The steps whose action or check, called again during the replay, has exceeded its time limit.
   */
  readonly #hanging = new Set<string>();
  readonly #sessions = new WeakSet<object>();
  /**
   * The epoch after which the replay stops waiting for the actions and checks that it calls again.
   */
  #end = Infinity;

  /**
   * Limits the replay to half of the time until the session's next deadline, leaving the rest to
   * the role. Only the first call for each session has an effect.
   */
  endBefore(session: object, time: TimeSource, deadline: () => number): void {
    if (this.#sessions.has(session)) return;
    this.#sessions.add(session);
    this.#end = Math.min(this.#end, (nowOf(time) + deadline()) / 2);
  }

  /**
   * Returns the epoch until which a replay waits for an action or check that it calls again at this
   * moment.
   */
  deadlineOf(step: string, time: TimeSource): number {
    const ms = this.#hanging.has(step) ? 0 : CALL_LIMIT_MS / 2 ** this.#hanging.size;
    const end = nowOf(time) + ms / (time.epochMs ?? 1000);
    if (time.fraction !== undefined) return Math.min(end, this.#end);
    // Round to a whole epoch, because this clock has no timers between epochs.
    return Math.min(
      (this.#hanging.size === 0 ? Math.ceil : Math.floor)(end),
      Math.floor(this.#end),
    );
  }

  /**
   * Records that a step's function exceeded its time limit during the replay, so that its later
   * calls are not awaited.
   */
  outlasted(step: string): void {
    this.#hanging.add(step);
  }
}
