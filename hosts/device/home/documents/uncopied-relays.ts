/**
 * The relays that the account has left without all its documents. They are on the ledger, so that every member knows,
 * and a device that joins or is recovered later can fetch them.
 */
import { toHex, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import type { AccountContext } from "../../account/context.ts";
import { partsOf } from "../../account/device.ts";
import { readRecords, writeRecord } from "../../account/secret-records.ts";
import type { SecretRecords } from "../../account/secret-records.ts";
import { idsOf } from "../../account/sharing.ts";
import type { FormerRelay } from "../../disk/former-relays.ts";
import type { RelayConnection } from "../../network/account-relay.ts";
import type { OpenDevice } from "../lifecycle.ts";

const DAY = 86_400;

export interface UncopiedRelay extends FormerRelay {
  readonly id: string;
}

/** The URL holds a token, so it is encrypted under the board's key, which every member has. */
export function noteUncopied({ account, device, time }: OpenDevice, relay: RelayConnection): void {
  writeRecord(partsOf(account), "UncopiedRelay", {
    id: toHex(device.random(16)),
    sealed: relay.accountChannel.board.relayChannel.seal(utf8ToBytes(relay.place().url)),
    leftAt: time.epoch(),
    removed: idsOf(account.constitution.former),
  });
}

export function noteFetched({ account }: OpenDevice, id: string): void {
  writeRecord(partsOf(account), "FetchedRelay", { id });
}

export function uncopiedRelays({ account, relay, time }: OpenDevice): readonly UncopiedRelay[] {
  return openNotes(partsOf(account)).flatMap(({ id, sealed, leftAt, removed }) => {
    const opened = relay?.accountChannel.board.relayChannel.open(sealed);
    const url = opened && new TextDecoder().decode(opened);
    if (url === undefined || url === relay?.place().url) return [];
    // A date in the future would never let the devices give up.
    return { id, url, leftAt: leftAt > time.epoch() + DAY ? 0 : leftAt, removed, isCopied: false };
  });
}

/** Signs the notes of removed devices again, because the relay keeps only those of members. */
export function adoptUncopied({ account }: OpenDevice): void {
  for (const { id, sealed, leftAt, removed, isByVoter } of openNotes(partsOf(account)))
    if (!isByVoter) writeRecord(partsOf(account), "UncopiedRelay", { id, sealed, leftAt, removed });
}

function openNotes(
  context: AccountContext,
): readonly (SecretRecords["UncopiedRelay"] & { readonly isByVoter: boolean })[] {
  const notes = readRecords(context, "UncopiedRelay")
    .filter(({ id }) => readRecords(context, "FetchedRelay").every((one) => one.id !== id))
    .toSorted((a, b) => Number(a.isByVoter) - Number(b.isByVoter))
    // A thief must not vouch for a fence against itself.
    .map((note) => (note.isByVoter ? note : { ...note, removed: [] }));
  return [...new Map(notes.map((note) => [note.id, note])).values()];
}
