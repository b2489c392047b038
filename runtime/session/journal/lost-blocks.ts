/** Names a block of a race, so that the ledger can tell whether its steps count, also for a role that is not replayed. */
import { blockIn, lostStep, wonStep } from "../../event/race.ts";
import type { Ledger } from "../../ledger/ledger.ts";

export interface BlockId {
  readonly session: string;
  readonly race: string;
  readonly iteration: number;
  readonly block: string;
  /** Its device. */
  readonly arbiter: string;
}

/** The key of the journal's entry for a block that has lost. */
export function lostKey({ session, race, iteration, block }: BlockId): string {
  return `${lostStep(race, block)} ${session} ${iteration}`;
}

/** Whether the lists have different blocks of one race. */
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

/** The arbiter's signature is enough to stop a block: if its record breaks a rule, the session fails. */
export function hasLost(
  ledger: Ledger,
  { session, race, iteration, block, arbiter }: BlockId,
): boolean {
  const slot = { session, iteration, authors: [arbiter] };
  const [won] = ledger.events({ ...slot, step: wonStep(race) });
  if (won !== undefined) return blockIn(won.payload) !== block;
  return ledger.events({ ...slot, step: lostStep(race, block) }).length > 0;
}
