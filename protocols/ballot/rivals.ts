/** Whom a device votes for, of several who want the same. */
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type { AccountKeeper } from "../../runtime/membership/keeper.ts";
import type { Row } from "./places.ts";

/**
 * Of rivals the one with the lowest ticket is voted for, until something is decided. There is nothing in it to choose, so
 * nobody can look for a good one, and every voter works it out for itself.
 */
export function ticketOf(account: string, { step, decided }: Row, device: string): string {
  return toHex(labelled("aura/ticket/v1", account, step, String(decided), device));
}

/** What a device was last asked for by each other one: rivals ask in sessions of their own, and meet here. */
export class Rivals<Claim> {
  readonly #heard = new WeakMap<AccountKeeper, Map<string, Map<string, Claim>>>();

  hear(keeper: AccountKeeper, { step }: Row, device: string, claim: Claim): void {
    const rows = this.#heard.get(keeper) ?? new Map<string, Map<string, Claim>>();
    this.#heard.set(keeper, rows);
    getOrMake(rows, step, () => new Map<string, Claim>()).set(device, claim);
  }

  /** What is to be voted for first, and then the others. */
  inOrder(keeper: AccountKeeper, row: Row): readonly Claim[] {
    const { account, state } = keeper.ledger;
    const ticket = ([device]: readonly [string, Claim]): string => ticketOf(account, row, device);
    return (
      [...(this.#heard.get(keeper)?.get(row.step) ?? [])]
        // A guardian could lock out the devices.
        .filter(([id]) => state.member(id)?.kind === "device")
        .toSorted((a, b) => (ticket(a) < ticket(b) ? -1 : 1))
        .map(([, claim]) => claim)
    );
  }
}
