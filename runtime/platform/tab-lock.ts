/**
 * Gives a database to one tab at a time, with two Web Locks. A tab takes the queue lock first and
 * then the write lock, and holds both. To take over, another tab steals the queue lock, which tells
 * the holder to close. The locks are only a hint, since WebKit releases them when a page enters the
 * back/forward cache: see `tab-claim.ts`.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { isError } from "../../dsl/support/built-ins.ts";
import type { DiskAccess } from "./files.ts";
import { missingApiError } from "./tab-connection.ts";

type Unlock = () => Promise<void>;

/** The locks that this page holds, by name, so that an error does not blame another tab. */
const heldHere = new Map<string, TabLock>();

export class TabLock {
  /** Called when the browser or another tab has taken a Web Lock away. */
  onLost: () => void = () => undefined;
  readonly #name: string;
  readonly #keys: readonly string[];
  readonly #held = new Map<string, Unlock>();
  #releasing: Promise<void> | undefined;

  private constructor(name: string, keys: readonly string[]) {
    this.#name = name;
    this.#keys = keys;
  }

  /**
   * Takes the lock on a name, and holds it until `release` is called or the tab is closed.
   * @param others further Web Locks to hold with it
   */
  static async take(
    name: string,
    { ifOpen, signal }: Pick<DiskAccess, "ifOpen" | "signal"> = {},
    others: readonly string[] = [],
  ): Promise<TabLock> {
    if (typeof navigator === "undefined" || !("locks" in navigator))
      throw missingApiError("the Web Locks API");
    const queue = `queue/${name}`;
    const lock = new TabLock(name, [queue, name, ...others]);
    const waiting = ifOpen === undefined ? { ifAvailable: true } : signal ? { signal } : {};
    try {
      for (const key of lock.#keys) {
        const options = key === queue && ifOpen === "take-over" ? { steal: true } : waiting;
        if (!(await lock.#request(key, options))) throw alreadyOpen(name);
      }
    } catch (error) {
      await lock.release();
      throw error;
    }
    heldHere.set(name, lock);
    return lock;
  }

  /** False if the browser has reported the loss of a Web Lock that was not taken again. */
  get isHeld(): boolean {
    return this.#held.size === this.#keys.length;
  }

  get isReleased(): boolean {
    return this.#releasing !== undefined;
  }

  /** Takes those Web Locks again that are free. It tries all, in case a loss was not reported. */
  async retake(): Promise<void> {
    for (const key of this.#keys) await this.#request(key, { ifAvailable: true });
  }

  release(): Promise<void> {
    if (heldHere.get(this.#name) === this) heldHere.delete(this.#name);
    return (this.#releasing ??= this.#unlockAll());
  }

  async #unlockAll(): Promise<void> {
    for (const key of this.#keys.toReversed()) await this.#held.get(key)?.();
  }

  /** Requests a Web Lock, and resolves with whether it was granted. */
  #request(key: string, options: LockOptions): Promise<boolean> {
    return new Promise((resolve, reject) => {
      let unlock: Unlock | undefined;
      const onGranted = (granted: Lock | null): Promise<void> | void => {
        if (granted === null || this.isReleased) return resolve(false);
        return new Promise((release) => {
          unlock = () => (release(), ended);
          this.#held.set(key, unlock);
          resolve(true);
        });
      };
      const onFailure = (error: unknown): void => {
        if (unlock === undefined) {
          // WebKit also aborts the waiting requests of a page that enters the back/forward cache.
          const isAborted = isError(error) && error.name === "AbortError";
          if (isAborted && options.signal?.aborted !== true) resolve(this.#request(key, options));
          else reject(error);
        } else if (this.#held.get(key) === unlock) {
          this.#held.delete(key);
          this.onLost();
        }
      };
      const ended: Promise<void> = navigator.locks
        .request(key, options, onGranted)
        .then(() => undefined, onFailure);
    });
  }
}

function alreadyOpen(name: string): ProtocolError {
  const holder = heldHere.has(name) ? "this page" : "another tab";
  return new ProtocolError({
    code: "Storage",
    reason: "AlreadyOpen",
    what: `this tab cannot store a device (${holder} has this device open)`,
    todo: 'Close it there, or pass ifOpen: "wait" or "take-over" to Home.open',
  });
}
