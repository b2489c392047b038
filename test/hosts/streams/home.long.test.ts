/** Streams on whole `Home`s, in one account and between contacts. */
import { describe, expect, it } from "vitest";
import { recentSessions } from "../../../runtime/ledger/live.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { World } from "../device/world/world.ts";
import { sampled } from "../../seed.ts";

const NAMES = ["source", "sink", "auditor"] as const;
const protocol = withSegmentsOf(4, total);
const sumTo = (count: number) => ({ value: (count * (count - 1)) / 2 });

async function open(kind: string, count: number) {
  const world = new World();
  const cards: Record<string, string> = {};
  if (kind === "account") await world.account(NAMES);
  else for (const name of NAMES) cards[name] = await (await world.account([name])).card();
  const [charged, orphans] = [Array<number>(), Array<unknown>()];
  const results = new Map<string, unknown>();
  const hooks: { onCharge: (value: number) => unknown } = { onCharge: () => undefined };
  const joining = (name: string) => {
    const home = world.home(name);
    const charge = async (value: number) => {
      if (world.device(name).home !== home) return new Promise<never>(() => undefined);
      charged.push(value);
      hooks.onCharge(value);
      await world.sleep(1);
      return value;
    };
    return {
      inputs: { count, charge },
      save: (result: unknown) => void results.set(name, result),
      onOrphan: (orphan: object) => void orphans.push(Reflect.get(orphan, "answer")),
    };
  };
  const handle = (name: string) =>
    world.home(name).handle(protocol, () => joining(name), { with: ["contact"] });
  for (const name of NAMES) handle(name);
  await world.settle();
  const home = world.home("source");
  const { sink = "sink", auditor = "auditor" } = cards;
  const participants = { source: home.id, sink, auditor };
  const run = home.start(protocol, { participants, ...joining("source") });
  const reopen = async (name: string) => (await world.open(name), handle(name));
  return { world, run, charged, orphans, results, hooks, reopen };
}

describe.each(["account", "contacts"])("%s", (kind) => {
  it("gives every role the result, with each once action run once, across restarts", async () => {
    const { world, charged, orphans, results, reopen } = await open(kind, 50);
    for (const [at, name] of [...NAMES, "sink", "source"].entries()) {
      await world.until(() => charged.length > 7 + 8 * at);
      await world.close(name);
      await world.pass(5);
      await reopen(name);
    }
    await world.until(() => results.size === 3);
    await world.settle();
    expect([...results.values()]).toEqual(NAMES.map(() => sumTo(50)));
    expect(charged).toEqual(Array.from({ length: 50 }, (_, at) => at));
    expect([orphans, world.errors]).toEqual([[], []]);
  });

  it.each(sampled(2, [1, 2, 3, 5, 8, 13]))(
    "survives a crash %i writes before a segment's end",
    async (writes) => {
      const { world, charged, results, hooks, reopen } = await open(kind, 30);
      hooks.onCharge = (value) => value === 19 && world.crash("sink", writes);
      await world.until(() => charged.includes(19));
      hooks.onCharge = () => undefined;
      await world.pass(5);
      await reopen("sink");
      await world.until(() => results.size === 3, 3600);
      expect([...results.values()]).toEqual(NAMES.map(() => sumTo(30)));
      expect(charged.filter((value) => value < 19)).toHaveLength(19);
    },
  );

  it("waits for a role that is away, and continues when it is back", async () => {
    const { world, charged, results, reopen } = await open(kind, 30);
    await world.until(() => charged.length > 1);
    await world.close("auditor");
    await world.pass(300);
    expect(charged.length).toBeLessThanOrEqual(12);
    await reopen("auditor");
    await world.until(() => results.size === 3, 3600);
    expect([...results.values()]).toEqual(NAMES.map(() => sumTo(30)));
  });

  it("reports only the once actions of the last two segments when it is cancelled", async () => {
    const { world, run, orphans, hooks } = await open(kind, 1000);
    hooks.onCharge = (value) => value === 21 && run.cancel();
    await expect(world.run(run.result)).rejects.toMatchObject({ reason: "Cancelled" });
    await world.settle();
    expect(new Set(orphans)).toEqual(new Set([16, 17, 18, 19, 20, 21]));
  });

  it("keeps a bounded journal and ledger", { timeout: 200_000 }, async () => {
    const { world, charged, run } = await open(kind, 1000);
    const sizes = () => {
      const files = [...world.device("sink").disk.backup().folders].flatMap(([folder, all]) =>
        [...all].map(([name, { length }]) => ({ path: `${folder}/${name}`, length })),
      );
      const bytes = (part: string) =>
        files.reduce((sum, { path, length }) => sum + (path.includes(part) ? length : 0), 0);
      const sessions = recentSessions(world.home("sink").account.agent.ledger).length;
      return { journal: bytes("-journal-"), parties: bytes("/parties/"), sessions };
    };
    const most = { journal: 0, parties: 0, sessions: 0 };
    await world.until(() => {
      const now = sizes();
      for (const name of ["journal", "parties", "sessions"] as const)
        most[name] = Math.max(most[name], now[name]);
      return charged.length >= 300;
    });
    run.cancel();
    // Without forgetting, there would be 75 sessions, and over 100 kB in either kind of file.
    expect(most.sessions).toBeLessThan(40);
    expect(most.journal).toBeGreaterThan(0);
    expect(most.journal).toBeLessThan(15_000);
    expect(most.parties).toBeLessThan(60_000);
    await world.settle();
    expect(sizes().journal).toBe(0);
  });
});

it("ends a stream with contacts on a device that was restored from an image", async () => {
  const { world, charged, reopen } = await open("contacts", 1000);
  await world.until(() => charged.length > 5);
  const backup = world.backup("sink");
  await world.until(() => charged.length > 7);
  await world.close("sink");
  world.restore("sink", backup, { isImage: true });
  await reopen("sink");
  await world.pass(60);
  expect(world.errors.join()).toContain("this device was restored from a backup");
});
