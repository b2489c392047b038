/** Guardians whose share of a new key was put off, so that their absence does not keep it from the others. */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { devicesEver } from "../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import { bytes, deviceId, list, record } from "../../../runtime/schema.ts";
import type { AccountContext } from "../context.ts";
import { guardiansOf, idsOf } from "../sharing.ts";

interface Postponed {
  readonly groupKey: Uint8Array;
  /** Empty once the user has chosen the key's guardians anew. That ends every postponement for the key. */
  readonly guardians: readonly string[];
}

const notes = noteType(
  "keys",
  "PostponeGuardians",
  record<Postponed>({ groupKey: bytes({ max: 64 }), guardians: list(deviceId, { max: 64 }) }),
);

export function postponedGuardians(
  { ledger, keys }: AccountContext,
  keyset: string,
): readonly string[] {
  const named = keys.named(keyset);
  if (named === undefined) return [];
  const devices = idsOf(devicesEver(ledger));
  const lists = notes
    .read(ledger)
    .filter(({ author }) => devices.includes(author))
    .filter(({ payload }) => equalBytes(payload.groupKey, named.groupKey))
    .map(({ payload }) => payload.guardians);
  if (lists.some(({ length }) => length === 0)) return [];
  return guardiansOf(ledger).filter((id) => lists.flat().includes(id));
}

export function postpone(
  context: AccountContext,
  keyset: string,
  guardians: readonly string[],
): void {
  const known = postponedGuardians(context, keyset);
  if (guardians.some((id) => !known.includes(id)))
    notes.write(context, { groupKey: context.keys.require(keyset).groupKey, guardians });
}

export function endPostponement(context: AccountContext, keyset: string): void {
  if (postponedGuardians(context, keyset).length > 0)
    notes.write(context, { groupKey: context.keys.require(keyset).groupKey, guardians: [] });
}
