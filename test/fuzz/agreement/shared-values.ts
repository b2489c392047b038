/** Values of steps at everyone. On a device that drifts, each kind differs in a part that is easy to overlook. */

export class Amount {
  /** Set by roles, each in its own copy. */
  cache: unknown;
  readonly #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  get cents(): number {
    return this.#cents;
  }
}

const kinds: readonly ((n: number, drift: number) => unknown)[] = [
  (n, drift) => n + drift,
  (n, drift) => new Amount(n + drift),
  (n, drift) => new Set([n + drift, n + 1 - drift]),
  (n, drift) => new Map([drift, 1 - drift].map((key) => [key, n])),
  (n, drift) => new Error("declined", { cause: n + drift }),
];

export function sharedValue(n: number, drifts: boolean): unknown {
  return kinds[n % kinds.length]?.(n, Number(drifts));
}

/** The state of such a value as plain data. Any other value stays as it is. */
export function stateOf(value: unknown): unknown {
  if (value instanceof Amount) return { cents: value.cents };
  if (value instanceof Error) return { cause: value.cause };
  return value instanceof Set || value instanceof Map ? [...value] : value;
}
