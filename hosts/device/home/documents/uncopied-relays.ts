/**
 * The relays that the account has left without all its documents. They are on the ledger, so that every member knows,
 * and a device that joins or is recovered later can fetch them.
 */
import { toHex, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { partsOf } from "../../account/device.ts";
import { readRecords, writeRecord } from "../../account/secret-records.ts";
import { idsOf } from "../../account/sharing.ts";
import type { FormerRelay } from "../../disk/former-relays.ts";
import type { RelayConnection } from "../../network/account-relay.ts";
import type { OpenDevice } from "../lifecycle.ts";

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

export function uncopiedRelays({ account, relay }: OpenDevice): readonly UncopiedRelay[] {
  const context = partsOf(account);
  return readRecords(context, "UncopiedRelay").flatMap(({ id, sealed, leftAt, ...note }) => {
    if (readRecords(context, "FetchedRelay").some((one) => one.id === id)) return [];
    const opened = relay?.accountChannel.board.relayChannel.open(sealed);
    const url = opened && new TextDecoder().decode(opened);
    // A thief must not vouch for a fence against itself.
    const removed = note.isByVoter ? note.removed : [];
    if (url === undefined || url === relay?.place().url) return [];
    return { id, url, leftAt, removed, isCopied: false };
  });
}
