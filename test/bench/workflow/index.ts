/**
 * Expense claims whose roles all run on the server: their rate against DBOS on one local PostgreSQL with its default
 * durability, and the cost of an inbox. Each engine has a process, because DBOS's async hooks slow every promise in theirs.
 *
 * `WORKLOAD` selects rows by a part of their name, such as "answers", "at rest", "growth", "inbox", "due" or "SQLite". `CLAIMS` and
 * `ROUNDS` size the rates, and `SESSIONS`, a multiple of 500, the inboxes. `BENCH_RELEASE` adds the rates of another checkout.
 * Node's flags, such as --cpu-prof, are passed on.
 */
import { fork } from "node:child_process";
import type { Serializable } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Postgres, postgresBin } from "../../hosts/relay/postgres.ts";
import { freePort } from "../../hosts/server/http.ts";
import { releaseFolder } from "../checkouts.ts";
import { DBOS_VERSION } from "../dbos.ts";
import { median } from "../timing.ts";
import { benchDue } from "./due.ts";
import { benchGrowth } from "./growth.ts";
import type { InboxCost } from "./inbox-process.ts";
import { AT_ONCE } from "./office.ts";
import type { Cost, Round } from "./rate-process.ts";
import { CLAIMS_PER_MANAGER } from "./served-office.ts";

type Print = (line: string) => void;

interface Child<Order, Answer> {
  readonly ask: (order: Order) => Promise<Answer>;
  readonly stop: () => Promise<unknown>;
}

const CLAIMS = Number(process.env["CLAIMS"] ?? 300);
const [WARM_ROUNDS, ROUNDS] = [3, Number(process.env["ROUNDS"] ?? 7)];
const SESSIONS = Number(process.env["SESSIONS"] ?? 20_000);
const PAGE = 50;
const RATES = [
  { name: "answers at once", isStaged: false },
  { name: "answers to sessions at rest", isStaged: true },
].filter(({ name }) => isSelected(name));

export async function benchWorkflow(print: Print): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const postgres = postgresBin === undefined ? undefined : await Postgres.create();
  try {
    if (postgres === undefined)
      print("PostgreSQL and DBOS: not measured, because PostgreSQL is not installed");
    else {
      const server = await postgres.serveLoopback(Number(await freePort()));
      const database = async (): Promise<string> => new URL(await postgres.database(), server).href;
      if (RATES.length > 0) await benchRates(database, join(folder, "dbos"), print);
      await benchInbox("inbox on PostgreSQL", await database(), print);
    }
    if (isSelected("growth on SQLite")) await benchGrowth(join(folder, "growth"), print);
    await benchInbox("inbox on SQLite", join(folder, "sessions"), print);
    if (isSelected("due on SQLite"))
      print(`due in one second: ${await benchDue(join(folder, "due"))}`);
  } finally {
    await postgres?.remove();
    rmSync(folder, { recursive: true });
  }
}

function isSelected(name: string): boolean {
  return name.includes(process.env["WORKLOAD"] ?? "");
}

async function benchRates(
  database: () => Promise<string>,
  dbosFolder: string,
  print: Print,
): Promise<void> {
  const engines: Child<Round, Cost>[] = [];
  const release = releaseFolder(print);
  try {
    engines.push(await startChild("rate-process.js", await database()));
    engines.push(await startChild("rate-process.js", await database(), dbosFolder));
    if (release !== undefined) {
      const program = pathToFileURL(join(release, "dist/test/bench/workflow/rate-process.js"));
      engines.push(await startChild(program.href, await database()));
    }
    print(`Medians of ${ROUNDS} alternating rounds of ${CLAIMS} claims, ${AT_ONCE} at a time`);
    for (const { name, isStaged } of RATES) {
      const [ours = [], theirs = [], other] = await alternate(engines, {
        claims: CLAIMS,
        isStaged,
      });
      print(`${name}: ${(middle(theirs, "ms") / middle(ours, "ms")).toFixed(2)} times DBOS's rate`);
      print(`  serve: ${describe(ours)}`);
      print(`  DBOS ${DBOS_VERSION}: ${describe(theirs)}`);
      if (other === undefined) continue;
      print(`  BENCH_RELEASE: ${describe(other)}`);
      print(`  ${(middle(ours, "cpuMs") / middle(other, "cpuMs")).toFixed(2)} times its CPU`);
    }
    print("Every result was checked, and one receipt of each round was verified");
  } finally {
    await Promise.all(engines.map(({ stop }) => stop()));
  }
}

async function alternate(engines: readonly Child<Round, Cost>[], order: Round): Promise<Cost[][]> {
  const sides = engines.map(({ ask }) => ({ ask, costs: new Array<Cost>() }));
  for (let round = 0; round < WARM_ROUNDS + ROUNDS; round += 1)
    for (const { ask, costs } of round % 2 === 0 ? sides : sides.toReversed())
      costs.push(await ask(order));
  return sides.map(({ costs }) => costs.slice(WARM_ROUNDS));
}

function middle(costs: readonly Cost[], figure: keyof Cost): number {
  return median(costs.map((cost) => cost[figure]));
}

function describe(costs: readonly Cost[]): string {
  const rates = costs.map(({ ms }) => Math.round(1000 / ms));
  const rate = `${Math.round(1000 / middle(costs, "ms"))} claims/s (${Math.min(...rates)} to ${Math.max(...rates)})`;
  return `${rate}; per claim ${middle(costs, "cpuMs").toFixed(2)} ms of Node CPU and ${middle(costs, "commits").toFixed(1)} commits`;
}

async function benchInbox(name: string, store: string, print: Print): Promise<void> {
  if (!isSelected(name)) return;
  const { ask, stop } = await startChild<number, InboxCost>(
    "inbox-process.js",
    store,
    String(PAGE),
  );
  try {
    const [few, many] = [await ask(SESSIONS / 10), await ask(SESSIONS)];
    const times = (query: "userMs" | "pageMs"): string =>
      `${few[query].toFixed(2)} and ${many[query].toFixed(2)} ms (${(many[query] / few[query]).toFixed(2)} times)`;
    print(`${name}, with ${SESSIONS / 10} and ${SESSIONS} open sessions`);
    print(`  a user's ${CLAIMS_PER_MANAGER} prompts: ${times("userMs")}`);
    print(`  a page of ${PAGE} of a role's: ${times("pageMs")}`);
    print(
      `  added heap: ${(few.heapBytes / 1e6).toFixed(1)} and ${(many.heapBytes / 1e6).toFixed(1)} MB`,
    );
  } finally {
    await stop();
  }
}

async function startChild<Order extends Serializable, Answer>(
  program: string,
  ...args: readonly string[]
): Promise<Child<Order, Answer>> {
  const child = fork(new URL(program, import.meta.url), args, {
    execArgv: [...process.execArgv, "--expose-gc"],
  });
  const exit = once(child, "exit");
  const next = async (): Promise<Answer> => {
    const [answer] = await Promise.race([once(child, "message"), exit]);
    if ((child.exitCode ?? child.signalCode) !== null) throw new Error(`${program} has ended`);
    return answer as Answer;
  };
  await next();
  return {
    ask: (order) => (child.send(order), next()),
    stop: () => (child.connected && child.disconnect(), exit),
  };
}
