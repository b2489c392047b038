/**
 * The CPU time of each method of `Home`, on a young and on an old account. All devices run in this process, in simulated
 * time, and a call counts until they are idle again. `HISTORY` selects a history, and `AGED` names a folder that keeps
 * the aged accounts for later runs.
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { serialize } from "node:v8";
import { Repo } from "@automerge/automerge-repo";
import { documents } from "../../../hosts/automerge/index.ts";
import type { Home, OfferedLink } from "../../../hosts/device/index.ts";
import { changedByHand } from "../../../runtime/index.ts";
import { approvals } from "../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { World } from "../../hosts/device/world/world.ts";
import { median } from "../timing.ts";
import { agedAccounts, histories, openDevices } from "./aged-accounts.ts";
import { openingMs, recoverFromWords, worldWith } from "./aged-accounts.ts";
import type { AgedAccount } from "./aged-accounts.ts";
import { cpuMs } from "./devices.ts";

/** Milliseconds, by method. */
type Figures = Map<string, number>;

const OPENINGS = 5;
const BYTES = Uint8Array.of(1, 2, 3);

/** An open account, on which calls are timed. */
class Bench {
  readonly figures: Figures = new Map();
  readonly world: World;
  readonly devices: string[];

  constructor(account: AgedAccount) {
    this.world = worldWith(account);
    this.devices = [...account.disks.keys()];
  }

  get home(): Home {
    return this.world.home(this.devices[0] ?? "");
  }

  /** Times work that drives the world itself. */
  async work<T>(name: string, work: () => Promise<T>): Promise<T> {
    const start = cpuMs();
    const result = await work();
    await this.world.settle();
    this.figures.set(name, cpuMs() - start);
    return result;
  }

  call<T>(name: string, call: (home: Home) => T): Promise<Awaited<T>> {
    return this.work(name, () => this.world.run(Promise.resolve(call(this.home))));
  }
}

/** Like `openingMs`, as an application starts: V8 has compiled nothing, and no cache is filled. */
function firstOpeningMs(account: AgedAccount): number {
  const program = fileURLToPath(new URL("first-opening.js", import.meta.url));
  return Number(
    execFileSync(process.execPath, ["--expose-gc", program], { input: serialize(account) }),
  );
}

async function everydayCalls(bench: Bench, words: readonly string[]): Promise<void> {
  await bench.call("(idle)", () => undefined);
  await bench.call("status", (home) => home.status());
  await bench.call("snapshot, subscribe", (home) => home.subscribe(home.snapshot)());
  await bench.call("card", (home) => home.card());
  await bench.call("publicPackage", (home) => home.publicPackage("dkd"));
  const box = await bench.call("encrypt", (home) => home.encrypt(BYTES));
  await bench.call("decrypt", (home) => home.decrypt(box));
  await bench.call("secrets: put", (home) => home.secrets("nonces").put("first", BYTES));
  await bench.call("secrets: take", (home) => home.secrets("nonces").take("first"));
  await bench.call("derive", (home) => home.derive({ application: "mail", context: "ada" }));
  await bench.call("sign", (home) => home.sign({ purpose: "bench", message: BYTES, until: "1h" }));
  await bench.call("lock", async (home) => (await home.lock("backup")).release());
  await bench.call("count", (home) => home.count("invoices"));
  const ticket = await bench.call("issueTicket", (home) => home.issueTicket());
  await bench.call("checkTicket", (home) => home.checkTicket(ticket));
  await bench.call("revokeTickets", (home) => home.revokeTickets());
  await bench.call("checkKit", (home) => home.checkKit(words));
}

async function sessionCalls(bench: Bench): Promise<void> {
  const { world, devices } = bench;
  const inputs = { approves: () => true };
  await bench.call("handle", () => {
    for (const name of devices) world.home(name).handle(approvals, () => ({ inputs }));
  });
  const session = await bench.call("start", async (home) => {
    const participants = { clerk: home.id, approver: devices };
    const run = home.start(approvals, { participants, params: { to: "x", cents: 1 }, inputs });
    await run.result;
    return run.session.id;
  });
  await bench.call("receipt", (home) => home.receipt(session));
  const network = await bench.call("documents", documents);
  const repo = new Repo({ network: [network] });
  await bench.call("documents: flush", () => (repo.create({ text: "note" }), network.flush()));
  network.disconnect();
}

async function keyCalls(bench: Bench, theirs: OfferedLink): Promise<void> {
  const sharing = { members: bench.devices, threshold: 2 };
  await bench.call("makeKey", (home) => home.makeKey("jwt", sharing));
  await bench.call("verifyingKey", (home) => home.verifyingKey("jwt"));
  await bench.call("signBytes", (home) => home.signBytes("jwt", BYTES));
  await bench.call("reshare", (home) => home.reshare("dkd"));
  await bench.call("replaceKey", (home) => home.replaceKey("jwt"));
  await bench.world.run(bench.home.makeKey("link", sharing));
  await bench.world.settle();
  const { offer: own } = await bench.call("offerLink", (home) => home.offerLink());
  await bench.call("link", (home) => home.link({ ...theirs, own }));
  await bench.call("links", (home) => home.links());
}

async function memberCalls(bench: Bench): Promise<void> {
  const { world, home: owner } = bench;
  await bench.work("invite, join and open", () => world.add(owner.id, "watch"));
  await bench.call("removeDevice", (home) => home.removeDevice("watch"));
  await world.close("watch");
  await world.add(owner.id, "stolen");
  await world.close("stolen");
  await bench.call("lost", (home) => home.lost("stolen"));
  const { id } = await bench.call("makeRecoveryKit", (home) => home.makeRecoveryKit());
  await bench.call("revokeKit", (home) => home.revokeKit(id));
  await bench.call("moveRelay", (home) => home.moveRelay("ws://second.invalid"));
  await bench.call("setPassphrase", (home) => home.setPassphrase("correct horse"));
  await world.add(owner.id, "bob", "guardian");
  await world.settle();
  const keysets = owner.constitution.keys.map(({ keyset }) => keyset);
  await bench.call("entrust", (home) => home.entrust(keysets, { members: ["bob"], threshold: 1 }));
  await bench.work("close, all devices", () => world.close(...bench.devices));
  await bench.work("recover, on a guardian", async () =>
    world.run((await world.recover("bob", "heir")).recovered),
  );
  await bench.work("cancelRecovery", () => world.run(world.home("bob").cancelRecovery()));
}

/** Opens all devices. After a recovery, it adds devices until three share the keys again. */
async function opened(account: AgedAccount): Promise<Bench> {
  const bench = new Bench(account);
  const { world, devices } = bench;
  await bench.work("open, all devices", async () => {
    for (const name of devices) await world.open(name);
  });
  if (devices.length === 3) return bench;
  for (const name of ["second", "third"]) devices.push((await world.add(bench.home.id, name)).id);
  for (const keyset of ["dkd", "sig"])
    await world.run(bench.home.reshare(keyset, { members: devices, threshold: 2 }));
  await world.settle();
  return bench;
}

/** An offer from another account. */
async function foreignOffer(): Promise<OfferedLink> {
  const world = new World("foreign");
  const home = await world.account(["other"]);
  for (const keyset of ["link", "sig"])
    await world.run(home.makeKey(keyset, { members: ["other"], threshold: 1 }));
  const offer = await world.run(home.offerLink());
  await world.close("other");
  return offer;
}

async function lastResorts(account: AgedAccount): Promise<Figures> {
  const lost = new Bench(account);
  await lost.work("recovery from words", () => recoverFromWords(lost.world, "heir", account.words));
  await lost.world.close("heir");
  const bench = await opened(account);
  const [, ...others] = bench.devices;
  await bench.world.close(...others);
  const roster = changedByHand(bench.home.account.agent.ledger, { remove: others.slice(1) });
  await bench.call("adopt", (home) => home.adopt(roster));
  await bench.world.close(...openDevices(bench.world));
  return new Map([...lost.figures, ["adopt", bench.figures.get("adopt") ?? NaN]]);
}

async function methodFigures(account: AgedAccount): Promise<Figures> {
  const bench = await opened(account);
  await everydayCalls(bench, account.words);
  await sessionCalls(bench);
  await keyCalls(bench, await foreignOffer());
  await memberCalls(bench);
  await bench.world.close(...openDevices(bench.world));
  return new Map([...bench.figures, ...(await lastResorts(account))]);
}

/** The medians of measurements that alternate, so that load affects both alike. */
async function alternating(
  measure: (account: AgedAccount) => number | Promise<number>,
  young: AgedAccount,
  old: AgedAccount,
): Promise<[young: number, old: number]> {
  const pairs: (readonly [number, number])[] = [];
  while (pairs.length < OPENINGS) pairs.push([await measure(young), await measure(old)]);
  return [median(pairs.map(([ms]) => ms)), median(pairs.map(([, ms]) => ms))];
}

export async function benchMethods(print: (line: string) => void): Promise<void> {
  const { HISTORY, AGED } = process.env;
  for (const name of ["keys", "members", "recoveries"] as const) {
    if ((HISTORY ?? name) !== name) continue;
    const [young, old] = await agedAccounts(name, AGED);
    if (young === undefined || old === undefined) throw new Error(`${name} lacks an age`);
    const row = (method: string, before: number, after: number): void =>
      print(
        `${method.padEnd(26)}${before.toFixed(0).padStart(8)} ms${after.toFixed(0).padStart(8)} ms   x${(after / before).toFixed(2)}`,
      );
    print(`\n${name}: after ${histories[name].ages.join(" and ")} changes`);
    // The first run warms the code up.
    await methodFigures(young);
    const [first, second] = [await methodFigures(young), await methodFigures(old)];
    row("open, in a new process", ...(await alternating(firstOpeningMs, young, old)));
    row("open, once more", ...(await alternating(openingMs, young, old)));
    for (const [method, ms] of first) row(method, ms, second.get(method) ?? NaN);
  }
}
