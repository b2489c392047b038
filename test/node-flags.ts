/** For long-running processes. Every core is busy, so parallel garbage collection only adds work, and most garbage is short-lived. */
export const FAST_GC: string[] = [
  "--single-threaded-gc",
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
];
