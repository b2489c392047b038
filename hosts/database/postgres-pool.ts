/**
 * A PostgreSQL connection pool with a deadline on every call.
 *
 * The server cancels a slow statement before the client's deadline, so a missed deadline means that
 * the connection is dead. The other connections usually are too, so the whole pool is replaced by a
 * new *generation*.
 *
 * The server may still keep the dead connections' sessions, so the new generation first terminates
 * them. That frees their locks and connection slots, and keeps a delayed statement from running
 * later. Two kinds are spared: sessions behind a pooler such as PgBouncer, which other clients
 * share, and sessions whose commit waits for a standby, whose unreplicated rows would become
 * visible.
 */
import { Socket } from "node:net";
import { Client, DatabaseError, Pool } from "pg";
import type { ClientBase, PoolClient } from "pg";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS, pause } from "./connection.ts";
import type { Certainty } from "./connection.ts";
import type { DatabaseOwner } from "./owner.ts";
import { IsolatedClient } from "./postgres-client.ts";
import { PostgresErrors } from "./postgres-errors.ts";
import {
  BACKEND,
  IDLE_MS,
  beginWithSettings,
  inOwnTransaction,
  sessionSettings,
} from "./postgres-settings.ts";
import type { FollowUp, OwnSettings } from "./postgres-settings.ts";
import {
  BARRIER,
  IN_RECOVERY,
  NEW_STANDBY,
  StandbyWatch,
  UNCONFIRMED,
  awaitingStandby,
  configuredState,
  ifConfirmed,
} from "./postgres-standby.ts";
import type { StandbyState } from "./postgres-standby.ts";
import { addressOf } from "./postgres-url.ts";

/**
 * One less than the seven connections that the docs state. The seventh terminates the sessions of a
 * replaced pool.
 */
const POOL_SIZE = 6;
/**
 * The connection timeout. It exceeds the five seconds after which a DNS resolver tries its second
 * name server.
 */
const CONNECT_MS = 6000;
/** How long `close` lets the connections end cleanly before it destroys their sockets. */
const CLOSE_GRACE_MS = 1000;

/**
 * Terminates the sessions of pool `$1` whose generation is below `$2`, except the process ids in
 * `$3`.
 */
const END_OLD_SESSIONS = `
  SELECT pg_terminate_backend(pid) FROM pg_locks
  WHERE locktype = 'advisory' AND objsubid = 2 AND classid::bigint = $1 AND objid::bigint < $2
    AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND pid <> ALL ($3)`;
const END_ATTEMPTS = 20;
const END_PAUSE_MS = 25;
/**
 * The SQLSTATEs after which a connection can be reused: cancelled statement, lock not available,
 * deadlock and full disk. After any other, such as a read-only server, the connection is replaced,
 * because a new one may reach another server.
 */
const REUSABLE_AFTER: ReadonlySet<string | undefined> = new Set([
  "57014",
  "55P03",
  "40P01",
  "53100",
]);

/** One connection that the caller has to itself until it calls `discard`. */
export interface PostgresSession {
  /**
   * Runs a statement. On a direct connection, a statement with `values` is prepared once and
   * reused.
   */
  readonly query: <Row extends object>(
    text: string,
    values?: readonly unknown[],
  ) => Promise<readonly Row[]>;
  /** True if the connection reaches PostgreSQL without a pooler such as PgBouncer. */
  readonly isDirect: boolean;
  readonly client: ClientBase;
  /** Closes the connection instead of returning it to the pool. */
  readonly discard: () => void;
}

/**
 * One underlying `pg` pool. It is replaced by a new generation when its connections are found dead.
 */
interface Generation {
  readonly pool: Pool;
  readonly sockets: Set<Socket>;
  /** The reject function of each call in progress. */
  readonly calls: Set<(error: Error) => void>;
  /**
   * Resolves once the attempt to terminate the database sessions of the pools that this one
   * replaced is over.
   */
  ready: Promise<void>;
}

export class PostgresPool {
  readonly errors: PostgresErrors;
  readonly #url: string;
  readonly #clock: TimeSource;
  /**
   * A random id for this pool. Each direct connection holds an advisory lock on it and its
   * generation's number, by which old sessions are found.
   */
  readonly #poolId: number = Buffer.from(systemEntropy(4)).readUInt32BE() >>> 1;
  /** The connections that go through a pooler such as PgBouncer. */
  readonly #behindPooler = new WeakSet<ClientBase>();
  readonly #usedAt = new WeakMap<ClientBase, number>();
  readonly #statementNames = new Map<string, string>();
  readonly #standby: StandbyWatch;
  #settings: OwnSettings;
  #generations = 0;
  #current: Generation | undefined;
  #closing: Promise<void> | undefined;

  constructor(url: string, clock: TimeSource, owner: DatabaseOwner) {
    this.#settings = { application: `aura-${owner.program}` };
    const address = addressOf(url);
    this.#url = address.url;
    this.#clock = clock;
    this.#standby = new StandbyWatch(clock);
    this.errors = new PostgresErrors(url, address.name, owner);
  }

  /**
   * Sets the search path for later connections, and closes the current one. All earlier calls must
   * have been sequential, so that only one connection is open.
   */
  async usePath(path: string): Promise<void> {
    this.#settings = { ...this.#settings, path };
    (await this.session()).discard();
  }

  /**
   * Runs a statement on a pooled connection and returns its rows.
   * @param certainty whether the result must survive a failover to a standby. A `hint` need not.
   * For `durable`, the call waits until the standby has everything that the statement saw. `write`
   * is for a statement whose result matters only if it changed or locked a row, so that its own
   * commit waits for the standby
   */
  async query<Row extends object>(
    text: string,
    values?: readonly unknown[],
    certainty: Certainty | "write" = "hint",
  ): Promise<readonly Row[]> {
    const [generation, client] = await this.#connect();
    let isReusable = true;
    try {
      const standby =
        certainty === "hint"
          ? "none"
          : await this.#standby.stateOf(client, (sql) => this.#run(generation, client, sql, []));
      // Replace the pool, because new connections may reach the new primary.
      if (standby === "recovery") throw this.#abandon(generation, this.errors.with(IN_RECOVERY));
      // Fail fast, because each further commit would block one of the server's connections until
      // the standby returns.
      if (standby === "stalled") throw this.errors.with(UNCONFIRMED);
      const proof = certainty === "durable" ? this.#proofOfDurability(client, standby) : undefined;
      const rows = await ifConfirmed(client, () =>
        this.#run<Row>(generation, client, text, values, proof),
      );
      if (rows !== undefined) return rows;
      this.#standby.expire(client);
      throw this.errors.with(UNCONFIRMED);
    } catch (error) {
      isReusable =
        error instanceof DatabaseError
          ? REUSABLE_AFTER.has(error.code)
          : generation === this.#current;
      throw this.errors.of(error);
    } finally {
      client.release(!isReusable);
    }
  }

  /**
   * Returns the statement to add to a query's transaction, so that its commit proves that the
   * result would survive a failover. Returns `undefined` if none is needed.
   */
  #proofOfDurability(client: ClientBase, standby: StandbyState): FollowUp | undefined {
    if (standby === "synchronous") return (query) => query(BARRIER);
    if (!this.#behindPooler.has(client)) return undefined;
    // Check for a standby within the same transaction, because a pooler can send each transaction
    // to a different server.
    return async (query) => {
      const actual = await configuredState(query);
      if (actual !== "none")
        throw this.errors.with(actual === "recovery" ? IN_RECOVERY : NEW_STANDBY);
    };
  }

  /** Takes a connection from the pool for the caller's exclusive use. */
  async session(): Promise<PostgresSession> {
    const [generation, client] = await this.#connect();
    return {
      client,
      isDirect: !this.#behindPooler.has(client),
      query: <Row extends object>(text: string, values?: readonly unknown[]) =>
        this.#run<Row>(generation, client, text, values).catch((error: unknown) =>
          Promise.reject(this.errors.of(error)),
        ),
      discard: () => client.release(true),
    };
  }

  /** Closes the pool, failing the calls in progress. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const generation = this.#current;
    if (generation === undefined) return;
    this.#stop(generation, this.errors.closed());
    const closed = [...generation.sockets].map(
      (socket) => new Promise((resolve) => socket.once("close", resolve)),
    );
    const cancel = this.#after(CLOSE_GRACE_MS, () => destroy(generation));
    await Promise.all(closed);
    cancel();
  }

  async #connect(): Promise<readonly [Generation, PoolClient]> {
    try {
      if (this.#closing !== undefined) throw this.errors.closed();
      const generation = (this.#current ??= this.#newGeneration());
      await generation.ready;
      for (;;) {
        const client = await this.#acquire(generation);
        if (!this.#hasIdledOut(client)) return [generation, client];
        client.release(true);
      }
    } catch (error) {
      throw this.errors.of(error);
    }
  }

  /**
   * Returns true if a connection has been unused for longer than the pool's idle timeout, which
   * happens if the process was suspended. The server may have closed it without the socket showing
   * that yet.
   */
  #hasIdledOut(client: ClientBase): boolean {
    return this.#clock.epoch() - (this.#usedAt.get(client) ?? Infinity) > IDLE_MS;
  }

  #newGeneration(): Generation {
    const key = [this.#poolId, (this.#generations += 1)];
    const pool = new Pool({
      Client: IsolatedClient,
      connectionString: this.#url,
      keepAlive: true,
      pipeline: true,
      max: POOL_SIZE,
      idleTimeoutMillis: IDLE_MS,
      // Slightly later than the caller's deadline. This timeout only frees the slot of a connection
      // that never opens.
      connectionTimeoutMillis: CONNECT_MS + 100,
      stream: () => {
        const socket = new Socket().once("close", () => generation.sockets.delete(socket));
        generation.sockets.add(socket);
        return socket.on("error", ignore);
      },
      onConnect: (client): unknown => this.#configure(generation, client, key),
    });
    // Ignore error events: the pool drops a broken idle connection, and a busy one fails its query.
    pool.on("error", ignore).on("connect", (client) => client.on("error", ignore));
    const generation: Generation = {
      pool,
      sockets: new Set(),
      calls: new Set(),
      ready: Promise.resolve(),
    };
    generation.ready = this.#endOldSessions(generation, key).catch((error: unknown) => {
      throw this.#abandon(generation, this.errors.of(error));
    });
    return generation;
  }

  /**
   * Detects a pooler, or else applies the session settings. A pooler reports a fake process id at
   * startup, because cancellations must go through it.
   */
  async #configure(generation: Generation, client: ClientBase, key: number[]): Promise<void> {
    const [backend] = await this.#run<{ pid: number }>(generation, client, BACKEND);
    if ("processID" in client && client.processID === backend?.pid)
      await this.#run(generation, client, sessionSettings(this.#settings), key);
    else this.#behindPooler.add(client);
  }

  /**
   * Terminates the server sessions of this pool's earlier generations, and waits briefly until they
   * are gone.
   */
  async #endOldSessions(generation: Generation, values: number[]): Promise<void> {
    const client = await this.#acquire(generation);
    try {
      for (let attempt = 0; attempt < END_ATTEMPTS; attempt += 1) {
        const spared = await awaitingStandby((sql) => this.#run(generation, client, sql));
        const ended = await this.#run(generation, client, END_OLD_SESSIONS, [
          ...values,
          spared.map(({ pid }) => pid),
        ]);
        if (ended.length === 0) return;
        await pause(this.#clock, END_PAUSE_MS);
      }
    } catch (error) {
      // A user who may not terminate sessions must rely on the server's own timeouts.
      if (!(error instanceof DatabaseError)) throw error;
    } finally {
      client.release();
    }
  }

  /**
   * Takes a connection from the pool. A timeout here does not replace the pool, since all
   * connections may simply be busy.
   */
  #acquire(generation: Generation): Promise<PoolClient> {
    const connecting = generation.pool.connect();
    return this.#withDeadline(generation, connecting, CONNECT_MS).catch((error: unknown) => {
      void connecting.then((client) => client.release(), ignore);
      throw error;
    });
  }

  /**
   * Runs one statement with a deadline. Behind a pooler, or with `followUp`, it gets a transaction
   * of its own.
   */
  async #run<Row extends object>(
    generation: Generation,
    client: ClientBase,
    text: string,
    values?: readonly unknown[],
    followUp?: FollowUp,
  ): Promise<readonly Row[]> {
    const hadIdledOut = this.#hasIdledOut(client);
    this.#usedAt.set(client, this.#clock.epoch());
    const isPooled = this.#behindPooler.has(client);
    const name = isPooled
      ? undefined
      : values && getOrMake(this.#statementNames, text, () => `aura${this.#statementNames.size}`);
    const query = { name, text, values: [...(values ?? [])] };
    const begin = isPooled ? beginWithSettings(this.#settings) : "BEGIN";
    try {
      const result =
        (isPooled || followUp !== undefined) && client instanceof Client
          ? inOwnTransaction<Row>(client, begin, query, followUp)
          : client.query<Row>(query);
      return (await this.#withDeadline(generation, result, DEADLINE_MS)).rows;
    } catch (error) {
      // A timeout or lost connection means that the pool is dead. An SQL error does not, nor does
      // the loss of a connection that had been idle for too long.
      const isLocalFailure =
        error instanceof DatabaseError || (hadIdledOut && !(error instanceof ProtocolError));
      if (!isLocalFailure) this.#abandon(generation, this.errors.of(error));
      throw error;
    }
  }

  /** Rejects if `work` exceeds its time limit, or its generation is stopped first. */
  #withDeadline<T>({ calls }: Generation, work: Promise<T>, milliseconds: number): Promise<T> {
    const cleanups: (() => unknown)[] = [];
    return new Promise<T>((resolve, reject) => {
      calls.add(reject);
      cleanups.push(
        () => calls.delete(reject),
        this.#after(milliseconds, () => reject(this.errors.silent(this.#standby.lastState))),
      );
      work.then(resolve, reject);
    }).finally(() => cleanups.forEach((each) => each()));
  }

  /**
   * Discards a generation (one set of pooled connections) that is dead, failing its calls with
   * `error`. The next call creates a new one.
   */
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
