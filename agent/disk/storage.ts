/** What fails on a disk, as the errors of this package. */
import { ProtocolError } from "../../dsl/errors.ts";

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
    if (cause instanceof ProtocolError) throw cause;
    throw new ProtocolError({
      code: "Storage",
      what,
      todo: "Check the free space and the folder's permissions, then try again",
      cause,
    });
  }
}
