/** The sessions of a service: those in memory, and the way to those in its store. */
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
import { listed } from "../views.ts";
import { SessionCache } from "./session-cache.ts";
import { Turns } from "./turns.ts";
import { SessionWatchers } from "./watchers.ts";

interface NewSession<Result> {
  /** Nothing if the session is not wanted any more. */
  readonly manifest: (
    key: ServerKey,
  ) => Pick<Manifest, "serverRoles" | "seats" | "room" | "start"> | undefined;
  readonly store: (session: ServerSession, sealingSecret?: Uint8Array) => Result | Promise<Result>;
}

type Work<Result> = (session: ServerSession) => Result | undefined | Promise<Result | undefined>;

/** A store or a login service that fails does so for every session, and is reported this seldom. */
const QUIET_SECONDS = 60;

export class ServedSessions {
  /** By id. This includes ended sessions whose actions or callbacks still run. */
  readonly resident = new Map<string, ServerSession>();
  readonly cache: SessionCache;
  readonly changes = new Notifier();
  readonly watchers = new SessionWatchers();
  readonly store: SessionStore;
  readonly #context: ServiceContext;
  readonly #loads = new Turns();
  readonly #quiet = new Map<string, number>();
  /** New sessions, until their first write. */
  readonly #unstored = new Set<ServerSession>();
  #isClosing = false;

  /** @param keeping the database, or the key of a service that keeps its sessions in memory */
  constructor(context: ServiceContext, keeping: DatabaseLocation | ServerKey) {
    this.#context = context;
    this.cache = new SessionCache(context);
    this.store =
      "signing" in keeping
        ? new MemoryStore(context, keeping)
        : new DatabaseStore(context, keeping, {
            onWrite: (id, version) => {
              (this.resident.get(id) ?? this.cache.get(id))?.hear(version);
              this.watchers.tell(id, version);
            },
            onReconnect: () => {
              this.cache.clear();
              this.resident.forEach((session) => session.hear());
              this.watchers.wakeAll();
            },
            watched: () =>
              new Set([...this.resident.keys(), ...this.cache.ids, ...this.watchers.ids]),
            onDue: (id) => this.#attend(id),
            onError: (error) => this.reportSeldom(error),
          });
  }

  isOwnKey(hex: string): boolean {
    return this.store.keys.some(({ publicKey }) => publicKey === hex);
  }

  async countOf(owner: string): Promise<number> {
    const own = [...this.resident.values()].filter(({ manifest }) =>
      manifest.seats.some((seat) => seat.owner === owner),
    );
    // The user may just have cancelled one.
    await Promise.all(own.map((session) => session.flushed()));
    return this.store.countOf(owner);
  }

  /** As `SessionStore.find`, also for a session that is not stored yet. */
  async find(by: "token" | "room" | "session", value: string): Promise<string | undefined> {
    return by === "token" && this.resident.has(value) ? value : this.store.find(by, value);
  }

  /** The entry of `service.list`. */
  listed({ id, manifest: stored, users = new Map() }: ManifestRow): OpenSession {
    const stall = stallOf(stored, this.#context.served);
    const manifest = { ...stored, stall, ...this.resident.get(id)?.activity };
    return listed(id, manifest, users, this.#context.time.epoch());
  }

  /**
   * Runs the work on the session, which it loads if necessary, and again if the work returns nothing.
   *
   * @param optimistic is tried first on a cached copy, without a read before it. It must confirm its own result.
   * @returns nothing if there is no such session
   */
  async use<Result>(
    id: string,
    work: Work<Result>,
    optimistic?: Work<Result>,
  ): Promise<Result | undefined> {
    // A load under way would take the unconfirmed copy for one that has just been read.
    const cached = optimistic && !this.#loads.isBusy(id) ? this.#revive(id) : undefined;
    const early = cached && (await cached.use(() => optimistic?.(cached), true));
    if (early !== undefined) return early;
    for (;;) {
      const known = this.resident.get(id);
      const session = known ?? (await this.#loads.take(id, () => this.#load(id)));
      if (session === undefined) return undefined;
      const result = await session.use(() => work(session), known === undefined);
      if (result !== undefined) return result;
      await session.gone();
    }
  }

  /** Makes the attempt on the row that an application's id stands for. */
  async lookUp<Found>(
    id: string,
    attempt: (rowId: string) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    return (await attempt(startedId(id))) ?? this.lookUpMade(id, attempt);
  }

  /** For an id that the server has made: that of a row, or of a session on its ledger. */
  async lookUpMade<Found>(
    id: string,
    attempt: (rowId: string) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    if (!/^[\da-f]{32,64}$/.test(id)) return undefined;
    return attempt((await this.find("session", id)) ?? id);
  }

  /** Makes a session. Returns nothing if another has its id, or it is not wanted any more. */
  async create<Result>(
    id: string,
    protocol: AnyProtocol,
    making: NewSession<Result>,
  ): Promise<Result | "full" | undefined> {
    const { time, roles, limits, nextOrder } = this.#context;
    const order = nextOrder();
    const isKeyed = roles.length > 0 && isSealed(Object.values(protocol.scripts));
    const secret = isKeyed ? random(32) : undefined;
    const sealingKey = secret && toHex(await sealingKeyOf(secret));
    const isFull = (): boolean => this.store.count + this.#unstored.size >= limits.sessions;
    // Other processes may have ended sessions.
    if (isFull()) await this.store.recount();
    const record = await this.store.create(id);
    const own = record && making.manifest(record.key);
    const rival = this.resident.get(id);
    if (record === undefined || own === undefined || rival !== undefined)
      return rival?.refreshed().then(() => undefined);
    if (isFull()) return "full";
    if (this.store.isDurable || own.start !== undefined) this.#requireRunning();
    const { digest } = protocol;
    const since = time.epoch();
    const isDone = roles.length === 0;
    const manifest = {
      digest,
      since,
      order,
      activeAt: since,
      sealingKey,
      isDone,
      stepCounts: [],
      ...own,
    };
    const session = this.#add(record, manifest);
    this.#unstored.add(session);
    return session.use(() => making.store(session, secret), true);
  }

  reportSeldom(error: unknown): void {
    const { reporter, time } = this.#context;
    const text = isError(error) ? error.message : "";
    for (const [each, until] of this.#quiet) if (until <= time.epoch()) this.#quiet.delete(each);
    if (this.#quiet.has(text)) return;
    this.#quiet.set(text, time.epoch() + QUIET_SECONDS);
    reporter.error(error);
  }

  /** No session enters memory after this. */
  stop(): void {
    this.#isClosing = true;
    this.cache.clear();
    this.store.stop();
  }

  #requireRunning(): void {
    if (this.#isClosing) throw new ProtocolError(CLOSED);
  }

  #attend(id: string): Promise<unknown> {
    return this.use(id, (session) => session.attend());
  }

  #revive(id: string): ServerSession | undefined {
    const session = this.cache.get(id);
    if (session === undefined) return undefined;
    this.cache.remove(id);
    this.resident.set(id, session);
    session.revive();
    return session;
  }

  async #load(id: string): Promise<ServerSession | undefined> {
    const cached = this.cache.get(id);
    if (cached !== undefined && (await cached.isCurrent())) this.#revive(id);
    if (this.resident.has(id)) return this.resident.get(id);
    // A write may follow the read, before there is a session to tell.
    const heard: number[] = [];
    const stop = this.watchers.add(id, (version) => void heard.push(version));
    try {
      const loaded = await this.store.load(id);
      if (this.resident.has(id) || loaded === undefined) return this.resident.get(id);
      if (this.store.isDurable) this.#requireRunning();
      const session = this.#add(loaded.record, loaded.revision);
      for (const version of heard) session.hear(version);
      return session;
    } finally {
      stop();
    }
  }

  #add(record: SessionRecord, first: Manifest | Revision): ServerSession {
    const { id } = record;
    this.cache.get(id)?.drop();
    const session: ServerSession = new ServerSession(first, {
      context: this.#contextOf(record, "manifest" in first ? first.manifest : first),
      record,
      onWritten: (version, manifest) => {
        this.#unstored.delete(session);
        this.watchers.tell(id, version, manifest);
      },
      onStoreError: (error) => {
        // Answers to cached sessions would all wait for the store, whereas a call that must load one fails at once.
        this.cache.clear();
        this.reportSeldom(error);
      },
      onCached: () => {
        if (this.#isClosing) return session.drop();
        this.resident.delete(id);
        this.cache.add(id, session);
      },
      // If this fails, the store wakes the session and reports the error.
      onOvertaken: () => void this.#attend(id).catch(() => undefined),
      onGone: () => {
        this.#unstored.delete(session);
        this.resident.delete(id);
        this.cache.remove(id);
        this.changes.notify();
      },
    });
    this.resident.set(id, session);
    return session;
  }

  #contextOf({ id, key, store, users }: SessionRecord, { digest }: Manifest): SessionContext {
    const { served, hasEffects } = this.#context;
    const protocol = versionsOf(served).find((version) => version.digest === digest);
    return {
      ...this.#context,
      id,
      key,
      store,
      users,
      protocol,
      serverKey: key.signing.publicKey,
      holder: toHex(random(8)),
      mayHaveEffects: protocol === undefined || hasEffects(protocol),
    };
  }
}
