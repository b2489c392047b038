/** Runs asynchronous work one at a time for each key. */
export class KeyedQueue {
  readonly #last = new Map<string, Promise<unknown>>();

  isBusy(key: string): boolean {
    return this.#last.has(key);
  }

  /** Runs `work` after all earlier work for the same key. Without a key, it starts at once. */
  take<Result>(key: string | undefined, work: () => Promise<Result>): Promise<Result> {
    if (key === undefined) return work();
    const result = this.#last.get(key)?.then(work) ?? work();
    const end = (): void => void (this.#last.get(key) === settled && this.#last.delete(key));
    const settled: Promise<unknown> = result.then(end, end);
    this.#last.set(key, settled);
    return result;
  }
}
