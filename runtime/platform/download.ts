/** The failure of a dynamic import, which in a page is a download. */
import { ProtocolError } from "../../dsl/errors.ts";

/**
 * Awaits an `import()`. Callers keep no rejected promise, so that the next use imports again.
 *
 * @param purpose what the code is for, in the error's words
 * @throws ProtocolError `InvalidState` if the import fails
 */
export async function downloaded<Module>(
  purpose: string,
  loading: Promise<Module>,
): Promise<Module> {
  try {
    return await loading;
  } catch (cause) {
    throw new ProtocolError({
      code: "InvalidState",
      what: `the code for ${purpose} could not be downloaded`,
      // Some browsers also remember a failed import until the page is reloaded.
      todo: "Check the connection and try again. If that fails, reload the page: a deployment may have removed the chunk",
      cause,
    });
  }
}
