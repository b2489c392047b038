/**
 * Manual overrides of the membership, for an account that has lost too many devices to reach a
 * quorum. A device's roster is the membership configuration (constitution) that it trusts without
 * seeing votes for it. An override builds a new roster, which the user carries to each remaining
 * device; none adopts it automatically. The codes let the user check that a roster or key arrived
 * unchanged.
 */
import type { AccountRoster } from "../account/authority.ts";
import { amendConstitution } from "../account/amendment.ts";
import type { ConstitutionChange, Member } from "../account/constitution.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import type { Ledger } from "../ledger/ledger.ts";

/**
 * Returns the roster after a change that the user makes without a vote. Reopen the ledger of each
 * remaining device with it.
 * @param ledger provides the current roster, and the last events of removed members
 * @throws ProtocolError `InvalidInput` for an invalid change
 * @tier advanced
 */
export function changedByHand(
  ledger: Pick<Ledger, "ends"> & { readonly state: Pick<Ledger["state"], "roster"> },
  change: ConstitutionChange,
): AccountRoster {
  const { roster } = ledger.state;
  const constitution = amendConstitution(roster.constitution, change, (id) => ledger.ends(id));
  return rosterWithOverride(roster, constitution);
}

/**
 * Undoes the last manual override of a roster. Returns `undefined` if the roster has no earlier
 * constitution.
 */
export function changedBack({ account, earlier }: AccountRoster): AccountRoster | undefined {
  const constitution = earlier.at(-1);
  return constitution && Object.freeze({ account, constitution, earlier: earlier.slice(0, -1) });
}

/**
 * Returns a roster that trusts `constitution` without a vote. The roster's previous constitution
 * moves to `earlier`, so that the votes cast under it are still admitted and the override can be
 * undone.
 */
export function rosterWithOverride(
  { account, constitution: before, earlier }: AccountRoster,
  constitution: AccountRoster["constitution"],
): AccountRoster {
  return Object.freeze({ account, constitution, earlier: [...earlier, before] });
}

/**
 * Returns a 20-digit code that users compare on two screens before a device adopts a roster. The
 * code is too long to match by brute force. It covers the account id and the roster's
 * `constitution`, but not `earlier`.
 * @tier advanced
 */
export function codeOf({ account, constitution }: AccountRoster): string {
  return formatCode(labelled("aura/roster/code/v2", account, constitution.hash));
}

/**
 * Returns a 20-digit fingerprint of a member's signing key. A new device displays its own, and the
 * user who approves it compares the two.
 * @tier everyday
 */
export function keyFingerprint({ signingKey }: Pick<Member, "signingKey">): string {
  return formatCode(labelled("aura/member/fingerprint/v1", signingKey));
}

/** Reduces a hash to 20 decimal digits, in groups of five. */
function formatCode(hash: Uint8Array): string {
  const digits = (BigInt(`0x${toHex(hash)}`) % 10n ** 20n).toString().padStart(20, "0");
  return digits.replaceAll(/(\d{5})(?=\d)/g, "$1 ");
}
