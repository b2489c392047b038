/**
 * Distinguishes changes that devices have voted for from recoveries, losses and manual overrides.
 */
import { successorIn } from "../account/successor.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factsIn } from "./propose.ts";

/** The hashes of the constitutions that have a vote in the ledger. */
export function votedConstitutions(ledger: Ledger): ReadonlySet<string> {
  return new Set(
    factsIn(ledger, "AdoptConstitution").map(
      ({ payload }) => successorIn(payload, (hash) => ledger.state.past(hash)).hash,
    ),
  );
}
