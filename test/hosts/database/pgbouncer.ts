/** A throwaway PgBouncer on a loopback port, in front of a throwaway cluster. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { Client } from "pg";
import { onTestFinished } from "vitest";
import { tools } from "../../tools.ts";
import { eventually } from "../relay/harness.ts";
import type { Postgres } from "../relay/postgres.ts";

const pgbouncer = tools.PgBouncer;

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  await once(server.close(), "close");
  return typeof address === "object" ? (address?.port ?? 0) : 0;
}

export async function connectTo(url: string): Promise<Client> {
  const client = new Client(url);
  await client.on("error", () => undefined).connect();
  return client;
}

export async function sqlAt(url: string, text: string): Promise<Record<string, unknown>[]> {
  const client = await connectTo(url);
  try {
    return (await client.query<Record<string, unknown>>(text)).rows;
  } finally {
    await client.end();
  }
}

/** It ends with the test. Returns the URL of a database through it, to which `&name=value` can be added. */
export async function startPooler(
  server: Postgres,
  { connect_query: first, ...settings }: Record<string, string | number> = {},
) {
  if (pgbouncer === undefined) throw new Error("PgBouncer is not installed");
  const port = await freePort();
  const folder = dirname(server.socket);
  const file = join(folder, `pgbouncer-${port}.ini`);
  const lines = Object.entries({
    listen_addr: "127.0.0.1",
    listen_port: port,
    unix_socket_dir: "",
    auth_type: "trust",
    auth_file: `${file}.users`,
    admin_users: "aura",
    pool_mode: "transaction",
    ...settings,
  }).map((setting) => setting.join(" = "));
  const target = `host=${folder}${first === undefined ? "" : ` connect_query='${first}'`}`;
  writeFileSync(file, `[databases]\n* = ${target}\n[pgbouncer]\n${lines.join("\n")}\n`);
  writeFileSync(`${file}.users`, '"aura" ""\n"guest" ""\n');
  server.own(`${file}.users`);
  const child = spawn(pgbouncer, [server.own(file)], {
    cwd: folder,
    stdio: "ignore",
    ...server.user,
  });
  onTestFinished(async () => void (child.kill("SIGKILL") && (await once(child, "exit"))));
  const urlOf = (database: string) =>
    `postgres://aura@127.0.0.1:${port}/${database}?sslmode=disable`;
  await eventually(() => sqlAt(urlOf("pgbouncer"), "SHOW VERSION")).toHaveLength(1);
  return urlOf;
}

/** The URL of a new schema, in transaction mode. */
export async function pooledStore(server: Postgres): Promise<string> {
  return `${(await startPooler(server))("postgres")}&schema=${server.newName()}`;
}
