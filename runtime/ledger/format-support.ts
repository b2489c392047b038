/**
 * Tracks which format (version of the wire and storage formats) each device of an account supports,
 * so that no device writes what a peer cannot read.
 *
 * A device advertises its format with one signed event in a reserved session. A format 1 device
 * treats that as a step of a session that nobody opened: it stores and forwards the event, computes
 * the same state hash, and never compacts it. From version 0.5 on, the event's payload also names the
 * device's release, for features that need no new format. Earlier releases ignore the payload.
 *
 * Advertisements reach replicas at different times. Use them to decide what to write, never to
 * judge a peer's event.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../dsl/errors/errors.ts";
import type { Device } from "../event/device.ts";
import { signEvent } from "../event/envelope.ts";
import type { EventBody } from "../event/envelope.ts";
import type { Session } from "../event/session.ts";
import type { Ledger } from "./ledger.ts";
import { FORMAT, FORMAT_SESSION, RELEASE } from "../format.ts";
import { isKitId } from "../account/kit.ts";

export { FORMAT_SESSION };

/** The event type of an advertisement. */
const TYPE = "SupportFormat";

/**
 * The step name of an advertisement that signals that its device can read `SessionComputed`
 * records. Version 0.2 advertises under the step {@link TYPE}. Its devices read only an
 * advertisement's type and its iteration, which holds the format number, so they understand both.
 */
const WITH_COMPUTED = "SupportFormat.computed";

const singleProcessLedgers = new WeakSet<Ledger>();

/** Declares that every device of the ledger's account runs in this process, so that none needs to advertise. */
export function assumeCurrentFormat<Replica extends Ledger>(ledger: Replica): Replica {
  singleProcessLedgers.add(ledger);
  return ledger;
}

/** A recovery kit runs no code of its own, so it holds no upgrade back. */
function isAlwaysCurrent(ledger: Ledger, device: string): boolean {
  return singleProcessLedgers.has(ledger) || isKitId(ledger.state.constitution, device);
}

/** The newest format that the device has advertised to this replica; 1 if it has advertised none. */
export function formatOf(ledger: Ledger, device: string): number {
  if (isAlwaysCurrent(ledger, device)) return FORMAT;
  return ledger
    .events({ session: FORMAT_SESSION, type: TYPE, authors: [device] })
    .reduce((newest, { iteration }) => Math.max(newest, iteration), 1);
}

/**
 * Whether the device is assumed to read `SessionComputed` records, which carry hashes of locally
 * computed values. True if it has advertised that it can, or has advertised nothing yet.
 */
export function mayReadComputed(ledger: Ledger, device: string): boolean {
  const steps = advertisedSteps(ledger, device);
  return steps.length === 0 || steps.includes(WITH_COMPUTED);
}

/**
 * Whether all participants can read `SessionComputed` records. An older release's monitor would
 * report one as a violation.
 */
export function allReadComputed(ledger: Ledger, { participants }: Session): boolean {
  return Object.values(participants)
    .flat()
    .every((device) => mayReadComputed(ledger, device));
}

function advertisedSteps(ledger: Ledger, device: string): readonly string[] {
  const events = ledger.events({ session: FORMAT_SESSION, type: TYPE, authors: [device] });
  return events.map(({ step }) => step);
}

/** The newest release that the device has advertised to this replica, such as 5 for version 0.5; 0 for any earlier one. */
export function releaseOf(ledger: Ledger, device: string): number {
  if (isAlwaysCurrent(ledger, device)) return RELEASE;
  return ledger
    .events({ session: FORMAT_SESSION, type: TYPE, authors: [device] })
    .reduce((newest, { payload }) => Math.max(newest, releaseIn(payload)), 0);
}

/** Ignores other fields, which a later release may add. */
function releaseIn(payload: unknown): number {
  const hasRelease = typeof payload === "object" && payload !== null && "release" in payload;
  return hasRelease && typeof payload.release === "number" ? payload.release : 0;
}

/** Whether all these devices have advertised `format` or a later one. */
export function supportsFormat(
  ledger: Ledger,
  devices: readonly string[],
  format: number,
): boolean {
  return devices.every((device) => formatOf(ledger, device) >= format);
}

/**
 * Requires that all these devices support `format`.
 *
 * @param feature the subject of the message, for example "removing a lost device"
 * @throws ProtocolError `Outdated`, with the devices to upgrade in `missing`. Nobody is blamed
 */
export function requireFormat(
  ledger: Ledger,
  devices: readonly string[],
  format: number,
  feature: string,
  where: ErrorPlace = {},
): void {
  const missing = [...new Set(devices)].filter((device) => formatOf(ledger, device) < format);
  if (missing.length > 0) throw outdatedError(`${feature} needs format ${format}`, missing, where);
}

/**
 * Requires that all these devices run `release` or a later one.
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
  if (missing.length > 0)
    throw outdatedError(`${feature} needs version 0.${release}`, missing, where);
}

function outdatedError(need: string, missing: readonly string[], where: ErrorPlace): ProtocolError {
  const names = missing.join(", ");
  const [has, it] = missing.length === 1 ? ["has", "it"] : ["have", "them"];
  return new ProtocolError({
    code: "Outdated",
    what: `${need}, which ${names} ${has} not advertised`,
    todo: `Upgrade aura-choreography on ${names}, bring ${it} online once, and try again`,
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
  // Earlier releases look for the step `WITH_COMPUTED`. Once that is filled, another payload in it
  // would be an equivocation.
  const isFilled = advertisedSteps(ledger, id).includes(WITH_COMPUTED);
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
