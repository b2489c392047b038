/**
 * `Drift`: for each pair of roles, a symbolic bound on how much later the first can reach a point
 * of a choreography than the second. For example, after only p has slept for 10 epochs,
 * `behind("p", "q")` is 10. It resembles the matrix of `check/lags.ts`, which counts only delays
 * that are certain, whereas this one covers all that are possible.
 */
import { Span } from "./span.ts";

/** Maps each role to `"one"` for a single device, or `"many"` for a family. */
type RoleKinds = Readonly<Record<string, "one" | "many">>;
/** Computes the new bound on how much later `a` can be than `b`, from the current bound `span`. */
type Entry<Leaf> = (a: string, b: string, span: Span<Leaf>) => Span<Leaf>;

/**
 * The timing of one message step, as `Drift.arrive` needs it. The step has a single event, or
 * several if a family sends or receives. Times are compared with the moment at which its last event
 * is written.
 */
export interface Arrival<Leaf> {
  readonly author: string;
  readonly receivers: readonly string[];
  /**
   * True if no receiver can leave the step before every device of the author's role has reached it.
   * False for an M-of-N wait, a sender that is one member of a family, and `toOnly`.
   */
  readonly isComplete: boolean;
  /**
   * The roles that may leave the step as late as its last event: normally its author and its
   * receivers. Every other role skips the step.
   */
  readonly moved: readonly string[];
  /**
   * Returns how long before the step's last event `role` may already have left the step. It is 0
   * for a role that must wait for that event.
   */
  readonly lead: (role: string) => Span<Leaf>;
}

/**
 * An immutable matrix that bounds, for each pair of roles, how much later one can be than the
 * other. `Leaf` is the type of an amount (a timeout or a count) as a script writes it.
 */
export class Drift<Leaf> {
  readonly #kinds: RoleKinds;
  readonly #behind: ReadonlyMap<string, ReadonlyMap<string, Span<Leaf>>>;

  /**
   * Builds the matrix of bounds, where `entry(a, b)` is how far role `a` can be behind `b`. Without
   * `entry`, all roles start at the same time.
   */
  constructor(kinds: RoleKinds, entry?: (a: string, b: string) => Span<Leaf>) {
    const roles = Object.keys(kinds);
    const at = (a: string, b: string): Span<Leaf> =>
      entry === undefined || (a === b && kinds[a] === "one") ? Span.of(0) : entry(a, b);
    this.#kinds = kinds;
    this.#behind = new Map(roles.map((a) => [a, new Map(roles.map((b) => [b, at(a, b)]))]));
  }

  /**
   * Returns how much later `a` can be than `b`. If both are the same family, it is the drift
   * between two of its members.
   */
  behind(a: string, b: string): Span<Leaf> {
    return this.#behind.get(a)?.get(b) ?? Span.of(0);
  }

  isFamily(role: string): boolean {
    return this.#kinds[role] === "many";
  }

  /** Returns every ordered pair of roles, including each role with itself. */
  pairs(): readonly (readonly [string, string])[] {
    const roles = Object.keys(this.#kinds);
    return roles.flatMap((a) => roles.map((b) => [a, b] as const));
  }

  map(change: Entry<Leaf>): Drift<Leaf> {
    return new Drift(this.#kinds, (a, b) => change(a, b, this.behind(a, b)));
  }

  /**
   * Adds the pseudo-role `copy` at the current time of `role`. Since it takes no steps, another
   * role's lag behind it measures elapsed time.
   */
  withCopy(role: string, copy: string): Drift<Leaf> {
    const original = (name: string): string => (name === copy ? role : name);
    return new Drift({ ...this.#kinds, [copy]: "one" }, (a, b) =>
      this.behind(original(a), original(b)),
    );
  }

  /** Joins two control-flow paths, by taking the larger bound for each pair of roles. */
  or(other: Drift<Leaf> | undefined): Drift<Leaf> {
    return other === undefined ? this : this.map((a, b, span) => span.max(other.behind(a, b)));
  }

  /**
   * Returns bounds that also hold in another loop iteration, or after the current call. Amounts
   * that depend on the iteration are replaced by their largest value.
   */
  atAnyPosition(): Drift<Leaf> {
    return this.map((_a, _b, span) => span.atAnyPosition());
  }

  /**
   * Returns the bounds on how far each role can be behind each other role after `roles` have slept
   * for `length`.
   */
  sleep(roles: readonly string[], length: Span<Leaf>): Drift<Leaf> {
    return this.map((a, b, span) => {
      // If only `b` sleeps, `a` catches up with it.
      if (!roles.includes(a)) return roles.includes(b) ? span.minus(length) : span;
      const later = span.plus(length);
      if (!roles.includes(b)) return later;
      // Both roles sleep, so a fixed length leaves the drift between them unchanged. With dates,
      // `minus` cancels a date that both wait for.
      return later.dates.length === 0 ? span : later.minus(length);
    });
  }

  /**
   * Returns the drift after a required message. A role `a` that takes part leaves the step when it
   * reaches it or when the last event is written, whichever is later. So its bound against `b` is
   * the larger of `beforeArrival` and `lead(b)`. A role that takes no part has only the first.
   */
  arrive(arrival: Arrival<Leaf>): Drift<Leaf> {
    return this.map((a, b) => {
      const span = this.beforeArrival(a, b, arrival);
      return arrival.moved.includes(a) ? span.max(arrival.lead(b)) : span;
    });
  }

  /**
   * Returns a bound on how much later `a` can reach the step than `b` leaves it. Normally that is
   * `behind(a, b)`. If `b` waits for every device of the author, it cannot leave before the author
   * arrives, so `behind(a, author)` is a bound too.
   */
  beforeArrival(
    a: string,
    b: string,
    { author, receivers, isComplete }: Pick<Arrival<Leaf>, "author" | "receivers" | "isComplete">,
  ): Span<Leaf> {
    const span = this.behind(a, b);
    if (!isComplete || !receivers.includes(b)) return span;
    return span.min(a === author ? Span.of(0) : this.behind(a, author));
  }
}
