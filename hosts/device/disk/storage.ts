/** What fails on a disk, as the errors of this package. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError, remedyOf } from "../../../dsl/errors/file-error.ts";
import type { Files } from "../../../runtime/platform/files.ts";

/**
 * Does something with files.
 *
 * @param what says what did not come about, where it fails
 * @throws ProtocolError `Storage` for whatever the platform throws
 */
export function stored<T>(what: string, use: () => T): T {
  try {
    return use();
  } catch (cause) {
    throw fileError("Storage", what, cause);
  }
}

const PROBE = "space.tmp";
const PROBE_BYTES = 4096;

/** Throws the platform's error unless the folder has space for a new file. A short append can succeed on a full disk. */
export function requireSpace(files: Files, folder: string): void {
  const path = `${folder}/${PROBE}`;
  if (files.list(folder).includes(PROBE)) files.remove(path);
  files.create(path, new Uint8Array(PROBE_BYTES));
  files.remove(path);
}

/** The error of a call whose storage failed after others could have learned of it. */
export function mayHaveStarted(error: ProtocolError, state: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "MayHaveStarted",
    what: `${error.what}; ${state}`,
    todo: `${remedyOf(error)}. Find out how it ended before you repeat it`,
    where: error.where,
    cause: error,
  });
}
