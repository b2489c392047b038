/** What differs between SQLite and PostgreSQL. All other queries are shared. */
import type { DatabaseConnection } from "../../database/connection.ts";
import { settingsTable } from "../../database/tables.ts";
import type { Table } from "../../database/tables.ts";
import type { Lifetime } from "../../wire/log-client.ts";

export const SCHEMA_VERSION = 2;
/** Permanent messages may exceed the headroom by this much, so that a full account can still rotate its key or move. */
export const RESERVE_BYTES = 1_000_000;

export interface NewMessage {
  readonly account: string;
  readonly channel: string;
  readonly digest: string;
  readonly body: Uint8Array;
  readonly lifetime: Lifetime;
  /** The multiple of its quota that the account may hold with this message. */
  readonly quotas: number;
}

export interface Appended {
  readonly status: "stored" | "duplicate" | "quota" | "revoked";
  /** Of a stored message: its sequence number, and that of the channel's previous message: 0 for none, -1 if unknown. */
  readonly seq: number;
  readonly previous: number;
}

/** Notifications from the other processes on the database. */
interface PeerListener {
  readonly onAppend: (account: string, channel: string) => void;
  /** The channels that have readers. `onLatest` gets the last sequence number of each, or 0, whenever it is polled. */
  readonly watched: () => Iterable<readonly [account: string, channel: string]>;
  readonly onLatest: (account: string, channel: string, seq: number) => void;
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
  readonly wake: (account: string, channel: string) => void;
  /** Sends ASCII text to the other processes, in order and at most once. Returns false if it is dropped at once. */
  readonly broadcast: (text: string) => boolean;
}

export const SETTINGS: Table = settingsTable("aura_settings");
export const INSERT_VERSION = `INSERT INTO aura_settings (name, value) VALUES ('version', '${SCHEMA_VERSION}')`;
export const SELECT_VERSION =
  "SELECT CAST(value AS INTEGER) AS version FROM aura_settings WHERE name = 'version'";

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
