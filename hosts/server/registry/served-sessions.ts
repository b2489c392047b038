/** The sessions of a service: those in memory, and the way to those in its store. */
import { isError } from "../../../dsl/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { MemoryIndex } from "./memory-index.ts";
import * as refusals from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { OTHER_KEY, SessionReader } from "./session-reader.ts";
import type { ServiceContext } from "../options/context.ts";
import { countedOwner, isOpen } from "../state/head.ts";
import type { Head } from "../state/head.ts";
import { ServerSession } from "../session/server-session.ts";
import type { ServerKey } from "../store/server-keys.ts";
import type { ServerStore } from "../store/server-store.ts";
import type { SessionTables } from "../store/session-tables.ts";
import { SessionRow, kindOf, roomHash, startedId } from "../store/session-row.ts";
import type { Revision } from "../store/session-row.ts";
import { Sweeper } from "../store/sweeper.ts";
import { Turns } from "./turns.ts";
import { SessionWatchers } from "./watchers.ts";

interface NewSession<Result> {
  /** Nothing if the session is not wanted any more. */
  readonly head: (
    key: ServerKey,
  ) => Pick<Head, "serverRoles" | "seats" | "room" | "start"> | undefined;
  readonly store: (session: ServerSession, sealingSecret?: Uint8Array) => Result | Promise<Result>;
}

export const CLOSED = {
  code: "InvalidState",
  reason: "Closed",
  what: "the service is closed",
  todo: "Call serve again",
} as const;
/** A session of a missing version that is this overdue has no other process either. */
const STRANDED_SECONDS = 60;
const NAMED_SESSIONS = 5;
/** A store or a login service that fails does so for every session, and is reported this seldom. */
const QUIET_SECONDS = 60;

export class ServedSessions {
  /** By id. Without a store, this includes ended sessions whose actions or callbacks still run. */
  readonly resident = new Map<string, ServerSession>();
  readonly changes = new Notifier();
  readonly watchers = new SessionWatchers();
  readonly reader: SessionReader;
  readonly #context: ServiceContext;
  readonly #store: ServerStore | undefined;
  readonly #keys: readonly ServerKey[];
  readonly #sweeper: Sweeper | undefined;
  readonly #loads = new Turns();
  readonly #index: MemoryIndex;
  readonly #quiet = new Map<string, number>();
  /** The kinds of sessions that have been reported as overdue. */
  readonly #stranded = new Set<string>();
  /** New sessions, until their first write. */
  readonly #unstored = new Set<ServerSession>();
  #count = 0;
  #countedAt = -Infinity;
  #isClosing = false;

  constructor(context: ServiceContext, keeping: ServerStore | ServerKey) {
    this.#context = context;
    this.#index = new MemoryIndex(context.limits.sessions);
    this.reader = new SessionReader({
      served: context.served,
      store: "keys" in keeping ? keeping : undefined,
      tables: () => this.tables(),
      resident: this.resident,
      ended: () => this.#ended(),
      onError: (error) => this.reportSeldom(error),
    });
    if (!("keys" in keeping)) {
      this.#keys = [keeping];
      return;
    }
    [this.#store, this.#keys] = [keeping, keeping.keys];
    this.#sweeper = new Sweeper({
      time: context.time,
      rate: context.limits.wakesPerSecond,
      tables: () => this.#tables(keeping),
      kinds: () => this.#kinds(),
      attend: (id) => this.#attend(id),
      onTick: async (tables) =>
        this.#reportStranded(tables, context.time.epoch() - STRANDED_SECONDS),
      onError: (error) => this.reportSeldom(error),
    });
  }

  /** The key of new sessions. Absent until a shared store has opened. */
  get key(): ServerKey | undefined {
    return this.#keys[0];
  }

  /** With a shared store, other processes' sessions are counted every few seconds. */
  get count(): number {
    return this.#count;
  }

  isOwnKey(hex: string): boolean {
    return this.#keys.some(({ publicKey }) => publicKey === hex);
  }

  /** Opens the store, if there is one and it is not open. */
  tables(): Promise<SessionTables> | undefined {
    return this.#store && this.#tables(this.#store);
  }

  async countOf(owner: string): Promise<number> {
    const isOwn = ({ head }: ServerSession): boolean =>
      isOpen(head) && head.seats.some((seat) => countedOwner(head, seat) === owner);
    const own = [...this.resident.values()].filter(isOwn);
    const tables = await this.tables();
    if (tables === undefined) return own.length;
    // The user may just have cancelled one.
    await Promise.all(own.map((session) => session.flushed()));
    return tables.countOf(owner);
  }

  /** The id of the session with this seat, of this room's open session, or of this session on the ledger. */
  async find(by: "token" | "room" | "session", value: string): Promise<string | undefined> {
    if (by === "token" && this.resident.has(value)) return value;
    const tables = await this.tables();
    if (tables !== undefined) return tables.find(by, by === "room" ? roomHash(value) : value);
    if (by !== "session") return this.#index[by].get(value);
    return this.reader.inMemory(true).find(({ head }) => head.session === value)?.id;
  }

  endingOf(token: string): Refusal | undefined {
    return this.#index.endings.get(token);
  }

  /**
   * Runs the work on the session, which it loads if necessary, and again if the work returns nothing.
   *
   * @returns nothing if there is no such session
   */
  async use<Result>(
    id: string,
    work: (session: ServerSession) => Result | undefined | Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    for (;;) {
      const known = this.resident.get(id);
      const session = known ?? (await this.#loads.take(id, () => this.#load(id)));
      if (session === undefined) return undefined;
      const result = await session.use(() => work(session), known === undefined);
      if (result !== undefined) return result;
      await session.gone;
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
    const tables = await this.tables();
    const isFull = (): boolean => this.#count + this.#unstored.size >= limits.sessions;
    // Other processes may have ended sessions.
    if (tables?.isShared === true && isFull() && this.#countedAt < time.epoch())
      await this.#recount(tables);
    const { key } = this;
    if (key === undefined) throw new TypeError("an open store has no key");
    const [own, rival] = [making.head(key), this.resident.get(id)];
    if (own === undefined || rival !== undefined) return rival?.refreshed().then(() => undefined);
    if (this.#ended().has(id) || this.#index.room.has(own.room?.name ?? "")) return undefined;
    if (isFull()) return "full";
    if (tables !== undefined || own.start !== undefined) this.#requireRunning();
    const [{ digest }, since, isDone] = [protocol, time.epoch(), roles.length === 0];
    const head = { digest, since, order, activeAt: since, sealingKey, isDone, ...own };
    const session = this.#add(id, head, key, tables);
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
    this.#sweeper?.stop();
  }

  async #tables(store: ServerStore): Promise<SessionTables> {
    this.#requireRunning();
    const tables = await store.open({
      onWrite: (id, version) => {
        this.resident.get(id)?.hear(version);
        this.watchers.tell(id, version);
      },
      onReconnect: () => {
        this.resident.forEach((session) => session.hear());
        this.watchers.wakeAll();
      },
      watched: () => new Set([...this.resident.keys(), ...this.watchers.ids]),
      onWarning: (warning) => this.reportSeldom(warning),
    });
    if (this.#countedAt === -Infinity) await this.#reportStranded(tables);
    return tables;
  }

  #requireRunning(): void {
    if (this.#isClosing) throw new ProtocolError(CLOSED);
  }

  #kinds(): readonly string[] {
    const versions = versionsOf(this.#context.served);
    return [
      ...new Set(this.#keys.flatMap((key) => versions.map(({ digest }) => kindOf(digest, key)))),
    ];
  }

  async #recount(tables: SessionTables): Promise<ReadonlyMap<string, number>> {
    const counts = await tables.counts();
    this.#countedAt = this.#context.time.epoch();
    this.#count = [...counts.values()].reduce((sum, count) => sum + count, 0);
    return counts;
  }

  /**
   * Counts the sessions, and reports those that this process cannot run. They stay as they are, so that a corrected
   * deployment can finish them.
   *
   * @param dueBy leaves out those that are due later
   */
  async #reportStranded(tables: SessionTables, dueBy = Infinity): Promise<void> {
    const { name } = this.#context.served;
    const counts = new Map(await this.#recount(tables));
    if (dueBy === Infinity)
      for (const { kind } of await this.reader.shown(tables, "unsettled"))
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
    for (const [kind, count] of counts) {
      if (this.#kinds().includes(kind) || this.#stranded.has(kind)) continue;
      const first = await tables.due(kind, undefined, NAMED_SESSIONS);
      if ((first[0]?.due ?? Infinity) > dueBy) continue;
      if (dueBy < Infinity) this.#stranded.add(kind);
      const { code, reason, what, todo } = this.#store?.keyOf(kind)
        ? refusals.versionGone(name)
        : OTHER_KEY;
      const ids =
        first.length === 0
          ? ""
          : `; stalled: ${first.map(({ id }) => id).join(", ")}${count > first.length ? " and others" : ""}`;
      const all = `${what} (${count} open, of version ${kind.split(" ")[0]}${ids})`;
      this.reportSeldom(new ProtocolError({ code, reason, what: all, todo }));
    }
  }

  #ended(): ReturnType<MemoryIndex["ended"]> {
    return this.#index.ended(this.#context.time.epoch());
  }

  async #attend(id: string): Promise<void> {
    const attend = async (session: ServerSession): Promise<true> => (await session.attend(), true);
    await this.use(id, attend).catch((error: unknown) => {
      if (this.#isClosing) return;
      this.reportSeldom(error);
      this.#sweeper?.expect(this.#context.time.epoch() + 10);
    });
  }

  async #load(id: string): Promise<ServerSession | undefined> {
    const tables = await this.tables();
    if (this.resident.has(id)) return this.resident.get(id);
    if (tables === undefined) {
      const ended = this.#ended().get(id);
      return ended && this.key && this.#add(id, ended, this.key);
    }
    // A write may follow the read, before there is a session to tell.
    let latest = 0;
    const stop = this.watchers.add(id, (version) => (latest = Math.max(latest, version)));
    try {
      const row = await tables.read(id, 0);
      if (this.resident.has(id) || row === undefined) return this.resident.get(id);
      this.#requireRunning();
      const stored = this.reader.rowOf(tables, row);
      const session = this.#add(id, stored.revisionOf(row), stored.key, tables);
      session.hear(latest);
      return session;
    } finally {
      stop();
    }
  }

  #add(id: string, first: Head | Revision, key: ServerKey, tables?: SessionTables): ServerSession {
    const { digest } = "head" in first ? first.head : first;
    const session: ServerSession = new ServerSession(first, {
      id,
      context: {
        ...this.#context,
        protocol: versionsOf(this.#context.served).find((version) => version.digest === digest),
        key,
        opening: tables?.opening,
        isShared: tables?.isShared === true,
        users: this.#ended().get(id)?.users ?? new Map<string, unknown>(),
      },
      stored: tables && new SessionRow(tables, id, key),
      onWritten: (head, before) => this.#written(session, head, before),
      onStoreError: (error) => this.reportSeldom(error),
      onOvertaken: () => void this.#attend(id),
      onGone: (due) => {
        if (tables === undefined) this.#index.keep(session);
        this.#unstored.delete(session);
        this.resident.delete(id);
        this.#sweeper?.expect(due);
        this.changes.notify();
      },
    });
    this.resident.set(id, session);
    return session;
  }

  /** Without a store, a session counts until its clients have left, because it takes memory until then. */
  #written(session: ServerSession, head: Head, before: Head | undefined): void {
    const counts = (each: Head | undefined): number =>
      Number(
        each !== undefined &&
          (this.#store ? isOpen(each) : (each.ending ?? each.reportedAt) === undefined),
      );
    this.#unstored.delete(session);
    this.watchers.tell(session.id, session.revision.version, head);
    this.#count = Math.max(0, this.#count + counts(head) - counts(before));
    if (this.#store === undefined) this.#index.update(session, before);
  }
}
