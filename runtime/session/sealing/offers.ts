/**
 * Reads the one-time sealing keys on the ledger, to which payloads for a single device are
 * encrypted. Each device publishes one, and a session names the latest key of each participant. A
 * device publishes the next key when its role begins, and erases the old secret when it ends.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { isSealingOffer } from "../../account/sealing-offer.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentEvents } from "../../ledger/live.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { Task } from "../../task.ts";
import { abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";

interface Offered {
  /** The key's position among those that its device has published, from 0. */
  readonly serial: number;
  readonly name: string;
  readonly key: Uint8Array;
}

/** Checks whether any step is sealed, including the steps of calls. */
export function isSealed(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some((node) => "sealed" in node || "sealedTo" in node);
}

/** Key names are cached, because each session reads all keys that a device has published. */
const names = new WeakMap<Uint8Array, string>();

/** Returns the hash by which a session names a sealing key. */
export function nameOfKey(key: Uint8Array): string {
  return getOrMake(names, key, () => toHex(labelled("aura/sealing/key/v1", key)));
}

/**
 * The sealing keys of each ledger between parties, by device id. Parties, such as a server and its
 * web clients, share no account in which to publish keys. Theirs come with the list of parties, and
 * are never renewed.
 */
export const fixedKeys: WeakMap<Ledger, ReadonlyMap<string, Offered>> = new WeakMap();

/** Returns the sealing (public encryption) keys that the device has published, the latest first. */
export function offeredBy(ledger: Ledger, device: string): readonly Offered[] {
  const fixed = fixedKeys.get(ledger)?.get(device);
  if (fixed !== undefined) return [fixed];
  const filter = { session: ledger.account, type: "OfferSealingKey", authors: [device] };
  const offers = recentEvents(ledger, filter)
    .map(({ payload }) => payload)
    .filter(isSealingOffer)
    .map((offer) => ({ ...offer, name: nameOfKey(offer.key) }));
  return offers.toSorted((a, b) => b.serial - a.serial || (a.name < b.name ? -1 : 1));
}

/** Returns the members among the participants. `openSession` reports the others. */
function membersAmong(participants: Participants, ledger: Ledger): readonly string[] {
  const players = new Set(Object.values(participants).flat());
  return ledger.state.constitution.members.map(({ id }) => id).filter((id) => players.has(id));
}

/** Returns the participants that have a sealed step, and of which the ledger has no sealing key. */
export function devicesWithoutKey(
  scripts: readonly Script[],
  participants: Participants,
  ledger: Ledger,
): readonly string[] {
  if (!isSealed(scripts)) return [];
  const hasSealedStep = (role: string): boolean =>
    scripts.every((script) => script.role !== role || isSealed([script]));
  return membersAmong(participants, ledger).filter(
    (device) =>
      offeredBy(ledger, device).length === 0 &&
      rolesPlayedBy(participants, device).some(hasSealedStep),
  );
}

/**
 * Returns the sealing keys for a new session of these scripts, or `undefined` if no step is sealed.
 * @throws ProtocolError `InvalidState` if a device with a sealed step has published no key
 * @tier advanced
 */
export function sealingKeysFor(
  scripts: readonly Script[],
  participants: Participants,
  ledger: Ledger,
): Session["sealingKeys"] {
  if (!isSealed(scripts)) return undefined;
  const [device] = devicesWithoutKey(scripts, participants, ledger);
  if (device !== undefined)
    throw new ProtocolError({
      code: "InvalidState",
      reason: "StaleKey",
      what: `${device} has not published a sealing key`,
      todo: "Call offerSealingKey on that device's agent, and await whenSealable here",
      where: { device },
    });
  return Object.fromEntries(
    membersAmong(participants, ledger).flatMap((id) =>
      offeredBy(ledger, id)
        .slice(0, 1)
        .map(({ name }) => [id, name]),
    ),
  );
}

/** The epochs to wait for a key that the session's opener knew before this device did. */
const KEY_WAIT_EPOCHS = 10;

/**
 * Returns the key that the session names for a device, waiting for it if the session arrived first.
 * @throws ProtocolError `InvalidInput` if the session names none; `Timeout` if it does not arrive
 */
export function* keyFor(device: string, session: Session, wait: SessionWait): Task<Uint8Array> {
  const { ledger, time, place } = wait;
  const name = session.sealingKeys?.[device];
  if (name === undefined) {
    throw new ProtocolError({
      code: "InvalidInput",
      reason: "StaleKey",
      what: `a step is sealed to ${device}, but the session has no sealing key for it`,
      todo: "Use devices of the account, and open the session with their published sealing keys",
      where: place,
    });
  }
  const aborted = abortWatch(wait);
  const found = yield* waitFor({
    ...aborted,
    sessions: [...wait.sessions, ledger.account],
    check: () => offeredBy(ledger, device).find((each) => each.name === name) ?? aborted.check(),
    deadline: time.epoch() + KEY_WAIT_EPOCHS,
    atDeadline: () =>
      new ProtocolError({
        code: "Timeout",
        reason: "StaleKey",
        what: `the sealing key that the session names for ${device} has not arrived`,
        todo: `Wait until the latest key of this device has arrived. ${checkBeforeRepeat}`,
        where: place,
      }),
    missing: () => [device],
  });
  if (found instanceof ProtocolError) throw found;
  return found.key;
}

/**
 * Checks whether the ledger is between parties, and not an account's. Only such a ledger has fixed
 * keys.
 */
export function isBetweenParties(ledger: Ledger): boolean {
  return fixedKeys.has(ledger);
}
