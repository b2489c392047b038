/** Advice in error messages on how an account can continue without a lost device. */
import type { Ledger } from "../../../runtime/index.ts";
import { completeKeysets, isIssued, kitMembers, kitsOf, neededShares } from "./kit-records.ts";
import { guardiansOf, idsOf } from "./sharing.ts";
import type { KitServices } from "./kit-services.ts";

/** The part of an account's context on which advice depends. */
export interface Advised {
  readonly ledger: Ledger;
  readonly kits: Pick<KitServices, "atRelay">;
}

/** Returns the ids of the kits whose words somebody has, and that are not known to have fallen behind. */
function usableKits({ ledger, kits }: Advised): readonly string[] {
  const issued = kitsOf(ledger).filter(({ id }) => isIssued(ledger, id));
  return idsOf(issued.filter((kit) => kits.atRelay(kit) !== "diverged"));
}

/**
 * Returns the advice `otherwise`, a sentence or a clause, preceded by the account's recovery kit if it has one.
 * @param lost the devices to remove, if the error knows them
 */
export function kitOr(account: Advised, otherwise: string, lost?: readonly string[]): string {
  if (usableKits(account).length === 0) return otherwise;
  const list = lost === undefined ? "the lost ones in lost" : `lost: ${JSON.stringify(lost)}`;
  const flag = lost?.length === 0 ? "--keep-all" : `--lost ${lost?.join(" ") ?? "…"}`;
  const kit = `recoverAccount on a new device, with the recovery kit's words and ${list} (aura device recover ${flag})`;
  const clause = otherwise.replace(/^[A-Z]/, (capital) => capital.toLowerCase());
  return clause === otherwise ? `call ${kit}, or ${clause}` : `Call ${kit}. Or ${clause}`;
}

/** Like `kitOr`, for keys of which too few shares are left. A kit that was made after their loss lacks them. */
export function kitWithKeysOr(
  account: Advised,
  keysets: readonly string[],
  otherwise: string,
): string {
  const hasKeys = usableKits(account).some((kit) => {
    const sealed = neededShares(account.ledger).filter(({ note }) => note.payload.to === kit);
    return keysets.every((keyset) => completeKeysets(sealed).includes(keyset));
  });
  return hasKeys ? kitOr(account, otherwise, []) : otherwise;
}

export function overrideAdvice(account: Advised): string {
  const cost = usableKits(account).length > 0 ? "; it leaves the kit behind" : "";
  return `use changedByHand and Home.adopt (in aura device: override${cost})`;
}

/**
 * Returns the remedies that this account has for a lost device. With two voters or fewer
 * `Home.lost` refuses, so it suggests the manual override.
 */
export function ifDeviceIsLost(account: Advised): string {
  const { ledger } = account;
  const ways = [
    ...(guardiansOf(ledger).length > 0 ? ["have a guardian call recover"] : []),
    ledger.state.constitution.voters.length > 2
      ? "remove it with Home.lost"
      : overrideAdvice(account),
  ];
  return `If a device is permanently lost, ${kitOr(account, ways.join(", or "))}`;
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
