/**
 * The `SessionStore` for SQLite and PostgreSQL. It encrypts sessions under the server's keys, and
 * wakes them when they are due. A session's *kind* is its protocol version and key, and it is
 * *stranded* if this process has the key but does not serve the version.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { ServiceContext } from "../options/context.ts";
import { ORPHAN_LIST } from "../state/lists.ts";
import { isOpen } from "../state/manifest.ts";
import { hasOrphans } from "../state/orphans.ts";
import { versionGone } from "../state/refusals.ts";
import { stallOf } from "../state/stall.ts";
import type { DatabaseLocation } from "./database-location.ts";
import { detached } from "./detached.ts";
import { indexEarlierSessions } from "./migrations/list-index.ts";
import { indexPagesOf, pagesOf } from "./manifest-pages.ts";
import { MissingKeys } from "./missing-keys.ts";
import { OrphanSearch } from "./orphan-search.ts";
import { RetentionPeriod } from "./retention-period.ts";
import { Retention } from "./retention.ts";
import type { ServerKey } from "./server-keys.ts";
import { SessionRow, kindOf, roomHash } from "./session-row.ts";
import type { ManifestRow } from "./session-row.ts";
import { CLOSED } from "./session-store.ts";
import type { IndexEntry, LoadedSession, SessionRecord, SessionStore } from "./session-store.ts";
import type { KeyRange, SessionTables, StoredManifest, TablesListener } from "./session-tables.ts";
import { Sweeper } from "./sweeper.ts";

export interface StoreListener extends Required<Omit<TablesListener, "onWarning">> {
  /** Called for a session that is due. Resolves when its work has begun. */
  readonly onDue: (id: string) => Promise<unknown>;
  /** Called for a session whose orphans this process can take. Resolves like `onDue`. */
  readonly onOrphans: (id: string) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

type DecryptedRow = ManifestRow & Pick<StoredManifest, "kind">;

/**
 * The highest session version that the tables can hold. Reading a session's log after it returns
 * only the manifest.
 */
const NO_ENTRIES = 2 ** 31 - 1;
/**
 * How long a session of an unserved version must be overdue before concluding that no other process
 * serves it either.
 */
const STRANDED_SECONDS = 60;
/** The number of session ids that a report of stranded sessions lists. */
const NAMED_SESSIONS = 5;

export class DatabaseStore implements SessionStore {
  readonly isDurable = true;
  readonly keys: readonly ServerKey[];
  /** The number of open sessions, as last counted and adjusted by this process's own writes. */
  count = 0;
  readonly #context: ServiceContext;
  readonly #location: DatabaseLocation;
  readonly #listener: StoreListener;
  readonly #period: RetentionPeriod;
  /** Finds the sessions that are due and wakes them, and runs the cleanup of expired ones. */
  readonly #sweeper: Sweeper;
  readonly #missingKeys: MissingKeys;
  /** The kinds (version and key) of stranded sessions that have already been reported. */
  readonly #reportedKinds = new Set<string>();
  /**
   * The time at which the open sessions were last counted, or `-Infinity` until the store has first
   * been opened.
   */
  #countedAt = -Infinity;
  /** The running or completed work of `indexEarlier`. */
  #indexing: Promise<void> | undefined;

  constructor(context: ServiceContext, location: DatabaseLocation, listener: StoreListener) {
    const { time, limits } = (this.#context = context);
    this.#location = location;
    this.#listener = listener;
    this.keys = location.keys;
    this.#missingKeys = new MissingKeys(location, listener.onError);
    this.#period = new RetentionPeriod({
      time,
      seconds: context.seconds.retention,
      option: context.settings.retention,
    });
    const retention = new Retention({
      time,
      period: this.#period,
      endOf: (tables, row) =>
        location.keyOf(row.kind) && this.#tryDecrypt(tables, row)?.manifest.reportedAt,
    });
    const orphans = new OrphanSearch({
      context,
      sessions: () => this.#withOrphans(),
      offer: (id) => listener.onOrphans(id).catch(listener.onError),
    });
    this.#sweeper = new Sweeper({
      time,
      rate: limits.wakesPerSecond,
      tables: () => this.open(),
      kinds: () => this.#runnableKinds(),
      wake: listener.onDue,
      reportStranded: (tables) => this.#reportStranded(tables, time.epoch() - STRANDED_SECONDS),
      cleanUp: async (tables) =>
        Math.min(await retention.run(tables), await orphans.run(tables.isShared)),
      onError: listener.onError,
    });
  }

  async open(): Promise<SessionTables> {
    this.#requireRunning();
    const { onWrite, onReconnect, watched, onError } = this.#listener;
    const tables = await this.#location.open({
      onWrite: (id, version) => detached(() => onWrite(id, version)),
      onReconnect: () => detached(onReconnect),
      watched,
      onWarning: onError,
    });
    this.#period.renew(tables);
    if (this.#countedAt === -Infinity) await this.#reportStranded(tables);
    return tables;
  }

  async recount(): Promise<void> {
    const tables = await this.open();
    if (tables.isShared && this.#countedAt < this.#context.time.epoch())
      await this.#countByKind(tables);
  }

  async countOf(owner: string): Promise<number> {
    return (await this.open()).countOf(owner);
  }

  async create(id: string): Promise<SessionRecord> {
    const tables = await this.open();
    const [key] = this.keys;
    if (key === undefined) throw new TypeError("an open store has no key");
    return this.#record(new SessionRow(tables, id, key));
  }

  async load(id: string): Promise<LoadedSession | undefined> {
    const tables = await this.open();
    const stored = await tables.read(id, 0);
    if (stored === undefined) return undefined;
    const row = this.#rowOf(tables, stored);
    return { record: this.#record(row), revision: row.revisionOf(stored) };
  }

  async manifest(id: string): Promise<ManifestRow | undefined> {
    const tables = await this.open();
    const row = await tables.read(id, NO_ENTRIES);
    return row && { ...row, manifest: this.#rowOf(tables, row).manifestOf(row) };
  }

  async find(by: "token" | "room" | "session", value: string): Promise<string | undefined> {
    return (await this.open()).find(by, by === "room" ? roomHash(value) : value);
  }

  async *indexed(range: KeyRange): AsyncIterable<IndexEntry> {
    const tables = await this.open();
    for await (const page of indexPagesOf(tables, range)) {
      // A session can have several index keys, so decrypt it only once per page.
      const opened = new Map<string, ManifestRow | undefined>();
      for (const { key, row } of page)
        yield { key, row: row && getOrMake(opened, row.id, () => this.#tryDecrypt(tables, row)) };
    }
  }

  /**
   * Adds the sessions that earlier releases stored to the index that `service.list` reads. It runs
   * once, unless it fails.
   */
  async indexEarlier(): Promise<void> {
    const tables = await this.open();
    this.#indexing ??= indexEarlierSessions(tables, this.keys, (row) =>
      this.#tryDecrypt(tables, row),
    );
    await this.#indexing.catch((error: unknown) => {
      this.#indexing = undefined;
      throw error;
    });
  }

  async *active(): AsyncIterable<ManifestRow> {
    const tables = await this.open();
    yield* this.#openOrStalled(tables, "list");
    yield* this.#openOrStalled(tables, "unsettled");
    yield* this.#withOrphans();
  }

  /**
   * Always returns `undefined`. The tables keep the whole ended session, so a client that
   * reconnects learns why it ended from its manifest.
   */
  refusalFor(): undefined {
    return undefined;
  }

  /** Deletes all sessions that are encrypted under this lost key, and returns their number. */
  async deleteUnreadable(publicKey: string): Promise<number> {
    const tables = await this.open();
    const deleted = await this.#missingKeys.deleteSessions(tables, publicKey);
    await this.#countByKind(tables);
    return deleted;
  }

  stop(): void {
    this.#sweeper.stop();
  }

  close(): Promise<void> {
    return this.#location.close();
  }

  #record(row: SessionRow): SessionRecord {
    const { id, key, tables } = row;
    return {
      id,
      key,
      traits: { isDurable: true, isShared: tables.isShared, opening: tables.opening },
      users: new Map(),
      read: (after) => row.read(after),
      isCurrent: async () => (await row.read(NO_ENTRIES)) === "current",
      write: async (revision, options) => {
        if (!(await row.write(revision, options))) return false;
        const wasOpen = options.before !== undefined && isOpen(options.before);
        this.count = Math.max(0, this.count + Number(isOpen(revision.manifest)) - Number(wasOpen));
        return true;
      },
      truncate: (version) => row.truncate(version),
      delete: () => row.delete(),
      unload: (due) => this.#sweeper.scheduleSweep(due),
    };
  }

  #requireRunning(): void {
    if (this.#sweeper.isStopped) throw new ProtocolError(CLOSED);
  }

  /** Returns the kinds of sessions that this process can run. */
  #runnableKinds(): readonly string[] {
    const versions = versionsOf(this.#context.served);
    return [
      ...new Set(this.keys.flatMap((key) => versions.map(({ digest }) => kindOf(digest, key)))),
    ];
  }

  /** Counts the open sessions by kind, and updates `count`. */
  async #countByKind(tables: SessionTables): Promise<ReadonlyMap<string, number>> {
    const counts = await tables.counts();
    this.#countedAt = this.#context.time.epoch();
    this.count = [...counts.values()].reduce((sum, count) => sum + count, 0);
    return counts;
  }

  /**
   * Counts the sessions, and reports to `onError` each missing key and each kind of session whose
   * version this process does not serve. Those sessions stay unchanged, so that a corrected
   * deployment can finish them.
   * @param dueBy omitted on opening, when every stranded kind is reported, including ended sessions
   * that are blocked. The periodic check passes it, and reports a kind only once, and only if one
   * of its sessions was due by this time
   */
  async #reportStranded(tables: SessionTables, dueBy = Infinity): Promise<void> {
    const { name } = this.#context.served;
    const counts = new Map(await this.#countByKind(tables));
    if (dueBy === Infinity)
      for await (const { kind } of this.#openOrStalled(tables, "unsettled"))
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
    this.#missingKeys.check([...counts.keys(), ...(await tables.endedKinds())]);
    for (const [kind, count] of counts) {
      if (this.#location.keyOf(kind) === undefined) continue;
      if (this.#runnableKinds().includes(kind) || this.#reportedKinds.has(kind)) continue;
      const first = await tables.due(kind, undefined, NAMED_SESSIONS);
      if ((first[0]?.due ?? Infinity) > dueBy) continue;
      if (dueBy < Infinity) this.#reportedKinds.add(kind);
      const { code, reason, what, todo } = versionGone(name);
      const ids =
        first.length === 0
          ? ""
          : `; blocked: ${first.map(({ id }) => id).join(", ")}${count > first.length ? " and others" : ""}`;
      const all = `${what} (${count} open, of version ${kind.split(" ")[0]}${ids})`;
      this.#listener.onError(new ProtocolError({ code, reason, what: all, todo }));
    }
  }

  /**
   * Yields the readable sessions that are open or stalled. `"list"` scans the open ones, and
   * `"unsettled"` the ended ones that still have work due.
   */
  async *#openOrStalled(
    tables: SessionTables,
    which: "list" | "unsettled",
  ): AsyncIterable<DecryptedRow> {
    const { served } = this.#context;
    for await (const page of pagesOf(tables[which]))
      for (const stored of page) {
        const row = this.#tryDecrypt(tables, stored);
        if (row && (isOpen(row.manifest) || stallOf(row.manifest, served) !== undefined)) yield row;
      }
  }

  async *#withOrphans(): AsyncIterable<ManifestRow> {
    const range = {
      above: ORPHAN_LIST,
      below: `${ORPHAN_LIST}~`,
      isReversed: false,
      limit: Infinity,
    };
    for await (const { row } of this.indexed(range)) if (row && hasOrphans(row.manifest)) yield row;
  }

  /**
   * Returns the accessor for a stored session, with the key that it is encrypted under.
   * @throws ProtocolError `Storage` if this process lacks that key
   */
  #rowOf(tables: SessionTables, { id, kind }: StoredManifest): SessionRow {
    const key = this.#location.keyOf(kind);
    if (key === undefined) throw this.#missingKeys.errorFor(kind);
    return new SessionRow(tables, id, key);
  }

  /**
   * Decrypts a row's manifest. A session that cannot be read is reported to `onError`, so that no
   * list omits it silently.
   */
  #tryDecrypt(tables: SessionTables, row: StoredManifest): DecryptedRow | undefined {
    try {
      return { ...row, manifest: this.#rowOf(tables, row).manifestOf(row) };
    } catch (error) {
      this.#listener.onError(error);
      return undefined;
    }
  }
}
