/** One law put to one implementation: ledgers to try it on, and words for what went wrong. */
import { isBytes, errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { show } from "../event/show.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { AccountRoster } from "../account/authority.ts";
import { ROSTER } from "./cast.ts";
import { type Random, randomOf } from "./random.ts";

/** @tier advanced */
export interface LedgerConformanceOptions {
  /** A new and empty ledger of the account of this roster. */
  readonly open: (roster: AccountRoster) => Ledger | Promise<Ledger>;
  /** Decides all that is random. */
  readonly seed: string | number;
}

/** What every ledger does. */
export interface Law {
  readonly name: string;
  readonly run: (trial: LawTrial) => Promise<void>;
}

/** Tells the suite's own verdict from an error of the ledger. */
class NonConformance extends ProtocolError {}

const MOST_SHOWN = 300;
const SHOWN_BEFORE = 80;

export class LawTrial {
  readonly #options: LedgerConformanceOptions;
  readonly #law: string;
  #run = "";

  constructor(options: LedgerConformanceOptions, law: string) {
    this.#options = options;
    this.#law = law;
  }

  /** A ledger that was offered these, in this order. */
  async ledger(events: readonly (SignedEvent | Uint8Array)[] = []): Promise<Ledger> {
    const ledger = await this.#options.open(ROSTER);
    for (const event of events) ledger.append(isBytes(event) ? event : event.bytes);
    return ledger;
  }

  /** Tries something with different choices; those of later runs may be larger. */
  async runs(
    count: number,
    one: (random: Random, size: { readonly of: (most: number) => number }) => Promise<void>,
  ): Promise<void> {
    for (let run = 1; run <= count; run++) {
      this.#run = ` (run ${run} of ${count})`;
      const size = { of: (most: number) => Math.max(1, Math.floor((most * run) / count)) };
      await one(randomOf(this.#options.seed, this.#law, String(run)), size);
    }
    this.#run = "";
  }

  /** @throws ProtocolError `InvalidInput` where the answer to what was asked is another */
  same(asked: string, got: unknown, expected: unknown): void {
    const ours = show(expected);
    const theirs = show(got);
    if (ours === theirs) return;
    let at = 0;
    while (at < ours.length && ours[at] === theirs[at]) at++;
    const start = Math.max(0, at - SHOWN_BEFORE);
    throw this.broken(`${asked}: expected ${excerpt(ours, start)}, got ${excerpt(theirs, start)}`);
  }

  /** Names the answers that differ, and shows the first. */
  sameView(what: string, got: Answers, expected: Answers): void {
    for (const [asked, answer] of Object.entries(expected)) {
      this.same(`${what}, ${asked}`, got[asked], answer);
    }
  }

  broken(what: string, cause?: unknown): ProtocolError {
    return new NonConformance({
      code: "InvalidInput",
      what: `the ledger violates "${this.#law}"${this.#run}: ${what}`,
      todo: `fix the ledger, then run this case again with the seed ${this.#options.seed}`,
      ...(cause === undefined ? {} : { cause }),
    });
  }

  /** Puts the law; an error of the ledger is a breach too. */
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

/** Questions and their answers. */
export type Answers = Readonly<Record<string, unknown>>;

function excerpt(text: string, start: number): string {
  const part = text.slice(start, start + MOST_SHOWN);
  return `${start > 0 ? "…" : ""}${part}${start + MOST_SHOWN < text.length ? "…" : ""}`;
}
