/**
 * A resumed role's past stands, whatever its code does now. Functions that have answered are still called in their
 * order, because they may rebuild state on `device`, but the role waits only for a while for those that do not use it.
 */
import { getOrMake } from "../../get-or-make.ts";
import { nowOf } from "../../time/time-source.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Journal } from "./journal.ts";
import type { RoleSecret } from "./secret.ts";

/** The wait for one call. It halves with each step that outlasts it, so all of those take less than twice as long. */
const PATIENCE_MS = 5000;

/** A role shares its journal with its calls. */
const replays = new WeakMap<Journal, Replay>();

/** `undefined` in a role's first run, which has no past. */
export function replayOf({ journal, isResumed }: RoleSecret): Replay | undefined {
  return isResumed === true ? getOrMake(replays, journal, () => new Replay()) : undefined;
}

export class Replay {
  readonly #hanging = new Set<string>();
  readonly #sessions = new WeakSet<object>();
  #end = Infinity;

  /** Leaves the role half of the time until the next deadline of the session. */
  endBefore(session: object, time: TimeSource, deadline: () => number): void {
    if (this.#sessions.has(session)) return;
    this.#sessions.add(session);
    this.#end = Math.min(this.#end, (nowOf(time) + deadline()) / 2);
  }

  /** The epoch until which a call that begins now is awaited. */
  deadlineOf(step: string, time: TimeSource): number {
    const ms = this.#hanging.has(step) ? 0 : PATIENCE_MS / 2 ** this.#hanging.size;
    const end = nowOf(time) + ms / (time.epochMs ?? 1000);
    if (time.fraction !== undefined) return Math.min(end, this.#end);
    // A clock that moves in whole epochs has no timers between them.
    return Math.min(
      (this.#hanging.size === 0 ? Math.ceil : Math.floor)(end),
      Math.floor(this.#end),
    );
  }

  /** The step's later calls are not awaited. */
  outlasted(step: string): void {
    this.#hanging.add(step);
  }
}
