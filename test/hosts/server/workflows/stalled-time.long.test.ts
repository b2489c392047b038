/** A session that stalls and is retried ends as it does without the stall, and after as much of its own time. */
import { describe, expect, test } from "vitest";
import type { Prompt } from "../../../../dsl/application/prompt.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import { afterStalls, withStallPeriod } from "../../../../runtime/wait/stall-periods.ts";
import type { StallPeriod } from "../../../../runtime/wait/stall-periods.ts";
import { ahead } from "../../../contracts/paused/generated/ahead.protocol.ts";
import { beside } from "../../../contracts/paused/generated/beside.protocol.ts";
import { optional } from "../../../contracts/paused/generated/optional.protocol.ts";
import { reminded } from "../../../contracts/paused/generated/reminded.protocol.ts";
import { sleepy } from "../../../contracts/paused/generated/sleepy.protocol.ts";
import type { AnyProtocol } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";

const MINUTE = 60;
/** No deadline falls on a multiple of it. */
const TICK = 53;
const CONTRACTS: readonly AnyProtocol[] = [optional, sleepy, ahead, beside, reminded];

/** The action at `failing` throws until the test clears it. */
function shopWith(failing?: string, retry?: object) {
  const log: string[] = [];
  const action = (step: string) => ({
    run: ({ Paid }: { Paid?: unknown }): number => {
      if (shop.failing === step) throw new Error("the bank is down");
      log.push(step);
      return Paid === undefined ? 0 : 1;
    },
    undo: () => void log.push(`undo ${step}`),
    ...(retry && { retry }),
  });
  const shop = { failing, log, actions: { Hold: action("Hold"), Done: action("Done") } };
  return shop;
}

type Shop = ReturnType<typeof shopWith>;

interface Stage {
  readonly pass: (seconds: number) => Promise<void>;
  readonly restart: () => Promise<void>;
  readonly isStalled: () => Promise<boolean>;
  readonly retry: () => Promise<unknown>;
  readonly prompt: () => Promise<Pick<Prompt, "deadline" | "answer"> | undefined>;
  readonly end: () => Promise<unknown>;
}

/** Follows the guest's run. */
function following(run: {
  prompts: () => AsyncIterable<Prompt>;
  result: Promise<unknown>;
}): Pick<Stage, "prompt" | "end"> {
  let latest: Prompt | undefined;
  let end: unknown;
  void (async () => {
    for await (const prompt of run.prompts()) latest = prompt;
    end = await run.result.then(
      (value) => ({ value }),
      () => "failed",
    );
  })();
  return {
    prompt: async () => (latest?.signal.aborted === false ? latest : undefined),
    end: async () => end,
  };
}

const guest = { Paid: ask };

async function onServe(
  protocol: AnyProtocol,
  { actions: shop }: Shop,
  hasClient: boolean,
): Promise<Stage> {
  const office = await officeOf("SQLite", protocol, {
    onFailure: "stall",
    lease: "1d",
    ...(hasClient ? { role: "shop", actions: { shop } } : { actions: { shop, guest } }),
  });
  const listed = async () => (await office.service.list())[0];
  const stage = {
    pass: (seconds: number) => office.cluster.pass(seconds),
    restart: () => office.restart(),
    isStalled: async () => (await listed())?.stalled !== undefined,
    retry: async () => office.service.retry((await listed())?.id ?? ""),
  };
  if (hasClient)
    return {
      ...stage,
      ...following(office.cluster.connect({ role: "guest", actions: { guest } }).run),
    };
  await office.service.start({ id: "b" });
  return {
    ...stage,
    prompt: async () => {
      const [prompt] = await office.service.prompts();
      return (
        prompt && {
          deadline: prompt.deadline,
          answer: (value) => office.service.answer("b", "Paid", value),
        }
      );
    },
    end: async () =>
      (await listed())
        ? undefined
        : office.service.result("b").then(
            (value) => ({ value }),
            () => "failed",
          ),
  };
}

async function onFleet(protocol: AnyProtocol, shop: Shop, hasClient: boolean): Promise<Stage> {
  const world = fleet("server", "client");
  const { runs } = await world.start(protocol, {
    participants: { shop: "server", guest: hasClient ? "client" : "server" },
    server: "server",
    onFailure: "stall",
    actions: { shop: shop.actions, guest },
  });
  return {
    pass: world.skip,
    restart: () => world.restart("server"),
    isStalled: async () => runs.server.stalled !== undefined,
    retry: () => runs.server.retry(),
    ...following(hasClient ? runs.client : runs.server),
  };
}

/**
 * Plays the session to its end. A guest who pays does so at the third tick that finds the prompt open.
 *
 * @param length of the stall, in seconds. The server restarts during and after one of more than a minute
 */
async function play(stage: Stage, shop: Shop, pays: boolean, length = 0) {
  const deadlines: number[] = [];
  await stage.pass(0);
  for (let tick = 0; tick < 30; tick += 1) {
    if (await stage.isStalled()) {
      if (length > MINUTE) await stage.restart();
      await stage.pass(length);
      shop.failing = undefined;
      await stage.retry();
      await stage.pass(0);
      if (length > MINUTE) await stage.restart();
    }
    await stage.pass(TICK);
    const [prompt, end] = [await stage.prompt(), await stage.end()];
    if (end !== undefined) return { end, log: shop.log.toSorted(), tick, deadlines };
    if (prompt && deadlines.push(prompt.deadline ?? 0) === 3 && pays) await prompt.answer(7);
  }
  throw new Error("the session has not ended");
}

describe.each([
  ["serve", onServe, false, [MINUTE, 9 * DAY]],
  ["serve with a client", onServe, true, [4 * MINUTE]],
  ["fleet", onFleet, false, [MINUTE, 9 * DAY]],
  ["fleet with a client", onFleet, true, [MINUTE, 9 * DAY]],
] as const)("on %s", (_, open, hasClient, lengths) => {
  const cases = CONTRACTS.flatMap((each) =>
    [true, false].map((pays) => [each.name, pays, each] as const),
  );

  test.each(cases)("%s, paid: %s", async (name, pays, protocol) => {
    const run = async (shop: Shop, length?: number) =>
      play(await open(protocol, shop, hasClient), shop, pays, length);
    const usual = await run(shopWith());
    if (pays) expect(usual.end).toHaveProperty("value");
    for (const step of pays ? ["Hold", "Done"] : ["Hold"])
      for (const length of lengths) {
        const { end, log, tick, deadlines } = await run(shopWith(step), length);
        expect({ step, length, end, log }).toEqual({
          step,
          length,
          end: usual.end,
          log: usual.log,
        });
        // The other stalls begin between two ticks, and so last longer than `length`.
        if (step !== "Hold" || name === "reminded") continue;
        expect([tick, deadlines.length]).toEqual([usual.tick, usual.deadlines.length]);
        // A restarted server wakes a session in the second after its timer.
        for (const [at, deadline] of deadlines.entries())
          expect((deadline - (usual.deadlines[at] ?? 0)) / 1000).toBeOneOf([length, length + 1]);
      }
  });

  test.each([optional, ahead] as AnyProtocol[])(
    "$name: the guest gets ahead while the attempts fail",
    async (protocol) => {
      const shop = shopWith("Hold", { attempts: 2, delay: "210s" });
      const { end, log } = await play(
        await open(protocol, shop, hasClient),
        shop,
        protocol.name === "ahead",
        MINUTE,
      );
      expect([end === "failed", log]).toEqual([false, ["Done", "Hold"]]);
    },
  );
});

async function stalledBeside() {
  const shop = shopWith("Hold");
  const office = await officeOf("SQLite", beside, {
    onFailure: "stall",
    actions: { shop: shop.actions, guest },
  });
  await office.service.start({ id: "b" });
  await office.cluster.pass(DAY);
  shop.failing = undefined;
  return { shop, office };
}

test("a stalled action that becomes a prompt has its full time", async () => {
  const { shop, office } = await stalledBeside();
  await office.restart({ actions: { shop: { ...shop.actions, Hold: ask }, guest } }, beside, DAY);
  await office.service.retry("b");
  await office.cluster.pass(MINUTE - 5);
  const prompts = await office.service.prompts();
  const now = office.cluster.time.epoch();
  expect(prompts.map(({ deadline = 0 }) => deadline / 1000 - now)).toEqual([2 * MINUTE + 5, 5]);
  for (const { step } of prompts) await office.service.answer("b", step, 7);
  expect(await office.service.result("b")).toBe(7);
});

test("an answer counts between the retry and the roles' next run", async () => {
  const { service } = (await stalledBeside()).office;
  await Promise.all([service.retry("b"), service.answer("b", "Paid", 7)]);
  expect(await service.result("b")).toBe(7);
});

test("a session keeps few stalls, and all of their time", () => {
  const all = Array.from({ length: 99 }, (_, at): StallPeriod => [
    at * 10,
    at * 10 + 1,
    at * 10 + 3,
  ]);
  const kept = all.reduce(withStallPeriod, []);
  expect([kept.length, afterStalls(kept, 1000, 0)]).toEqual([16, 1297]);
});
