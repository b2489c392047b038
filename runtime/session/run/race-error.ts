/**
 * Builds the errors of a race that ends without a winner: every block has lost, or the arbiter,
 * which records the winner, is silent.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";

/**
 * This role's knowledge of why a block has lost its race: an error (`failure`), or a step with too
 * few accepted messages (`uncounted`). It has neither if only the race's arbiter knows the cause.
 */
export interface Loss {
  /** The error that stopped this role's part of the block. */
  readonly failure?: ProtocolError | undefined;
  /**
   * The step at which the block lost because too few messages counted, that is, were accepted by
   * their receivers. Unlike `failure`, it survives a restart.
   */
  readonly uncounted?: string | undefined;
  /**
   * The epoch from which the block could win. Absent if the block begins with an interrupt, a
   * message without a deadline, that was never sent.
   */
  readonly openedAt?: number | undefined;
}

/**
 * Builds the error for a race in which every block has lost.
 * @param arbiter the arbiter's device id; absent at the arbiter itself
 */
export function allBlocksLost(
  all: readonly Loss[],
  where: ErrorPlace,
  arbiter: string | undefined,
): ProtocolError {
  // Ignore blocks that never began, because their interrupt was not sent.
  const losses = all.filter(
    ({ failure, uncounted, openedAt }) => (failure ?? uncounted ?? openedAt) !== undefined,
  );
  const errors = losses.flatMap(({ failure }) => failure ?? []);
  const uncountedSteps = losses.flatMap(({ uncounted }) => uncounted ?? []);
  const timeouts = losses.flatMap(({ failure, uncounted }) =>
    uncounted !== undefined ? [] : (failure ?? []),
  );
  const missing = [...new Set(timeouts.flatMap((error) => error.missing))];
  const isUnexplained = arbiter !== undefined && uncountedSteps.length + timeouts.length === 0;
  const what = [
    `every block of the race has ${timeouts.length === losses.length ? "timed out" : "lost"}`,
    ...uncountedSteps.map((step) => `too few messages counted at '${step}'`),
    ...timeouts.flatMap(({ where: { step } }) =>
      step === undefined ? [] : `the deadline passed at '${step}'`,
    ),
    ...(isUnexplained ? [`only its arbiter, ${arbiter}, knows at which step`] : []),
    ...(missing.length === 0 ? [] : [`not heard from: ${missing.join(", ")}`]),
  ].join("; ");
  const kind =
    uncountedSteps.length === losses.length
      ? ({ code: "Aborted", reason: "NoQuorum" } as const)
      : ({ code: "Timeout" } as const);
  const todo = checkBeforeRepeat;
  const cause = timeouts[0] ?? errors[0];
  return new ProtocolError({ ...kind, what, todo, where, missing, cause });
}

/** Builds the error for a race whose arbiter has not recorded a winner by the deadline. */
export function arbiterSilent(
  arbiter: string,
  losses: readonly Loss[],
  where: ErrorPlace,
): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    what: `the race's arbiter has not named a winner in time; not heard from: ${arbiter}`,
    todo: checkBeforeRepeat,
    where,
    missing: [arbiter],
    cause: losses.find(({ failure }) => failure !== undefined)?.failure,
  });
}
