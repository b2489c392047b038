/** One engine, which runs a round of claims for each message and answers with its cost. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Client } from "pg";
import { dbosOffice } from "./dbos-office.ts";
import { AT_ONCE, forClaims } from "./office.ts";
import type { Office } from "./office.ts";
import { servedOffice } from "./served-office.ts";

export interface Round {
  readonly claims: number;
  /** Whether all claims finish a stage, and leave memory, before any begins the next. */
  readonly isStaged: boolean;
}

/** For one claim. */
export interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
  readonly commits: number;
}

const QUIET_MS = 100;

const [url = "", dbosFolder] = process.argv.slice(2);
const bank = new EventEmitter().setMaxListeners(AT_ONCE);
const office: Office = await (dbosFolder === undefined
  ? servedOffice(url, pay)
  : dbosOffice(dbosFolder, url, pay));
const database = new Client(url);
let begun = 0;

await database.connect();
process.on("disconnect", () => void office.close().finally(() => process.exit()));
process.on("message", (round: Round) => void measure(round).then((cost) => process.send?.(cost)));
process.send?.("ready");

async function pay(cents: number): Promise<number> {
  assert(bank.emit(String(cents)), `claim ${cents} was paid twice, or before its approval`);
  return cents;
}

async function approve(claim: number): Promise<void> {
  await Promise.all([once(bank, String(claim)), office.approve(claim, "fine")]);
  // The webhook comes from outside, after the payout has returned.
  await nextTurn();
}

async function settle(claim: number): Promise<void> {
  await office.settle(claim, `transfer-${claim}`);
  assert.equal(await office.result(claim), `fine transfer-${claim}`);
}

async function measure({ claims, isStaged }: Round): Promise<Cost> {
  const stages = [office.start, approve, settle];
  const whole = async (claim: number): Promise<void> => {
    for (const stage of stages) await stage(claim);
  };
  const [first, commitsBefore, cpuBefore] = [begun, await commits(), process.cpuUsage()];
  begun += claims;
  let ms = 0;
  for (const work of isStaged ? stages : [whole]) {
    const start = performance.now();
    await forClaims(first, begun, work);
    await office.unloaded?.();
    ms += (await lastCommitTime()) - start;
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  const written = (await commits()) - commitsBefore;
  await office.verify?.(first);
  return { ms: ms / claims, cpuMs: (user + system) / 1000 / claims, commits: written / claims };
}

/** Both engines go on writing after a call has returned, and that time counts. */
async function lastCommitTime(): Promise<number> {
  let last = { count: await commits(), time: performance.now() };
  while (performance.now() - last.time < QUIET_MS) {
    await sleep(5);
    const count = await commits();
    if (count !== last.count) last = { count, time: performance.now() };
  }
  return last.time;
}

/** Only a transaction that writes takes an id. The other engine is idle meanwhile. */
async function commits(): Promise<number> {
  const { rows } = await database.query<{ id: string }>(
    "SELECT pg_snapshot_xmax(pg_current_snapshot()) AS id",
  );
  return Number(rows[0]?.id);
}
