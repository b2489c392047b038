/** Loads Automerge's WebAssembly once. A second initialisation would corrupt the documents of the first. */
import { initializeBase64Wasm, isWasmInitialized } from "@automerge/automerge/slim";
import { downloaded } from "../../runtime/platform/download.ts";

let initialising: Promise<void> | undefined;

/** Does nothing if the application has initialised Automerge itself. */
export async function loadAutomerge(): Promise<void> {
  if (isWasmInitialized()) return;
  const { automergeWasmBase64 } = await downloaded(
    "Automerge",
    import("@automerge/automerge/automerge.wasm.base64"),
  );
  if (!isWasmInitialized()) await (initialising ??= initializeBase64Wasm(automergeWasmBase64));
}
