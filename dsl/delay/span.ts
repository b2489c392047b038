/**
 * `Span`, a symbolic duration whose value is known only when a session starts, such as
 * `max(2 × within + 5, rounds × within)`. It is the maximum of a few sums, whose terms are products
 * of non-negative amounts. Each operation returns the exact result or an upper bound.
 *
 * A span can also have parts that end a fixed time after a date, whenever the span begins. For
 * example, "sleep until noon, then 5 epochs" ends at noon + 5, while "sleep 5 epochs, then until
 * noon" ends after 5 epochs or at noon, whichever is later.
 */
import type { Delay } from "../model/amount.ts";
import { present } from "../support/defined-fields.ts";

/** A symbolic factor of a term: any amount other than a literal number. */
export interface Factor<Leaf> {
  /**
   * Identifies the timeout or count that the factor stands for. Factors with the same key have the
   * same value.
   */
  readonly key: string;
  /**
   * The expression with which a generated script computes this factor of a duration in a session.
   * Absent if a script cannot evaluate it.
   */
  readonly expression?: Delay<Leaf>;
  /**
   * The length of a literal duration such as `"30s"`. Durations stay separate factors, because each
   * is rounded up to whole epochs on its own.
   */
  readonly seconds?: number;
  /**
   * For a factor that depends on the current iteration or call, an upper bound to use in its place
   * once the analysis has left that iteration or call.
   */
  readonly upperBound?: Factor<Leaf>;
  /** An estimate of the factor's size, used to choose the tighter of two valid bounds. */
  readonly estimate: number;
}

/** One term of a polynomial, such as `2 × rounds × within`. */
interface Term<Leaf> {
  /** The numeric coefficient, which can be negative. Without factors, it is a number of epochs. */
  readonly times: number;
  readonly factors: readonly Factor<Leaf>[];
}

/** A polynomial. Each term is stored under the sorted keys of its factors. */
type Sum<Leaf> = ReadonlyMap<string, Term<Leaf>>;

/** Stands for the date of a step with `until`, whose value is known only in a session. */
export interface DateMark {
  /** Identifies the date, across callees too. */
  readonly key: string;
  /**
   * The date's name in the script's `dates`. Absent for a callee's date, which the caller's script
   * cannot compute.
   */
  readonly name?: string;
  /** The keys of the loops around the step, outermost first. */
  readonly loops: readonly string[];
  /**
   * The key of a loop, set if this is the date that an earlier iteration of that loop computed,
   * which may differ from the current iteration's.
   */
  readonly earlier?: string;
}

/** A part of a symbolic duration (`Span`) that ends the given time after `date`. */
type AfterDate<Leaf> = readonly [date: DateMark, span: Span<Leaf>];

/**
 * The most sums of which a span (a symbolic duration) is the maximum. Any more are replaced by a
 * single sum that bounds them all.
 */
const MAX_SUMS = 6;

/**
 * An immutable symbolic duration. `Leaf` is the type of an amount as a script writes it: a number,
 * a parameter's name or a function.
 */
export class Span<Leaf> {
  /**
   * The polynomials whose maximum is the part of the duration that depends on no date. The
   * constructor drops any that another one bounds.
   */
  readonly #sums: readonly Sum<Leaf>[];
  /** The parts of this duration that are relative to a date, with one entry per date. */
  readonly #dates: readonly AfterDate<Leaf>[];

  private constructor(sums: readonly Sum<Leaf>[], dates: readonly AfterDate<Leaf>[] = []) {
    this.#dates = dates.reduce<readonly AfterDate<Leaf>[]>(
      (found, [date, span]) => [
        ...found.filter(([other]) => !isSameDate(date, other)),
        [date, span.max(spanAfterDate(found, date) ?? span)],
      ],
      [],
    );
    const kept = sums.reduce<readonly Sum<Leaf>[]>(
      (found, sum) =>
        found.some((other) => isAtMost(sum, other))
          ? found
          : [...found.filter((other) => !isAtMost(other, sum)), sum],
      [],
    );
    this.#sums = kept.length > MAX_SUMS ? [kept.reduce(termwiseMax)] : kept;
  }

  /** Returns the span of a number of epochs, or of one symbolic factor. */
  static of<Leaf>(amount: number | Factor<Leaf>): Span<Leaf> {
    const term =
      typeof amount === "number" ? { times: amount, factors: [] } : { times: 1, factors: [amount] };
    return new Span([sumOf([term])]);
  }

  /** Returns the symbolic duration that ends at `date`, whenever it begins. */
  static until<Leaf>(date: DateMark): Span<Leaf> {
    return new Span<Leaf>([new Map()], [[date, Span.of(0)]]);
  }

  get dates(): readonly DateMark[] {
    return this.#dates.map(([date]) => date);
  }

  /**
   * Returns this span followed by `other`. The order matters if either has dates: `other` extends
   * the time after this span's dates, but a date in `other` is not moved by the time spent before
   * it.
   */
  plus(other: Span<Leaf>): Span<Leaf> {
    return new Span(
      this.#sums.flatMap((a) => other.#sums.map((b) => addSums(a, b, 1))),
      [
        ...this.#dates.map(([date, span]) => [date, span.max(span.plus(other.undated()))] as const),
        ...other.#dates,
      ],
    );
  }

  /**
   * Returns an upper bound on this span minus `other`. A date that both spans wait for cancels out,
   * and leaves the difference of their times after it.
   */
  minus(other: Span<Leaf>): Span<Leaf> {
    /**
     * Subtracting any one sum of `other` gives an upper bound, so this picks the one that is
     * probably tightest.
     */
    const smallestDifference = (a: Sum<Leaf>): Sum<Leaf> =>
      other.#sums
        .map((b) => difference(a, b))
        .reduce((best, each) => (positiveEstimate(each) < positiveEstimate(best) ? each : best));
    const afterSharedDates = this.#dates.flatMap(([date, span]) => {
      const theirs = spanAfterDate(other.#dates, date);
      return theirs === undefined ? [] : span.minus(theirs).#sums;
    });
    return new Span(
      [...this.#sums.map(smallestDifference), ...afterSharedDates],
      this.#dates.filter(([date]) => spanAfterDate(other.#dates, date) === undefined),
    );
  }

  /** Returns this span without its parts that are relative to a date. */
  undated(): Span<Leaf> {
    return new Span(this.#sums);
  }

  /** Returns this span with the dates of `other` in place of its own. */
  withDatesOf(other: Span<Leaf>): Span<Leaf> {
    return new Span(this.#sums, other.#dates);
  }

  /**
   * Returns this span as seen from the next iteration of `loop`. Each iteration computes its dates
   * anew, so those inside the loop are marked as `earlier`, and do not cancel against the new ones.
   */
  nextIteration(loop: string): Span<Leaf> {
    const moved = (date: DateMark): DateMark => {
      const earlier = date.loops.find((each) => each === loop || each === date.earlier);
      return earlier === undefined ? date : { ...date, earlier };
    };
    return new Span(
      this.#sums,
      this.#dates.map(([date, span]) => [moved(date), span]),
    );
  }

  /**
   * Multiplies two symbolic durations, ignoring their dates. One of them must be a single sum, not
   * a maximum of several.
   */
  times(other: Span<Leaf>): Span<Leaf> {
    const product = (a: Sum<Leaf>, b: Sum<Leaf>): Sum<Leaf> =>
      sumOf(
        [...a.values()].flatMap((x) =>
          [...b.values()].map((y) => ({
            times: x.times * y.times,
            factors: [...x.factors, ...y.factors],
          })),
        ),
      );
    return new Span(this.#sums.flatMap((a) => other.#sums.map((b) => product(a, b))));
  }

  max(other: Span<Leaf>): Span<Leaf> {
    return other === this
      ? this
      : new Span([...this.#sums, ...other.#sums], [...this.#dates, ...other.#dates]);
  }

  /**
   * Returns an upper bound on the minimum of two spans. Each of the two is such a bound, so this
   * picks the one that is probably smaller.
   */
  min(other: Span<Leaf>): Span<Leaf> {
    if (this.isAtMost(other)) return this;
    if (this.#dates.length !== other.#dates.length)
      return this.#dates.length < other.#dates.length ? this : other;
    const [own, theirs] = [this, other].map((span) => Math.max(...span.#sums.map(estimatedValue)));
    return other.isAtMost(this) || (theirs ?? 0) < (own ?? 0) ? other : this;
  }

  /** Returns whether this symbolic duration is at most `other` for all values of its variables. */
  isAtMost(other: Span<Leaf>): boolean {
    return (
      this.#sums.every((a) => other.#sums.some((b) => isAtMost(a, b))) &&
      this.#dates.every(([date, span]) => {
        const theirs = spanAfterDate(other.#dates, date);
        return theirs !== undefined && span.isAtMost(theirs);
      })
    );
  }

  /**
   * Returns an upper bound of this duration that is a single sum without negative terms. Parts that
   * depend on a date are dropped.
   */
  flattened(): Span<Leaf> {
    const none: Sum<Leaf> = new Map();
    return new Span([this.#sums.filter((sum) => !isAtMost(sum, none)).reduce(termwiseMax, none)]);
  }

  /**
   * Returns a bound that also holds in another loop iteration, or after the current call. Each
   * factor that depends on the position is replaced by its upper bound. A negative term with such a
   * factor is dropped, since that replacement would lower the sum.
   */
  atAnyPosition(): Span<Leaf> {
    const dependsOnPosition = ({ factors }: Term<Leaf>): boolean =>
      factors.some(({ upperBound }) => upperBound !== undefined);
    const moved = (term: Term<Leaf>): readonly Term<Leaf>[] =>
      term.times < 0 && dependsOnPosition(term)
        ? []
        : [{ ...term, factors: term.factors.map((each) => each.upperBound ?? each) }];
    const sums = this.#sums.map((sum) =>
      [...sum.values()].some(dependsOnPosition) ? sumOf([...sum.values()].flatMap(moved)) : sum,
    );
    const dates = this.#dates.map(([date, span]) => [date, span.atAnyPosition()] as const);
    const isSame =
      sums.every((sum, at) => sum === this.#sums[at]) &&
      dates.every(([, span], at) => span === this.#dates[at]?.[1]);
    return isSame ? this : new Span(sums, dates);
  }

  /**
   * Returns the length of the span in epochs of one second, counting only literal numbers and
   * durations. Other amounts and dates count as 0.
   */
  literal(): number {
    const isLiteral = ({ factors }: Term<Leaf>): boolean =>
      factors.every(({ seconds }) => seconds !== undefined);
    return Math.max(
      ...this.#sums.map((sum) => estimatedValue(sumOf([...sum.values()].filter(isLiteral)))),
    );
  }

  /**
   * Converts the span to a script's `Delay`, in which a negative value counts as 0. Returns
   * `undefined` if a script cannot evaluate one of its amounts.
   */
  toDelay(): Delay<Leaf> | undefined {
    const sums = this.#sums.filter((sum) => !isAtMost(sum, new Map())).map(sumToDelay);
    const parts = [...sums, ...this.#dates.map(dateToDelay)];
    const known = parts.filter((each) => each !== undefined);
    if (known.length < parts.length) return undefined;
    return known.length > 1 ? { max: known } : (known[0] ?? 0);
  }
}

function isSameDate(a: DateMark, b: DateMark): boolean {
  return a.key === b.key && a.earlier === b.earlier;
}

/**
 * Returns the duration that follows `date` in `dates`, or `undefined` if that date is not listed.
 */
function spanAfterDate<Leaf>(
  dates: readonly AfterDate<Leaf>[],
  date: DateMark,
): Span<Leaf> | undefined {
  return dates.find(([each]) => isSameDate(each, date))?.[1];
}

function dateToDelay<Leaf>([{ name, earlier }, span]: AfterDate<Leaf>): Delay<Leaf> | undefined {
  const plus = span.toDelay();
  if (name === undefined || plus === undefined) return undefined;
  return { date: name, ...present({ earlier }), plus };
}

function sumOf<Leaf>(terms: readonly Term<Leaf>[]): Sum<Leaf> {
  const sum = new Map<string, Term<Leaf>>();
  for (const term of terms)
    addTerm(sum, JSON.stringify(term.factors.map((factor) => factor.key).toSorted()), term, 1);
  return sum;
}

/**
 * Returns `a + sign × b`. It reuses the terms' keys, which cost far more to compute than the
 * arithmetic.
 */
function addSums<Leaf>(a: Sum<Leaf>, b: Sum<Leaf>, sign: 1 | -1): Sum<Leaf> {
  const sum = new Map(a);
  for (const [key, term] of b) addTerm(sum, key, term, sign);
  return sum;
}

function addTerm<Leaf>(
  sum: Map<string, Term<Leaf>>,
  key: string,
  term: Term<Leaf>,
  sign: 1 | -1,
): void {
  const times = sign * term.times + (sum.get(key)?.times ?? 0);
  if (times === 0) sum.delete(key);
  else sum.set(key, { times, factors: term.factors });
}

function difference<Leaf>(a: Sum<Leaf>, b: Sum<Leaf>): Sum<Leaf> {
  return addSums(a, b, -1);
}

/** Returns the term-by-term maximum of two sums. */
function termwiseMax<Leaf>(a: Sum<Leaf>, b: Sum<Leaf>): Sum<Leaf> {
  return addSums(a, new Map([...difference(b, a)].filter(([, { times }]) => times > 0)), 1);
}

/**
 * Returns whether `a ≤ b` for all values of the amounts. It compares the coefficients term by term,
 * except that each extra literal duration in `b` can cover one shorter duration in `a`, as in
 * `"30s" ≤ "5m"`. This is the hot path of the delay analysis.
 */
function isAtMost<Leaf>(a: Sum<Leaf>, b: Sum<Leaf>): boolean {
  if (a === b) return true;
  const durations: (readonly [seconds: number, times: number])[] = [];
  for (const sum of [a, b])
    for (const [key, { factors }] of sum) {
      if (sum === b && a.has(key)) continue;
      const times = (b.get(key)?.times ?? 0) - (a.get(key)?.times ?? 0);
      const seconds = factors.length === 1 ? (factors[0]?.seconds ?? 0) : 0;
      if (seconds > 0) durations.push([seconds, times]);
      else if (times < 0) return false;
    }
  // From the longest duration down, `spare` counts those of `b` that have not yet covered one of
  // `a`.
  let spare = 0;
  return durations.toSorted(([x], [y]) => y - x).every(([, times]) => (spare += times) >= 0);
}

/** Returns an estimate of the value of `sum`, from the estimates of its factors. */
function estimatedValue<Leaf>(sum: Sum<Leaf>): number {
  return [...sum.values()]
    .map(({ times, factors }) => factors.reduce((all, { estimate }) => all * estimate, times))
    .reduce((total, each) => total + each, 0);
}

/** Returns the estimated size of the positive terms of `sum`. */
function positiveEstimate<Leaf>(sum: Sum<Leaf>): number {
  return isAtMost(sum, new Map()) ? 0 : estimatedValue(termwiseMax(sum, new Map()));
}

/**
 * Converts `sum` to a script's `Delay`, or returns `undefined` if a positive term cannot be
 * evaluated. A negative term that cannot is dropped, which only raises the bound.
 */
function sumToDelay<Leaf>(sum: Sum<Leaf>): Delay<Leaf> | undefined {
  const terms: Delay<Leaf>[] = [];
  for (const { times, factors } of sum.values()) {
    const named = factors.map(({ expression }) => expression).filter((each) => each !== undefined);
    if (named.length < factors.length && times > 0) return undefined;
    if (named.length < factors.length) continue;
    const product = times === 1 && named.length > 0 ? named : [times, ...named];
    terms.push(product.length > 1 ? { product } : (product[0] ?? 0));
  }
  return terms.length > 1 ? { sum: terms } : (terms[0] ?? 0);
}
