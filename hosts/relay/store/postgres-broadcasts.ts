/**
 * Messages between relay processes, sent with PostgreSQL's `NOTIFY`. A process that cannot use
 * `LISTEN` registers as a *poller*. Senders also insert each message as a row for each poller,
 * which deletes the rows as it reads them. These rows are in `aura_settings`, which every database
 * has and every relay may write.
 */
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { NOTIFY } from "../../database/postgres-notifications.ts";
import type { Notifications, SideChannel } from "../../database/postgres-notifications.ts";
import { pollDelay } from "../../database/postgres-poller.ts";
import type { PostgresSession } from "../../database/postgres-pool.ts";
import { NOT_DURABLE } from "../../database/postgres-settings.ts";

/**
 * The most characters in one piece of a broadcast, since a `NOTIFY` payload must be shorter than
 * 8,000 bytes. A piece has the form `PROCESS moreN TEXT`, or `PROCESS lastN TEXT` if it ends its
 * broadcast.
 */
const PIECE_LENGTH = 7900;
const MAX_QUEUED_PIECES = 4096;
/**
 * The most pieces to send in one statement, which keeps it well within its deadline. A broadcast is
 * never split between statements.
 */
const PIECES_PER_SEND = 256;
/** The most rows that a poller reads and deletes in one statement. */
const ROWS_PER_POLL = 32;
const RENEW_MS = 3000;
const NOW = "extract(epoch FROM now())::bigint";
/** The time, in seconds, at which a registration that is made or renewed now expires. */
const EXPIRY = `(${NOW} + 10)::text`;

/**
 * Builds the SQL condition for rows whose name has this prefix. A registration is named
 * `poller<id>` and holds its expiry time. A batch of pieces for that poller is named
 * `post<id>x<number>`. A digit follows each prefix, so the range holds in any collation.
 */
const hasPrefixSql = (prefix: string): string => `name > ${prefix} AND name < ${prefix} || 'z'`;
/** Selects the ids of the pollers whose registrations have not expired. */
const POLLERS = `
  SELECT substr(name, 7) AS id FROM aura_settings WHERE ${hasPrefixSql("'poller'")} AND value > ${NOW}::text`;
/**
 * Wraps a write statement so that it returns one row, whose `rows` lists the rows that it changed.
 * Its commit does not wait for the disk.
 */
const returningRowsSql = (statement: string, returned = "name"): string => `
  WITH changed AS (${statement} RETURNING name, value)
  SELECT ${NOT_DURABLE}, coalesce(json_agg(${returned} ORDER BY name), '[]') AS rows FROM changed`;
/** Builds a deletion that skips locked rows, so that relay processes never wait for each other. */
const deleteUnlockedSql = (selection: string): string => `
  DELETE FROM aura_settings WHERE name = ANY (ARRAY(
    SELECT name FROM aura_settings WHERE ${selection} FOR UPDATE SKIP LOCKED))`;
const REGISTER = returningRowsSql(
  `INSERT INTO aura_settings (name, value) VALUES ('poller' || $1, ${EXPIRY})`,
);
const RENEW = returningRowsSql(
  `UPDATE aura_settings SET value = ${EXPIRY} WHERE name = 'poller' || $1 AND value > ${NOW}::text`,
);
/**
 * Sends the pieces `$2` to listeners on the `NOTIFY` channel `$1`, and stores them as row number
 * `$3` for each poller except the sender, `$4`. The `HAVING` clause only serves to run `NOTIFY`
 * within the same statement.
 */
const SEND = `${returningRowsSql(`
  INSERT INTO aura_settings (name, value) SELECT 'post' || id || 'x' || $3, to_json($2::text[])
  FROM (${POLLERS}) pollers WHERE id <> $4`)} HAVING (SELECT count FROM (${NOTIFY}) sent) > 0`;
/** Deletes and returns the oldest rows addressed to the poller `$1`. */
const TAKE = returningRowsSql(
  deleteUnlockedSql(`${hasPrefixSql("'post' || $1 || 'x'")} ORDER BY name LIMIT ${ROWS_PER_POLL}`),
  "value::json",
);
/**
 * Deletes the registrations and unread rows of expired pollers. The pattern matches the poller's id
 * in a row's name.
 */
const DELETE_ABANDONED = returningRowsSql(
  deleteUnlockedSql(`(${hasPrefixSql("'poller'")} OR ${hasPrefixSql("'post'")})
    AND substring(name FROM '0[0-9a-f]{12}') NOT IN (${POLLERS})`),
);

export class Broadcasts implements SideChannel {
  /** The `NOTIFY` channel that the relay processes share. */
  readonly channel: string;
  readonly #notifications: Notifications;
  readonly #clock: TimeSource;
  readonly #onBroadcast: (text: string) => void;
  /**
   * The queued broadcasts, each as its pieces. A broadcast's pieces share a transaction, so they
   * arrive together and in order.
   */
  readonly #queue: (readonly string[])[] = [];
  #queuedPieces = 0;
  /** Numbers the pieces and batches in which this process sends its broadcasts. */
  #counter = 0;
  /** The pieces received so far of an incomplete broadcast, joined. */
  #partial = "";
  #isConnected = false;
  /** This connection's id as a poller, or empty if it uses `LISTEN`. */
  #pollerId = "";
  /**
   * The time of the last send or receipt by polling, in milliseconds. Polls slow down as it
   * recedes.
   */
  #activeAt = 0;
  #pollAt = Infinity;
  #renewAt = Infinity;

  constructor(
    notifications: Notifications,
    clock: TimeSource,
    channel: string,
    onBroadcast: (text: string) => void,
  ) {
    this.#notifications = notifications;
    this.#clock = clock;
    this.channel = channel;
    this.#onBroadcast = onBroadcast;
  }

  /**
   * Queues a broadcast. Returns false if it is dropped, because there is no connection or the queue
   * is full.
   */
  send(text: string): boolean {
    if (!this.#isConnected || this.#queuedPieces > MAX_QUEUED_PIECES) return false;
    const { process } = this.#notifications;
    const pieces: string[] = [];
    for (let at = 0; at < text.length; at += PIECE_LENGTH) {
      const end = at + PIECE_LENGTH < text.length ? "more" : "last";
      // Number each piece, since PostgreSQL merges equal payloads within a transaction.
      pieces.push(`${process} ${end}${(this.#counter += 1)} ${text.slice(at, at + PIECE_LENGTH)}`);
    }
    this.#queue.push(pieces);
    this.#queuedPieces += pieces.length;
    this.#notifications.wake();
    return true;
  }

  receive(piece: string): void {
    const [sender = "", marker = ""] = piece.split(" ", 2);
    const text = this.#partial + piece.slice(sender.length + marker.length + 2);
    this.#partial = marker.startsWith("more") ? text : "";
    if (this.#partial === "") this.#onBroadcast(text);
  }

  /**
   * Starts using a new database connection, and registers as a poller unless the connection can
   * `LISTEN`.
   */
  async connect(session: PostgresSession, isListening: boolean): Promise<void> {
    this.#pollerId = isListening ? "" : `0${toHex(systemEntropy(6))}`;
    if (!isListening) await session.query(REGISTER, [this.#pollerId]);
    this.#pollAt = isListening ? Infinity : 0;
    this.#renewAt = this.#clock.epoch() + RENEW_MS;
    this.#isConnected = true;
  }

  /**
   * Returns the time, in milliseconds, at which `exchange` must next send broadcasts, poll or renew
   * its registration.
   */
  dueAt(): number {
    return this.#queue.length > 0 ? 0 : Math.min(this.#pollAt, this.#renewAt);
  }

  /** Does the work that is due: renews the registration, sends queued broadcasts, and polls. */
  async exchange(session: PostgresSession): Promise<void> {
    const now = this.#clock.epoch();
    if (now >= this.#renewAt) await this.#renew(session);
    if (this.#queue.length > 0) await this.#sendBatch(session);
    if (now >= this.#pollAt) await this.#poll(session);
  }

  disconnect(): void {
    this.#isConnected = false;
    this.#partial = "";
    this.#queuedPieces = this.#queue.length = 0;
  }

  async #sendBatch(session: PostgresSession): Promise<void> {
    const batch: string[] = [];
    while (batch.length < PIECES_PER_SEND && this.#queue.length > 0)
      batch.push(...(this.#queue.shift() ?? []));
    this.#queuedPieces -= batch.length;
    const number = `${String((this.#counter += 1)).padStart(16, "0")}x${this.#notifications.process}`;
    await session.query(SEND, [this.channel, batch, number, this.#pollerId]);
    this.#activeAt = this.#clock.epoch();
    if (this.#pollerId !== "") this.#pollAt = Math.min(this.#pollAt, this.#activeAt + pollDelay(0));
  }

  async #poll(session: PostgresSession): Promise<void> {
    const rows = await this.#queryAsPoller<string[]>(session, TAKE);
    const now = this.#clock.epoch();
    if (rows.length > 0) this.#activeAt = now;
    this.#pollAt = rows.length === ROWS_PER_POLL ? now : now + pollDelay(now - this.#activeAt);
    for (const piece of rows.flat()) this.receive(piece);
  }

  /**
   * Renews the poller's registration, and deletes the rows of pollers that are gone. If the
   * registration has lapsed, messages may be missing. This method then throws to end the
   * connection, and the next connection reports the gap.
   */
  async #renew(session: PostgresSession): Promise<void> {
    if (this.#pollerId !== "" && (await this.#queryAsPoller(session, RENEW)).length === 0)
      throw new Error("the poller's registration has expired");
    await session.query(DELETE_ABANDONED, []);
    this.#renewAt = this.#clock.epoch() + RENEW_MS;
  }

  async #queryAsPoller<Row>(session: PostgresSession, statement: string): Promise<readonly Row[]> {
    return (await session.query<{ rows: Row[] }>(statement, [this.#pollerId]))[0]?.rows ?? [];
  }
}
