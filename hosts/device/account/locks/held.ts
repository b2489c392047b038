/**
 * Watches the locks that this device holds, and fires a lock's abort signal when the lock is lost.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { latestGrant } from "../../../../protocols/locking/rules.ts";
import type { AccountContext } from "../context.ts";
import type { OwnLock } from "../options.ts";

/**
 * A granted lock: its name (`operation`), its fencing token, and the epoch at which its lease ends.
 */
interface Granted {
  readonly operation: string;
  readonly token: number;
  readonly until: number;
}

interface Held extends Granted {
  readonly lost: AbortController;
  cancelTimer?: () => void;
}

/**
 * The locks that this device currently holds. A lock is lost when its lease ends, a higher token is
 * granted, or the device is closed or removed.
 */
export class OwnLocks {
  readonly #held = new Set<Held>();
  readonly #context: AccountContext;

  constructor(context: AccountContext) {
    this.#context = context;
    const { reconciler, signal } = context;
    const stop = reconciler.watch(() => signal.aborted || this.#detectLostLocks());
    signal.addEventListener(
      "abort",
      () => {
        stop();
        for (const held of this.#held) this.#abortAsLost(held, "the device was closed");
      },
      { once: true },
    );
  }

  /** Starts watching a granted lock, and returns the application's handle on it. */
  add(granted: Granted): OwnLock {
    const context = this.#context;
    const { time } = context;
    const held: Held = { ...granted, lost: new AbortController() };
    const { operation, token, until } = granted;
    this.#held.add(held);
    const expire = (): void => this.#abortAsLost(held, "its lease has expired");
    // The timer keeps the process alive, so it starts only when the application reads the signal.
    const watch = (): AbortSignal => {
      if (time.epoch() >= until) expire();
      if (this.#held.has(held)) held.cancelTimer ??= time.at(until, expire);
      return held.lost.signal;
    };
    return {
      token,
      until,
      get signal() {
        return watch();
      },
      release: () => {
        this.#drop(held);
        // A closed device releases the lock when it opens again. A removed device's lock is void.
        if (!context.signal.aborted && isMember(context)) context.keeper.release(operation, token);
      },
    };
  }

  #detectLostLocks(): void {
    const context = this.#context;
    for (const held of this.#held) {
      const latest = latestGrant(context.ledger, held.operation);
      if (!isMember(context)) this.#abortAsLost(held, "this device was removed from the account");
      else if (context.time.epoch() >= held.until) this.#abortAsLost(held, "its lease has expired");
      else if (latest !== undefined && latest.token > held.token)
        this.#abortAsLost(held, `it was granted to ${latest.holder}`);
    }
  }

  #abortAsLost(held: Held, cause: string): void {
    if (!this.#drop(held)) return;
    const what = `the lock "${held.operation}" was lost: ${cause}`;
    held.lost.abort(
      new ProtocolError({
        code: "Aborted",
        reason: "LockLost",
        what,
        todo: "Stop the work that it protects",
      }),
    );
  }

  #drop(held: Held): boolean {
    held.cancelTimer?.();
    return this.#held.delete(held);
  }
}

function isMember(context: AccountContext): boolean {
  return context.standing().membership !== "removed";
}
