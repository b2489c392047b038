/** Loads the code for a database on demand. A bundle, or an installation copied from another system, may lack its driver. */
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";

/**
 * Awaits the `import()` of a module that needs the driver package `name`, and turns a failure into
 * an error with installation advice.
 */
export async function withDriver<Module>(
  name: "libsql" | "pg",
  loading: Promise<Module>,
): Promise<Module> {
  try {
    return await loading;
  } catch (cause) {
    throw new ProtocolError({
      code: "Storage",
      what: `the database driver ${name} cannot be loaded: ${errorMessage(cause).split("\n", 1).join()}`,
      todo: `Install ${name} with its optional dependencies on the system that runs this program, and mark it external in a bundle. See docs/reference/platforms.md`,
      cause,
    });
  }
}
