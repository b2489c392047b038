/**
 * Runs one conformance test against one `Ledger` implementation: opens the ledgers, compares their
 * answers and reports failures.
 */
import { isBytes, errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { show } from "../event/show.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { AccountRoster } from "../account/authority.ts";
import { ROSTER } from "./fixtures.ts";
import { type Random, randomOf } from "./random.ts";

export interface LedgerConformanceOptions {
  /** Creates an empty ledger for the account of this roster. */
  readonly open: (roster: AccountRoster) => Ledger | Promise<Ledger>;
  /** The seed of all random choices. */
  readonly seed: string | number;
}

/** A named property that every ledger must have, with the test for it. */
export interface Law {
  readonly name: string;
  readonly run: (trial: LawTrial) => Promise<void>;
}

/** A failed assertion of the suite, as opposed to an error that the ledger threw. */
class NonConformance extends ProtocolError {}

/** The most characters of a value that an error shows. */
const MAX_SHOWN = 300;
/** The number of characters that an error shows before the first difference. */
const SHOWN_BEFORE = 80;

/**
 * The context of one conformance test: opens ledgers, draws seeded random choices and makes
 * assertions.
 */
export class LawTrial {
  readonly #options: LedgerConformanceOptions;
  readonly #law: string;
  #runLabel = "";

  constructor(options: LedgerConformanceOptions, law: string) {
    this.#options = options;
    this.#law = law;
  }

  /** Opens a ledger and appends these events in order. */
  async ledger(events: readonly (SignedEvent | Uint8Array)[] = []): Promise<Ledger> {
    const ledger = await this.#options.open(ROSTER);
    for (const event of events) ledger.append(isBytes(event) ? event : event.bytes);
    return ledger;
  }

  /**
   * Repeats a check `count` times with different random choices. `size.of(most)` gives an input
   * size that grows with each run, up to `most` in the last.
   */
  async runs(
    count: number,
    check: (random: Random, size: { readonly of: (most: number) => number }) => Promise<void>,
  ): Promise<void> {
    for (let run = 1; run <= count; run++) {
      this.#runLabel = ` (run ${run} of ${count})`;
      const size = { of: (most: number) => Math.max(1, Math.floor((most * run) / count)) };
      await check(randomOf(this.#options.seed, this.#law, String(run)), size);
    }
    this.#runLabel = "";
  }

  /**
   * Asserts that a query's result equals the expected one. `asked` describes the query in the
   * error.
   * @throws ProtocolError `InvalidInput` if the query's result differs from the expected one
   */
  same(asked: string, got: unknown, expected: unknown): void {
    const expectedText = show(expected);
    const actualText = show(got);
    if (expectedText === actualText) return;
    let at = 0;
    while (at < expectedText.length && expectedText[at] === actualText[at]) at++;
    const start = Math.max(0, at - SHOWN_BEFORE);
    throw this.broken(
      `${asked}: expected ${excerpt(expectedText, start)}, got ${excerpt(actualText, start)}`,
    );
  }

  /** Compares the results of two sets of queries, and throws at the first difference. */
  sameView(what: string, got: Answers, expected: Answers): void {
    for (const [asked, answer] of Object.entries(expected)) {
      this.same(`${what}, ${asked}`, got[asked], answer);
    }
  }

  /** Creates the error for a failed test, with the seed that reproduces it. */
  broken(what: string, cause?: unknown): ProtocolError {
    return new NonConformance({
      code: "InvalidInput",
      what: `the ledger violates "${this.#law}"${this.#runLabel}: ${what}`,
      todo: `fix the ledger, then run this case again with the seed ${this.#options.seed}`,
      ...(cause === undefined ? {} : { cause }),
    });
  }

  /** Runs a test. An error thrown by the ledger also counts as a failure. */
  async put(law: Law): Promise<void> {
    try {
      await law.run(this);
    } catch (error) {
      if (error instanceof NonConformance) throw error;
      const said = errorMessage(error);
      throw this.broken(`expected an answer, got the error "${said}"`, error);
    }
  }
}

/** The results of ledger queries, by a description of each query. */
export type Answers = Readonly<Record<string, unknown>>;

function excerpt(text: string, start: number): string {
  const part = text.slice(start, start + MAX_SHOWN);
  return `${start > 0 ? "…" : ""}${part}${start + MAX_SHOWN < text.length ? "…" : ""}`;
}
