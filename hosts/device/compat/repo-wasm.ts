/** Loads the WebAssembly of automerge-repo's copy of Automerge. A package manager may give it the application's version. */
import { Automerge } from "@automerge/automerge-repo/slim";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { requireModule } from "../../../runtime/platform/node/index.ts";
import { loadAutomerge } from "../../wire/automerge-wasm.ts";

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
