/**
 * The relay's schema, and the interface to the operations that differ between SQLite and
 * PostgreSQL. All other queries are shared.
 */
import type { DatabaseConnection } from "../../database/connection.ts";
import { settingsTable } from "../../database/tables.ts";
import type { Table } from "../../database/tables.ts";
import type { Lifetime } from "../../wire/log-client.ts";

export const SCHEMA_VERSION = 2;
/**
 * The bytes by which permanent messages may exceed an account's limit, so that a full account can
 * still rotate its key or move. For permanent messages and rewrites of a log, that limit is twice
 * the quota (the *headroom*).
 */
export const RESERVE_BYTES = 1_000_000;

export interface NewMessage {
  readonly account: string;
  readonly channel: string;
  /**
   * A hash of the account, channel and body. A message whose digest is already stored is a
   * duplicate.
   */
  readonly digest: string;
  readonly body: Uint8Array;
  readonly lifetime: Lifetime;
  /**
   * The multiple of its quota that the account may use with this message: 1, or 2 with headroom.
   */
  readonly quotas: number;
}

export interface Appended {
  /**
   * The result of the append. `quota` means that the account has no space, and `revoked` that its
   * credential is not valid. Only `stored` adds a message.
   */
  readonly status: "stored" | "duplicate" | "quota" | "revoked";
  /**
   * The stored message's sequence number. `previous` is that of the channel's previous message: 0
   * if there is none, -1 if unknown.
   */
  readonly seq: number;
  readonly previous: number;
}

/** Receives notifications from the other relay processes that share the database. */
interface PeerListener {
  readonly onAppend: (account: string, channel: string) => void;
  /**
   * Returns the channels that have readers. When they are polled, `onLatest` gets each one's last
   * sequence number, or 0.
   */
  readonly watched: () => Iterable<readonly [account: string, channel: string]>;
  readonly onLatest: (account: string, channel: string, seq: number) => void;
  readonly onBroadcast: (text: string) => void;
  /**
   * Called after a reconnection to the database, before which notifications may have been missed.
   */
  readonly onReconnect: () => void;
}

/**
 * The purpose for which a database is opened. Only one process at a time may `serve` from a SQLite
 * folder. `manage` is for a command that changes credentials, and `read` for one that only shows
 * them, which a PostgreSQL replica allows.
 */
export type DatabaseUse = "serve" | "manage" | "read";

export interface Database extends DatabaseConnection {
  /** The folder in which a version 0.1 relay kept its Automerge documents. */
  readonly oldDocuments: string;
  /**
   * Stores messages in one durable transaction. `messages` must be sorted by account. An account's
   * sequence numbers become visible in order.
   */
  readonly append: (messages: readonly NewMessage[], now: number) => Promise<readonly Appended[]>;
  /**
   * Yields to other writers, and returns how many rows the next statement of a bulk deletion may
   * delete.
   */
  readonly nextBatch: () => Promise<number>;
  /**
   * Releases the disk space of deleted messages: always if `isThorough`, and otherwise only if
   * there is much.
   */
  readonly shrink: (isThorough: boolean) => Promise<void>;
  /** Removes every part of the deleted messages from the database's files, if the relay can. */
  readonly overwriteDeleted: () => Promise<void>;
  /**
   * Returns a string that changes whenever the data may have been replaced, as by a restore or a
   * failover.
   */
  readonly incarnation: () => Promise<string>;
  readonly listen: (listener: PeerListener) => Promise<void>;
  /** Wakes the readers of a channel in the other processes. `append` does so by itself. */
  readonly wake: (account: string, channel: string) => void;
  /** Sends ASCII text to the other processes, in order and at most once. Returns false if it is dropped at once. */
  readonly broadcast: (text: string) => boolean;
}

/** The part of a `Database` that SQLite and PostgreSQL each implement. */
export type Engine = Omit<Database, "oldDocuments">;

export const SETTINGS: Table = settingsTable("aura_settings");
export const INSERT_VERSION = `INSERT INTO aura_settings (name, value) VALUES ('version', '${SCHEMA_VERSION}')`;
export const SELECT_VERSION =
  "SELECT CAST(value AS INTEGER) AS version FROM aura_settings WHERE name = 'version'";

/** Returns the relay's tables. `bytesType` is the database's column type for binary data. */
export function tables(bytesType: string): readonly Table[] {
  return [
    SETTINGS,
    {
      name: "aura_accounts",
      columns: `name TEXT, token_hash TEXT, quota BIGINT,
        used BIGINT NOT NULL DEFAULT 0, last_seq BIGINT NOT NULL DEFAULT 0`,
      key: "name",
      indexes: [{ name: "aura_tokens", on: "token_hash", isUnique: true }],
    },
    {
      name: "aura_messages",
      columns: `account TEXT NOT NULL, channel TEXT NOT NULL, seq BIGINT NOT NULL, digest TEXT NOT NULL,
        lifetime TEXT NOT NULL, stored_at BIGINT NOT NULL, size INTEGER NOT NULL, body ${bytesType} NOT NULL`,
      key: "account, channel, seq",
      indexes: [
        { name: "aura_digests", on: "digest", isUnique: true },
        { name: "aura_expiry", on: "stored_at", where: "lifetime = 'retention'" },
      ],
    },
  ];
}
