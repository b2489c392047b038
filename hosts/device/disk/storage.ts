/** Converts file system failures into `ProtocolError`s with the code `Storage`. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError, remedyOf } from "../../../dsl/errors/file-error.ts";
import { hasFile } from "../../../runtime/platform/files.ts";
import type { Files } from "../../../runtime/platform/files.ts";

/**
 * Runs a file operation and converts its failure.
 * @param what the error message, which says what could not be done
 * @throws ProtocolError `Storage` for any error that the platform throws
 */
export function withStorageErrors<T>(what: string, use: () => T): T {
  try {
    return use();
  } catch (cause) {
    throw fileError("Storage", what, cause);
  }
}

const PROBE = "space.tmp";
const PROBE_BYTES = 4096;

/**
 * Throws the platform's error unless the folder has space for a new file. It writes a probe file,
 * because a short append can succeed on a full disk.
 */
export function requireSpace(files: Files, folder: string): void {
  const path = `${folder}/${PROBE}`;
  if (hasFile(files, folder, PROBE)) files.remove(path);
  files.create(path, new Uint8Array(PROBE_BYTES));
  files.remove(path);
}

/**
 * Builds the error for a call whose storage failed after other devices may already have learned of
 * the call.
 * @param state a clause for the message that says how far the call got
 */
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
