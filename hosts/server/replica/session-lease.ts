/**
 * Tracks whether this process holds a session's lease, the time-limited right to run its roles, and
 * holds the roles' timers back while it does not. `state/lease.ts` has the rules of the stored
 * lease.
 */
import { exactReadings, nowOf } from "../../../runtime/time/time-source.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Manifest } from "../state/manifest.ts";
import { isHolder } from "../state/lease.ts";
import type { SessionContext } from "./session-context.ts";

export class SessionLease {
  /**
   * The roles' clock. Its timers fire only under a valid lease, so that roles which another process
   * has taken over do nothing.
   */
  readonly time: TimeSource;
  /** The time at which the lease expires, as of this process's last write. */
  end: number | undefined;
  /**
   * The state of this process's claim on the session's lease. It is `assumed` while the roles run
   * before the claim is stored, during which no side effect begins.
   */
  claim: "none" | "assumed" | "stored" = "none";
  readonly #context: SessionContext;
  readonly #deferred = new Set<() => void>();

  /** @param onNeeded called when a timer is waiting for the lease */
  constructor(context: SessionContext, onNeeded: () => void) {
    const { time } = (this.#context = context);
    const at: TimeSource["at"] = (epoch, callback, order) => {
      const run = (): void => callback();
      const defer = (): void => (this.#deferred.add(run), onNeeded());
      const cancel = time.at(epoch, () => (this.isValid ? run() : defer()), order);
      return () => (this.#deferred.delete(run), cancel());
    };
    this.time = Object.freeze({ ...time, at });
    exactReadings.set(this.time, () => nowOf(time));
  }

  get isValid(): boolean {
    return this.end === Infinity || nowOf(this.#context.time) < (this.end ?? 0);
  }

  /**
   * Updates the lease's expiry from the session's manifest, if this copy of the session holds the
   * lease.
   */
  follow(manifest: Manifest, claim: "assumed" | "stored"): void {
    if (!isHolder(manifest, this.#context)) return;
    this.end = manifest.lease?.until;
    this.claim = claim;
  }

  /**
   * Marks the lease as released while the roles stay in memory. Their timers wait until it is
   * claimed again.
   */
  suspend(): void {
    this.end = undefined;
  }

  /** Fires the timers that came due while the lease was not valid. */
  runDeferred(): void {
    for (const run of this.#deferred) if (this.isValid && this.#deferred.delete(run)) run();
  }
}
