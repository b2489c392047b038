/**
 * Detects that the published plan of a key change no longer fits the key. The proposer then stops,
 * and the other devices no longer treat their consent as covering the change.
 */
import type { GroupKey } from "../../runtime/account/constitution.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import type { KeyPlan, PlannedKey } from "./context.ts";

/**
 * Returns true if, since the plan was made, the key was created, replaced or removed, or its
 * threshold was raised above both the old and the planned one. Carrying the plan out would then act
 * on a key that nobody consented to change, or undo the raise.
 * The threshold is ignored for `entrust`, which gives shares to guardians and leaves the devices'
 * threshold as it is.
 * @param current the key as the account's constitution (membership configuration) lists it now, or
 * `undefined` if it lists none
 */
export function isOutdated(
  { operation }: KeyPlan,
  { before, threshold }: PlannedKey,
  current: GroupKey | undefined,
): boolean {
  if (before === undefined || current === undefined) return (before ?? current) !== undefined;
  const wasRaised =
    operation !== "entrust" && current.threshold > Math.max(before.threshold, threshold);
  return wasRaised || !equalBytes(before.groupKey, current.groupKey);
}
