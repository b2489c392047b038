/** Named values in the table `aura_settings`, which all processes of a relay share. */
import * as v from "valibot";
import { sha256Hex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import type { Database } from "./database.ts";

export async function readSetting(database: Database, name: string): Promise<string | undefined> {
  const [row] = await database.query("SELECT value FROM aura_settings WHERE name = $1", [name]);
  return v.parse(v.optional(v.object({ value: v.string() })), row)?.value;
}

/** Stores a setting unless it already exists, and returns the stored value. */
export async function initSetting(
  database: Database,
  name: string,
  value: string,
): Promise<string> {
  await database.query(
    "INSERT INTO aura_settings (name, value) VALUES ($1, $2) ON CONFLICT DO NOTHING",
    [name, value],
  );
  return (await readSetting(database, name)) ?? value;
}

export async function writeSetting(database: Database, name: string, value: string): Promise<void> {
  await database.query(
    "INSERT INTO aura_settings (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2",
    [name, value],
  );
}

/**
 * Returns an id that a database shares only with its backups. Without a stored id, it is derived
 * from the default token. That serves for a shared database, which never changes that token, and
 * for a SQLite file of version 0.2 until the relay has stored the id.
 */
export async function databaseId(database: Database): Promise<string | undefined> {
  const id = await readSetting(database, "id");
  const token = await readSetting(database, "token");
  return id ?? (token === undefined ? undefined : sha256Hex(utf8ToBytes(`id ${token}`)));
}
