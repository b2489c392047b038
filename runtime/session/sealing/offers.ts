/**
 * One-time sealing keys: each device offers one on the ledger, and a session names those that its devices have
 * offered last. When its part begins, a device offers another; when it has ended, it erases the secret of the old one.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/role.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { factsIn } from "../../membership/propose.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";

interface Offered {
  readonly serial: number;
  readonly name: string;
  readonly key: Uint8Array;
}

/** Whether any step is sealed, in a nested choreography too. */
export function isSealed(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some((node) => "sealed" in node || "sealedTo" in node);
}

/** By key: a device has offered one for each of its sessions, and looks through all of them in each. */
const names = new WeakMap<Uint8Array, string>();

/** What a session calls a key: its hash. */
export function nameOfKey(key: Uint8Array): string {
  return getOrMake(names, key, () => toHex(labelled("aura/sealing/key/v1", key)));
}

/** Ledgers between parties, whose sealing keys come with the roster and are never renewed. By device id. */
export const fixedKeys: WeakMap<Ledger, ReadonlyMap<string, Offered>> = new WeakMap();

/** The keys that the device has offered, the latest first. */
export function offeredBy(ledger: Ledger, device: string): readonly Offered[] {
  const fixed = fixedKeys.get(ledger)?.get(device);
  if (fixed !== undefined) return [fixed];
  const offers = factsIn(ledger, "OfferSealingKey", device).map(({ payload }) => {
    return { ...payload, name: nameOfKey(payload.key) };
  });
  return offers.toSorted((a, b) => b.serial - a.serial || (a.name < b.name ? -1 : 1));
}

/**
 * The keys that a session of these scripts names; nothing where no step is sealed.
 *
 * @throws ProtocolError `InvalidState` for a device that has a sealed step and has offered no key yet
 */
export function sealingKeysFor(
  scripts: readonly Script[],
  participants: Participants,
  ledger: Ledger,
): Session["sealingKeys"] {
  if (!isSealed(scripts)) return undefined;
  // Of others, the session says that the account does not have them.
  const devices = ledger.state.constitution.members
    .map(({ id }) => id)
    .filter((id) => Object.values(participants).flat().includes(id));
  return Object.fromEntries(
    devices.flatMap((device) => {
      const [latest] = offeredBy(ledger, device);
      if (latest !== undefined) return [[device, latest.name]];
      const hasSealedStep = (role: string): boolean =>
        scripts.every((script) => script.role !== role || isSealed([script]));
      if (!rolesPlayedBy(participants, device).some(hasSealedStep)) return [];
      throw new ProtocolError({
        code: "InvalidState",
        reason: "StaleKey",
        what: `${device} has not published a sealing key`,
        todo: "Call offerSealingKey on that device at startup, and await whenSealable here",
        where: { device },
      });
    }),
  );
}

/** Epochs in which an offer comes that somebody else had before the session began. */
const patience = 10;

/**
 * The key that the session names for a device. Whoever opened the session has the offer; here it may come later.
 *
 * @throws ProtocolError `InvalidInput` where the session names none; `Timeout` where the offer does not come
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
    deadline: time.epoch() + patience,
    atDeadline: () =>
      new ProtocolError({
        code: "Timeout",
        reason: "StaleKey",
        what: `the sealing key that the session names for ${device} is not here`,
        todo: "Start a new session, once the latest key of this device has arrived",
        where: place,
      }),
    missing: () => [device],
  });
  if (found instanceof ProtocolError) throw found;
  return found.key;
}
