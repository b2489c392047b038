let reason: unknown;

/** Aborts with one shared `AbortError`. Each plain `abort()` takes a stack trace, and a server pauses roles at every prompt. */
export function fire(controller: AbortController): void {
  controller.abort((reason ??= AbortSignal.abort().reason));
}
