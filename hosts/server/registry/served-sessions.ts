/**
 * The registry of a service's sessions. It tracks those in memory, and finds, loads and creates
 * those in its store. A session's stored state is its *manifest*, and each write gives it a new
 * version. An `id` here is a session's row id in the store, to which `lookUp` translates the ids
 * that the application uses.
 */
import { defaultFailureRule } from "../../../runtime/session/journal/stalls.ts";
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { ServiceContext } from "../options/context.ts";
import type { OpenSession } from "../options/serve-options.ts";
import type { SessionContext } from "../replica/session-context.ts";
import { ServerSession } from "../session/server-session.ts";
import type { Manifest } from "../state/manifest.ts";
import { stallOf } from "../state/stall.ts";
import type { DatabaseLocation } from "../store/database-location.ts";
import { DatabaseStore } from "../store/database-store.ts";
import { MemoryStore } from "../store/memory-store.ts";
import type { ServerKey } from "../store/server-keys.ts";
import { startedId } from "../store/session-row.ts";
import type { ManifestRow, Revision } from "../store/session-row.ts";
import { CLOSED } from "../store/session-store.ts";
import type { SessionRecord, SessionStore } from "../store/session-store.ts";
import { toListEntry } from "../views.ts";
import { SessionCache } from "./session-cache.ts";
import { KeyedQueue } from "./keyed-queue.ts";
import { SessionWatchers } from "./watchers.ts";

/** The callbacks with which a caller of `create` defines and writes a session. */
interface NewSession<Result> {
  /** Returns the new session's initial fields, or `undefined` if it is not wanted any more. */
  readonly manifest: (
    key: ServerKey,
  ) => Pick<Manifest, "serverRoles" | "seats" | "room" | "start"> | undefined;
  /** Writes the new session, and returns the result of `create`. */
  readonly store: (session: ServerSession, sealingSecret?: Uint8Array) => Result | Promise<Result>;
}

/**
 * An operation on a loaded session. It returns `undefined` if the session left memory before the
 * operation took effect.
 */
type Work<Result> = (session: ServerSession) => Result | undefined | Promise<Result | undefined>;

/**
 * The minimum time between two reports of the same error. A failing store or login service would
 * otherwise be reported for every session.
 */
const QUIET_SECONDS = 60;

export class ServedSessions {
  /**
   * The sessions in memory, by id. This includes ended sessions whose actions or callbacks are
   * still running.
   */
  readonly resident = new Map<string, ServerSession>();
  /**
   * The idle sessions that are kept for a short time, so that the next call needs no replay. They
   * are not in `resident`.
   */
  readonly cache: SessionCache;
  /** Notifies when a session leaves memory, so that a shutdown can check whether any is left. */
  readonly changes = new Notifier();
  /** The callbacks that wait for writes to a session, by this process or another. */
  readonly watchers = new SessionWatchers();
  readonly store: SessionStore;
  readonly #context: ServiceContext;
  /** Serializes the loads of each session. */
  readonly #loads = new KeyedQueue();
  /** The time until which each error message is not reported again. */
  readonly #mutedUntil = new Map<string, number>();
  /**
   * The new sessions that have not been written yet. They already count towards `limits.sessions`.
   */
  readonly #unwritten = new Set<ServerSession>();
  #isClosing = false;

  /** @param databaseOrKey the database, or for an in-memory service its server key */
  constructor(context: ServiceContext, databaseOrKey: DatabaseLocation | ServerKey) {
    this.#context = context;
    this.cache = new SessionCache(context);
    this.store =
      "signing" in databaseOrKey
        ? new MemoryStore(context, databaseOrKey)
        : new DatabaseStore(context, databaseOrKey, {
            onWrite: (id, version) => {
              (this.resident.get(id) ?? this.cache.get(id))?.hear(version);
              this.watchers.tell(id, version);
            },
            // Notifications of writes may have been missed while the database was disconnected, so
            // treat every copy as stale.
            onReconnect: () => {
              this.cache.clear();
              this.resident.forEach((session) => session.hear());
              this.watchers.wakeAll();
            },
            watched: () =>
              new Set([...this.resident.keys(), ...this.cache.ids, ...this.watchers.ids]),
            onDue: (id) => this.#wake(id),
            onOrphans: (id) => this.use(id, (session) => session.offerOrphans()),
            onError: (error) => this.#onStoreError(error),
          });
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  isOwnKey(hex: string): boolean {
    return this.store.keys.some(({ publicKey }) => publicKey === hex);
  }

  /** Counts the open sessions of a user, given the hash of the user's id. */
  async countOf(owner: string): Promise<number> {
    const own = [...this.resident.values()].filter(({ manifest }) =>
      manifest.seats.some((seat) => seat.owner === owner),
    );
    // Wait for pending writes before counting, since the user may just have cancelled a session.
    await Promise.all(own.map((session) => session.flushed()));
    return this.store.countOf(owner);
  }

  /**
   * Finds a session's id by a client's token hash, a room's name or a ledger session id. A session
   * without a room has its client's token hash as its id, and so is found even before it is stored.
   */
  async find(by: "token" | "room" | "session", value: string): Promise<string | undefined> {
    return by === "token" && this.resident.has(value) ? value : this.store.find(by, value);
  }

  /** Builds a session's entry for the operator's `service.list`. */
  listed(row: ManifestRow): OpenSession {
    return toListEntry(row.id, this.withActivity(row), row.users, this.#context.time.epoch());
  }

  /**
   * Adds to a stored manifest what it cannot show: a stall because this process lacks the protocol's
   * version, and the current activity of roles that run here.
   */
  withActivity({ id, manifest }: ManifestRow): Manifest {
    const stall = stallOf(manifest, this.#context.served);
    return { ...manifest, stall, ...this.resident.get(id)?.activity };
  }

  /**
   * Runs `work` on a session, loading it if necessary. If the copy leaves memory meanwhile, `work`
   * returns `undefined`, and runs again on a fresh copy.
   * @param optimistic a variant of `work` that is tried first on a cached copy, without reading the
   * store. That copy may be stale, so the variant must confirm its result with the store, or return
   * `undefined`
   * @returns `undefined` if there is no such session
   */
  async use<Result>(
    id: string,
    work: Work<Result>,
    optimistic?: Work<Result>,
  ): Promise<Result | undefined> {
    // Do not revive a cached copy during a load, which would mistake it for one that has just been
    // read.
    const cached = optimistic && !this.#loads.isBusy(id) ? this.#revive(id) : undefined;
    const optimisticResult = cached && (await cached.use(() => optimistic?.(cached), true));
    if (optimisticResult !== undefined) return optimisticResult;
    for (;;) {
      const known = this.resident.get(id);
      const session = known ?? (await this.#loads.take(id, () => this.#load(id)));
      if (session === undefined) return undefined;
      const result = await session.use(() => work(session), known === undefined);
      if (result !== undefined) return result;
      await session.gone();
    }
  }

  /**
   * Calls `attempt` with each row id that a public session id may stand for, until one gives a
   * result. The id is first taken as one passed to `service.start`, and then as one that the server
   * generated.
   */
  async lookUp<Found>(
    id: string,
    attempt: (rowId: string) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    return (await attempt(startedId(id))) ?? this.lookUpGenerated(id, attempt);
  }

  /**
   * Calls `attempt` with the row id for an id that the server generated, which is a row id or a
   * ledger session id.
   */
  async lookUpGenerated<Found>(
    id: string,
    attempt: (rowId: string) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    if (!/^[\da-f]{32,64}$/.test(id)) return undefined;
    return attempt((await this.find("session", id)) ?? id);
  }

  /**
   * Creates a session, and returns the result of `newSession.store`. Returns `"full"` at
   * `limits.sessions`, and `undefined` if another session has the id or `newSession.manifest`
   * declines.
   */
  async create<Result>(
    id: string,
    protocol: AnyProtocol,
    newSession: NewSession<Result>,
  ): Promise<Result | "full" | undefined> {
    const { time, roles, limits, nextOrder } = this.#context;
    const order = nextOrder();
    const needsSealingKey = roles.length > 0 && isSealed(Object.values(protocol.scripts));
    const secret = needsSealingKey ? random(32) : undefined;
    const sealingKey = secret && toHex(await sealingKeyOf(secret));
    const isFull = (): boolean => this.store.count + this.#unwritten.size >= limits.sessions;
    // Recount before refusing, since other processes may have ended sessions.
    if (isFull()) await this.store.recount();
    const record = await this.store.create(id);
    const own = record && newSession.manifest(record.key);
    const existing = this.resident.get(id);
    if (record === undefined || own === undefined || existing !== undefined)
      // Wait until a rival session with this id is stored, so that the caller's retry finds it.
      return existing?.refreshed().then(() => undefined);
    if (isFull()) return "full";
    // Reject with `Closed` during a shutdown. Only a client's in-memory session is exempt.
    if (this.store.isDurable || own.start !== undefined) this.#requireRunning();
    const { digest } = protocol;
    const since = time.epoch();
    // A server without roles writes no events, so its part is done from the start.
    const isDone = roles.length === 0;
    const begunBy = own.start === undefined ? "client" : "server";
    const manifest = {
      digest,
      since,
      order,
      needsSchemas: true,
      activeAt: since,
      sealingKey,
      isDone,
      stepCounts: [],
      defaultRule: this.store.isDurable ? defaultFailureRule(protocol.scripts, begunBy) : undefined,
      ...own,
    };
    const session = this.#add(record, manifest);
    this.#unwritten.add(session);
    return session.use(() => newSession.store(session, secret), true);
  }

  /**
   * Reports an error to `onError`, unless the same message was reported in the last
   * `QUIET_SECONDS`.
   */
  reportSeldom(error: unknown): void {
    const { reporter, time } = this.#context;
    const text = isError(error) ? error.message : "";
    for (const [each, until] of this.#mutedUntil)
      if (until <= time.epoch()) this.#mutedUntil.delete(each);
    if (this.#mutedUntil.has(text)) return;
    this.#mutedUntil.set(text, time.epoch() + QUIET_SECONDS);
    reporter.error(error);
  }

  /** Stops loading and waking sessions, for a shutdown. */
  stop(): void {
    this.#isClosing = true;
    this.cache.clear();
    this.store.stop();
  }

  #onStoreError(error: unknown): void {
    const { availability, time } = this.#context;
    if (error instanceof ProtocolError && error.code === "Storage")
      availability.since = time.epoch();
    this.reportSeldom(error);
  }

  #requireRunning(): void {
    if (this.#isClosing) throw new ProtocolError(CLOSED);
  }

  /** Loads a session that is due, and starts its pending work. */
  #wake(id: string): Promise<unknown> {
    return this.use(id, (session) => session.attend());
  }

  /** Moves a session from the cache back into use, if it is cached. */
  #revive(id: string): ServerSession | undefined {
    const session = this.cache.get(id);
    if (session === undefined) return undefined;
    this.cache.remove(id);
    this.resident.set(id, session);
    session.revive();
    return session;
  }

  /**
   * Returns a session's cached copy if that is current, or else reads the session from the store.
   */
  async #load(id: string): Promise<ServerSession | undefined> {
    const cached = this.cache.get(id);
    if (cached !== undefined && (await cached.isCurrent())) this.#revive(id);
    if (this.resident.has(id)) return this.resident.get(id);
    // Collect the notifications that arrive during the load, before there is a session to receive
    // them.
    const notifiedVersions: number[] = [];
    const stop = this.watchers.add(id, (version) => void notifiedVersions.push(version));
    try {
      const loaded = await this.store.load(id);
      if (this.resident.has(id) || loaded === undefined) return this.resident.get(id);
      if (this.store.isDurable) this.#requireRunning();
      const session = this.#add(loaded.record, loaded.revision);
      for (const version of notifiedVersions) session.hear(version);
      return session;
    } finally {
      stop();
    }
  }

  /** Creates the in-memory copy of a new or loaded session, and registers it. */
  #add(record: SessionRecord, first: Manifest | Revision): ServerSession {
    const { id } = record;
    this.cache.get(id)?.drop();
    const session: ServerSession = new ServerSession(first, {
      context: this.#contextOf(record, "manifest" in first ? first.manifest : first),
      record,
      onWritten: (version, manifest) => {
        this.#unwritten.delete(session);
        this.watchers.tell(id, version, manifest);
      },
      onStoreError: (error) => {
        // Clear the cache after a store error. Calls on cached sessions would all wait for the
        // store, whereas a call that must load one fails at once.
        this.cache.clear();
        this.#onStoreError(error);
      },
      onCached: () => {
        if (this.#isClosing) return session.drop();
        this.resident.delete(id);
        this.cache.add(id, session);
      },
      // Load the session again to deliver an answer that was stored while this process released the
      // lease. Ignore a failure, since the periodic sweep will wake the session and report the
      // error.
      onOvertaken: () => void this.#wake(id).catch(() => undefined),
      onGone: () => {
        this.#unwritten.delete(session);
        this.resident.delete(id);
        this.cache.remove(id);
        this.changes.notify();
      },
    });
    this.resident.set(id, session);
    return session;
  }

  /**
   * Builds one loaded copy's context, with a fresh lease holder token. Its `protocol` is absent if
   * this process does not serve the session's version.
   */
  #contextOf({ id, key, traits, users }: SessionRecord, { digest }: Manifest): SessionContext {
    const { served, hasEffects } = this.#context;
    const protocol = versionsOf(served).find((version) => version.digest === digest);
    return {
      ...this.#context,
      id,
      key,
      store: traits,
      users,
      protocol,
      serverKey: key.signing.publicKey,
      holder: toHex(random(8)),
      mayHaveEffects: protocol === undefined || hasEffects(protocol),
    };
  }
}
