/** The sessions of a service: those in memory, and the way to those in its store. */
import { ProtocolError } from "../../dsl/errors.ts";
import { versionFor, versionsOf } from "../../runtime/session/open/versions.ts";
import { Notifier } from "../../runtime/time/notifier.ts";
import { MemoryIndex } from "./memory-index.ts";
import * as refusals from "./refusals.ts";
import type { Refusal } from "./refusals.ts";
import type { OpenSession } from "./serve-options.ts";
import type { ServiceContext } from "./session/context.ts";
import { countedOwner, isOpen } from "./state/head.ts";
import type { Head } from "./state/head.ts";
import { listed } from "./session/served-session.ts";
import { ServerSession } from "./session/server-session.ts";
import { needsVersion } from "./state/stall.ts";
import type { ServerKey } from "./store/server-keys.ts";
import type { ServerStore } from "./store/server-store.ts";
import type { SessionTables, StoredHead } from "./store/session-tables.ts";
import { SessionRow, kindOf, roomHash } from "./store/session-row.ts";
import type { Revision } from "./store/session-row.ts";
import { Sweeper } from "./store/sweeper.ts";
import { Turns } from "./turns.ts";

const CLOSED = {
  code: "InvalidState",
  reason: "Closed",
  what: "the service is closed",
  todo: "Call serve again",
} as const;
const OTHER_KEY = {
  code: "Storage",
  reason: "Failed",
  what: "the store has a session that was encrypted under another key",
  todo: "Pass the secretKey that it began with, or restore the folder's server.key",
} as const;
const PAGE = 500;
/** A session of a missing version that is this overdue has no other process either. */
const STRANDED_SECONDS = 60;
const NAMED_SESSIONS = 5;
/** A store or a login service that fails does so for every session, and is reported this seldom. */
const QUIET_SECONDS = 60;

export class ServedSessions {
  /** By id. Without a store, this includes ended sessions whose actions or callbacks still run. */
  readonly resident = new Map<string, ServerSession>();
  readonly changes = new Notifier();
  readonly #context: ServiceContext;
  readonly #store: ServerStore | undefined;
  readonly #keys: readonly ServerKey[];
  readonly #sweeper: Sweeper | undefined;
  readonly #loads = new Turns();
  readonly #index: MemoryIndex;
  readonly #quiet = new Map<string, number>();
  /** The kinds of sessions that have been reported as overdue. */
  readonly #stranded = new Set<string>();
  #count = 0;
  #countedAt = -Infinity;
  #isClosing = false;

  constructor(context: ServiceContext, keeping: ServerStore | ServerKey) {
    this.#context = context;
    this.#index = new MemoryIndex(context.limits.sessions);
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

  /** Counts again before a client is refused, since other processes may have ended sessions. */
  async refreshCount(pending: number): Promise<void> {
    const [{ limits, time }, tables] = [this.#context, await this.tables()];
    const isDoubtful = this.#count + pending >= limits.sessions && this.#countedAt < time.epoch();
    if (tables?.isShared === true && isDoubtful) await this.#recount(tables);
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
    return [...this.resident.values()].find(({ head }) => head.session === value)?.id;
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

  /** A new session, which is not stored yet. */
  add(id: string, head: Head, tables: SessionTables | undefined): ServerSession {
    const { key } = this;
    if (key === undefined) throw new TypeError("an open store has no key");
    if (tables !== undefined) this.#requireRunning();
    return this.#add(id, head, key, tables);
  }

  async list(): Promise<readonly OpenSession[]> {
    const tables = await this.tables();
    const resident = (): readonly OpenSession[] =>
      [...this.resident.values()].flatMap((session) =>
        isOpen(session.head) ? session.listed : [],
      );
    const list = tables === undefined ? resident() : await this.#listStored(tables);
    return list.toSorted((a, b) => a.since.getTime() - b.since.getTime());
  }

  reportSeldom(error: unknown): void {
    const { reporter, time } = this.#context;
    const text = error instanceof Error ? error.message : "";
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
      onWrite: (id, version) => this.resident.get(id)?.hear(version),
      onReconnect: () => this.resident.forEach((session) => session.hear()),
      watched: () => this.resident.keys(),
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
      for await (const row of rowsOf(tables.unsettled))
        if (!this.#kinds().includes(row.kind) && this.#listed(tables, row) !== undefined)
          counts.set(row.kind, (counts.get(row.kind) ?? 0) + 1);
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

  async #listStored(tables: SessionTables): Promise<readonly OpenSession[]> {
    // A session may end between the two queries.
    const list = new Map<string, OpenSession>();
    for (const page of [tables.list, tables.unsettled])
      for await (const row of rowsOf(page)) {
        const entry = this.#listed(tables, row);
        if (entry !== undefined) list.set(row.id, entry);
      }
    return [...list.values()];
  }

  /** Nothing for a session that this process cannot read, or that has ended and is not stalled. */
  #listed(tables: SessionTables, row: StoredHead): OpenSession | undefined {
    const { served } = this.#context;
    const key = this.#store?.keyOf(row.kind);
    if (key === undefined) return undefined;
    try {
      const head = new SessionRow(tables, row.id, key).headOf(row);
      const isStranded =
        versionFor(served, head.digest) === undefined && (isOpen(head) || needsVersion(head));
      const cause = `this process does not serve version ${head.digest} of ${served.name}`;
      const stall = isStranded ? { cause, attempts: 0 } : head.stall;
      if (!isOpen(head) && stall === undefined) return undefined;
      const running = this.resident.get(row.id)?.running ?? head.running;
      return listed(row.id, { ...head, stall, running }, head.waits ?? [], new Map());
    } catch (error) {
      this.reportSeldom(error);
      return undefined;
    }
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
    const row = this.resident.has(id) ? undefined : await tables?.read(id, 0);
    if (this.resident.has(id) || tables === undefined || row === undefined)
      return this.resident.get(id);
    this.#requireRunning();
    const key = this.#store?.keyOf(row.kind);
    if (key === undefined) throw new ProtocolError(OTHER_KEY);
    const session = this.#add(id, new SessionRow(tables, id, key).revisionOf(row), key, tables);
    // A write that followed the read found nobody to tell.
    if (tables.isShared) session.hear();
    return session;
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
        users: new Map(),
      },
      stored: tables && new SessionRow(tables, id, key),
      onWritten: (head, before) => this.#written(session, head, before),
      onStoreError: (error) => this.reportSeldom(error),
      onGone: (due) => {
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
      Number(each !== undefined && (this.#store ? isOpen(each) : each.ending === undefined));
    this.#count = Math.max(0, this.#count + counts(head) - counts(before));
    if (this.#store === undefined) this.#index.update(session, before);
  }
}

async function* rowsOf(page: SessionTables["list"]): AsyncIterable<StoredHead> {
  for (let last: string | undefined = ""; last !== undefined;) {
    const rows = await page(last, PAGE);
    yield* rows;
    last = rows[PAGE - 1]?.id;
  }
}
