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

/**
 * The page is in doubt in every state but `certain`. A new doubt leads from any state to `suspended`
 * or `unchecked`. During `checking` that voids the check, which may have read the storage too early.
 */
type State =
  | { readonly name: "certain" | "unchecked" | "checking" | "failed" }
  /** The page is suspended, or about to be. */
  | { readonly name: "suspended"; readonly resumed: Promise<void>; readonly resume: () => void };

export class TabClaim implements Fence {
  readonly #database: TabDatabase;
  readonly #lock: TabLock;
  #onAsked: (() => void) | undefined;
  #state: State = { name: "certain" };
  /** Resolves when the state becomes `certain`, and rejects when it becomes `failed`. */
  #verdict: Promise<void> = Promise.resolve();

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

  readonly doubt = (): Promise<void> | undefined => {
    if (this.#database.isSuperseded) return this.#database.verify();
    return this.#state.name === "certain" ? undefined : this.#verdict;
  };

  readonly check = async (): Promise<void> => {
    if (this.#state.name !== "suspended") this.#beginDoubt({ name: "unchecked" });
    for (let doubt; (doubt = this.doubt()) !== undefined;) await doubt;
  };

  /**
   * Takes a generation, and returns the database's files. It gives way instead if the page has lost
   * its lock to another tab meanwhile, since the new generation would close that tab.
   */
  take(path: string): Promise<readonly FilePart[]> {
    const lock = this.#lock;
    return this.#database.claim(path, async () => {
      if (this.#state.name !== "certain" || !lock.isHeld) await lock.retake();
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
    if (this.#state.name === "suspended") this.#resume();
    this.#database.close();
    return this.#lock.release();
  }

  readonly #onEvent = (event: Event): void => {
    if (!isSuspensionEvent(event)) return;
    if (event.type === "pageshow" || event.type === "resume") this.#resume();
    else this.#suspend();
  };

  #suspend(): void {
    if (this.#state.name === "suspended") return;
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    this.#beginDoubt({ name: "suspended", resumed, resume });
  }

  #resume(): void {
    if (this.#state.name === "suspended") this.#state.resume();
    this.#beginDoubt({ name: "unchecked" });
  }

  #beginDoubt(state: State): void {
    const { name: previous } = this.#state;
    this.#state = state;
    if (previous !== "certain" && previous !== "failed") return;
    this.#verdict = this.#checkUntilSettled();
    // The database reports its loss itself, and any other failure reaches those who wait.
    this.#verdict.catch(() => undefined);
  }

  /** Repeats the check until one ends without a new doubt. */
  async #checkUntilSettled(): Promise<void> {
    for (;;) {
      while (this.#state.name === "suspended") await this.#state.resumed;
      const checking: State = (this.#state = { name: "checking" });
      const [outcome] = await Promise.allSettled([this.#confirm()]);
      if (this.#state !== checking) continue;
      this.#state = { name: outcome.status === "fulfilled" ? "certain" : "failed" };
      if (outcome.status === "rejected") throw outcome.reason;
      return;
    }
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
