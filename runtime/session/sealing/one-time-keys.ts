/**
 * Publishes this device's one-time sealing keys, to which peers encrypt payloads, and erases each
 * secret after the sessions that use it.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { sealingKeyOf } from "../../crypto/hpke.ts";
import { unguarded } from "../../event/erasable.ts";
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
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { hasOpenRole } from "../journal/secret.ts";
import { lastEpoch } from "../role/written.ts";
import { fixedKeys, nameOfKey, offeredBy } from "./offers.ts";

export interface KeyOwner extends Pick<RoleEnv, "device" | "ledger"> {
  readonly time: TimeSource;
}

/**
 * Publishes a one-time encryption key for this device, unless its latest one is still usable.
 * @throws ProtocolError `NotAdmitted` if the device is not a member of the account
 */
export function* offerKey(owner: KeyOwner): Task<void> {
  const { device, ledger } = owner;
  const [latest] = offeredBy(ledger, device.id);
  const isUsable =
    latest !== undefined &&
    (yield* settled(device.erasable.load(secretOfKey(latest.name)))) !== undefined;
  if (!isUsable) yield* offerNext(owner);
}

/**
 * Creates a one-time encryption key, stores its secret, and publishes it on the account's ledger.
 * @param isDue asked once the key is computed, since another role may have published one meanwhile
 */
export function* offerNext(
  { device, ledger, time }: KeyOwner,
  isDue: () => boolean = () => true,
): Task<void> {
  const secret = device.random(32);
  const key = yield* settled(sealingKeyOf(secret));
  if (!isDue()) return;
  yield* settled(unguarded(device.erasable).save(secretOfKey(nameOfKey(key)), secret));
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

/** Returns an error if this device lacks the secret of the key that the session names for it. */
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
    todo: `Wait until the latest key of this device has arrived. ${checkBeforeRepeat}`,
    where: { device: device.id },
  });
}

/**
 * Publishes the next key when a session uses the latest. A peer that sees this session's events also has the new key,
 * so it can open another session at once.
 */
export function* renewKey(owner: KeyOwner, { sealingKeys }: Session): Task<void> {
  const { device, ledger } = owner;
  const usesLatest = (): boolean => {
    const [latest] = offeredBy(ledger, device.id);
    return latest !== undefined && sealingKeys?.[device.id] === latest.name;
  };
  if (!fixedKeys.has(ledger) && usesLatest()) yield* offerNext(owner, usesLatest);
}

/** At most this many earlier keys are kept for open sessions, so that a peer cannot delay an erasure for ever. */
const MAX_KEPT_KEYS = 8;

/** The keys that this process has erased. Erasing all old keys again after each session would eventually take seconds. */
const erasedKeys = new WeakMap<Ledger, Set<string>>();

/**
 * Erases this device's one-time sealing keys that no open session uses, except the latest. Call it
 * after a session.
 */
export function* eraseKeys(owner: KeyOwner, session: Session): Task<void> {
  const { device, ledger } = owner;
  if (fixedKeys.has(ledger) || session.sealingKeys?.[device.id] === undefined) return;
  if (yield* hasOpenRole(owner, session)) return;
  const named = yield* keysOfOpenSessions(owner);
  const erased = getOrMake(erasedKeys, ledger, () => new Set());
  for (const [age, { name }] of offeredBy(ledger, device.id).entries()) {
    const isKept = age === 0 || (age <= MAX_KEPT_KEYS && named.has(name));
    if (isKept || erased.has(name)) continue;
    yield* settled(unguarded(device.erasable).erase(secretOfKey(name)));
    erased.add(name);
  }
}

/** Returns the names of this device's keys in the sessions that it runs or may still join. */
function* keysOfOpenSessions(owner: KeyOwner): Task<ReadonlySet<string>> {
  const { device, ledger } = owner;
  const names = new Set<string>();
  for (const session of recentSessions(ledger)) {
    if (!(yield* hasOpenRole(owner, session))) continue;
    for (const event of ledger.events({ session: session.id, step: openedStep })) {
      const record = readRecord(event);
      const name = record.kind === "opened" ? record.session.sealingKeys?.[device.id] : undefined;
      if (name !== undefined) names.add(name);
    }
  }
  return names;
}
