/**
 * This process's right to run a stored session's role. A write succeeds only if it has seen all earlier ones, and none is
 * made once another holder is seen. So the lease's time decides who may try, and never whose write counts.
 */
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { SessionContext } from "../options/context.ts";
import { HOLDER_SECONDS } from "../state/head.ts";
import type { Change, Head } from "../state/head.ts";

export class SessionLease {
  /** The context's clock. Its timers wait for the lease, so that a role that another process has taken over does nothing. */
  readonly time: TimeSource;
  readonly #context: SessionContext;
  readonly #holder: string;
  readonly #deferred = new Set<() => void>();
  /** As of this process's last write. */
  #until = 0;
  #wasHeld = false;

  /** @param onNeeded a timer waits for the lease */
  constructor(context: SessionContext, onNeeded: () => void) {
    const { time, opening } = context;
    this.#context = context;
    this.#holder = opening === undefined ? "" : toHex(systemEntropy(8));
    const at: TimeSource["at"] = (epoch, callback, order) => {
      const run = (): void => callback();
      const defer = (): void => (this.#deferred.add(run), onNeeded());
      const cancel = time.at(epoch, () => (this.isValid ? run() : defer()), order);
      return () => (this.#deferred.delete(run), cancel());
    };
    this.time = opening === undefined ? time : { ...time, at };
  }

  /** Whether the role may act now. */
  get isValid(): boolean {
    const { time, opening } = this.#context;
    return opening === undefined || nowOf(time) < this.#until;
  }

  /** Whether this process has ever held it. */
  get wasHeld(): boolean {
    return this.#wasHeld;
  }

  /** Whether the role runs under a claim that is not stored yet. No side effect begins before it is. */
  get isAssumed(): boolean {
    return this.#until > 0 && !this.#wasHeld;
  }

  get isNeeded(): boolean {
    return this.#deferred.size > 0;
  }

  /** When a role that is working must write again. */
  get renewalTime(): number {
    const { seconds, opening } = this.#context;
    return opening === undefined ? Infinity : this.#until - Math.floor((2 * seconds.lease) / 3);
  }

  isOwn({ lease }: Head): boolean {
    return this.#context.opening === undefined || lease?.holder === this.#holder;
  }

  /** When another process than the holder may take a session that needs one from `needed` on. */
  claimTime({ lease }: Head, needed: number): number {
    const { opening, isShared } = this.#context;
    if (lease === undefined || (!isShared && lease.opening !== opening)) return needed;
    return Math.max(lease.until, needed + HOLDER_SECONDS);
  }

  /** Takes the lease if it is still free for a session that has needed a process since `needed`. */
  claim(needed: (head: Head) => number): Change {
    return (head) =>
      this.claimTime(head, needed(head)) <= nowOf(this.#context.time) ? this.taken(head) : head;
  }

  taken(head: Head): Head {
    const { time, seconds, opening } = this.#context;
    if (opening === undefined) return head;
    const until = Math.ceil(nowOf(time)) + seconds.lease;
    return { ...head, lease: { holder: this.#holder, until, opening } };
  }

  /** Call with each head that this process has written. */
  written(head: Head): void {
    this.assume(head);
    this.#wasHeld = this.#until > 0;
  }

  assume({ lease }: Head): void {
    if (lease?.holder === this.#holder) this.#until = lease.until;
  }

  runDeferred(): void {
    for (const run of this.#deferred) if (this.isValid && this.#deferred.delete(run)) run();
  }
}
