/**
 * Reads from the ledger whether a block of a race has lost. A race runs several blocks of steps
 * concurrently, and one role, the arbiter, records which ended first. The side effects of the other
 * blocks must be undone or reported. The check needs only the block's id, which is journalled with
 * each side effect, so it works after a restart even if the role's script is not run again.
 */
import { blockIn, lostStep, wonStep } from "../../event/race.ts";
import type { Ledger } from "../../ledger/ledger.ts";

export interface BlockId {
  readonly session: string;
  readonly race: string;
  readonly iteration: number;
  readonly block: string;
  /** The id of the device that decides the race. */
  readonly arbiter: string;
}

/** Returns the journal key that marks a block as lost. */
export function lostKey({ session, race, iteration, block }: BlockId): string {
  return `${lostStep(race, block)} ${session} ${iteration}`;
}

/** Checks whether the two lists contain different blocks of the same race. */
export function areRivals(some: readonly BlockId[], others: readonly BlockId[]): boolean {
  return some.some(({ session, race, iteration, block }) =>
    others.some(
      (other) =>
        other.session === session &&
        other.race === race &&
        other.iteration === iteration &&
        other.block !== block,
    ),
  );
}

/**
 * Checks whether the arbiter has recorded that this block lost, or that another won. Any record
 * that the arbiter signed is trusted, because the session fails if the record breaks a rule.
 */
export function hasLost(
  ledger: Ledger,
  { session, race, iteration, block, arbiter }: BlockId,
): boolean {
  const slot = { session, iteration, authors: [arbiter] };
  const [won] = ledger.events({ ...slot, step: wonStep(race) });
  if (won !== undefined) return blockIn(won.payload) !== block;
  return ledger.events({ ...slot, step: lostStep(race, block) }).length > 0;
}
