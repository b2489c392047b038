/** The sealing keys of this device: each for the sessions that name it, and its secret erased after them. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { sealingKeyOf } from "../../crypto/hpke.ts";
import type { Device } from "../../event/device.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { secretOfKey } from "../../event/sealed.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import { factEvent } from "../../membership/propose.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { eraseLeftOver, hasOpenRole } from "../journal/secret.ts";
import { lastEpoch } from "../role/own-events.ts";
import { fixedKeys, nameOfKey, offeredBy } from "./offers.ts";

export interface Keyholder {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
}

/**
 * Offers a key, unless the latest is good still.
 *
 * @throws ProtocolError `NotAdmitted` where the account does not have the device
 */
export function* offerKey(holder: Keyholder): Task<void> {
  const { device, ledger } = holder;
  yield* eraseLeftOver(holder);
  const [latest] = offeredBy(ledger, device.id);
  const isGood =
    latest !== undefined &&
    (yield* settled(device.erasable.load(secretOfKey(latest.name)))) !== undefined;
  if (!isGood) yield* offerNext(holder);
}

export function* offerNext({ device, ledger, time }: Keyholder): Task<void> {
  const secret = device.random(32);
  const key = yield* settled(sealingKeyOf(secret));
  yield* settled(device.erasable.save(secretOfKey(nameOfKey(key)), secret));
  const serial = (offeredBy(ledger, device.id)[0]?.serial ?? -1) + 1;
  const epoch = Math.max(time.epoch(), lastEpoch(ledger, device.id, ledger.account));
  const offer = factEvent(ledger, device, "OfferSealingKey", { serial, key }, epoch);
  const admission = ledger.append(offer.bytes);
  if (admission.status !== "quarantined") return;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: `the ledger refuses the sealing key of ${device.id} (${admission.reason})`,
    todo: "Check that the account has this device, with these keys",
    where: { device: device.id },
  });
}

/** Why this device cannot be sealed to in the session; nothing where it can, or need not. */
export function* missingSealingKey(
  { sealingKeys }: Session,
  device: Device,
): Task<ProtocolError | undefined> {
  if (sealingKeys === undefined) return undefined;
  const name = sealingKeys[device.id];
  const secret =
    name === undefined ? undefined : yield* settled(device.erasable.load(secretOfKey(name)));
  if (secret !== undefined) return undefined;
  return new ProtocolError({
    code: "Outdated",
    reason: "StaleKey",
    what: `the session names a sealing key that ${device.id} does not have: it was already used, or belongs to another device`,
    todo: "Start a new session, once the latest key of this device has arrived",
    where: { device: device.id },
  });
}

/**
 * When a session begins that names the latest key: offers the next. Whoever hears how this session went has that
 * offer too, and can open another at once.
 */
export function* renewKey(holder: Keyholder, { sealingKeys }: Session): Task<void> {
  const { device, ledger } = holder;
  const [latest] = offeredBy(ledger, device.id);
  if (fixedKeys.has(ledger)) return;
  if (latest !== undefined && sealingKeys?.[device.id] === latest.name) yield* offerNext(holder);
}

/** So many earlier keys are kept for sessions that are open: nobody can keep one from being erased for ever. */
const KEPT = 8;

/** Names of those that this process has erased: after a year, to do that again after each session would take seconds. */
const gone = new WeakMap<Ledger, Set<string>>();

/** After a session: erases the keys that no open session names, but for the latest. */
export function* eraseKeys(holder: Keyholder, session: Session): Task<void> {
  const { device, ledger } = holder;
  if (session.sealingKeys?.[device.id] === undefined || (yield* hasOpenRole(holder, session)))
    return;
  const named = yield* namedByOpen(holder);
  const erased = getOrMake(gone, ledger, () => new Set());
  for (const [age, { name }] of offeredBy(ledger, device.id).entries()) {
    const isKept = age === 0 || (age <= KEPT && named.has(name));
    if (isKept || erased.has(name)) continue;
    yield* settled(device.erasable.erase(secretOfKey(name)));
    erased.add(name);
  }
}

/** The keys of this device that sessions name in which it takes part, or may yet. */
function* namedByOpen(holder: Keyholder): Task<ReadonlySet<string>> {
  const { device, ledger } = holder;
  const names = new Set<string>();
  for (const session of recentSessions(ledger)) {
    if (!(yield* hasOpenRole(holder, session))) continue;
    for (const event of ledger.events({ session: session.id, step: openedStep })) {
      const record = readRecord(event);
      const name = record.kind === "opened" ? record.session.sealingKeys?.[device.id] : undefined;
      if (name !== undefined) names.add(name);
    }
  }
  return names;
}
