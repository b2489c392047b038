/**
 * Decides how long ended sessions are kept. Deletion is irreversible, so the longest `retention`
 * among the running processes applies. To find it, each process regularly *announces* its own in
 * the store's settings table. A process without that option inherits a longer period that the store
 * used before.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { DEFAULT_RETENTION_SECONDS } from "../options/context.ts";
import type { SessionTables } from "./session-tables.ts";
import { warn } from "../../../runtime/warning.ts";

export interface PeriodOptions {
  readonly time: TimeSource;
  /** This process's configured retention period, or the default. */
  readonly seconds: number;
  /** The option as the application passed it. */
  readonly option: unknown;
}

/** How often a process on a shared store announces its retention. */
const ANNOUNCE_SECONDS = 60;
/** How long a process's announcement of its retention stays valid. */
const VALID_SECONDS = 900;
/**
 * The grace period after an outage, during which stale announcements still count. It lets other
 * processes time out, reconnect and announce again.
 */
const GRACE_SECONDS = 15;

export class RetentionPeriod {
  readonly #options: PeriodOptions;
  /** This process's retention period: the configured one, or a longer one that it has inherited. */
  #seconds: number;
  /**
   * The times of the first and last announcements of this process's retention in the current
   * series. A pause of more than two announcement intervals counts as an outage, and starts a new
   * series and with it a grace period.
   */
  #announced = { first: -Infinity, last: -Infinity };
  #attempt: Promise<void> = Promise.resolve();
  /**
   * When to announce again, which is a second after a failure. It is `Infinity` while an attempt
   * runs, and after a success on an unshared store, where no other process needs a renewal.
   */
  #nextAttemptAt = -Infinity;

  constructor(options: PeriodOptions) {
    this.#options = options;
    this.#seconds = options.seconds;
  }

  /**
   * Announces this process's retention, if that is due. Call it on each use of the store. A failure
   * is reported by `current`.
   */
  renew(tables: SessionTables): void {
    const now = this.#options.time.epoch();
    if (now < this.#nextAttemptAt) return;
    this.#nextAttemptAt = Infinity;
    this.#attempt = this.#announce(tables, now);
    this.#attempt.then(
      () => (this.#nextAttemptAt = tables.isShared ? now + ANNOUNCE_SECONDS : Infinity),
      () => (this.#nextAttemptAt = now + 1),
    );
  }

  /**
   * Returns the retention period that applies now, in seconds, and the time `until` which that
   * answer holds. In a shared store it is the longest of this process's own and those that others
   * have recently announced.
   */
  async current(
    tables: SessionTables,
  ): Promise<{ readonly seconds: number; readonly until: number }> {
    const now = this.#options.time.epoch();
    this.renew(tables);
    await this.#attempt;
    if (!tables.isShared) return { seconds: this.#seconds, until: Infinity };
    const { first, last } = this.#announced;
    const isInGracePeriod = now < first + GRACE_SECONDS || now - last > 2 * ANNOUNCE_SECONDS;
    const valid = (await tables.retentions()).filter(
      ({ at }) => isInGracePeriod || Math.abs(now - at) <= VALID_SECONDS,
    );
    return {
      seconds: Math.max(this.#seconds, ...valid.map(({ seconds }) => seconds)),
      until: isInGracePeriod ? first + GRACE_SECONDS : now + ANNOUNCE_SECONDS,
    };
  }

  /**
   * Adopts a longer retention that the store used before, unless the application has set its own.
   */
  async inherit(tables: SessionTables, seconds: number): Promise<void> {
    const { time, option, seconds: initial } = this.#options;
    if (option !== undefined || seconds <= this.#seconds) return;
    await tables.announceRetention(seconds, time.epoch());
    const days = Math.round(seconds / 86_400);
    if (this.#seconds === initial)
      warn(
        `serve has no retention option, so it keeps ended sessions for ${days} days, as its store did before. Pass retention to choose.`,
        { code: "AURA_RETENTION_KEPT" },
      );
    this.#seconds = Math.max(this.#seconds, seconds);
  }

  /**
   * Writes this process's retention to the store. If it may inherit, it first adopts any longer
   * period that the store used last.
   */
  async #announce(tables: SessionTables, now: number): Promise<void> {
    const { first, last } = this.#announced;
    if (this.#options.option === undefined) await this.inherit(tables, await lastRetention(tables));
    if (tables.isShared || this.#options.option !== undefined)
      await tables.announceRetention(this.#seconds, now);
    this.#announced = { first: now - last > 2 * ANNOUNCE_SECONDS ? now : first, last: now };
  }
}

/**
 * Returns the retention period that applied at the store's latest announcement, or 0 if it has
 * kept nothing yet. In a shared store, that is the longest of the announcements that were still valid then.
 */
async function lastRetention(tables: SessionTables): Promise<number> {
  const all = await tables.retentions();
  // A process with the default announces nothing to an unshared store.
  if (all.length === 0) return (await tables.hasEnded()) ? DEFAULT_RETENTION_SECONDS : 0;
  const since = Math.max(...all.map(({ at }) => at)) - (tables.isShared ? VALID_SECONDS : 0);
  return Math.max(0, ...all.filter(({ at }) => at >= since).map(({ seconds }) => seconds));
}
