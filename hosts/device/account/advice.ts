/** Advice in error messages on how an account can continue without a lost device. */
import { equalBytes, toHex } from "../../../runtime/crypto/hash.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { isIssued, kitMembers, kitsOf } from "./kit-records/notes.ts";
import { neededShares } from "./kit-records/sealed-shares.ts";
import type { KeptShare } from "./kit-records/sealed-shares.ts";
import { linksFrom } from "./kits/succession.ts";
import { guardiansOf, idsOf } from "./sharing.ts";

/** Returns the ids of the kits whose words somebody has, and that have followed every change of members. */
function usableKits(ledger: Ledger): readonly string[] {
  const usable = kitsOf(ledger).filter(({ id, card }) => {
    const anchor = toHex(card.payload.roster.at(-1) ?? new Uint8Array());
    const reached = linksFrom(ledger, anchor).at(-1)?.result.hash ?? anchor;
    return isIssued(ledger, id) && reached === ledger.state.constitution.hash;
  });
  return idsOf(usable);
}

/**
 * Returns the advice `otherwise`, a sentence or a clause, preceded by the account's recovery kit if it has one.
 * @param lost the devices to remove, if the error knows them
 */
export function kitOr(ledger: Ledger, otherwise: string, lost?: readonly string[]): string {
  if (usableKits(ledger).length === 0) return otherwise;
  const list = lost === undefined ? "the lost ones in lost" : `lost: ${JSON.stringify(lost)}`;
  const kit = `recoverAccount on a new device, with the recovery kit's words and ${list} (aura device recover)`;
  const clause = otherwise.replace(/^[A-Z]/, (capital) => capital.toLowerCase());
  return clause === otherwise ? `call ${kit}, or ${clause}` : `Call ${kit}. Or ${clause}`;
}

/** Like `kitOr`, for keys of which too few shares are left. A kit that was made after their loss lacks them. */
export function kitWithKeysOr(
  ledger: Ledger,
  keysets: readonly string[],
  otherwise: string,
): string {
  const hasKeys = usableKits(ledger).some((kit) => {
    const sealed = neededShares(ledger).filter(({ note }) => note.payload.to === kit);
    const isEnough = ({ shared }: KeptShare): boolean =>
      sealed.filter((other) => equalBytes(other.shared.hash, shared.hash)).length >=
      shared.threshold;
    return keysets.every((keyset) =>
      sealed.some((one) => one.shared.keyset === keyset && isEnough(one)),
    );
  });
  return hasKeys ? kitOr(ledger, otherwise, []) : otherwise;
}

export function overrideAdvice(ledger: Ledger): string {
  const cost = usableKits(ledger).length > 0 ? "; it leaves the kit behind" : "";
  return `use changedByHand and Home.adopt (in aura device: override${cost})`;
}

/**
 * Returns the remedies that this account has for a lost device. With two voters or fewer
 * `Home.lost` refuses, so it suggests the manual override.
 */
export function ifDeviceIsLost(ledger: Ledger): string {
  const ways = [
    ...(guardiansOf(ledger).length > 0 ? ["have a guardian call recover"] : []),
    ledger.state.constitution.voters.length > 2
      ? "remove it with Home.lost"
      : overrideAdvice(ledger),
  ];
  return `If a device is permanently lost, ${kitOr(ledger, ways.join(", or "))}`;
}

export const REPEAT_WITH_KIT =
  "close this device, and call recoverAccount again with the same folder and name";

/** Returns how a recovery's new device gets another attempt. It may know nothing of the account but its members. */
export function repeatRecovery(ledger: Ledger): string {
  const byGuardians = "have a guardian call recover again";
  if (kitMembers(ledger).length === 0) return byGuardians;
  return guardiansOf(ledger).length === 0
    ? REPEAT_WITH_KIT
    : `${REPEAT_WITH_KIT}, or ${byGuardians}`;
}

export const WORDS_STOLEN = "someone else has the words, and with them every key";
