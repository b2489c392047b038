/**
 * Computes the state of one of the account's shared counters from the reservations that a quorum
 * voted for. Each value is issued at most once. A value for which no device won a quorum is
 * skipped.
 */
import type { AccountFact } from "./events.ts";
import { OrderedFold } from "./ordered-fold.ts";
import type { Ordered } from "./ordered-fold.ts";

/** Consecutive counter values that are reserved for one device. */
interface Reservation {
  readonly device: string;
  /** Hex id of the session in which the device requested the values. */
  readonly session: string;
  readonly first: number;
  readonly size: number;
  /**
   * The epoch from which the reserved counter values may no longer be used. Absent if they do not
   * expire.
   */
  readonly expires?: number;
  /** Hex hash of the ballot that granted the values. */
  readonly event: string;
}

/** @tier advanced */
export interface Counter {
  /** The highest value issued so far; 0 at first. */
  readonly value: number;
  /** The latest reservations of the counter's values, oldest first. */
  readonly latest: readonly Reservation[];
}

/** A reservation with its sort key, whose position is the first reserved value. */
interface Claim extends Ordered {
  readonly reservation: Reservation;
}

export type CounterFact = Extract<
  AccountFact,
  { readonly type: "IncrementCounter" | "ReserveCounterRange" }
>;

export const RESERVATIONS_KEPT = 64;
const START: Counter = Object.freeze({ value: 0, latest: Object.freeze([]) });

/** One counter's decided reservations, applied in the order of their first values. */
export class CounterBook {
  readonly #claims = new OrderedFold<Claim, Counter>(START, applyReservation);

  get counter(): Counter {
    return this.#claims.state;
  }

  /** The number of reservations of this counter's values that a quorum has voted for. */
  get size(): number {
    return this.#claims.size;
  }

  /** Adds a reservation of counter values that a quorum voted for, or retracts it. */
  change(by: { readonly hash: string }, fact: CounterFact, isAdded: boolean): void {
    const claim = claimOf(by.hash, fact);
    if (isAdded) this.#claims.add(claim);
    else this.#claims.remove(claim);
  }
}

/**
 * Applies a reserved range of values to the counter. Of two overlapping reservations, the one that
 * starts lower wins and the other is void.
 */
function applyReservation(counter: Counter, { reservation }: Claim): Counter {
  if (reservation.first <= counter.value) return counter;
  return Object.freeze({
    value: reservation.first + reservation.size - 1,
    latest: Object.freeze([...counter.latest, reservation].slice(-RESERVATIONS_KEPT)),
  });
}

/**
 * Whether a counter value is reserved for the device and unexpired at `epoch`. Only the latest 64
 * reservations are checked.
 * @tier advanced
 */
export function isReserved(
  { latest }: Counter,
  { device, value }: { readonly device: string; readonly value: number },
  epoch: number,
): boolean {
  return latest.some(
    (one) =>
      one.device === device &&
      one.first <= value &&
      value < one.first + one.size &&
      (one.expires === undefined || epoch < one.expires),
  );
}

function claimOf(hash: string, fact: CounterFact): Claim {
  const { device, session } = fact.payload;
  const values =
    fact.type === "IncrementCounter"
      ? { first: fact.payload.previous + 1, size: 1 }
      : { first: fact.payload.start, size: fact.payload.size, expires: fact.payload.expires };
  const reservation = Object.freeze({ device, session, ...values, event: hash });
  return { position: reservation.first, hash, reservation };
}
