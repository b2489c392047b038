/**
 * Records on the ledger the relays that the account left without copying all its documents, so that
 * every member knows, and a device that joins or is recovered later can fetch them. It uses two
 * kinds of *note*, a ledger event that any voter may write: `UncopiedRelay` names such a relay, and
 * `FetchedRelay` marks it as done.
 */
import { toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import type { AccountContext } from "../account/context.ts";
import { readRecords, writeRecord } from "../account/secret-records.ts";
import type { SecretRecords } from "../account/secret-records.ts";
import { idsOf } from "../account/sharing.ts";
import type { FormerRelay } from "../disk/former-relays.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import type { DeviceContext } from "../context/device-context.ts";

const DAY = 86_400;

export interface UncopiedRelay extends FormerRelay {
  /** The random id of the `UncopiedRelay` note, which its `FetchedRelay` note repeats. */
  readonly id: string;
}

/**
 * Records that the current relay is being left with documents on it. Its URL holds a token, so it
 * is encrypted under the announcement channel's key, which every member has.
 */
export function noteUncopied(
  { account, device, time }: DeviceContext,
  relay: RelayConnection,
): void {
  writeRecord(account, "UncopiedRelay", {
    id: toHex(device.random(16)),
    sealed: relay.accountChannel.board.relayChannel.seal(utf8ToBytes(relay.place().url)),
    leftAt: time.epoch(),
    removed: idsOf(account.ledger.state.constitution.former),
  });
}

/** Records that the documents have been fetched from the relay of this `UncopiedRelay` note. */
export function noteFetched({ account }: DeviceContext, id: string): void {
  writeRecord(account, "FetchedRelay", { id });
}

/** Returns the relays, other than the current one, whose documents no device has fetched yet. */
export function uncopiedRelays({ account, relay, time }: DeviceContext): readonly UncopiedRelay[] {
  return unfetchedNotes(account).flatMap(({ id, sealed, leftAt, removed }) => {
    const opened = relay?.accountChannel.board.relayChannel.open(sealed);
    const url = opened && new TextDecoder().decode(opened);
    if (url === undefined || url === relay?.place().url) return [];
    // Treat a date in the future as long past, or the devices would never stop trying the relay.
    return { id, url, leftAt: leftAt > time.epoch() + DAY ? 0 : leftAt, removed, isCopied: false };
  });
}

/**
 * Writes again, under this device's name, the unanswered `UncopiedRelay` notes of removed devices.
 * The relay keeps only current members' notes, so a device that joins later would otherwise miss
 * them.
 */
export function republishUncopied({ account }: DeviceContext): void {
  for (const { id, sealed, leftAt, removed, isByVoter } of unfetchedNotes(account))
    if (!isByVoter) writeRecord(account, "UncopiedRelay", { id, sealed, leftAt, removed });
}

/**
 * Returns the `UncopiedRelay` notes that no `FetchedRelay` note answers, one for each id. A current
 * voter's note wins over a removed device's.
 */
function unfetchedNotes(
  context: AccountContext,
): readonly (SecretRecords["UncopiedRelay"] & { readonly isByVoter: boolean })[] {
  const notes = readRecords(context, "UncopiedRelay")
    .filter(({ id }) => readRecords(context, "FetchedRelay").every((one) => one.id !== id))
    .toSorted((a, b) => Number(a.isByVoter) - Number(b.isByVoter))
    // Readers trust a device in `removed` up to its fence (removal marker) at the old relay. A
    // stolen device could list itself though it has no fence there, so that all its changes would
    // be trusted. Ignore the list of an author that has been removed.
    .map((note) => (note.isByVoter ? note : { ...note, removed: [] }));
  return [...new Map(notes.map((note) => [note.id, note])).values()];
}
