/** The `accept` checks of account recovery, which each device runs on received events. */
import { accepted, rejected, uncounted } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import type { Reshared } from "./context.ts";
import type * as events from "./events.ts";

/** A guardian's "no" is not counted, and nobody is blamed for it. */
export function approves({ approves: isYes }: events.GuardianApproval): Verdict {
  return isYes ? accepted : uncounted;
}

/** Checks that the new device confirms the package that the guardians dealt. */
export function hasSameKey(
  { packageHash }: events.CompleteRecovery,
  { Reshare }: Pick<Reshared, "Reshare">,
): Verdict {
  const isSame = equalBytes(packageHash, Reshare.packageHash);
  return isSame
    ? accepted
    : rejected("PackageMismatch", "its author has a share of a different key");
}
