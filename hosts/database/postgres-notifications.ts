/**
 * Announces this process's writes to other processes, and learns of theirs, through
 * `LISTEN`/`NOTIFY` where that works and through polling. A *notice* is the payload
 * `SENDER WORD TEXT`, where SENDER is the process's id, and the store defines the rest.
 * A transaction that notifies holds a server-wide lock until its commit is on disk
 * (`PreCommit_Notify` in PostgreSQL's async.c). So notices are sent after their writes, in batches
 * whose commits do not wait for the disk.
 */
import type { Notification } from "pg";
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { Notifier } from "../../runtime/time/notifier.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import { VersionPoller } from "./postgres-poller.ts";
import type { Watch, WatchedKey } from "./postgres-poller.ts";
import type { PostgresPool, PostgresSession } from "./postgres-pool.ts";
import { hearsWhileIdle, keepsBackend } from "./postgres-probe.ts";
import { NOT_DURABLE } from "./postgres-settings.ts";

/**
 * The limit on queued notices. Further ones are dropped, and other processes find those writes by
 * polling.
 */
const MAX_NOTICES = 4096;
const HEALTH_CHECK_MS = 2000;
const RETRY_MS = 500;
/** How long `close` waits for the last notices to be sent. */
const FLUSH_MS = 250;
export const NOTIFY = `SELECT count(pg_notify($1, payload)) FROM ${NOT_DURABLE}, unnest($2::text[]) AS payload`;

/**
 * A second notification channel that shares the connection, used for the relay's broadcasts. If one
 * of its calls rejects, the connection is replaced.
 */
export interface SideChannel {
  readonly channel: string;
  /** Called for each payload that another process sends on `channel`. */
  readonly receive: (payload: string) => void;
  /** Called for each new connection. `isListening` is false if `LISTEN` does not work on it. */
  readonly connect: (session: PostgresSession, isListening: boolean) => Promise<void>;
  /**
   * Returns the time at which `exchange` must next be called to send or poll. Call
   * `Notifications.wake` if that time becomes earlier.
   */
  readonly dueAt: () => number;
  /** Runs the side channel's due statements, to send or to poll. */
  readonly exchange: (session: PostgresSession) => Promise<void>;
  readonly disconnect: () => void;
}

/** A store's callbacks for notices, and (in `Watch`) the items to poll for changes. */
export interface Subscriber extends Watch {
  /**
   * Called for each notice from another process, with its three parts. `word` is the service or the
   * account that was written to.
   */
  readonly onNotice: (word: string, text: string, sender: string) => void;
  /** Called after each new connection, because notifications may have been missed. */
  readonly onReconnect: () => void;
  readonly side?: SideChannel;
}

export class Notifications {
  /** This process's random id, by which it recognizes and ignores its own notices. */
  readonly process: string = toHex(systemEntropy(6));
  /** A channel of this process alone, on which it tests whether notifications arrive. */
  readonly #probeChannel = `aura_probe_${this.process}`;
  readonly #pool: PostgresPool;
  readonly #clock: TimeSource;
  readonly #channel: string;
  readonly #changes = new Notifier();
  readonly #notices = new Set<string>();
  #poller: VersionPoller | undefined;
  /** True if `LISTEN` works on the latest connection. */
  #isListening = false;
  #isConnected = false;
  #isClosed = false;

  constructor(pool: PostgresPool, clock: TimeSource, channel: string) {
    this.#pool = pool;
    this.#clock = clock;
    this.#channel = channel;
  }

  /**
   * Starts listening and polling. Rejects if the first connection fails, and otherwise keeps
   * reconnecting until `close`.
   */
  async listen(listener: Subscriber): Promise<void> {
    void this.#stayConnected(await this.#connect(listener), listener);
    if (this.#isClosed) return;
    this.#poller = new VersionPoller({
      ...listener,
      clock: this.#clock,
      query: (text, values) => this.#pool.query(text, values),
      isNotified: () => this.#isListening,
    });
  }

  /**
   * Queues a notice about a write to the item `key`. Call this after the write has committed.
   * @param notice the whole payload, which must start with `process`
   */
  announce(key: WatchedKey, notice: string): void {
    if (this.#notices.size < MAX_NOTICES) this.#notices.add(notice);
    this.#poller?.touch(key);
    this.wake();
  }

  /** Makes the sending loop check for work again. */
  wake(): void {
    this.#changes.notify();
  }

  /** Sends the remaining notices of this process's writes, and closes the connection pool. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#poller?.close();
    this.wake();
    await this.#wait(this.#clock.epoch() + FLUSH_MS, () => !this.#isConnected);
    await this.#pool.close();
  }

  /** Opens the notification connection, and listens on it if `LISTEN` works there. */
  async #connect(listener: Subscriber): Promise<PostgresSession> {
    const session = await this.#pool.session();
    const { side } = listener;
    try {
      this.#isListening = session.isDirect || (await this.#canListen(session));
      if (this.#isListening) {
        session.client.on("notification", (notification) => this.#receive(notification, listener));
        await session.query(`LISTEN ${this.#channel}${side ? `; LISTEN ${side.channel}` : ""}`);
      }
      await side?.connect(session, this.#isListening);
    } catch (error) {
      session.discard();
      throw error;
    }
    listener.onReconnect();
    return session;
  }

  /** Tests whether notifications reach a connection that goes through a pooler. */
  async #canListen(session: PostgresSession): Promise<boolean> {
    if (!(await keepsBackend(session, this.#pool))) return false;
    // Some proxies refuse `LISTEN`. If the connection has failed instead, its next statement will
    // fail too.
    return session.query(`LISTEN ${this.#probeChannel}`).then(
      () => hearsWhileIdle(session, this.#pool, this.#probeChannel, this.#clock),
      () => false,
    );
  }

  async #stayConnected(first: PostgresSession, listener: Subscriber): Promise<void> {
    const use = async (session: PostgresSession): Promise<void> => {
      this.#isConnected = true;
      await this.#sendUntilLost(session, listener.side).catch(() => undefined);
      session.discard();
      listener.side?.disconnect();
      this.#isConnected = false;
      this.wake();
    };
    await use(first);
    while (!(await this.#wait(this.#clock.epoch() + RETRY_MS, () => this.#isClosed)))
      await this.#connect(listener).then(use, () => undefined);
  }

  /**
   * Sends batches of notices until the connection is lost or closed. An idle connection sends empty
   * batches to detect that it is half-open.
   */
  async #sendUntilLost(session: PostgresSession, side: SideChannel | undefined): Promise<void> {
    const clock = this.#clock;
    let isLost = false;
    session.client.once("end", () => {
      isLost = true;
      this.wake();
    });
    const shouldStop = (): boolean => isLost || (this.#isClosed && this.#notices.size === 0);
    const sideAt = (): number => side?.dueAt() ?? Infinity;
    const hasWork = (): boolean => this.#notices.size > 0 || sideAt() <= clock.epoch();
    for (let checkAt = clock.epoch() + HEALTH_CHECK_MS; ;) {
      await this.#wait(Math.min(checkAt, sideAt()), () => shouldStop() || hasWork());
      if (shouldStop()) return;
      const isHealthCheckDue = checkAt <= clock.epoch();
      const batch = [...this.#notices];
      this.#notices.clear();
      if (isHealthCheckDue || batch.length > 0) await session.query(NOTIFY, [this.#channel, batch]);
      if (sideAt() <= clock.epoch()) await side?.exchange(session);
      if (!isHealthCheckDue) continue;
      // Check again that notifications arrive, because a pooler's mode can change while its
      // connections stay open.
      const needsRecheck = this.#isListening && !session.isDirect;
      if (needsRecheck && !(await hearsWhileIdle(session, this.#pool, this.#probeChannel, clock)))
        return;
      checkAt = clock.epoch() + HEALTH_CHECK_MS;
    }
  }

  #receive({ channel, payload = "" }: Notification, { side, onNotice }: Subscriber): void {
    const [sender = "", word = ""] = payload.split(" ", 2);
    if (sender === this.process) return;
    if (channel === side?.channel) side.receive(payload);
    else if (channel === this.#channel)
      onNotice(word, payload.slice(sender.length + word.length + 2), sender);
  }

  #wait(epoch: number, condition: () => boolean): Promise<boolean> {
    const deadline = { time: this.#clock, epoch };
    return waitUntil(condition, { watch: this.#changes.watch, deadline });
  }
}
