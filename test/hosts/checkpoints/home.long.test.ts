/** A bounded loop with checkpoints on whole `Home`s, in one account and between contacts. */
import { describe, expect, it } from "vitest";
import { tab } from "../../contracts/checkpoints/generated/tab.protocol.ts";
import { World } from "../device/world/world.ts";
import { Bar, VARIANTS, guest, sumOf, upTo } from "./tab.ts";

const NAMES = ["guest", "bar"] as const;

async function open(kind: string, protocol: typeof tab, bar: Bar, effect: "undo" | "once") {
  const world = new World();
  const cards: Record<string, string> = {};
  if (kind === "account") await world.account(NAMES);
  else for (const name of NAMES) cards[name] = await (await world.account([name])).card();
  const [results, orphans] = [Array<unknown>(), Array<number>()];
  const handle = () =>
    world.home("bar").handle(
      protocol,
      () => ({
        actions: { bar: bar.actions(effect) },
        save: (result: unknown) => void results.push(result),
        onOrphan: (orphan: object) => void orphans.push(Number(Reflect.get(orphan, "answer"))),
      }),
      { with: ["contact"] },
    );
  handle();
  await world.settle();
  const home = world.home("guest");
  const Order = async ({ turn }: { turn: number }) => (await world.sleep(3), turn);
  const run = home.start(protocol, {
    participants: { guest: home.id, bar: cards["bar"] ?? "bar" },
    params: { limit: 100 },
    actions: { guest: { ...guest, Order } },
  });
  run.result.then(
    (result) => results.push(result),
    () => undefined,
  );
  const restartAt = async (charges: number) => {
    await world.until(() => bar.charges.length >= charges);
    await world.pass(1);
    await world.close("bar");
    await world.open("bar");
    handle();
  };
  return { world, run, results, orphans, restartAt };
}

describe.each(["account", "contacts"])("%s", (kind) => {
  it.each(VARIANTS)("gives the result across restarts %s", async (_, variant) => {
    const bar = new Bar(14);
    const { world, results, orphans, restartAt } = await open(kind, variant(tab), bar, "undo");
    for (const charges of [4, 7, 12]) await restartAt(charges);
    await world.until(() => results.length === 2);
    await world.settle();
    expect([results, bar.charged]).toEqual([[sumOf(14), sumOf(14)], upTo(14)]);
    expect([bar.refunds, orphans, world.errors]).toEqual([[], [], []]);
  });

  it.each(["undo", "once"] as const)(
    "settles every %s step when it is cancelled",
    async (effect) => {
      const bar = new Bar(Infinity);
      const { world, run, orphans, restartAt } = await open(kind, tab, bar, effect);
      await restartAt(22);
      await world.until(() => bar.charges.length >= 26);
      run.cancel();
      await world.pass(120);
      expect(bar.refunds).toEqual(effect === "undo" ? bar.charges.toReversed() : []);
      expect(orphans.toSorted((a, b) => a - b)).toEqual(effect === "once" ? bar.charged : []);
    },
  );
});
