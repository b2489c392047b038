/** A bounded loop means the same with and without checkpoints, among peers and with a server. */
import { describe, expect, it } from "vitest";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { ask } from "../../../hosts/server/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { poll } from "../../contracts/checkpoints/generated/poll.protocol.ts";
import { rent } from "../../contracts/checkpoints/generated/rent.protocol.ts";
import { tab } from "../../contracts/checkpoints/generated/tab.protocol.ts";
import { watched } from "../server/shop.ts";
import { Bar, VARIANTS, guest, sumOf, upTo } from "./tab.ts";

const participants = { bar: "bar", guest: "ann" };
const HOSTS = [
  ["among peers", {}],
  ["with a server", { server: "bar" }],
] as const;

describe.each(VARIANTS)("%s", (_, variant) => {
  describe.each(HOSTS)("%s", (__, host) => {
    const start = async (bar: object, own: object = guest, limit = 100) => {
      const devices = fleet("bar", "ann");
      const actions = { bar, guest: own } as never;
      const options = { participants, params: { limit }, actions, ...host };
      const { runs } = await devices.start(variant(tab), options);
      return { devices, runs, ends: [watched(runs.bar.result), watched(runs.ann.result)] };
    };

    it.each([0, 3, 4, 5, 12])("gives the result of %i iterations", async (orders) => {
      const bar = new Bar(orders);
      const { runs } = await start(bar.actions(), guest, orders + 1);
      expect([await runs.bar.result, await runs.ann.result]).toEqual([
        sumOf(orders),
        sumOf(orders),
      ]);
      expect([bar.charged, bar.refunds]).toEqual([upTo(orders), []]);
      expect(new Set(bar.charges.map(({ idempotencyKey }) => idempotencyKey)).size).toBe(orders);
      expect([...bar.sessions]).toEqual(orders === 0 ? [] : [runs.bar.session.id]);
    });

    it.each([3, 8, 9])("fails beyond %i iterations, and undoes them all", async (limit) => {
      const bar = new Bar(Infinity);
      const { devices, ends } = await start(bar.actions(), guest, limit);
      await devices.skip("1m");
      expect(ends.map(({ error }) => error)).toMatchObject([
        { code: "Infeasible", what: `the loop 'Round' exceeded its limit of ${limit} iterations` },
        { code: "Aborted" },
      ]);
      expect([bar.charged, bar.refunds]).toEqual([upTo(limit), bar.charges.toReversed()]);
    });

    it.each(["undo", "once"] as const)(
      "settles every %s step if the step after the loop fails, also after a restart",
      async (kind) => {
        const bar = new Bar(21);
        const { devices, runs } = await start(bar.actions(kind), { ...guest, Tip: ask });
        await runs.ann.prompts()[Symbol.asyncIterator]().next();
        await devices.restart("bar");
        runs.ann.cancel();
        await devices.skip("1m");
        const orphans = runs.bar.orphans.map((orphan) => Reflect.get(orphan, "answer") as number);
        expect(bar.charged).toEqual(upTo(21));
        expect(bar.refunds).toEqual(kind === "undo" ? bar.charges.toReversed() : []);
        expect(orphans.toSorted((a, b) => a - b)).toEqual(kind === "once" ? upTo(21) : []);
      },
    );

    it("keeps the committed charges when it is cancelled, and does not wait for a receiver", async () => {
      const devices = fleet("owner", "ann");
      const [charged, refunded] = [Array<number>(), Array<number>()];
      const Charge = {
        run: ({ turn }: { turn: number }) => (charged.push(turn), turn),
        undo: (turn: number) => void refunded.push(turn),
      };
      const Invoice = ({ turn }: { turn: number }) =>
        turn < 21 ? turn : new Promise<never>(() => undefined);
      const { runs } = await devices.start(variant(rent), {
        participants: { owner: "owner", tenant: "ann" },
        actions: { owner: { Charge, Invoice, "More | End": () => "More" } },
        ...("server" in host && { server: "owner" }),
      });
      for (const run of [runs.owner, runs.ann]) run.result.catch(() => undefined);
      await devices.skip(30);
      await devices.stop("ann");
      await devices.skip("22m");
      await devices.restart("ann");
      runs.owner.cancel();
      await devices.skip("5m");
      expect([charged, refunded, runs.owner.orphans]).toEqual([upTo(22), [21], []]);
    });
  });

  it("keeps the side effects if only the last message's receiver times out", async () => {
    const devices = fleet("bar", "ann");
    const bar = new Bar(9);
    const tips: string[] = [];
    const Tip = { run: ask, undo: () => void tips.push("undone") };
    const { runs } = await devices.start(variant(tab), {
      participants,
      params: { limit: 100 },
      actions: { bar: bar.actions(), guest: { ...guest, Tip } },
    });
    const ends = [watched(runs.bar.result), watched(runs.ann.result)];
    for await (const prompt of runs.ann.prompts()) {
      await devices.offline("bar");
      await prompt.answer(1);
      break;
    }
    await devices.skip("1d");
    await devices.online("bar");
    await devices.skip("1d");
    expect(ends).toMatchObject([{ error: { reason: "Timeout" } }, { value: sumOf(9) }]);
    expect(runs.bar.errors.at(-1)).toMatchObject({ reason: "CompletedElsewhere" });
    expect([bar.refunds, tips]).toEqual([[], []]);
  });

  it("leaves no member behind", async () => {
    const devices = fleet("chair", "a", "b", "c");
    const { runs } = await devices.start(variant(poll), {
      participants: { chair: "chair", member: ["a", "b", "c"] },
      server: "chair",
      actions: {
        chair: { "Ask | End": async ({ turn }) => (turn < 20 ? "Ask" : "End") },
        member: { Vote: () => 1 },
      },
    });
    await devices.offline("c");
    expect(await runs.a.result).toBe(20);
    await devices.online("c");
    expect(await runs.c.result).toBe(20);
  });
});

it("fails at the first checkpoint if last has a class instance, also without a restart", async () => {
  const { bar } = tab.scripts;
  const carrying = (each: object) => ({ ...each, last: ["Sum", "Charge"] });
  // A `once` step could not return such a value.
  const changed = (node: ScriptNode) =>
    node.label === "Charge"
      ? { ...node, once: false }
      : node.instruction === "Loop"
        ? carrying(node)
        : node;
  const steps = changedBody(bar.steps, (body) => body.map(changed) as ScriptNode[]);
  const scripts = {
    ...tab.scripts,
    bar: { ...bar, rerun: true, steps, recursions: bar.recursions.map(carrying) },
  };
  const charges: number[] = [];
  const Charge = ({ turn }: { turn: number }) => (charges.push(turn), new URL("a:"));
  const actions = { bar: { ...new Bar(9).actions(), Charge }, guest };
  const { runs } = await fleet("bar", "ann").start({ ...tab, scripts } as typeof tab, {
    participants,
    params: { limit: 20 },
    actions: actions as never,
  });
  await expect(runs.bar.result).rejects.toThrow(
    /cannot make a checkpoint, because last.Charge is not plain data/,
  );
  await expect(runs.ann.result).rejects.toMatchObject({ code: "Aborted" });
  expect(charges).toEqual(upTo(4));
});
