/**
 * Verifies the receipt (the signed transcript) of a session between accounts against its parties'
 * *cards*, the signed texts that hold their public keys.
 */
import type { Participants } from "../../../dsl/model/role.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { hasCompleted, withAbsences } from "../../../runtime/receipt/absences.ts";
import { verifyReceipt } from "../../../runtime/receipt/check.ts";
import { invalidReceipt } from "../../../runtime/receipt/receipt.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { requireKnownSigners } from "../../../runtime/receipt/signers.ts";
import { findCard } from "./card.ts";

/**
 * Verifies a receipt as `checkReceipt` does, and requires that each role was played by exactly the
 * given cards. Check the result's `outcome.status`: it is `completed` only if each party given as a
 * single card completed. `doubts` names every party that did not, including the members of a family
 * (a role played by several devices).
 * @param cards by role; a list for a family
 * @throws ProtocolError `NotAdmitted` if the receipt is invalid or has other participants
 * @tier everyday
 */
export function checkPartyReceipt(text: string, cards: Participants): Receipt {
  const { receipt } = verifyReceipt(text);
  const keys = new Map(receipt.members.map(({ id, key }) => [id, key]));
  for (const role of Object.keys({ ...receipt.participants, ...cards })) {
    const actual = membersOf(receipt.participants, role).map((id) => `${id} ${keys.get(id)}`);
    const expected = membersOf(cards, role)
      .map(findCard)
      .map(({ id, key }) => `${id} ${toHex(key)}`);
    if (actual.toSorted().join() !== expected.toSorted().join())
      throw invalidReceipt(`its role '${role}' does not match the cards given for it`);
  }
  const known = Object.values(cards).flat().map(findCard);
  requireKnownSigners(receipt, Object.fromEntries(known.map(({ id, key }) => [id, toHex(key)])));
  // Add a doubt for each device that did not complete its role.
  const checked = withAbsences(receipt, "devices");
  // Require each role given as a single card to have completed, even if the session's opener
  // declared that role as a family.
  const isUnfinishedSingleRole = (role: string): boolean =>
    typeof cards[role] === "string" &&
    !membersOf(receipt.participants, role).every((id) => hasCompleted(receipt, role, id));
  return receipt.outcome.status === "completed" && Object.keys(cards).some(isUnfinishedSingleRole)
    ? { ...checked, outcome: { status: "open", by: [] } }
    : checked;
}
