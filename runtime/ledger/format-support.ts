/**
 * Tracks which format and release each device of an account runs, and refuses a device that is older
 * than version 0.5.
 *
 * A device advertises both with a signed event in a reserved session, before it writes anything else,
 * and again after each upgrade. The handshake between devices shows no release, and an upgrade is
 * learned only from the ledger, so events are replicated with a device of any age.
 *
 * Advertisements reach replicas at different times. Use them to decide what to start, never to judge
 * a peer's event, and wait `UPGRADE_WAIT` before you refuse a device.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../dsl/errors/errors.ts";
import type { Device } from "../event/device.ts";
import { signEvent } from "../event/envelope.ts";
import type { EventBody, SignedEvent } from "../event/envelope.ts";
import type { Ledger } from "./ledger.ts";
import { FORMAT, FORMAT_SESSION, RELEASE } from "../format.ts";
import { isKitId } from "../account/kit.ts";

export { FORMAT_SESSION };

/** The event type of an advertisement. */
const TYPE = "SupportFormat";

/** The step of a device's first advertisement. Version 0.5 writes `SessionComputed` records only to peers that have one. */
const WITH_COMPUTED = "SupportFormat.computed";

/** The oldest release that a peer may run. */
export const OLDEST_RELEASE = 5;

/** Epochs to wait for the advertisement of a device that may have just been upgraded, or be connecting. */
export const UPGRADE_WAIT = 30;

/** A recovery kit runs no code of its own, so it holds no upgrade back. */
function isAlwaysCurrent(ledger: Ledger, device: string): boolean {
  return ledger.assumesCurrentFormat === true || isKitId(ledger.state.constitution, device);
}

/** The newest format that the device has advertised to this replica; 1 if it has advertised none. */
export function formatOf(ledger: Ledger, device: string): number {
  if (isAlwaysCurrent(ledger, device)) return FORMAT;
  return advertisementsOf(ledger, device).reduce(
    (newest, { iteration }) => Math.max(newest, iteration),
    1,
  );
}

function advertisementsOf(ledger: Ledger, device: string): readonly SignedEvent[] {
  return ledger.events({ session: FORMAT_SESSION, type: TYPE, authors: [device] });
}

/** The newest release that the device has advertised to this replica, such as 5 for version 0.5; 0 if it has advertised none. */
export function releaseOf(ledger: Ledger, device: string): number {
  if (isAlwaysCurrent(ledger, device)) return RELEASE;
  return advertisementsOf(ledger, device).reduce(
    (newest, { payload }) => Math.max(newest, releaseIn(payload)),
    0,
  );
}

/** Whether the device has ever advertised a release before this one. */
export function hasRunBefore(ledger: Ledger, device: string, release: number): boolean {
  return advertisementsOf(ledger, device).some(({ payload }) => releaseIn(payload) < release);
}

/** Versions 0.2 to 0.4 stored an empty payload. Other fields, which a later release may add, are ignored. */
function releaseIn(payload: unknown): number {
  const hasRelease = typeof payload === "object" && payload !== null && "release" in payload;
  return hasRelease && typeof payload.release === "number" ? payload.release : 0;
}

/**
 * Whether the ledger shows that a member last ran a version before 0.5: its advertisements name no
 * release, or it has events and none of them is an advertisement. So a device that has just joined,
 * or whose advertisement is still on its way, is not outdated.
 */
export function isOutdated(ledger: Ledger, device: string): boolean {
  if (releaseOf(ledger, device) >= OLDEST_RELEASE || ledger.state.member(device) === undefined)
    return false;
  return formatOf(ledger, device) > 1 || ledger.hasWholeChain?.(device) === true;
}

/** Whether the device reads `SessionComputed` records. One that does not would blame their author. */
export function readsComputed(ledger: Ledger, device: string): boolean {
  return advertisementsOf(ledger, device).some(({ step }) => step === WITH_COMPUTED);
}

/** Returns those of the devices that are {@link isOutdated outdated}, each once. */
export function outdatedAmong(ledger: Ledger, devices: readonly string[]): readonly string[] {
  return [...new Set(devices)].filter((device) => isOutdated(ledger, device));
}

/**
 * Requires that all these devices have advertised `release` or a later one.
 *
 * @param feature the subject of the message, for example "signing bytes"
 * @throws ProtocolError `Outdated`, with the devices to upgrade in `missing`. Nobody is blamed
 */
export function requireRelease(
  ledger: Ledger,
  devices: readonly string[],
  release: number,
  feature: string,
  where: ErrorPlace = {},
): void {
  const missing = [...new Set(devices)].filter((device) => releaseOf(ledger, device) < release);
  if (missing.length > 0) throw outdatedError(feature, missing, where, release);
}

/**
 * Builds the refusal of devices that have not advertised `release`.
 * @param feature the subject of the message, for example "signing bytes"
 */
export function outdatedError(
  feature: string,
  missing: readonly string[],
  where: ErrorPlace = {},
  release: number = OLDEST_RELEASE,
): ProtocolError {
  const names = missing.join(", ");
  const [has, it] = missing.length === 1 ? ["has", "it"] : ["have", "them"];
  return new ProtocolError({
    code: "Outdated",
    what: `${feature} needs version 0.${release} or later, which ${names} ${has} not advertised`,
    todo: `Upgrade aura-choreography on ${names}, bring ${it} online once, and try again. If that is impossible, see docs/operate/upgrading.md#a-member-that-cannot-be-upgraded`,
    where,
    missing,
  });
}

/**
 * Advertises this release's format. If the device is not a member yet, or its disk is full, it tries again whenever the
 * ledger admits an event.
 *
 * @param off stops the retries
 */
export function advertiseFormat(device: Device, ledger: Ledger, off?: AbortSignal): void {
  const isDone = (): boolean => off?.aborted === true || tryToAdvertise(device, ledger);
  if (isDone()) return;
  const stop = ledger.subscribe(() => isDone() && stop());
}

/**
 * Appends the event that advertises this device's supported format, unless it exists. Returns false
 * if the attempt must be repeated later.
 */
function tryToAdvertise({ id, signing }: Device, ledger: Ledger): boolean {
  const member = ledger.state.member(id);
  if (member === undefined) return false;
  if (formatOf(ledger, id) >= FORMAT && releaseOf(ledger, id) >= RELEASE) return true;
  // A second payload under one step would be an equivocation.
  const isFilled = readsComputed(ledger, id);
  const [previous] = ledger.ends(id);
  const body: EventBody = {
    version: 1,
    account: ledger.account,
    session: FORMAT_SESSION,
    step: isFilled ? `${TYPE}.release${RELEASE}` : WITH_COMPUTED,
    iteration: FORMAT,
    author: id,
    nonce: ledger.nextNonce(id, FORMAT_SESSION),
    ...(previous === undefined ? {} : { previous }),
    parents: [],
    // No clock reading: a device that starts twice from the same state signs the same bytes.
    epoch: 0,
    type: TYPE,
    payload: { release: RELEASE },
    authorization: { kind: member.kind },
  };
  try {
    ledger.append(signEvent(body, signing.secretKey, signing).bytes);
    return true;
  } catch (error) {
    if (error instanceof ProtocolError && error.code === "Storage") return false;
    throw error;
  }
}
