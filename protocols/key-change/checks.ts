/** A check on the plan of a key change, shared by the proposer and the consenting devices. */
import type { GroupKey } from "../../runtime/account/constitution.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import type { KeyPlan, PlannedKey } from "./context.ts";

/**
 * Returns true if consent to a planned key change has lapsed: since the plan was made, the key was
 * created or replaced, or its threshold was raised above both the old and the planned one. `named`
 * is the constitution's current entry for the key.
 */
export function isOutdated(
  { operation }: KeyPlan,
  { before, threshold }: PlannedKey,
  named: GroupKey | undefined,
): boolean {
  if (before === undefined || named === undefined) return (before ?? named) !== undefined;
  const wasRaised =
    operation !== "entrust" && named.threshold > Math.max(before.threshold, threshold);
  return wasRaised || !equalBytes(before.groupKey, named.groupKey);
}
