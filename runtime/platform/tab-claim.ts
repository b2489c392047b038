/**
 * Tells whether a page may still act on what it has read from its database. Writes need no help,
 * since each checks the page's generation (`tab-database.ts`). But a message or an action may have
 * no write before it, or a write that committed before the page was suspended. So from the moment
 * that the page is suspended or loses a lock, it is *in doubt*, until it has taken its lock again
 * and checked its generation.
 */
import type { Fence } from "./files.ts";
import { isSuspensionEvent } from "./page-events.ts";
import type { FilePart, TabDatabase } from "./tab-database.ts";
import type { TabLock } from "./tab-lock.ts";

/** The events of the HTML standard and of the Page Lifecycle API around a suspension. */
const EVENTS: readonly string[] = ["pagehide", "freeze", "pageshow", "resume"];

export class TabClaim implements Fence {
  readonly #database: TabDatabase;
  readonly #lock: TabLock;
  #onAsked: (() => void) | undefined;
  /** The latest check, until it has passed. */
  #doubt: Promise<void> | undefined;
  /** Present while the page is suspended, or about to be. */
  #wake: (() => void) | undefined;

  /** @param onAsked called if another tab has the lock, but no generation yet */
  constructor(database: TabDatabase, lock: TabLock, onAsked: (() => void) | undefined) {
    this.#database = database;
    this.#lock = lock;
    this.#onAsked = onAsked;
    lock.onLost = () => this.#resume();
    // Capture, because `freeze` and `resume` do not bubble up from the document.
    for (const type of EVENTS) globalThis.addEventListener(type, this.#onEvent, true);
    if (!lock.isHeld) this.#resume();
  }

  readonly doubt = (): Promise<void> | undefined =>
    this.#database.isSuperseded ? this.#database.verify() : this.#doubt;

  readonly check = async (): Promise<void> => {
    this.#checkAfter(undefined);
    for (let doubt; (doubt = this.doubt()) !== undefined;) await doubt;
  };

  /**
   * Takes a generation, and returns the database's files. It gives way instead if the page has lost
   * its lock to another tab meanwhile, since the new generation would close that tab.
   */
  take(path: string): Promise<readonly FilePart[]> {
    const lock = this.#lock;
    return this.#database.claim(path, async () => {
      if (this.#doubt !== undefined || !lock.isHeld) await lock.retake();
      if (!lock.isHeld) this.#database.giveWay();
    });
  }

  /** Calls `onAsked`, unless that was done before. */
  ask(): void {
    const onAsked = this.#onAsked;
    this.#onAsked = undefined;
    onAsked?.();
  }

  /** Closes the database, and releases the lock. */
  release(): Promise<void> {
    for (const type of EVENTS) globalThis.removeEventListener(type, this.#onEvent, true);
    this.#wake?.();
    this.#database.close();
    return this.#lock.release();
  }

  readonly #onEvent = (event: Event): void => {
    if (!isSuspensionEvent(event)) return;
    if (event.type === "pageshow" || event.type === "resume") this.#resume();
    else if (this.#wake === undefined)
      this.#checkAfter(new Promise((resolve) => (this.#wake = resolve)));
  };

  #resume(): void {
    if (this.#wake === undefined) this.#checkAfter(undefined);
    this.#wake?.();
    this.#wake = undefined;
  }

  #checkAfter(resumed: Promise<void> | undefined): void {
    const earlier = this.#doubt;
    const check = async (): Promise<void> => {
      await Promise.allSettled([earlier, resumed]);
      await this.#confirm();
      if (this.#doubt === doubt) this.#doubt = undefined;
    };
    const doubt = check();
    // The database reports its loss itself, and any other failure reaches those who wait.
    doubt.catch(() => undefined);
    this.#doubt = doubt;
  }

  async #confirm(): Promise<void> {
    const lock = this.#lock;
    if (!lock.isReleased) await lock.retake();
    if (lock.isReleased && !this.#database.isSuperseded) return;
    // A lock that is lost during the check gets a check of its own, which may take it again.
    const { isHeld } = lock;
    try {
      await this.#database.verify();
    } finally {
      // Give way also if the storage fails, or the other tab would wait for good.
      if (!isHeld) this.ask();
    }
  }
}
