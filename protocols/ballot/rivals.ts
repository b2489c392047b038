/** Chooses which request a voter supports when several devices compete for one lock or counter. */
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type { AccountKeeper } from "../../runtime/membership/keeper.ts";
import type { Row } from "./places.ts";

/**
 * Returns a requester's tie-break hash. Voters support the lowest hash, which changes with each
 * decision. Every voter computes it locally, and the requester controls none of the inputs, so it
 * cannot search for a low one.
 */
export function ticketOf(account: string, { step, decided }: Row, device: string): string {
  return toHex(labelled("aura/ticket/v1", account, step, String(decided), device));
}

/**
 * The latest request that this voter has seen from each device, per lock or counter. Competing
 * requests arrive in separate sessions, so they are compared here.
 */
export class Rivals<Claim> {
  readonly #requests = new WeakMap<AccountKeeper, Map<string, Map<string, Claim>>>();

  hear(keeper: AccountKeeper, { step }: Row, device: string, claim: Claim): void {
    const rows = this.#requests.get(keeper) ?? new Map<string, Map<string, Claim>>();
    this.#requests.set(keeper, rows);
    getOrMake(rows, step, () => new Map<string, Claim>()).set(device, claim);
  }

  /**
   * Returns the competing requests in the order in which to vote for them, lowest tie-break hash
   * first.
   */
  inOrder(keeper: AccountKeeper, row: Row): readonly Claim[] {
    const { account, state } = keeper.ledger;
    const ticket = ([device]: readonly [string, Claim]): string => ticketOf(account, row, device);
    return (
      [...(this.#requests.get(keeper)?.get(row.step) ?? [])]
        // Ignore requests from guardians, which could otherwise lock out the devices.
        .filter(([id]) => state.member(id)?.kind === "device")
        .toSorted((a, b) => (ticket(a) < ticket(b) ? -1 : 1))
        .map(([, claim]) => claim)
    );
  }
}
