/**
 * Loads the WebAssembly of the Automerge that automerge-repo imports. That can be a second copy, if
 * the package manager resolves it to the application's version instead of this package's.
 */
import { Automerge } from "@automerge/automerge-repo/slim";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { requireModule } from "../../../../runtime/platform/node/index.ts";
import { loadAutomerge } from "../../../wire/automerge-wasm.ts";

/**
 * Initialises both this package's Automerge and automerge-repo's.
 * @throws ProtocolError `InvalidState` in a bundle with two copies, unless the application has
 * initialised its own
 */
export async function loadRepoAutomerge(): Promise<void> {
  await loadAutomerge();
  let cause: unknown;
  try {
    // The full entry point loads the matching WebAssembly. An `import()` of it would need a plugin in every bundler.
    if (!Automerge.isWasmInitialized()) requireModule("@automerge/automerge-repo");
  } catch (error) {
    cause = error;
  }
  if (Automerge.isWasmInitialized()) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: "this program has two copies of @automerge/automerge, and the one that automerge-repo uses is not initialised",
    todo: "Keep one copy, with npm dedupe or an override in package.json, or initialise your own before you open a device",
    cause,
  });
}
