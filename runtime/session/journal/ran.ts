/**
 * The actions that a host's roles have begun in a session. If the session fails, its error names
 * them, so that the application can find a side effect that no step was marked for.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ActionRun } from "../../../dsl/errors/errors.ts";

/** The length past which a list drops the earlier calls of steps that ran repeatedly. */
const MAX_RUNS = 20;

export type RunsChange = (ran: readonly ActionRun[]) => readonly ActionRun[];

/** The place where a host keeps the list. */
export interface RunLog {
  readonly ran: readonly ActionRun[];
  /** True if the list has outlived the roles' earlier runs. Otherwise their replay fills it again. */
  readonly hasEarlierRuns: boolean;
  changeRuns(change: RunsChange): void;
}

export class MemoryRunLog implements RunLog {
  ran: readonly ActionRun[] = [];
  readonly hasEarlierRuns = false;

  changeRuns(change: RunsChange): void {
    this.ran = change(this.ran);
  }
}

/**
 * Lists a call of an action.
 * @returns a function that takes it off the list again, for an action that did not start after all
 */
export function noteRun(log: RunLog, run: ActionRun): () => void {
  const isSame = ({ idempotencyKey }: ActionRun): boolean => idempotencyKey === run.idempotencyKey;
  if (log.ran.some(isSame)) return () => undefined;
  log.changeRuns((ran) => (ran.some(isSame) ? ran : bounded([...ran, run])));
  return () => log.changeRuns((ran) => ran.filter((each) => !isSame(each)));
}

function bounded(all: readonly ActionRun[]): readonly ActionRun[] {
  if (all.length <= MAX_RUNS) return all;
  // Every step keeps its latest call, so that a long loop cannot hide a charge before it.
  const dropped = all.findIndex(
    ({ role, step }, at) =>
      all.findLastIndex((each) => each.step === step && each.role === role) > at,
  );
  return all.filter((_, at) => at !== dropped);
}

/** Gives a session's error the list, unless that is empty, and returns the error. */
export function withRan<Failure>(error: Failure, ran: readonly ActionRun[] = []): Failure {
  if (error instanceof ProtocolError && ran.length > 0)
    Reflect.set(error, "ran", structuredClone(ran));
  return error;
}
