/**
 * Devices of an account that die at any instant, and come back, while they do all that there is: what they have begun
 * ends, and nothing that they have promised is broken. `KILLS=500` kills so often; else it is a short run. The seed says who
 * dies, and after how much was done; what the others are at in that instant is up to the operating system.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { inspectLedger } from "../../../../runtime/node.ts";
import { seedOfRun, sized } from "../../../seed.ts";
import { Mortal, buildDevice } from "./fleet.ts";
import type { News, Report } from "./messages.ts";

const kills = Number(process.env["KILLS"] ?? sized(2, 100));
/** After so many kills there is a new account: a ledger that has grown for an hour shows nothing more. */
const KILLS_A_LIFE = 50;
const scratch = mkdtempSync(join(tmpdir(), "aura-killing-"));
const alive: Mortal[] = [];
afterAll(async () => {
  for (const each of alive) await each.kill();
  rmSync(scratch, { recursive: true, force: true });
});

/** The same numbers for the same seed. */
function chances(seed: number): () => number {
  let state = (seed % 2_147_483_646) + 1;
  return () => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

class KillingRun {
  readonly faults: string[] = [];
  readonly ends = new Map<string, number>();
  readonly devices: Mortal[] = [];
  readonly #relay: Mortal;
  readonly #program: string;
  readonly #folder: string;
  readonly #mine = new Map<string, string>();
  #relayPort = "";
  #isResting = false;
  /** How many events have come from one to another. */
  #heard = 0;

  constructor(program: string, folder: string) {
    [this.#program, this.#folder] = [program, folder];
    this.#relay = new Mortal(program, { id: "relay", folder: join(folder, "relay") }, this.#hear);
    alive.push(this.#relay);
  }

  readonly #hear = (from: Mortal, news: News): void => {
    if (news.kind === "seen") this.#heard += 1;
    if (news.kind === "seen")
      this.devices.find(({ beginning }) => beginning.id === news.author)?.seen.add(news.hash);
    if (news.kind === "fault") this.faults.push(`${from.beginning.id}: ${news.what}`);
    if (news.kind === "chore") {
      const end = `${news.name} ${news.end.split(":", 1)[0]}`;
      this.ends.set(end, (this.ends.get(end) ?? 0) + 1);
    }
    if (news.kind !== "mine") return;
    const other = this.#mine.get(news.value);
    this.#mine.set(news.value, news.session);
    if (other !== undefined && other !== news.session)
      this.faults.push(`${news.value} was given twice`);
  };

  /** So many devices found an account, and make its keys. */
  async begin(count: number): Promise<void> {
    this.#relay.start();
    const { code: url } = await this.#relay.hears("code");
    this.#relayPort = new URL(url).port;
    let entrance = url;
    for (let at = 0; at < count; at += 1) {
      const id = `device-${at}`;
      const device = new Mortal(this.#program, { id, folder: join(this.#folder, id) }, this.#hear);
      alive.push(device);
      this.devices.push(device);
      device.start({ entrance });
      await device.hears("on");
      if (at === count - 1) break;
      const [first] = this.devices;
      first?.tell({ order: "invite" });
      entrance = (await first?.hears("code"))?.code ?? "";
    }
    this.devices[0]?.tell({ order: "found" });
    await this.devices[0]?.hears("done", 60_000);
  }

  work(chance: () => number): void {
    for (const device of this.devices) this.#putToWork(device, chance);
  }

  #putToWork(device: Mortal, chance: () => number): void {
    if (!this.#isResting) device.tell({ order: "work", seed: Math.floor(chance() * 1e9) });
  }

  /** Returns when so many more events have come to somebody: however fast this machine is, as much is done. */
  async #goOn(events: number): Promise<void> {
    const until = this.#heard + events;
    for (let tries = 0; this.#heard < until && tries < 200; tries += 1) await pause(50);
  }

  /** Kills one of them, or the relay, and starts it again. Others may still be starting. */
  async kill(chance: () => number): Promise<void> {
    await this.#goOn(100 * chance() ** 2);
    const all = [...this.devices, this.#relay];
    const dying = all[Math.floor(chance() * all.length)];
    if (dying === undefined) return;
    await dying.kill();
    if (dying === this.#relay) return dying.start({ entrance: this.#relayPort });
    for (const hash of dying.lost()) this.faults.push(`${dying.beginning.id} has lost ${hash}`);
    dying.start(chance() < 0.3 ? { diesAt: Math.floor(chance() * 300) } : {});
    const work = (): void => this.#putToWork(dying, chance);
    dying.hears("on").then(work, () => undefined);
  }

  /** All are on, and end what they are at. */
  async rest(): Promise<readonly Report[]> {
    this.#isResting = true;
    for (let tries = 0; ; tries += 1) {
      // One that was to die at some operation may do so only now.
      await Promise.all(this.devices.map((device) => this.#keepOn(device)));
      const reports = await Promise.all(this.devices.map(reportOf));
      const all = reports.flatMap((report) => report ?? []);
      const isOver =
        all.length === reports.length &&
        all.every((report) => report.isAtRest && report.open.length === 0) &&
        new Set(all.map(({ events }) => events)).size === 1;
      if (isOver || tries > 240) return all;
      await pause(500);
    }
  }

  async #keepOn(device: Mortal): Promise<void> {
    if (!device.isAlive) {
      device.start();
      await device.hears("on");
    }
    device.tell({ order: "rest" });
  }

  /** No lock is left behind, and no share is lost. */
  async reshare(): Promise<void> {
    this.devices[0]?.tell({ order: "reshare" });
    await this.devices[0]?.hears("done", 120_000);
  }

  async keys(): Promise<readonly string[]> {
    return Promise.all(
      this.devices.map(async (device) => {
        device.tell({ order: "derive" });
        return (await device.hears("key", 60_000)).key;
      }),
    );
  }

  async end(): Promise<void> {
    for (const each of [...this.devices, this.#relay]) await each.kill();
  }
}

function reportOf(device: Mortal): Promise<Report | undefined> {
  device.tell({ order: "report" });
  return device.hears("report").catch(() => undefined);
}

const seed = seedOfRun();
const lives = Array.from({ length: Math.ceil(kills / KILLS_A_LIFE) }, (_, at) => seed + at);

test.each(lives)(
  `whatever dies comes back, and ends what it has begun: KILLS=${Math.min(kills, KILLS_A_LIFE)} SEED=%d`,
  async (own) => {
    const chance = chances(own);
    const folder = join(scratch, `${own}`);
    const life = new KillingRun(buildDevice(folder), folder);
    await life.begin(3);
    life.work(chance);
    for (let at = 0; at < Math.min(kills, KILLS_A_LIFE); at += 1) await life.kill(chance);
    const reports = await life.rest();
    console.info(Object.fromEntries(life.ends), reports[0]?.ended);
    const settled = { isAtRest: true, open: [], unexplained: [], nonces: [], unsaved: [] };
    for (const report of reports)
      expect(report).toMatchObject({ ...settled, events: reports[0]?.events });
    expect(new Set(await life.keys()).size).toBe(1);
    await life.reshare();
    await life.end();
    for (const { beginning } of life.devices) {
      const { sessions, lost } = inspectLedger(`${beginning.folder}/ledger`);
      const broken = sessions.flatMap(({ equivocations, forks }) => [...equivocations, ...forks]);
      expect({ broken, lost }).toEqual({ broken: [], lost: 0 });
    }
    expect(life.faults).toEqual([]);
  },
  600_000,
);
