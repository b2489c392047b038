/**
 * Detects that an unreadable CBOR message comes from a newer version. Readers reject
 * unknown fields, so a message has no `version` field until its layout changes. Every later layout
 * is a map with that field.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { readCbor } from "./cbor.ts";
import { newerFormat, versionOf } from "../format.ts";

const LIMITS = { maxBytes: 4 * 1024 * 1024, maxDepth: 32 };

/**
 * Returns the error for a message that declares a later version, or `undefined` if the message is
 * merely malformed.
 * @param newest the newest version of this kind of message that this release reads
 */
export function newerMessage(
  subject: string,
  bytes: Uint8Array | undefined,
  newest: number = 1,
): ProtocolError | undefined {
  const reading = bytes && readCbor(bytes, LIMITS);
  const version = reading?.ok === true ? versionOf(reading.value) : 1;
  return version > newest ? newerFormat(subject, version) : undefined;
}

/** Throws the error of {@link newerMessage}, if there is one. */
export function refuseNewerMessage(
  subject: string,
  bytes: Uint8Array | undefined,
  newest: number = 1,
): void {
  const error = newerMessage(subject, bytes, newest);
  if (error !== undefined) throw error;
}

/**
 * Returns a handler for unreadable messages. It reports only the first message of a later version,
 * because many more will follow.
 */
export function newerReporter(
  subject: string,
  report: (error: ProtocolError) => void,
): (bytes: Uint8Array | undefined) => void {
  let isReported = false;
  return (bytes) => {
    const error = isReported ? undefined : newerMessage(subject, bytes);
    if (error === undefined) return;
    isReported = true;
    report(error);
  };
}
