/** Stored sessions survive the death and the pause of real server processes. Needs a build. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { pooledStore } from "../hosts/database/pgbouncer.ts";
import { Deployment } from "../hosts/server/crashes/deployment.ts";
import { violations } from "../hosts/server/crashes/evidence.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { Postgres } from "../hosts/relay/postgres.ts";
import { sized } from "../seed.ts";
import { testWith } from "../tools.ts";

const DEALS_PER_KILL = 10;
const PATIENCE = { timeout: 90_000, interval: 20 };
const TIMEOUT_MS = 900_000;

/** Starts some deals, and replaces the oldest process while they run. */
async function crash(deployment: Deployment): Promise<void> {
  const calls = deployment.calls().length + Math.floor(Math.random() * 2 * DEALS_PER_KILL);
  for (let deal = 0; deal < DEALS_PER_KILL; deal += 1) deployment.startDeal();
  // Progress sets the moment, so that a slow machine tests the same steps.
  await expect.poll(() => deployment.calls().length, PATIENCE).toBeGreaterThanOrEqual(calls);
  await sleep(Math.random() * 100);
  await deployment.kill([...deployment.processes.keys()][0] ?? "");
  await deployment.launch();
  // A client gives up if its first three connections fail.
  await expect
    .poll(() => deployment.connecting === 0 || deployment.errors.length > 0, PATIENCE)
    .toBe(true);
  expect(deployment.errors).toEqual([]);
}

/** The newest process stops inside its next `once` action, and continues when another has repeated it. */
async function pause(deployment: Deployment): Promise<void> {
  const child = [...deployment.processes.values()].at(-1);
  const paused = () => deployment.calls().find(({ pauses }) => pauses);
  child?.send("pause");
  while (paused() === undefined) {
    deployment.startDeal();
    await sleep(30);
  }
  const sameKey = () => deployment.calls().filter(({ key }) => key === paused()?.key);
  await expect.poll(() => sameKey().length, PATIENCE).toBeGreaterThan(1);
  // After 20 seconds, PostgreSQL has ended its connections.
  await sleep(sized(0, 45_000));
  child?.kill("SIGCONT");
  await expect.poll(() => paused()?.end, PATIENCE).toBeDefined();
}

async function expectPromisesKept(deployment: Deployment, kills: number): Promise<void> {
  const evidence = await deployment.finish();
  const { deals, calls, acknowledged, resumptions, sent, open } = evidence;
  const repeats = calls.length - 2 * deals.length;
  const resumed = resumptions.filter((each) => each.acknowledged > 0).length;
  console.info(
    `${deals.length} sessions, ${kills} kills, ${resumed} resumptions, ${repeats} repeated actions`,
  );
  expect(violations(evidence).slice(0, 10)).toEqual([]);
  expect({ open, errors: deployment.errors }).toEqual({ open: [], errors: [] });
  // The wire was read, and the kills hit running sessions.
  expect(new Set(sent.map(({ session }) => session)).size).toBe(deals.length);
  expect(acknowledged.length).toBeGreaterThan(4 * deals.length);
  expect(resumed).toBeGreaterThan(0);
  for (const { process, end = Infinity } of calls.filter(({ pauses }) => pauses))
    expect(acknowledged.some((each) => each.process === process && each.at > end)).toBe(true);
}

const SHARED = [
  ["on PostgreSQL", testWith("PostgreSQL"), (postgres: Postgres) => postgres.fresh(), sized(8, 50)],
  [
    "behind PgBouncer in transaction mode",
    testWith("PostgreSQL", "PgBouncer"),
    pooledStore,
    sized(6, 50),
  ],
] as const;

for (const [where, it, storeOn, kills] of SHARED)
  it(
    `three processes ${where} finish every session through kills and a pause`,
    async () => {
      const postgres = await Postgres.create();
      onTestFinished(() => postgres.remove());
      const deployment = new Deployment(await storeOn(postgres));
      await Promise.all([deployment.launch(), deployment.launch(), deployment.launch()]);
      for (let kill = 0; kill < kills; kill += 1) {
        if (kill === kills / 2) await pause(deployment);
        await crash(deployment);
      }
      await expectPromisesKept(deployment, kills);
    },
    TIMEOUT_MS,
  );

test(
  "one process at a time on SQLite finishes every session through kills",
  async () => {
    const [deployment, kills] = [new Deployment(temporaryFolder()), sized(4, 50)];
    await deployment.launch();
    for (let kill = 0; kill < kills; kill += 1) await crash(deployment);
    await expectPromisesKept(deployment, kills);
  },
  TIMEOUT_MS,
);
