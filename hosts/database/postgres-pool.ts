/**
 * Connections to PostgreSQL, with a deadline on every call.
 *
 * The server cancels a slow statement before the client's deadline, so a missed deadline means that the connection is
 * dead. The others usually are too, and the whole pool is replaced. The server may not know: the new pool's first
 * connection ends the old sessions, which frees their locks and slots, and keeps a delayed statement from running later.
 */
import { Socket } from "node:net";
import { Client, DatabaseError, Pool } from "pg";
import type { ClientBase, PoolClient, QueryConfig } from "pg";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS, pause } from "./connection.ts";
import type { DatabaseOwner } from "./owner.ts";
import { PostgresErrors, urlError } from "./postgres-errors.ts";

/** The seventh of the documented connections is the one that ends the sessions of a replaced pool. */
const POOL_SIZE = 6;
const STATEMENT_MS = DEADLINE_MS - 1000;
/** A resolver tries its second name server after five seconds. */
const CONNECT_MS = 6000;
const IDLE_MS = 10_000;
const GOODBYE_MS = 1000;

/**
 * Set by a query, because PgBouncer refuses them as startup parameters. An older server skips those that it lacks. The
 * advisory lock marks the session as this pool's. A plan that is cached while a table is nearly empty would scan all of it
 * as it grows, so those scans are off; and so is JIT compilation, which their penalty in the planner would trigger.
 */
const SESSION = `
  SELECT pg_try_advisory_lock_shared($1, $2), count(set_config(name, value, false))
  FROM pg_settings JOIN (VALUES
    ('statement_timeout', '${STATEMENT_MS}'), ('idle_in_transaction_session_timeout', '${DEADLINE_MS}'),
    ('idle_session_timeout', '${2 * IDLE_MS}'), ('tcp_user_timeout', '${DEADLINE_MS + 2000}'),
    ('tcp_keepalives_idle', '4'), ('tcp_keepalives_interval', '1'), ('tcp_keepalives_count', '3'),
    ('enable_seqscan', 'off'), ('jit', 'off'), ('default_transaction_isolation', 'read committed'),
    ('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'))
  ) AS wanted(name, value) USING (name)`;
const END_OLD_SESSIONS = `
  SELECT pg_terminate_backend(pid) FROM pg_locks
  WHERE locktype = 'advisory' AND objsubid = 2 AND classid::bigint = $1 AND objid::bigint < $2
    AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`;
const [END_ATTEMPTS, END_PAUSE_MS] = [20, 25];
/** After these the connection is still good. After others, such as a read-only server, a new one may reach another server. */
const HARMLESS: ReadonlySet<string | undefined> = new Set(["57014", "55P03", "40P01", "53100"]);

export interface PostgresSession {
  readonly query: <Row extends object>(query: QueryConfig) => Promise<readonly Row[]>;
  readonly client: ClientBase;
  /** Ends the session. */
  readonly discard: () => void;
}

/** One pool, until it is replaced. */
interface Generation {
  readonly pool: Pool;
  readonly sockets: Set<Socket>;
  /** How to fail each call in progress. */
  readonly calls: Set<(error: Error) => void>;
  ready: Promise<void>;
}

export class PostgresPool {
  readonly #url: string;
  readonly #application: string;
  readonly #clock: TimeSource;
  readonly #errors: PostgresErrors;
  readonly #owner: number = Buffer.from(systemEntropy(4)).readUInt32BE() >>> 1;
  #generations = 0;
  #current: Generation | undefined;
  #closing: Promise<void> | undefined;

  constructor(url: string, clock: TimeSource, owner: DatabaseOwner) {
    this.#application = `aura-${owner.program}`;
    this.#url = url;
    this.#clock = clock;
    try {
      const { host, port, database } = new Client(url);
      this.#errors = new PostgresErrors(url, `${database} at ${host}:${port}`, owner);
    } catch (error) {
      throw urlError(url, error);
    }
  }

  async query<Row extends object>(query: QueryConfig): Promise<readonly Row[]> {
    const [generation, client] = await this.#connect();
    let isGood = true;
    try {
      return await this.#run<Row>(generation, client, query);
    } catch (error) {
      isGood = error instanceof DatabaseError && HARMLESS.has(error.code);
      throw this.#errors.of(error);
    } finally {
      client.release(!isGood);
    }
  }

  /** A connection for the caller alone. */
  async session(): Promise<PostgresSession> {
    const [generation, client] = await this.#connect();
    return {
      client,
      query: <Row extends object>(query: QueryConfig) =>
        this.#run<Row>(generation, client, query).catch((error: unknown) =>
          Promise.reject(this.#errors.of(error)),
        ),
      discard: () => client.release(true),
    };
  }

  /** Calls in progress fail. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const generation = this.#current;
    if (generation === undefined) return;
    this.#stop(generation, this.#errors.closed());
    const closed = [...generation.sockets].map(
      (socket) => new Promise((resolve) => socket.once("close", resolve)),
    );
    const cancel = this.#after(GOODBYE_MS, () => destroy(generation));
    await Promise.all(closed);
    cancel();
  }

  async #connect(): Promise<readonly [Generation, PoolClient]> {
    try {
      if (this.#closing !== undefined) throw this.#errors.closed();
      const generation = (this.#current ??= this.#newGeneration());
      await generation.ready;
      return [generation, await this.#acquire(generation)];
    } catch (error) {
      throw this.#errors.of(error);
    }
  }

  #newGeneration(): Generation {
    const key = [this.#owner, (this.#generations += 1)];
    const pool = new Pool({
      connectionString: this.#url,
      application_name: this.#application,
      keepAlive: true,
      max: POOL_SIZE,
      idleTimeoutMillis: IDLE_MS,
      // Later than the caller's deadline. It frees the slot of a connection that never opens.
      connectionTimeoutMillis: CONNECT_MS + 100,
      stream: () => {
        const socket = new Socket().once("close", () => generation.sockets.delete(socket));
        generation.sockets.add(socket);
        return socket;
      },
      onConnect: (client): unknown => this.#run(generation, client, { text: SESSION, values: key }),
    });
    // The pool drops an idle connection that breaks. A busy one fails its query.
    pool.on("error", ignore).on("connect", (client) => client.on("error", ignore));
    const generation: Generation = {
      pool,
      sockets: new Set(),
      calls: new Set(),
      ready: Promise.resolve(),
    };
    generation.ready = this.#endOldSessions(generation, key).catch((error: unknown) => {
      throw this.#abandon(generation, this.#errors.of(error));
    });
    return generation;
  }

  async #endOldSessions(generation: Generation, values: number[]): Promise<void> {
    const client = await this.#acquire(generation);
    try {
      for (let attempt = 0; attempt < END_ATTEMPTS; attempt += 1) {
        const ended = await this.#run(generation, client, { text: END_OLD_SESSIONS, values });
        if (ended.length === 0) return;
        await pause(this.#clock, END_PAUSE_MS);
      }
    } catch (error) {
      // A user who may not end sessions is left with the server's own timeouts.
      if (!(error instanceof DatabaseError)) throw error;
    } finally {
      client.release();
    }
  }

  /** A long wait may mean only that all connections are busy, so it does not replace the pool. */
  #acquire(generation: Generation): Promise<PoolClient> {
    const connecting = generation.pool.connect();
    return this.#within(generation, connecting, CONNECT_MS).catch((error: unknown) => {
      void connecting.then((client) => client.release(), ignore);
      throw error;
    });
  }

  async #run<Row extends object>(
    generation: Generation,
    client: ClientBase,
    query: QueryConfig,
  ): Promise<readonly Row[]> {
    try {
      return (await this.#within(generation, client.query<Row>(query), DEADLINE_MS)).rows;
    } catch (error) {
      if (!(error instanceof DatabaseError)) this.#abandon(generation, this.#errors.of(error));
      throw error;
    }
  }

  #within<T>({ calls }: Generation, work: Promise<T>, milliseconds: number): Promise<T> {
    const done: (() => unknown)[] = [];
    return new Promise<T>((resolve, reject) => {
      calls.add(reject);
      done.push(
        () => calls.delete(reject),
        this.#after(milliseconds, () => reject(this.#errors.silent())),
      );
      work.then(resolve, reject);
    }).finally(() => done.forEach((each) => each()));
  }

  #abandon(generation: Generation, error: Error): Error {
    if (this.#current !== generation) return error;
    this.#stop(generation, error);
    destroy(generation);
    return error;
  }

  #stop(generation: Generation, error: Error): void {
    this.#current = undefined;
    void generation.pool.end();
    for (const fail of generation.calls) fail(error);
  }

  #after(milliseconds: number, task: () => void): () => void {
    return this.#clock.at(this.#clock.epoch() + milliseconds, task, "deadline");
  }
}

function destroy({ sockets }: Generation): void {
  for (const socket of sockets) socket.destroy();
}

function ignore(): void {}
