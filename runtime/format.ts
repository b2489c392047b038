/** The format version of this release, and the error for data that a later release wrote. */
import { ProtocolError } from "../dsl/errors/errors.ts";

/** The newest format that this release reads and writes. `docs/internals/formats.md` lists the formats. */
export const FORMAT = 2;

/** The release that a device, client or server advertises: 6 stands for version 0.6. Raise it with a feature that peers must ask for. */
export const RELEASE = 6;

/** The session in which devices advertise their format: "format" in ASCII. Other session ids are hashes. */
export const FORMAT_SESSION = "666f726d6174";

/**
 * The error for stored data or a message in a format above {@link FORMAT}.
 *
 * @param subject the file or message
 * @param version the version that it declares, if any
 */
export function newerFormat(subject: string, version?: number): ProtocolError {
  const declared = version === undefined ? "" : ` (format version ${version})`;
  return new ProtocolError({
    code: "Outdated",
    what: `${subject} was written by a newer version of aura-choreography${declared}`,
    todo: "Upgrade aura-choreography on this device. The data was not changed",
  });
}

/** The `version` field of a decoded record. Records without one are of format 1. */
export function versionOf(record: unknown): number {
  if (typeof record !== "object" || record === null || !("version" in record)) return 1;
  const { version } = record;
  return typeof version === "number" && Number.isSafeInteger(version) ? version : 1;
}

/**
 * Checks the `version` field of a decoded record. Call it before schema validation, which would report damage.
 *
 * @param newest the newest version of this kind of record
 * @throws ProtocolError `Outdated` for a newer record
 */
export function refuseNewer(subject: string, record: unknown, newest: number = FORMAT): void {
  const version = versionOf(record);
  if (version > newest) throw newerFormat(subject, version);
}
