/** The options that say where sessions are: a service's `name`, and the place of each host's store. */
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { onDisk } from "../../../hosts/client/folder/on-disk.ts";
import { Home, createAccount } from "../../../hosts/device/index.ts";
import { startRelay } from "../../../hosts/relay/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";
import { testWith } from "../../tools.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { STORES, freshStore, usePostgres } from "./cluster.ts";
import { expenseActions, expenses, taxi } from "./workflows/office.ts";

usePostgres();

function served(options: object) {
  const [role, actions] = [Object.keys(expense.roles), expenseActions()];
  const service = serve(expense, { role, actions, onError() {}, ...options } as never);
  onTestFinished(() => service.close());
  return service;
}

describe.each(STORES)("a service's name on %s", (store, test) => {
  /** Each refused service is closed, as its process would end. */
  async function withSession(options: object) {
    const office = await expenses(store, options);
    await office.service.start(taxi);
    await office.cluster.first.close();
    const errors: unknown[] = [];
    const restart = async (changed: object): Promise<unknown> => {
      const onError = (error: unknown): unknown => errors.push(error);
      const { time, store: place } = office.cluster;
      const service = served({ store: place, time, onError, ...changed });
      const ids = await service.list().then((all) => all.map(({ id }) => id), String);
      await service.close();
      return ids;
    };
    return { restart, errors };
  }

  test("keeps the sessions when the path is added, changed or removed", async () => {
    const { restart, errors } = await withSession({});
    for (const path of ["/ws", "/other", undefined])
      expect(await restart({ path })).toEqual(["taxi"]);
    expect(errors).toEqual([]);
  });

  // Version 0.5 stored the sessions of a path as this one stores those of that name.
  test.each([{ path: "/ws" }, { path: "/moved" }, {}])("is demanded with %j", async (options) => {
    const { restart } = await withSession({ name: "/ws" });
    expect(await restart(options)).toContain('name: "/ws"');
    expect(await restart({ ...options, name: "/ws" })).toEqual(["taxi"]);
  });

  test("is not refused once it has started on the store", async () => {
    const office = await expenses(store, { name: "eu" });
    await office.restart({ name: undefined });
    await office.service.start(taxi);
    await office.restart();
    expect(await office.service.list()).toEqual([]);
  });

  test("is refused while it would hide the sessions without one", async () => {
    const { restart } = await withSession({});
    expect(await restart({ name: "new" })).toContain('name: ""');
    expect(await restart({ name: "" })).toEqual(["taxi"]);
    expect(await restart({ name: "new" })).toEqual([]);
  });

  test.each([
    ["", "new", 'name: ""'],
    ["old", "new", 'name: "old"'],
    ["old", "", 'name: "old"'],
  ])("from %s to %j tells onError of the other sessions", async (name, next, line) => {
    const { restart, errors } = await withSession({ name });
    expect(await restart({ name: next })).toEqual([]);
    expect(errors.join()).toContain(`To run them here, pass ${line}`);
  });
});

it("demands a name each from two services with different paths", async () => {
  const onError = vi.fn<(error: unknown) => void>();
  const common = { store: temporaryFolder(), server: createServer(), onError };
  await served({ ...common, path: "/a" }).start(taxi);
  expect(() => served({ ...common, path: "/b" })).toThrow('name: "/b"');
  expect(await served({ ...common, path: "/b", name: "/b" }).list()).toEqual([]);
  expect(onError).not.toHaveBeenCalled();
});

function watchWarnings() {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  return () => warn.mock.calls.map(([, options]) => options);
}

const HOSTS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  server: async (store) => {
    const service = served({ store });
    await service.ready;
    await service.close();
  },
  relay: async (folder) => (await startRelay({ folder, port: 0 })).close(),
  client: async (folder) => {
    const log = await onDisk.open(folder, `session-${"0".repeat(32)}`);
    await log.write([Uint8Array.of(1)], true);
    await log.close(false);
  },
  Home: async (folder) => {
    if (!existsSync(folder)) await createAccount({ folder }, "phone");
    await (await Home.open({ folder, onError() {} })).close();
  },
};

describe.each(Object.entries(HOSTS))("the folder of a %s", (_, open) => {
  it.each([
    ["undefined", "AURA_STORE_MISSING_VALUE"],
    [".next/standalone/data", "AURA_STORE_IN_BUILD"],
  ])("is not created as %s, but opens there with %s", async (name, code) => {
    const [root, warnings] = [temporaryFolder(), watchWarnings()];
    const [wrong, right] = [join(root, name), join(root, "app.next")];
    await expect(open(wrong)).rejects.toMatchObject({ code: "InvalidInput" });
    expect(existsSync(wrong)).toBe(false);
    await open(right);
    expect(warnings()).toEqual([]);
    mkdirSync(dirname(wrong), { recursive: true });
    renameSync(right, wrong);
    await open(wrong);
    expect(warnings()).toContainEqual({ code });
  });
});

it.each([
  ["null", "null"],
  ["undefined/sessions", "undefined"],
  ["data/null/", "null"],
  ["sessions-undefined", "undefined"],
  ["undefined.db", "undefined"],
  ["[object Object]", "[object Object]"],
  ["data-[object Promise]/sessions", "[object Promise]"],
  ["$DATABASE_URL", "$DATABASE_URL"],
  ["$dir/sessions", "$dir"],
  ["shop-$STAGE", "$STAGE"],
  ["${X}", "${X}"],
  ["${{ secrets.STORE }}", "${{ secrets.STORE }}"],
  ["$(STORE)", "$(STORE)"],
  ["%APPDATA%/shop", "%APPDATA%"],
])("the store %s is refused for %s", (name, text) => {
  expect(() => served({ store: join(temporaryFolder(), name) })).toThrow(`contains "${text}"`);
});

it.each(["nullable/annulled", "undefined-behaviour/not-null", "us$/my$data/50%-60%/caf%C3%A9"])(
  "the store %s is created",
  async (name) => {
    expect(await served({ store: join(temporaryFolder(), name) }).list()).toEqual([]);
  },
);

testWith("PostgreSQL")("a schema named undefined is not created", async () => {
  const url = new URL((await freshStore("PostgreSQL")) ?? "");
  url.searchParams.set("schema", "undefined");
  await expect(served({ store: url.href }).ready).rejects.toThrow('schema contains "undefined"');
  await expect(startRelay({ database: url.href, port: 0 })).rejects.toThrow('contains "undefined"');
});
