import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { storeOf } from "../../../cli/sessions/access.ts";
import { isConnectionString } from "../../../hosts/database/connection-string.ts";
import { startRelay } from "../../../hosts/relay/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { expenseActions } from "../server/workflows/office.ts";

const options = { role: Object.keys(expense.roles), actions: expenseActions() };

it.each([
  "file:dev.db",
  ' "file:./dev.db"',
  "FILE::memory:?cache=shared",
  "sqlite3:dev.db",
  "sqlite+aiosqlite:///dev.db",
  "':memory:'",
  "libsql://db?authToken=hunter2",
  "MYSQL://ann:hunter2@db/app",
  "jdbc:postgresql:app",
  "jdbc:postgresql://db/app?password=hunter2",
  "postgresql+psycopg_async://ann:hunter2@db/app",
  "prisma+postgres://db/?api_key=hunter2",
  "google-cloud.sql://ann:hunter2@db",
  "DATABASE_URL=postgres://ann:hunter2@db/app",
  "psql 'postgres://ann:hunter2@db/app'",
  "`postgres://ann:hunter2@db/app`",
  "postgres//ann:hunter2@db/app",
  "/app/postgres:/ann:hunter2@db/app",
  "host=/run/postgresql dbname=app",
  "user = ann password = hunter2",
  "Server=db;Uid=ann;Pwd=hunter2",
  "Data Source=app.db",
  "ann:hunter2@tcp(db:3306)/app",
  "db:5432/app",
])("%s becomes no folder, and is not repeated", async (store) => {
  expect(isConnectionString(store, ".")).toBe(true);
  const attempts = [
    async () => serve(expense, { ...options, store } as never),
    async () => storeOf(store, "."),
    () => startRelay({ folder: store, port: 0 }),
    () => startRelay({ folder: temporaryFolder(), database: store, port: 0 }),
  ];
  for (const attempt of attempts) {
    const failure = attempt();
    await expect(failure).rejects.toThrow("postgres://");
    await expect(failure).rejects.not.toThrow("hunter2");
  }
});

it.each([
  "data",
  "postgres",
  "app.db",
  "C:\\Users\\ann@home\\data",
  "C:/data",
  "\\\\?\\C:\\data",
  "runs/2027-01-02T10:00:00Z",
  "data/host=a",
  "./file:a",
  "/mnt/nas:/data",
])("%s is a folder", (store) => expect(isConnectionString(store, "sessions.db")).toBe(false));

it("opens a folder that an earlier release has made of a connection string", async () => {
  const store = join(temporaryFolder(), "mysql:/db");
  mkdirSync(store, { recursive: true });
  writeFileSync(join(store, "sessions.db"), "");
  const service = serve(expense, { ...options, store } as never);
  await expect(service.ready).resolves.toBeUndefined();
  await service.close();
});
