/** How many guardians the owner has allowed to open the data, going only by the calls of `entrust`. */
import type { Ledger } from "../../../../../runtime/index.ts";

/** Stands for the keyset in `entrust([], …)`. */
export const DATA = "";

interface Period {
  readonly threshold: number;
  /** The caller's last event when the call had succeeded. A device that has it knows the choice. */
  readonly proof?: string | undefined;
}

export class Choices {
  readonly #periods: Period[] = [{ threshold: Infinity }];
  /** By keyset, the lowest threshold that may be in force. A call that has failed may still take effect. */
  readonly #lowest = new Map<string, number>();
  readonly #entrusted = new Set<string>();

  /** The lowest threshold that may be in force. The escrow has the highest of all that the owner has entrusted. */
  get threshold(): number {
    if (this.#entrusted.size === 0) return Math.min(...this.#lowest.values());
    return Math.max(...[...this.#entrusted].map((keyset) => this.#lowest.get(keyset) ?? 1));
  }

  ask(keyset: string, threshold: number): void {
    this.#lowest.set(keyset, Math.min(threshold, this.#lowest.get(keyset) ?? Infinity));
    this.#periods.push({ threshold: this.threshold });
  }

  confirm(keyset: string, threshold: number, proof: string | undefined): void {
    this.#lowest.set(keyset, threshold);
    this.#entrusted.add(keyset);
    this.#periods.push({ threshold: this.threshold, proof });
  }

  /** Returns the last period that the ledger's device knows to have begun. */
  knownTo(ledger: Ledger): number {
    const isKnown = ({ proof }: Period): boolean =>
      proof !== undefined && ledger.lacks?.(proof) === false;
    return Math.max(0, this.#periods.findLastIndex(isKnown));
  }

  /** A later choice applies to all earlier data too. */
  lowestSince(period: number): number {
    return Math.min(...this.#periods.slice(period).map(({ threshold }) => threshold));
  }
}
