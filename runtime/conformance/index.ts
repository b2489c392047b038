/**
 * A conformance suite for custom `Ledger` implementations. It works with any test runner, or none.
 */
import { admissionLaws } from "./laws/admission.ts";
import { compactionLaws } from "./laws/compaction.ts";
import { floodLaws } from "./laws/floods.ts";
import { memberLaws } from "./laws/members.ts";
import { orderLaws } from "./laws/order.ts";
import { readingLaws } from "./laws/reading.ts";
import { subscriptionLaws } from "./laws/subscriptions.ts";
import { type LedgerConformanceOptions, LawTrial } from "./trial.ts";

/**
 * One conformance test, bound to the ledger implementation under test.
 * @tier advanced
 */
export interface ConformanceCase {
  readonly name: string;
  /**
   * @throws ProtocolError `InvalidInput` if the ledger fails the test; the message has the failed
   * query and the seed
   */
  readonly run: () => Promise<void>;
}

/**
 * Returns the conformance tests for a `Ledger` implementation. Each is independent: it opens its
 * own ledgers and signs with the suite's keys.
 * @tier advanced
 * @example
 * ```ts run
 * import { MemoryLedger } from "aura-choreography/runtime";
 * import type { AccountRoster } from "aura-choreography/runtime";
 * import { ledgerConformance } from "aura-choreography/runtime/conformance";
 *
 * const open = (roster: AccountRoster) => new MemoryLedger(roster);
 * for (const { run } of ledgerConformance({ open, seed: 2026 })) await run();
 * ```
 */
export function ledgerConformance(options: LedgerConformanceOptions): readonly ConformanceCase[] {
  return [
    ...readingLaws,
    ...orderLaws,
    ...subscriptionLaws,
    ...admissionLaws,
    ...floodLaws,
    ...memberLaws,
    ...compactionLaws,
  ].map((law) => ({ name: law.name, run: () => new LawTrial(options, law.name).put(law) }));
}
