/**
 * A relationship's counter: each value is given out once. Where the votes for one are split it is left out, and the
 * devices go on with the next.
 */
import type { AccountFact } from "./events.ts";
import { OrderedFold } from "./ordered-fold.ts";
import type { Ordered } from "./ordered-fold.ts";

/** Values that one device may use, each once. */
interface Reservation {
  readonly device: string;
  /** Hex id of the session that it asked in. */
  readonly session: string;
  readonly first: number;
  readonly size: number;
  /** The first epoch in which they may no longer be used; never where absent. */
  readonly expires?: number;
  /** Hex hash of the ballot that gave them. */
  readonly event: string;
}

/** @tier advanced */
export interface Counter {
  /** The highest value that is given out; 0 at first. */
  readonly value: number;
  /** The latest reservations, oldest first. */
  readonly latest: readonly Reservation[];
}

interface Claim extends Ordered {
  readonly reservation: Reservation;
}

export type CounterFact = Extract<
  AccountFact,
  { readonly type: "IncrementCounter" | "ReserveCounterRange" }
>;

export const REMEMBERED = 64;
const START: Counter = Object.freeze({ value: 0, latest: Object.freeze([]) });

export class CounterBook {
  readonly #claims = new OrderedFold<Claim, Counter>(START, give);

  get counter(): Counter {
    return this.#claims.state;
  }

  /** How many facts it rests on. */
  get size(): number {
    return this.#claims.size;
  }

  change(by: { readonly hash: string }, fact: CounterFact, isHere: boolean): void {
    const claim = claimOf(by.hash, fact);
    if (isHere) this.#claims.add(claim);
    else this.#claims.remove(claim);
  }
}

/** Of two that a quorum voted for, and that have a value in common, the one that begins first has it. */
function give(counter: Counter, { reservation }: Claim): Counter {
  if (reservation.first <= counter.value) return counter;
  return Object.freeze({
    value: reservation.first + reservation.size - 1,
    latest: Object.freeze([...counter.latest, reservation].slice(-REMEMBERED)),
  });
}

/** Whether the device may use the value in the epoch. Of the latest reservations only. @tier advanced */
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
