/**
 * Tells which of an account's constitutions (versions of its membership configuration) were voted
 * for. Normally a quorum of devices adopts the next one with `AdoptConstitution` votes. A recovery
 * by guardians, the removal of a lost device and a manual override adopt one without such votes, so
 * callers recognise those changes by their absence from this set.
 */
import { successorIn } from "../account/successor.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factsIn } from "./propose.ts";

/** The hashes of the constitutions for which the ledger has at least one vote, quorum or not. */
export function votedConstitutions(ledger: Ledger): ReadonlySet<string> {
  return new Set(
    factsIn(ledger, "AdoptConstitution").map(
      ({ payload }) => successorIn(payload, (hash) => ledger.state.past(hash)).hash,
    ),
  );
}
