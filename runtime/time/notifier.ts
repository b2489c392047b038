/** A minimal event emitter, which wakes the waits on state that has no subscription of its own. */
export class Notifier {
  readonly #listeners = new Set<() => void>();

  /**
   * Adds a listener, and returns a function that removes it. It can be passed as `watch` to
   * `waitUntil`.
   */
  readonly watch = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
