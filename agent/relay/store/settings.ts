/** Named values that all processes of a relay share. */
import * as v from "valibot";
import type { Database } from "./database.ts";

export async function readSetting(database: Database, name: string): Promise<string | undefined> {
  const [row] = await database.query("SELECT value FROM aura_settings WHERE name = $1", [name]);
  return v.parse(v.optional(v.object({ value: v.string() })), row)?.value;
}

/** Stores the value unless there is one, and returns the stored one. */
export async function initSetting(
  database: Database,
  name: string,
  value: string,
): Promise<string> {
  await database.query("INSERT INTO aura_settings VALUES ($1, $2) ON CONFLICT DO NOTHING", [
    name,
    value,
  ]);
  return (await readSetting(database, name)) ?? value;
}

export async function writeSetting(database: Database, name: string, value: string): Promise<void> {
  await database.query(
    "INSERT INTO aura_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2",
    [name, value],
  );
}
