/** Reads a service's sessions, from its store or from memory, without waking them. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { keysIn } from "./memory-index.ts";
import type { MemoryIndex } from "./memory-index.ts";
import type { OpenSession } from "../options/serve-options.ts";
import { listed } from "../views.ts";
import type { ServerSession } from "../session/server-session.ts";
import { isOpen } from "../state/head.ts";
import type { Head } from "../state/head.ts";
import { failedReport } from "../state/inbox.ts";
import { sessionPlace } from "../state/lists.ts";
import { needsVersion } from "../state/stall.ts";
import { indexEarlierSessions } from "../store/earlier-sessions.ts";
import type { ServerStore } from "../store/server-store.ts";
import { pagesOf } from "../store/session-queries.ts";
import { SessionRow } from "../store/session-row.ts";
import type { HeadRow, Revision } from "../store/session-row.ts";
import type { KeyRange, SessionTables, StoredHead } from "../store/session-tables.ts";

interface SessionReaderOptions {
  readonly served: AnyProtocol;
  readonly store: ServerStore | undefined;
  readonly tables: () => Promise<SessionTables> | undefined;
  readonly resident: ReadonlyMap<string, ServerSession>;
  readonly ended: () => ReturnType<MemoryIndex["ended"]>;
  /** A list has left out a session that cannot be read. */
  readonly onError: (error: unknown) => void;
}

type OpenedRow = HeadRow & Pick<StoredHead, "kind">;

export const OTHER_KEY = {
  code: "Storage",
  reason: "Failed",
  what: "the store has a session that was encrypted under another key",
  todo: "Pass the secretKey that it began with, or restore the folder's server.key",
} as const;
/** The highest version that the tables can hold. */
const NO_ENTRIES = 2 ** 31 - 1;

export class SessionReader {
  readonly #options: SessionReaderOptions;
  #indexing: Promise<void> | undefined;

  constructor(options: SessionReaderOptions) {
    this.#options = options;
  }

  /** @throws ProtocolError `Storage` for a session under another key */
  rowOf(tables: SessionTables, { id, kind }: StoredHead): SessionRow {
    const key = this.#options.store?.keyOf(kind);
    if (key === undefined) throw new ProtocolError(OTHER_KEY);
    return new SessionRow(tables, id, key);
  }

  async read(id: string): Promise<HeadRow | undefined> {
    const tables = await this.#options.tables();
    if (tables !== undefined) {
      const row = await tables.read(id, NO_ENTRIES);
      return row && { ...row, head: this.rowOf(tables, row).headOf(row) };
    }
    const revision = this.#options.resident.get(id)?.revision ?? this.#options.ended().get(id);
    return revision && revision.version > 0 ? { ...revision, id } : undefined;
  }

  async eventsOf(id: string): Promise<readonly SignedEvent[]> {
    const tables = await this.#options.tables();
    const row = await tables?.read(id, 0);
    if (tables && row) return this.rowOf(tables, row).revisionOf(row).events;
    return (
      (this.#options.resident.get(id)?.revision ?? this.#options.ended().get(id))?.events ?? []
    );
  }

  /** As `SessionTables.indexed`. A session that this process cannot read has no row. */
  async indexed(range: KeyRange): Promise<readonly { key: string; row: HeadRow | undefined }[]> {
    const tables = await this.#options.tables();
    if (tables === undefined) return keysIn(this.inMemory(range.isReversed), range);
    const opened = new Map<string, HeadRow | undefined>();
    return (await tables.indexed(range)).map(({ key, row }) => ({
      key,
      row: row && getOrMake(opened, row.id, () => this.#opened(tables, row)),
    }));
  }

  /** Resolves once the lists have the sessions of earlier releases too. */
  async indexEarlier(): Promise<void> {
    const tables = await this.#options.tables();
    if (tables === undefined) return;
    const reader = (this.#options.store?.keys ?? []).map(({ publicKey }) => publicKey).join();
    this.#indexing ??= indexEarlierSessions(tables, reader, (row) => this.#opened(tables, row));
    await this.#indexing.catch((error: unknown) => {
      this.#indexing = undefined;
      throw error;
    });
  }

  /** The open and the stalled sessions. */
  async list(): Promise<readonly OpenSession[]> {
    const tables = await this.#options.tables();
    // A session may end between the two queries.
    const rows =
      tables === undefined
        ? this.inMemory(false).filter(({ head }) => isOpen(head))
        : [...(await this.shown(tables, "list")), ...(await this.shown(tables, "unsettled"))];
    return [...new Map(rows.map((row) => [sessionPlace(row.id, row.head), row]))]
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([, row]) => this.listed(row));
  }

  listed({ id, head }: HeadRow): OpenSession {
    const session = this.#options.resident.get(id);
    const { waits = [] } = (this.#options.store === undefined ? session : undefined) ?? head;
    const { users = new Map<string, unknown>() } =
      session?.context ?? this.#options.ended().get(id) ?? {};
    const running = session?.running ?? head.running;
    return listed(id, { ...head, stall: this.#stallOf(head), running }, waits, users);
  }

  inMemory(withEnded: boolean): readonly HeadRow[] {
    const all = new Map<string, Revision>(withEnded ? this.#options.ended() : []);
    for (const [id, { revision }] of this.#options.resident) all.set(id, revision);
    return Array.from(all, ([id, { version, head }]) => ({ id, version, head }));
  }

  /** Leaves out the sessions that this process cannot read, and those that have ended and are not stalled. */
  async shown(tables: SessionTables, which: "list" | "unsettled"): Promise<readonly OpenedRow[]> {
    const rows: OpenedRow[] = [];
    for await (const page of pagesOf(tables[which]))
      rows.push(...page.flatMap((row) => this.#opened(tables, row) ?? []));
    return rows.filter(({ head }) => isOpen(head) || this.#stallOf(head) !== undefined);
  }

  #stallOf(head: Head): Head["stall"] {
    const { served } = this.#options;
    const isStranded =
      versionFor(served, head.digest) === undefined && (isOpen(head) || needsVersion(head));
    const cause = `this process does not serve version ${head.digest} of ${served.name}`;
    return isStranded ? { cause, attempts: 0 } : (head.stall ?? failedReport(head));
  }

  /** Nothing for a session that this process cannot read. */
  #opened(tables: SessionTables, row: StoredHead): OpenedRow | undefined {
    if (this.#options.store?.keyOf(row.kind) === undefined) return undefined;
    try {
      return { ...row, head: this.rowOf(tables, row).headOf(row) };
    } catch (error) {
      this.#options.onError(error);
      return undefined;
    }
  }
}
