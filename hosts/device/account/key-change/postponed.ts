/**
 * A *guardian* holds a share of a threshold key, so that the account can be recovered. Dealing
 * (handing out) shares needs every receiver to respond, so a new key may go first to the guardians
 * that do, and leave out those that are offline. This file records the latter in notes on the
 * ledger, so that they get their shares later, and are not mistaken for guardians that the user
 * left out on purpose.
 */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { currentAndFormerDevices } from "../../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { bytes, deviceId, list, record } from "../../../../runtime/schema.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import type { KeyContext } from "./context.ts";

interface Postponed {
  readonly groupKey: Uint8Array;
  /**
   * The guardians that were offline when the key was dealt, and get their shares later. An empty
   * list, written when the user chooses the key's guardians again, cancels every postponement for
   * the key.
   */
  readonly guardians: readonly string[];
}

const notes = noteType(
  "keys",
  "PostponeGuardians",
  record<Postponed>({ groupKey: bytes({ max: 64 }), guardians: list(deviceId, { max: 64 }) }),
);

/**
 * Returns the current guardians that were offline when the guardians' key was dealt. Some may have
 * received their shares since. The list is empty once `endPostponement` has cancelled it.
 */
export function postponedGuardians(context: KeyContext, keyset: string): readonly string[] {
  const shared = context.packages.ofGuardians(keyset);
  return shared === undefined ? [] : postponedFor(context, shared.groupKey);
}

/** Records that these guardians still need a share of the key, unless that is already recorded. */
export function postpone(context: KeyContext, keyset: string, guardians: readonly string[]): void {
  const { groupKey } = context.keys.require(keyset);
  const known = postponedFor(context, groupKey);
  if (guardians.some((id) => !known.includes(id))) notes.write(context, { groupKey, guardians });
}

/**
 * Cancels all postponements for the key, permanently: later ones for the same key are ignored too.
 */
export function endPostponement(context: KeyContext, keyset: string): void {
  const { groupKey } = context.keys.require(keyset);
  if (postponedFor(context, groupKey).length > 0) notes.write(context, { groupKey, guardians: [] });
}

export function postponedFor({ ledger }: KeyContext, groupKey: Uint8Array): readonly string[] {
  const devices = idsOf(currentAndFormerDevices(ledger));
  const lists = notes
    .read(ledger)
    .filter(({ author }) => devices.includes(author))
    .filter(({ payload }) => equalBytes(payload.groupKey, groupKey))
    .map(({ payload }) => payload.guardians);
  if (lists.some(({ length }) => length === 0)) return [];
  return guardiansOf(ledger).filter((id) => lists.flat().includes(id));
}
