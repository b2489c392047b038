/** A cheap way to fire an abort signal, for the runtime's hot paths. */

let reason: unknown;

/**
 * Aborts a controller with one shared `AbortError`. A plain `abort()` captures a stack trace, which
 * is costly because a server pauses roles at every prompt.
 */
export function fire(controller: AbortController): void {
  controller.abort((reason ??= AbortSignal.abort().reason));
}
