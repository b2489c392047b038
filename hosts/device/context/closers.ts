/** Cleanup functions in the order in which they are called, so the component that was opened last comes first. */
export type Closers = (() => unknown)[];

/** Calls every cleanup function, and then throws the first failure. */
export async function closeAll(closers: Closers): Promise<void> {
  const failures: unknown[] = [];
  for (const close of closers.splice(0)) {
    try {
      await close();
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}
