/**
 * Refuses to open a ledger folder that an older or newer release wrote in another storage format,
 * before anything is written. Treating its records as damaged would set their files aside. The
 * device would then forget its own events, and sign new ones with nonces (its sequence numbers in a
 * session) that it has already used, which peers take as proof of a fork.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { EVENT_LIMITS, readEvent } from "../../event/envelope.ts";
import { newerMessage } from "../../value/newer-message.ts";
import { formatOf } from "../format-support.ts";
import { FORMAT, newerFormat } from "../../format.ts";
import { checkForm } from "../admission.ts";
import type { Ledger } from "../ledger.ts";
import { readCbor } from "../../value/cbor.ts";
import { isPlainObject } from "../../value/plain.ts";

/**
 * Returns the `Outdated` error for a stored record whose checksum is right but whose fields are
 * unknown. Such a record is not damaged: an older or newer release wrote it.
 */
export function unknownRecordError(path: string, payload: Uint8Array): ProtocolError {
  const newer = newerMessage(path, payload);
  if (newer !== undefined || !listsDevices(payload)) return newer ?? newerFormat(path);
  return new ProtocolError({
    code: "Outdated",
    what: `${path} belongs to a format 0 ledger, which is read-only because its membership rules were insecure`,
    todo: "Read it with readFormat0Ledger or `aura ledger inspect`, and use a new folder for new sessions. See docs/operate/upgrading.md#format-0",
  });
}

/** The first record of a format 0 log lists the account's devices, where later formats have a constitution. */
function listsDevices(payload: Uint8Array): boolean {
  const reading = readCbor(payload, { maxBytes: payload.length, maxDepth: 16 });
  if (!reading.ok || !isPlainObject(reading.value)) return false;
  return "devices" in reading.value && !("constitution" in reading.value);
}

/**
 * Throws `Outdated` for a logged event with unknown fields or an unknown type. Only admitted events
 * are logged, so a newer release must have admitted it.
 */
export function refuseNewerEvent(path: string, bytes: Uint8Array): void {
  const reading = readEvent(bytes, EVENT_LIMITS);
  const isUnknown = reading.ok
    ? "reason" in checkForm(reading.event, reading.event.account)
    : reading.fault === "UnknownVersion" || looksLikeEvent(bytes);
  if (isUnknown) throw newerMessage(path, bytes) ?? newerFormat(path);
}

/** Whether the bytes begin a CBOR map of at least an event's 13 fields. */
function looksLikeEvent([firstByte = 0]: Uint8Array): boolean {
  return firstByte >= 0xad && firstByte <= 0xb8;
}

/**
 * Throws `Outdated` if the device has advertised a newer format than this release's. Peers rely on
 * that advertisement, so it cannot downgrade.
 */
export function refuseDowngrade(folder: string, ledger: Ledger, device: string): void {
  const advertised = formatOf(ledger, device);
  if (advertised > FORMAT) throw newerFormat(folder, advertised);
}
