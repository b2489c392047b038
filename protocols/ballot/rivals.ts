/**
 * Chooses which request a voter supports when several devices (*rivals*) compete for one lock or
 * counter. If each voter supported the first request that it saw, the vote could split so that none
 * got a quorum. So all voters rank the requests in the same order, by a hash of the requester's id.
 *
 * A *claim* is one device's request. A `VoteSequence` identifies the lock or counter, and an
 * `AccountKeeper` is the object through which one device votes.
 */
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type { AccountKeeper } from "../../runtime/membership/keeper.ts";
import type { VoteSequence } from "./vote-sequence.ts";

/**
 * Returns a requester's tie-break hash. Voters support the lowest hash, which changes with each
 * decision. Every voter computes it locally, and the requester controls none of the inputs, so it
 * cannot search for a low one.
 */
export function tieBreakHash(
  account: string,
  { step, decided }: VoteSequence,
  device: string,
): string {
  return toHex(labelled("aura/ticket/v1", account, step, String(decided), device));
}

/**
 * The latest request that this voter has seen from each device, per lock or counter. Competing
 * requests arrive in separate sessions, so they are compared here.
 */
export class Rivals<Claim> {
  readonly #requests = new WeakMap<AccountKeeper, Map<string, Map<string, Claim>>>();

  /**
   * Records a device's request for a lock or counter, replacing its earlier request for the same
   * one.
   */
  hear(keeper: AccountKeeper, { step }: VoteSequence, device: string, claim: Claim): void {
    const sequences = this.#requests.get(keeper) ?? new Map<string, Map<string, Claim>>();
    this.#requests.set(keeper, sequences);
    getOrMake(sequences, step, () => new Map<string, Claim>()).set(device, claim);
  }

  /**
   * Returns the competing requests in the order in which to vote for them, lowest tie-break hash
   * first.
   */
  inOrder(keeper: AccountKeeper, sequence: VoteSequence): readonly Claim[] {
    const { account, state } = keeper.ledger;
    const tieBreak = ([device]: readonly [string, Claim]): string =>
      tieBreakHash(account, sequence, device);
    return (
      [...(this.#requests.get(keeper)?.get(sequence.step) ?? [])]
        // Ignore requests from guardians, which could otherwise lock out the devices.
        .filter(([id]) => state.member(id)?.kind === "device")
        .toSorted((a, b) => (tieBreak(a) < tieBreak(b) ? -1 : 1))
        .map(([, claim]) => claim)
    );
  }
}
