/** Lock waits, silence, a full disk and a restore, on both stores, under real relay processes, devices and commands. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, describe, expect, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { Home, contact, createAccount } from "../../hosts/device/index.ts";
import { ordering } from "../hosts/device/home/shop.ts";
import { onPostgres, onSqlite } from "../hosts/relay/deployments.ts";
import type { Deployment } from "../hosts/relay/deployments.ts";
import {
  bytesOf,
  clientOf,
  eventually,
  follow,
  readAll,
  relayWith,
  temporaryFolder,
} from "../hosts/relay/harness.ts";
import { Postgres } from "../hosts/relay/postgres.ts";
import { testWith } from "../tools.ts";

let cluster: Promise<Postgres> | undefined;
afterAll(async () => (await cluster)?.remove());

const stores = [
  ["SQLite", "sqlite3", onSqlite],
  [
    "PostgreSQL",
    "PostgreSQL",
    async (hasSmallDisk: boolean) =>
      onPostgres(await (cluster ??= Postgres.create()), hasSmallDisk),
  ],
] as const;

function withinTenSeconds<T>(read: () => T) {
  return expect.poll(read, { timeout: 10_000, interval: 50 });
}

/** The HTTP status that a connection with this URL gets. */
function statusOf(url: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url).on("error", () => resolve(undefined));
    socket.on("open", () => (resolve(101), socket.close()));
    socket.on("unexpected-response", (_, { statusCode }) => (resolve(statusCode), socket.close()));
  });
}

function operate({ folder, database, relays }: Deployment) {
  const flags = ["--folder", folder, ...(database === undefined ? [] : ["--database", database])];
  const aura = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, ["aura.js", "relay", ...args, ...flags])).stdout;
  const urls = relays.map(({ url }) => url);
  const health = (url: string) => fetch(new URL("/health", url.replace("ws", "http")));
  return {
    aura,
    urls,
    issue: async (name: string) => new URL((await aura("issue", name)).trim(), urls[0]).href,
    health: () => Promise.all(urls.map(async (url) => (await health(url)).status)),
  };
}

/**
 * Waits until each relay has seen the commands so far, which it shows by acting on a later revocation. It takes two,
 * because the relay's less frequent check of its connections may act on one.
 */
async function untilNoticed(deployment: Deployment): Promise<void> {
  const { aura, urls, issue } = operate(deployment);
  for (const name of ["probe-1", "probe-2"]) {
    const { pathname } = new URL(await issue(name));
    const clients = urls.map((url) => clientOf(new URL(pathname, url).href));
    const connected = () => clients.map((client) => client.isConnected());
    await eventually(connected).toEqual([true, true]);
    await aura("revoke", name);
    await eventually(connected).toEqual([false, false]);
  }
}

/** A client at each relay that appends without pause, and reads what all append. */
function keepWriting(urls: readonly string[]) {
  const clients = urls.map((url) => clientOf(url));
  const acknowledged = clients.map((): string[] => []);
  const stopped = new AbortController();
  onTestFinished(() => stopped.abort());
  const loops = clients.map(async (client, at) => {
    for (let n = 0; !stopped.signal.aborted; n += 1) {
      const name = `${at}-${n}`;
      await client.append("log", bytesOf(name.padEnd(3000))).then(
        () => acknowledged[at]?.push(name),
        () => stopped.abort(),
      );
      await sleep(50);
    }
  });
  const live = clients.map((client) => follow(client, "log"));
  return {
    /** Whether each client has had a further append acknowledged, and has read the other's. */
    progress: () => {
      const next = acknowledged.map(({ length }, at) => `${at}-${length + 1}`);
      return () => live.every((seen) => next.every((name) => namesOf(seen).includes(name)));
    },
    stop: async () => (stopped.abort(), await Promise.all(loops), acknowledged.flat()),
    live,
  };
}

/** Returns how to stop and get the highest count. No query outlasts the test, whose end closes the connection. */
function countConnections({ connections }: Deployment): () => Promise<number> {
  const stopped = new AbortController();
  const count = async (): Promise<number> => {
    let most = 0;
    for (; !stopped.signal.aborted; await sleep(100)) most = Math.max(most, await connections());
    return most;
  };
  const counted = count();
  const stop = (): Promise<number> => (stopped.abort(), counted);
  onTestFinished(async () => void (await stop()));
  return stop;
}

function namesOf(texts: readonly string[]): string[] {
  return texts.map((text) => text.trim());
}

/** A customer whose order the relay has taken, and a shop that is offline until `openShop`. */
async function ordered(url: string, beforeOrder: () => Promise<void>, used: () => Promise<string>) {
  const [root, charges] = [temporaryFolder(), new Array<string>()];
  const protocol = ordering({
    order: () => undefined,
    charge: async (key) => `${charges.push(key)}`,
  });
  const open = async (name: string): Promise<Home> => {
    const policy = { change: () => true };
    const home = await Home.open({ folder: join(root, name), policy, onError: () => undefined });
    onTestFinished(() => home.close());
    return home;
  };
  for (const name of ["customer", "shop"])
    await createAccount({ folder: join(root, name) }, name, url);
  const [customer, shop] = [await open("customer"), await open("shop")];
  const participants = { customer: "customer", shop: contact(await shop.card()) };
  await shop.close();
  await beforeOrder();
  const before = await used();
  const { result } = customer.start(protocol, { participants, inputs: undefined, pace: 3600 });
  let outcome: unknown;
  result.then(
    () => (outcome = charges.length),
    (error: unknown) => (outcome = error),
  );
  await eventually(used).not.toBe(before);
  return {
    openShop: async () =>
      void (await open("shop")).handle(protocol, () => ({ inputs: undefined }), {
        with: ["contact"],
      }),
    /** How often the shop has charged, once the session has finished. */
    outcome: () => outcome,
  };
}

const FAULTS = [
  ["a lock wait", "lock", /locked|statement timeout/],
  ["silence", "silence", /did not answer in time/],
  ["a full disk", "fill", /disk is full|No space left/],
] as const;

describe.each(stores)("a relay on %s", (store, program, deploy) => {
  for (const [name, fault, cause] of FAULTS)
    testWith(program, ...(fault === "fill" ? (["mount as root"] as const) : []))(
      `recovers from ${name}`,
      async () => {
        const deployment = await deploy(fault === "fill");
        const { aura, urls, issue, health } = operate(deployment);
        const [before, during, after] = await Promise.all([issue("a"), issue("b"), issue("c")]);
        await aura("revoke", "a");
        const writers = keepWriting(urls);
        await eventually(writers.progress()).toBe(true);
        const mostConnections = countConnections(deployment);

        const end = await deployment[fault]();
        const revoked = aura("revoke", "b").catch((error: Error) => error);
        // A stopped process shows nothing to wait for. The stop outlasts its deadline for the database.
        if (store === "SQLite" && fault === "silence") await sleep(6000);
        else {
          for (const { errors } of deployment.relays) await eventually(errors).toMatch(cause);
          await eventually(health).toEqual([503, 503]);
        }
        const revocation = await revoked;
        await end();

        const hasProgressed = writers.progress();
        await withinTenSeconds(async () => [hasProgressed(), ...(await health())]).toEqual([
          true,
          200,
          200,
        ]);
        await aura("revoke", "c");
        const acknowledged = await writers.stop();
        for (const seen of writers.live)
          await eventually(() => namesOf(seen).toSorted()).toEqual(acknowledged.toSorted());
        const connections = await mostConnections();
        expect(connections).toBeGreaterThanOrEqual(store === "SQLite" ? 0 : 2);
        expect(connections).toBeLessThanOrEqual(2 * 7);
        // A relay that is stopped during a transaction keeps SQLite's lock.
        const refusal = store === "SQLite" && fault === "silence" ? /kept it locked/ : cause;
        if (revocation instanceof Error) expect(revocation.message).toMatch(refusal);

        await Promise.all(deployment.relays.map(({ kill }) => kill()));
        const { folder, database } = deployment;
        const { url } = await relayWith({ folder, database, port: Number(new URL(before).port) });
        const { texts } = await readAll(clientOf(url), "log");
        expect(namesOf(texts).toSorted()).toEqual(acknowledged.toSorted());
        for (const token of [before, after, ...(revocation instanceof Error ? [] : [during])])
          expect(await statusOf(token)).toBe(401);
      },
    );

  testWith(program)("recovers from a restore, with its credentials and messages", async () => {
    const deployment = await deploy(false);
    const { aura, urls, issue, health } = operate(deployment);
    const [shops, revoked, limited] = await Promise.all([issue("shops"), issue("a"), issue("b")]);
    await clientOf(revoked).append("log", new Uint8Array(100_000));
    let [restore, issued] = [(): unknown => undefined, ""];
    const changeAfterBackup = async (): Promise<void> => {
      restore = await deployment.backUp();
      [issued] = await Promise.all([
        issue("c"),
        aura("revoke", "a", "--purge"),
        aura("quota", "b", "5MB"),
      ]);
      await untilNoticed(deployment);
    };
    const order = await ordered(shops, changeAfterBackup, () => aura("list"));
    const writers = keepWriting(urls);
    await eventually(writers.progress()).toBe(true);

    await restore();

    expect(await statusOf(revoked)).toBe(401);
    const hasProgressed = writers.progress();
    await Promise.all([
      order.openShop(),
      withinTenSeconds(async () => [order.outcome(), hasProgressed(), ...(await health())]).toEqual(
        [1, true, 200, 200],
      ),
    ]);
    expect([await statusOf(issued), await statusOf(limited)]).toEqual([101, 101]);
    expect(await aura("list")).toMatch(/^a +revoked +0 MB .*\nb +active +0 MB +5 MB/m);
  });
});

testWith("PostgreSQL")(
  "a relay reports a silent PostgreSQL quickly, and stops on SIGTERM",
  async () => {
    const deployment = await stores[1][2](false);
    const { urls, health } = operate(deployment);
    const writers = keepWriting(urls);
    await eventually(writers.progress()).toBe(true);
    await deployment.silence();
    expect(await Promise.race([health(), sleep(4500)])).toEqual([503, 503]);
    let exits: unknown;
    void Promise.all(deployment.relays.map(({ kill }) => kill("SIGTERM"))).then(
      (all) => (exits = all),
    );
    await withinTenSeconds(() => exits).toEqual([
      [0, null],
      [0, null],
    ]);
  },
);
