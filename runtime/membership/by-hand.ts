/**
 * What people carry from one device to another: where a new device starts; and a constitution for which there is no
 * quorum any more, since an account of two or three has lost a device. No device follows that by itself.
 */
import type { AccountRoster } from "../account/authority.ts";
import { amended } from "../account/amendment.ts";
import type { ConstitutionChange, Member } from "../account/constitution.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import type { Ledger } from "../ledger/ledger.ts";

/**
 * The account after a change on which its holder decides alone. Open the ledger of each remaining device with it.
 *
 * @param ledger says where the account stands, and the last events of who leaves
 * @throws ProtocolError `InvalidInput` for a change that cannot be
 * @tier advanced
 */
export function changedByHand(
  ledger: Pick<Ledger, "ends"> & { readonly state: Pick<Ledger["state"], "roster"> },
  change: ConstitutionChange,
): AccountRoster {
  const { roster } = ledger.state;
  const constitution = amended(roster.constitution, change, (id) => ledger.ends(id));
  return withEarlier(roster, constitution);
}

/** Takes back the last change, as one that was made by hand and came to nothing. @tier advanced */
export function changedBack({ account, earlier }: AccountRoster): AccountRoster | undefined {
  const constitution = earlier.at(-1);
  return constitution && Object.freeze({ account, constitution, earlier: earlier.slice(0, -1) });
}

/** The roster after a successor that no quorum has voted for. */
export function withEarlier(
  { account, constitution: before, earlier }: AccountRoster,
  constitution: AccountRoster["constitution"],
): AccountRoster {
  return Object.freeze({ account, constitution, earlier: [...earlier, before] });
}

/**
 * Twenty digits that people compare on both screens before a device takes the roster over: too many to try for. They are
 * of the account and where it stands, which decides all that comes after; what a device was told of the past can differ.
 * @tier advanced
 */
export function codeOf({ account, constitution }: AccountRoster): string {
  return digitsOf(labelled("aura/roster/code/v2", account, constitution.hash));
}

/** Twenty digits of a member's key. A new device shows its own, and whoever is asked to take it in compares them. @tier everyday */
export function keyFingerprint({ signingKey }: Pick<Member, "signingKey">): string {
  return digitsOf(labelled("aura/member/fingerprint/v1", signingKey));
}

function digitsOf(hash: Uint8Array): string {
  const digits = (BigInt(`0x${toHex(hash)}`) % 10n ** 20n).toString().padStart(20, "0");
  return digits.replaceAll(/(\d{5})(?=\d)/g, "$1 ");
}
