/** Lets a long-running command wait until the user stops it. */

/** Resolves on SIGINT (Ctrl+C) or SIGTERM. */
export function untilInterrupted(): Promise<void> {
  return new Promise((resolve) => {
    process.once("SIGINT", () => resolve());
    process.once("SIGTERM", () => resolve());
  });
}
