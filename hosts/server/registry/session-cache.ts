/**
 * An LRU cache of stored sessions that have recently become idle, with their roles, so that the
 * next call need not replay them. A cached copy holds no lease and no unwritten change, so it can
 * be discarded at any time.
 */
import type { ServiceContext } from "../options/context.ts";
import type { ServerSession } from "../session/server-session.ts";
import { detached } from "../store/detached.ts";

interface Entry {
  readonly session: ServerSession;
  readonly bytes: number;
  readonly expiresAt: number;
}

export class SessionCache {
  readonly #context: Pick<ServiceContext, "limits" | "time" | "seconds">;
  /** The cached sessions by id, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(context: Pick<ServiceContext, "limits" | "time" | "seconds">) {
    this.#context = context;
  }

  get ids(): Iterable<string> {
    return this.#entries.keys();
  }

  /** Returns a cached session. Expired ones are discarded first, in case the timer is late. */
  get(id: string): ServerSession | undefined {
    this.#trim();
    return this.#entries.get(id)?.session;
  }

  add(id: string, session: ServerSession): void {
    const { limits, time, seconds } = this.#context;
    const { bytes } = session;
    // A session that cannot fit must not displace the others.
    if (bytes > limits.cachedBytes) return session.drop();
    this.#entries.set(id, { session, bytes, expiresAt: time.epoch() + seconds.cache });
    this.#bytes += bytes;
    this.#trim();
  }

  /** Removes a session from the cache, because it is in use again or its cached copy was discarded. */
  remove(id: string): void {
    this.#bytes -= this.#entries.get(id)?.bytes ?? 0;
    this.#entries.delete(id);
  }

  clear(): void {
    for (const [id, { session }] of this.#entries) this.#discard(id, session);
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /**
   * Discards sessions, least recently used first, while they have expired or the cache exceeds its
   * limits.
   */
  #trim(): void {
    const { limits, time } = this.#context;
    for (const [id, { session, expiresAt }] of this.#entries) {
      const isFull = this.#entries.size > limits.cachedSessions || this.#bytes > limits.cachedBytes;
      if (!isFull && expiresAt > time.epoch()) return this.#trimAt(expiresAt);
      this.#discard(id, session);
    }
  }

  /**
   * Schedules the next eviction, unless a timer is already set, which is always for an earlier
   * time.
   */
  #trimAt(epoch: number): void {
    const onTime = (): void => {
      this.#cancelTimer = undefined;
      this.#trim();
    };
    this.#cancelTimer ??= detached(() => this.#context.time.at(epoch, onTime));
  }

  #discard(id: string, session: ServerSession): void {
    this.remove(id);
    session.drop();
  }
}
