/** The error of a race that no block can win. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";

/** What this role knows about a block that has lost. It has neither field if only the arbiter knows the cause. */
export interface Loss {
  /** The error that stopped this role's part of the block. */
  readonly failure?: ProtocolError | undefined;
  /** The step whose messages did not count. Unlike the error, it survives a restart. */
  readonly uncounted?: string | undefined;
  /** Absent if the block's interrupt was never sent. */
  readonly openedAt?: number | undefined;
}

/** @param arbiter absent at the arbiter itself */
export function allBlocksLost(
  all: readonly Loss[],
  where: ErrorPlace,
  arbiter: string | undefined,
): ProtocolError {
  const losses = all.filter(
    ({ failure, uncounted, openedAt }) => (failure ?? uncounted ?? openedAt) !== undefined,
  );
  const errors = losses.flatMap(({ failure }) => failure ?? []);
  const steps = losses.flatMap(({ uncounted }) => uncounted ?? []);
  const timeouts = losses.flatMap(({ failure, uncounted }) =>
    uncounted !== undefined ? [] : (failure ?? []),
  );
  const missing = [...new Set(timeouts.flatMap((error) => error.missing))];
  const isUnexplained = arbiter !== undefined && steps.length + timeouts.length === 0;
  const what = [
    `every block of the race has ${timeouts.length === losses.length ? "timed out" : "lost"}`,
    ...steps.map((step) => `too few messages counted at '${step}'`),
    ...timeouts.flatMap(({ where: { step } }) =>
      step === undefined ? [] : `the deadline passed at '${step}'`,
    ),
    ...(isUnexplained ? [`only its arbiter, ${arbiter}, knows at which step`] : []),
    ...(missing.length === 0 ? [] : [`not heard from: ${missing.join(", ")}`]),
  ].join("; ");
  const kind =
    steps.length === losses.length
      ? ({ code: "Aborted", reason: "NoQuorum" } as const)
      : ({ code: "Timeout" } as const);
  const todo = checkBeforeRepeat;
  const cause = timeouts[0] ?? errors[0];
  return new ProtocolError({ ...kind, what, todo, where, missing, cause });
}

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
