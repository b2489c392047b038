/** Error handling for dynamic imports, which in a browser are downloads that can fail or stall. */
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { Notifier } from "../time/notifier.ts";
import { waitUntil } from "../time/wait-until.ts";
import type { WaitOptions } from "../time/wait-until.ts";
import { errorCode } from "./node-host.ts";

type Purpose = "encryption" | "Automerge";

/**
 * Awaits an `import()`, and turns its failure into a `ProtocolError`. Callers must not cache the
 * rejected promise, so that the next use imports again.
 * @throws ProtocolError `InvalidState`, with the reason `DownloadFailed`, if the import fails
 */
export async function downloaded<Module>(
  purpose: Purpose,
  loading: Promise<Module>,
): Promise<Module> {
  try {
    return await loading;
  } catch (cause) {
    throw downloadError(purpose, cause);
  }
}

export function downloadError(purpose: Purpose, cause?: unknown): ProtocolError {
  // A service worker may not call `import()` (HTML Standard, HostLoadImportedModule).
  if (cause !== undefined && "ServiceWorkerGlobalScope" in globalThis)
    return new ProtocolError({
      code: "InvalidState",
      reason: "DownloadFailed",
      what: `the code for ${purpose} is in a separate chunk, which a service worker cannot import`,
      todo: 'Bundle the service worker as one file, without code splitting, and register it with { type: "module" }',
      cause,
    });
  // In Node the module is a file, so the failure is a missing module and not a download.
  const isMissingFile = errorCode(cause).endsWith("MODULE_NOT_FOUND");
  return new ProtocolError({
    code: "InvalidState",
    reason: "DownloadFailed",
    what: `the code for ${purpose} could not be ${isMissingFile ? `loaded: ${errorMessage(cause)}` : "downloaded"}`,
    // Some browsers also remember a failed import until the page is reloaded.
    todo: isMissingFile
      ? "Install that module beside the program, or include it in the bundle"
      : "Check the connection and try again. If that fails, reload the page: a deployment may have removed the chunk",
    cause,
  });
}

/**
 * Waits for a module that is being loaded. Returns `undefined` if the signal fires or the deadline
 * passes first. The download itself cannot be cancelled.
 */
export async function awaitDownload<Module>(
  loading: Promise<Module>,
  limits: Omit<WaitOptions, "watch">,
): Promise<Module | undefined> {
  const settling = new Notifier();
  let isSettled = false;
  const ended = waitUntil(() => isSettled, { ...limits, watch: settling.watch });
  try {
    return await Promise.race([loading, ended.then(() => undefined)]);
  } finally {
    isSettled = true;
    settling.notify();
  }
}
