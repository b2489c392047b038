/**
 * `Drift`: for each pair of roles, a symbolic bound on how much later the first can reach a point
 * of a choreography than the second. For example, after only p has slept for 10 epochs,
 * `behind("p", "q")` is 10. It resembles the matrix of `check/lags.ts`, which counts only delays
 * that are certain, whereas this one covers all that are possible.
 */
import { Span } from "./span.ts";

/** Maps each role to `"one"` for a single device, or `"many"` for a family. */
type Kinds = Readonly<Record<string, "one" | "many">>;
/** Computes the new bound on how much later `a` can be than `b`, from the current bound `span`. */
type Entry<Leaf> = (a: string, b: string, span: Span<Leaf>) => Span<Leaf>;

/** The timing of one message step, which has a single event or one for each member of a family. */
export interface Arrival<Leaf> {
  readonly author: string;
  readonly receivers: readonly string[];
  /** True if the receivers wait for every device of the author's role. */
  readonly isComplete: boolean;
  /**
   * The roles that the step holds up until its last event at the latest: normally its author and
   * its receivers.
   */
  readonly moved: readonly string[];
  /**
   * Returns the head start that `role` can have: how long before the step's last event it may
   * already have continued.
   */
  readonly lead: (role: string) => Span<Leaf>;
}

/**
 * An immutable matrix of those bounds. `Leaf` is the type of an amount (a timeout or a count) as a
 * script writes it.
 */
export class Drift<Leaf> {
  readonly #kinds: Kinds;
  readonly #behind: ReadonlyMap<string, ReadonlyMap<string, Span<Leaf>>>;

  /** Builds the matrix from `entry`. Without `entry`, all roles start at the same time. */
  constructor(kinds: Kinds, entry?: (a: string, b: string) => Span<Leaf>) {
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

  pairs(): readonly (readonly [string, string])[] {
    const roles = Object.keys(this.#kinds);
    return roles.flatMap((a) => roles.map((b) => [a, b] as const));
  }

  map(change: Entry<Leaf>): Drift<Leaf> {
    return new Drift(this.#kinds, (a, b) => change(a, b, this.behind(a, b)));
  }

  /**
   * Adds the pseudo-role `copy` at the current time of `role`. Since it takes no steps, the drift
   * against it measures elapsed time.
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
  elsewhere(): Drift<Leaf> {
    return this.map((_a, _b, span) => span.elsewhere());
  }

  /** Returns the drift after `roles` have slept for `length`. */
  sleep(roles: readonly string[], length: Span<Leaf>): Drift<Leaf> {
    return this.map((a, b, span) => {
      if (!roles.includes(a)) return roles.includes(b) ? span.minus(length) : span;
      const later = span.plus(length);
      if (!roles.includes(b)) return later;
      return later.dates.length === 0 ? span : later.minus(length);
    });
  }

  /**
   * Returns the drift after a required message. Each role in `moved` may have to wait for the
   * step's last event, while another role has already continued. So its bound against that role
   * rises to at least that role's head start (`lead`).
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
