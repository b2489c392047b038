/** How long this process may run a session's roles. `state/lease.ts` has the rules of the stored lease. */
import { exactReadings, nowOf } from "../../../runtime/time/time-source.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Manifest } from "../state/manifest.ts";
import { isHolder } from "../state/lease.ts";
import type { SessionContext } from "./session-context.ts";

export class SessionLease {
  /** The roles' clock. Its timers wait for the lease, so that roles that another process has taken over do nothing. */
  readonly time: TimeSource;
  /** When the lease lapses, as of this process's last write. */
  end: number | undefined;
  /** `assumed` while the roles run under a claim that is not stored yet. No side effect begins before it is. */
  claim: "none" | "assumed" | "stored" = "none";
  readonly #context: SessionContext;
  readonly #deferred = new Set<() => void>();

  /** @param onNeeded a timer waits for the lease */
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

  /** Takes note of the manifest's lease, if this copy holds it. */
  follow(manifest: Manifest, claim: "assumed" | "stored"): void {
    if (!isHolder(manifest, this.#context)) return;
    this.end = manifest.lease?.until;
    this.claim = claim;
  }

  /** The roles stay in memory without the lease. Their timers wait until it is claimed again. */
  suspend(): void {
    this.end = undefined;
  }

  runDeferred(): void {
    for (const run of this.#deferred) if (this.isValid && this.#deferred.delete(run)) run();
  }
}
