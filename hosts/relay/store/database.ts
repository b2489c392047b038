/** What differs between SQLite and PostgreSQL. All other queries are shared. */
import type { DatabaseConnection } from "../../database/connection.ts";
import type { Lifetime } from "../../wire/log-client.ts";

export const SCHEMA_VERSION = 2;
/** Permanent messages may exceed the quota by this much, so that a full account can still rotate its key or move. */
export const RESERVE_BYTES = 1_000_000;

export interface NewMessage {
  readonly account: string;
  readonly channel: string;
  readonly digest: string;
  readonly body: Uint8Array;
  readonly lifetime: Lifetime;
}

export interface Appended {
  readonly status: "stored" | "duplicate" | "quota" | "revoked";
  /** Of a stored message: its sequence number, and that of the channel's previous message or 0. */
  readonly seq: number;
  readonly previous: number;
}

/** Notifications from the other processes on the database. */
interface PeerListener {
  readonly onAppend: (account: string, channel: string) => void;
  readonly onBroadcast: (text: string) => void;
  /** Notifications may have been missed. */
  readonly onReconnect: () => void;
}

export interface Database extends DatabaseConnection {
  /** One durable transaction. `messages` are sorted by account. An account's sequence numbers become visible in order. */
  readonly append: (messages: readonly NewMessage[], now: number) => Promise<readonly Appended[]>;
  /** Lets other writers in, and returns how many rows the next statement of a bulk deletion may take. */
  readonly nextBatch: () => Promise<number>;
  /** Gives back the space of deleted messages: all of it, or only if it is much. */
  readonly shrink: (isThorough: boolean) => Promise<void>;
  /** A text that changes whenever the data may have been replaced, as by a restore or a failover. */
  readonly incarnation: () => Promise<string>;
  readonly listen: (listener: PeerListener) => Promise<void>;
  /** Wakes the readers of a channel in the other processes. `append` does so by itself. */
  readonly wake: (account: string, channel: string) => Promise<void>;
  /** Sends ASCII text to the other processes, in order and at most once. Returns false if it is dropped at once. */
  readonly broadcast: (text: string) => boolean;
}

export const SETTINGS_TABLE =
  "CREATE TABLE IF NOT EXISTS aura_settings (name TEXT PRIMARY KEY, value TEXT NOT NULL)";
export const SELECT_VERSION =
  "SELECT CAST(value AS INTEGER) AS version FROM aura_settings WHERE name = 'version'";

export function tables(bytesType: string): string {
  return `
    CREATE TABLE aura_accounts (
      name TEXT PRIMARY KEY, token_hash TEXT UNIQUE, quota BIGINT,
      used BIGINT NOT NULL DEFAULT 0, last_seq BIGINT NOT NULL DEFAULT 0);
    CREATE TABLE aura_messages (
      account TEXT NOT NULL, channel TEXT NOT NULL, seq BIGINT NOT NULL, digest TEXT NOT NULL,
      lifetime TEXT NOT NULL, stored_at BIGINT NOT NULL, size INTEGER NOT NULL, body ${bytesType} NOT NULL,
      PRIMARY KEY (account, channel, seq));
    CREATE UNIQUE INDEX aura_digests ON aura_messages (digest);
    CREATE INDEX aura_expiry ON aura_messages (stored_at) WHERE lifetime = 'retention';
    INSERT INTO aura_settings VALUES ('version', '${SCHEMA_VERSION}');`;
}
