/**
 * Reads the sessions of all services in a store for `aura sessions`, while servers may be running
 * them.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { readRecord } from "../../../runtime/event/record.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { isPostgresUrl } from "../../database/connection.ts";
import type { DatabaseConnection } from "../../database/connection.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { SERVER } from "../../wire/roles.ts";
import { partiesOf } from "../state/gathering.ts";
import type { Manifest } from "../state/manifest.ts";
import { pagesOf } from "./manifest-pages.ts";
import { openReadOnly, readOnlyTables } from "./read-only-database.ts";
import { folderKey, sharedKey } from "./server-keys.ts";
import type { ServerKey } from "./server-keys.ts";
import { SELECT_VERSION, refuseNewerSchema } from "./session-database.ts";
import { storedManifests } from "./session-queries.ts";
import { SessionRow, publicKeyIn, roomHash, startedId } from "./session-row.ts";
import type { ManifestRow, Revision } from "./session-row.ts";
import type { SessionTables, StoredManifest } from "./session-tables.ts";

const MANIFESTS = "SELECT id, version, kind, head FROM aura_sessions WHERE service = $1";
const NEXT_SERVICE =
  "SELECT service FROM aura_sessions WHERE service > $1 ORDER BY service LIMIT 1";
/**
 * Counts the open and ended sessions in the next page of ids, per kind (protocol digest and server
 * key). The first row's `last` is where the next page starts.
 */
const KINDS = `
  SELECT kind, max(id) AS last, CAST(count(*) FILTER (WHERE is_open) AS INTEGER) AS open,
    CAST(count(*) FILTER (WHERE NOT is_open) AS INTEGER) AS ended
  FROM (SELECT id, kind, is_open FROM aura_sessions WHERE service = $1 AND id > $2 ORDER BY id LIMIT 2000) AS page
  GROUP BY kind ORDER BY max(id) DESC`;
/** The fewest hex digits by which a session can be looked up. */
const MIN_PREFIX = 8;

const kinds = v.array(
  v.object({ kind: v.string(), last: v.string(), open: v.number(), ended: v.number() }),
);
const services = v.array(v.object({ service: v.string() }));

/**
 * The server keys with which to decrypt sessions: the `given` ones and, if `usesStoredKey`, the one
 * that is kept in the store itself.
 */
export interface ReaderKeys {
  readonly given: readonly ServerKey[];
  readonly usesStoredKey: boolean;
}

/** The number of open and ended sessions that are encrypted under one server key. */
export interface KeyCount {
  readonly publicKey: string;
  readonly open: number;
  readonly ended: number;
}

export interface StoredSession {
  readonly manifest: Manifest;
  /** The session's receipt. Absent until the session has begun. */
  readonly receipt: Receipt | undefined;
}

/**
 * Opens a store read-only, and calls `read` with a reader for each of its services.
 * @param store a folder, or a PostgreSQL URL
 * @throws ProtocolError `InvalidInput` or `Storage` without a readable store; `Outdated` for a newer one
 */
export async function readStore<T>(
  store: string,
  { given, usesStoredKey }: ReaderKeys,
  read: (
    services: readonly ServiceReader[],
    storedKey: () => Promise<ServerKey | undefined>,
  ) => Promise<T>,
): Promise<T> {
  const database = await openReadOnly(store);
  try {
    refuseNewerSchema((await database.query(SELECT_VERSION))[0]);
    const storedKey = async (): Promise<ServerKey | undefined> =>
      isPostgresUrl(store)
        ? sharedKey(readOnlyTables(database, ""), false)
        : folderKey(store, false);
    const kept = usesStoredKey ? await storedKey() : undefined;
    const keys = [...given, kept].filter((key) => key !== undefined);
    const names = await servicesAfter(database, "");
    return await read(
      names.map((name) => new ServiceReader(database, name, keys)),
      storedKey,
    );
  } finally {
    await database.close();
  }
}

/** Returns the hashed names of the store's services that sort after `last`. */
async function servicesAfter(database: DatabaseConnection, last: string): Promise<string[]> {
  const [next] = v.parse(services, await database.query(NEXT_SERVICE, [last]));
  return next === undefined ? [] : [next.service, ...(await servicesAfter(database, next.service))];
}

export class ServiceReader {
  readonly #database: DatabaseConnection;
  readonly #tables: SessionTables;
  readonly #keys: readonly ServerKey[];

  constructor(database: DatabaseConnection, service: string, keys: readonly ServerKey[]) {
    this.#database = database;
    this.#tables = readOnlyTables(database, service);
    this.#keys = keys;
  }

  /**
   * Yields each of the service's stored sessions, or the error that keeps it from being read.
   * @param scope `active` omits the sessions that have ended and have no work due
   */
  async *sessions(scope: "all" | "active"): AsyncGenerator<ManifestRow | ProtocolError> {
    const { all, unsettled, list } = this.#tables;
    for (const query of scope === "all" ? [all] : [unsettled, list])
      for await (const page of pagesOf(query))
        for (const row of page) yield this.#decryptOrError(row);
  }

  /**
   * Counts the sessions of each public key, without needing any secret key. It counts page by page,
   * so a key can appear several times.
   */
  async *keyCounts(): AsyncGenerator<KeyCount> {
    for (let after: string | undefined = ""; after !== undefined;) {
      const rows: unknown = await this.#database.query(KINDS, [this.#tables.service, after]);
      const page = v.parse(kinds, rows);
      for (const { kind, open, ended } of page) yield { publicKey: publicKeyIn(kind), open, ended };
      after = page[0]?.last;
    }
  }

  /**
   * Returns the protocol's name from a session's opening event. The tables have only its hash, so
   * it is unknown until some session has begun.
   */
  async protocol(): Promise<string | undefined> {
    for await (const row of this.sessions("all")) {
      if (row instanceof ProtocolError || row.manifest.isOpened !== true) continue;
      // Skip a damaged session, since another may be readable.
      const [first] = (await this.#revision(row.id).catch(() => undefined))?.events ?? [];
      const record = first && readRecord(first);
      if (record?.kind === "opened") return record.session.protocol;
    }
    return undefined;
  }

  /**
   * Finds row ids by a `service.start` id, an open room's name, or a prefix of a row id or a ledger
   * id.
   */
  async find(name: string): Promise<readonly string[]> {
    const [started] = await this.#manifests(`${MANIFESTS} AND id = $2`, startedId(name));
    const exact = started?.id ?? (await this.#tables.find("room", roomHash(name)));
    if (exact !== undefined) return [exact];
    if (name.length < MIN_PREFIX || !/^[\da-f]+$/.test(name)) return [];
    const by = (column: string): Promise<readonly StoredManifest[]> =>
      this.#manifests(
        `${MANIFESTS} AND ${column} >= $2 AND ${column} < $3 LIMIT 5`,
        name,
        `${name}~`,
      );
    return [...new Set([...(await by("id")), ...(await by("session"))].map(({ id }) => id))];
  }

  /**
   * Reads a session's manifest and receipt.
   * @throws ProtocolError if its key is missing, or it is damaged or has a newer format
   */
  async read(id: string): Promise<StoredSession | undefined> {
    const revision = await this.#revision(id);
    if (revision === undefined) return undefined;
    const { manifest, events, key } = revision;
    if (manifest.isOpened !== true || manifest.session === undefined)
      return { manifest, receipt: undefined };
    const party = new PartyLedger(partiesOf(manifest, key.signing.publicKey), SERVER);
    party.ledger.hasGaps = manifest.dropped !== undefined;
    for (const event of events) party.restore(event.bytes);
    return { manifest, receipt: makeReceipt(party.ledger, manifest.session) };
  }

  async #revision(id: string): Promise<(Revision & { readonly key: ServerKey }) | undefined> {
    const row = await this.#tables.read(id, 0);
    if (row === undefined) return undefined;
    const key = this.#requireKey(row);
    return { ...new SessionRow(this.#tables, id, key).revisionOf(row), key };
  }

  async #manifests(
    sql: string,
    ...parameters: readonly (string | number)[]
  ): Promise<readonly StoredManifest[]> {
    return storedManifests(await this.#database.query(sql, [this.#tables.service, ...parameters]));
  }

  #decryptOrError(row: StoredManifest): ManifestRow | ProtocolError {
    try {
      return {
        ...row,
        manifest: new SessionRow(this.#tables, row.id, this.#requireKey(row)).manifestOf(row),
      };
    } catch (error) {
      if (error instanceof ProtocolError) return error;
      throw error;
    }
  }

  #requireKey({ kind }: StoredManifest): ServerKey {
    const key = this.#keys.find(({ publicKey }) => publicKey === publicKeyIn(kind));
    if (key !== undefined) return key;
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the key that encrypts the session is missing",
      todo: "Put the secretKey that it began with in AURA_SECRET_KEY or AURA_PREVIOUS_KEYS, or name a file with --key-file. --keys shows which keys the store needs",
    });
  }
}
