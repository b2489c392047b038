/**
 * The in-memory `SessionStore`, used without the `store` option. It keeps no secrets, so it cannot
 * resume roles. A workflow (a session that the application starts or answers) is kept for the
 * retention period after its end, and any other session only until it is unloaded.
 */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { ServiceContext } from "../options/context.ts";
import { countedOwner, isOpen, isWorkflow, tokensOf } from "../state/manifest.ts";
import type { Manifest } from "../state/manifest.ts";
import { failedReport } from "../state/inbox.ts";
import { indexKeys } from "../state/lists.ts";
import type { Refusal } from "../state/refusals.ts";
import type { StoreTraits } from "../state/terms.ts";
import type { ServerKey } from "./server-keys.ts";
import type { ManifestRow, Revision } from "./session-row.ts";
import type { IndexEntry, LoadedSession, RecordWriteOptions } from "./session-store.ts";
import type { SessionRecord, SessionStore } from "./session-store.ts";
import type { KeyRange } from "./session-tables.ts";

interface Row extends ManifestRow {
  readonly events: SignedEvent[];
  readonly users: Map<string, unknown>;
}

const TRAITS: StoreTraits = { isDurable: false, isShared: false, opening: "" };
const MAX_REFUSALS = 1000;

export class MemoryStore implements SessionStore {
  readonly isDurable = false;
  readonly keys: readonly [ServerKey];
  count = 0;
  readonly #context: ServiceContext;
  /**
   * The sessions that have not been unloaded. It also holds ended ones that got an answer too late,
   * if the `undo` or `onOrphan` for that answer has failed.
   */
  readonly #loaded = new Map<string, Row>();
  /** The ended workflows that have been unloaded, oldest first. */
  readonly #ended = new Map<string, Row>();
  /** The session ids by room name and by client token. */
  readonly #ids = { room: new Map<string, string>(), token: new Map<string, string>() };
  /**
   * The refusals that say why sessions have ended, by client token, for clients that were offline
   * at the end.
   */
  readonly #refusals = new Map<string, Refusal>();

  constructor(context: ServiceContext, key: ServerKey) {
    this.#context = context;
    this.keys = [key];
  }

  async countOf(owner: string): Promise<number> {
    const isOwn = ({ manifest }: ManifestRow): boolean =>
      isOpen(manifest) && manifest.seats.some((seat) => countedOwner(manifest, seat) === owner);
    return [...this.#loaded.values()].filter(isOwn).length;
  }

  async create(id: string): Promise<SessionRecord | undefined> {
    return this.#row(id) === undefined ? this.#record(id, new Map()) : undefined;
  }

  async load(id: string): Promise<LoadedSession | undefined> {
    const row = this.#row(id);
    return row && { record: this.#record(id, row.users), revision: { ...row, secrets: [] } };
  }

  async manifest(id: string): Promise<ManifestRow | undefined> {
    return this.#row(id);
  }

  async find(by: "token" | "room" | "session", value: string): Promise<string | undefined> {
    if (by !== "session") return this.#ids[by].get(value);
    return this.#all().find(({ manifest }) => manifest.session === value)?.id;
  }

  /**
   * Yields the index entries in a range. Only the lists of ended sessions are read in reverse, so
   * only those scans include unloaded rows.
   */
  async *indexed({ above, below, isReversed }: KeyRange): AsyncIterable<IndexEntry> {
    yield* (isReversed ? this.#all() : [...this.#loaded.values()])
      .flatMap((row) => indexKeys(row.id, row.manifest).map((key) => ({ key, row })))
      .filter(({ key }) => above < key && key < below)
      .toSorted((one, other) => (one.key < other.key === isReversed ? 1 : -1));
  }

  async *active(): AsyncIterable<ManifestRow> {
    yield* [...this.#loaded.values()].filter(
      ({ manifest }) => isOpen(manifest) || failedReport(manifest) !== undefined,
    );
  }

  refusalFor(token: string): Refusal | undefined {
    return this.#refusals.get(token);
  }

  async deleteUnreadable(): Promise<number> {
    return 0;
  }

  // These methods do nothing, because memory has no connection, no other writer and no data from
  // earlier releases.
  async open(): Promise<void> {}
  async recount(): Promise<void> {}
  async indexEarlier(): Promise<void> {}
  stop(): void {}
  async close(): Promise<void> {}

  #record(id: string, users: Row["users"]): SessionRecord {
    return {
      id,
      key: this.keys[0],
      traits: TRAITS,
      users,
      read: async () => "current",
      isCurrent: async () => true,
      write: async (revision, options) => this.#write({ id, users }, revision, options),
      truncate: async () => undefined,
      delete: async () => this.#delete(id),
      unload: () => this.#unload(id),
    };
  }

  /** Stores a revision. Returns false only if a new session's room name is in use. */
  #write(
    { id, users }: Pick<Row, "id" | "users">,
    { version, manifest, events: added }: Revision,
    { before, refusal }: RecordWriteOptions,
  ): boolean {
    if (before === undefined && manifest.room && this.#ids.room.has(manifest.room.name))
      return false;
    // Move an unloaded session back to `#loaded` if undoing or reporting a late answer has failed,
    // so that `active` lists it.
    const ended = this.#ended.get(id);
    if (ended !== undefined && failedReport(manifest) !== undefined) {
      this.#ended.delete(id);
      this.#loaded.set(id, ended);
    }
    const rows = this.#ended.has(id) ? this.#ended : this.#loaded;
    // A write that compacts the log contains all the events that remain, so it replaces the old
    // ones.
    const events = manifest.dropped?.version === version ? [] : (rows.get(id)?.events ?? []);
    for (const event of added) events.push(event);
    rows.set(id, { id, version, manifest, events, users });
    this.#index(id, before, manifest);
    // Keep no refusal for a client that disconnected. It gets the same answer as after a server
    // restart.
    if (before?.ending === undefined && manifest.ending?.reason !== "Disconnected")
      this.#keepRefusal(manifest, refusal(manifest));
    return true;
  }

  #delete(id: string): true {
    for (const { token } of this.#row(id)?.manifest.seats ?? []) this.#refusals.delete(token);
    this.#unload(id);
    this.#ended.delete(id);
    return true;
  }

  #unload(id: string): void {
    const row = this.#loaded.get(id);
    if (row === undefined) return;
    this.#loaded.delete(id);
    this.#index(id, row.manifest, undefined);
    if (isWorkflow(row.manifest) && row.manifest.reportedAt !== undefined)
      this.#pruneEnded().set(id, row);
  }

  /**
   * Updates the session count and the room and token indexes. A session without a room needs no
   * entry, because its id is its client's token.
   */
  #index(id: string, before: Manifest | undefined, manifest: Manifest | undefined): void {
    this.count += Number(countsAgainstLimit(manifest)) - Number(countsAgainstLimit(before));
    const { room: rooms, token: tokens } = this.#ids;
    const name = (manifest ?? before)?.room?.name;
    if (name === undefined) return;
    if (manifest !== undefined && isOpen(manifest)) rooms.set(name, id);
    else if (rooms.get(name) === id) rooms.delete(name);
    if (manifest?.seats === before?.seats && countsAgainstLimit(manifest)) return;
    for (const { token } of before ? tokensOf(before) : []) tokens.delete(token);
    for (const { token } of manifest && countsAgainstLimit(manifest) ? tokensOf(manifest) : [])
      tokens.set(token, id);
  }

  #keepRefusal({ seats }: Manifest, refusal: Refusal | undefined): void {
    if (refusal === undefined) return;
    for (const { token } of seats) this.#refusals.set(token, refusal);
    for (const oldest of this.#refusals.keys()) {
      if (this.#refusals.size <= Math.min(this.#context.limits.sessions, MAX_REFUSALS)) break;
      this.#refusals.delete(oldest);
    }
  }

  #row(id: string): Row | undefined {
    return this.#loaded.get(id) ?? this.#pruneEnded().get(id);
  }

  #all(): readonly Row[] {
    return [...this.#pruneEnded().values(), ...this.#loaded.values()];
  }

  /** Deletes the ended sessions whose retention has passed, and returns the rest. */
  #pruneEnded(): Map<string, Row> {
    for (const [id, { manifest }] of this.#ended) {
      const expires = (manifest.reportedAt ?? -Infinity) + this.#context.seconds.retention;
      if (expires > this.#context.time.epoch()) break;
      this.#ended.delete(id);
    }
    return this.#ended;
  }
}

/**
 * Returns true while a session counts against `limits.sessions`: until it has an `ending` or its
 * last callback has returned. That can be after it stops being open, because it takes memory until
 * its clients have left.
 */
function countsAgainstLimit(manifest: Manifest | undefined): boolean {
  return manifest !== undefined && (manifest.ending ?? manifest.reportedAt) === undefined;
}
