/** Opens the data keys and shares that devices have sealed to a recovery kit. */
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { equalBytes, toHex } from "../../../../runtime/crypto/hash.ts";
import type { Member } from "../../../../runtime/account/constitution.ts";
import { isShareAt, sumOfShares, weightIn } from "../../../../runtime/crypto/secret-sharing.ts";
import { isSignedBy } from "../../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { GroupKey, Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { copies } from "../../../../runtime/ledger/kept-notes.ts";
import { secretNotes } from "../../account/secret-records.ts";
import { withKeyId } from "../../account/secrets/data-keys.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import { unsealWith } from "../../account/secrets/recipients.ts";
import { packageIn, sealedShares } from "../../account/kit-records.ts";
import { eventsIn } from "../stored/succession.ts";

/** What a kit's words have found. */
export interface KitFindings {
  readonly id: string;
  /** The kit's HPKE secret. */
  readonly sealing: Uint8Array;
  readonly ledger: Ledger;
  /** Includes the notes of removed devices, which the ledger may not admit. */
  readonly events: readonly SignedEvent[];
  /** The devices whose data keys count. A removed device can still post under an earlier channel key. */
  readonly devices: readonly Member[];
}

export async function openDataKeys(found: KitFindings): Promise<readonly DataKey[]> {
  const keys = new Map<string, DataKey>();
  for (const note of found.events.filter(secretNotes.WrappedDataKey.matches)) {
    const { id, to, sealed } = note.payload;
    if (to !== found.id || keys.has(id) || !isByDevice(found, note)) continue;
    const key = await unsealWith(found.sealing, found.ledger.account, id, sealed);
    if (key !== undefined && withKeyId(key).id === id) keys.set(id, { id, key });
  }
  return [...keys.values()];
}

/**
 * Returns a key's secret, from any threshold of one sharing. A share counts only if it matches the
 * commitments, so a wrong one spoils nothing.
 */
export async function openKey(
  found: KitFindings,
  { groupKey }: GroupKey,
): Promise<Uint8Array | undefined> {
  const { ledger } = found;
  const copied = eventsIn(
    found.events.filter(copies.matches).flatMap(({ payload }) => payload.events),
  );
  const sharings = new Map<string, Map<number, Uint8Array>>();
  for (const note of [...found.events, ...copied].filter(sealedShares.matches)) {
    const shared = note.payload.to === found.id ? packageIn(note) : undefined;
    if (shared === undefined || !equalBytes(shared.groupKey, groupKey)) continue;
    const subject = toHex(shared.hash);
    const shares = getOrMake(sharings, subject, () => new Map<number, Uint8Array>());
    const number = memberNumber(shared, note.author);
    if (shares.has(number)) continue;
    const share = await unsealWith(found.sealing, ledger.account, subject, note.payload.sealed);
    if (share === undefined || !isShareAt(shared.commitments, number, share)) continue;
    shares.set(number, share);
    if (shares.size < shared.threshold) continue;
    const numbers = [...shares.keys()];
    return sumOfShares([...shares].map(([at, part]) => ({ part, weight: weightIn(numbers, at) })));
  }
  return undefined;
}

function isByDevice({ devices }: KitFindings, event: SignedEvent): boolean {
  const author = devices.find(({ id }) => id === event.author);
  return author !== undefined && isSignedBy(event, author.signingKey);
}
