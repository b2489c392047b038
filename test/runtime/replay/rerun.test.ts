/** How long a resumed role waits for the functions whose answers it has. */
import { expect, it } from "vitest";
import { accepted } from "../../../dsl/model/action.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { deferred, shopWorld, stateOf } from "../endings/shop.ts";
import { compute, protocolOf, say, scriptOf } from "../scripts.ts";
import { never, waits } from "./hosts.ts";

/** The shop restarts after its steps, `away` epochs into the customer's wait of 100. */
async function restarted(replayed: readonly (() => unknown)[], away = 0) {
  let isLater = false;
  const steps = replayed.map((action, at): ScriptNode =>
    compute(`Step${at}`, () => (isLater ? action() : at)),
  );
  const done = say("Done", ({ Step0 }: { Step0: number }) =>
    isLater ? { text: `${Step0}` } : never(),
  );
  const world = shopWorld(
    protocolOf({
      customer: scriptOf("customer", waits("Done", "shop", { within: 100 })),
      shop: { ...scriptOf("shop", ...steps, done), rerun: true },
    }),
  );
  const run = world.order();
  await world.join();
  await world.close();
  await world.advance(away);
  isLater = true;
  world.reopen();
  await world.join();
  return { world, run };
}

it("keeps their order while each answers within five seconds", async () => {
  const slow = [deferred(), deferred(), deferred(), deferred()];
  let calls = 0;
  const { world, run } = await restarted(
    slow.map(
      ({ promise }) =>
        () => ((calls += 1), promise),
    ),
  );
  for (const [at, { resolve }] of slow.entries()) {
    await world.advance(4);
    expect([calls, await stateOf(run)]).toEqual([at + 1, "running"]);
    resolve("another answer");
  }
  expect(await run.result).toEqual({ text: "0" });
});

it("waits less than ten seconds for any number that hang, and reports no late answer", async () => {
  const late = deferred();
  const { world, run } = await restarted(Array.from({ length: 50 }, () => () => late.promise));
  await world.advance(9);
  expect(await stateOf(run)).toEqual({ text: "0" });
  late.resolve(1);
  await world.advance(1);
  expect(world.orphans).toEqual([]);
});

it.each([96, 99])("meets the peer's deadline when it resumes at %i of 100", async (away) => {
  const { world, run } = await restarted([never, never], away);
  await world.advance(99 - away);
  expect(await stateOf(run)).toEqual({ text: "0" });
});

it.each([
  ["caller", ["Instance", "Inner", "Done"]],
  ["callee", ["accept", "Local", "Instance", "Sent", "Done"]],
])("with rerun: false in the %s, calls only %j", async (quiet, expected) => {
  const calls: string[] = [];
  let isLater = false;
  const logged =
    <T>(name: string, answer: T) =>
    () => (calls.push(name), answer);
  const headOf = (name: string) => ({ rerun: name !== quiet });
  const script = { ...scriptOf("shop", compute("Inner", logged("Inner", 1))), ...headOf("callee") };
  const shop = scriptOf(
    "shop",
    waits("Order", "customer", { accept: logged("accept", accepted) }),
    compute("Local", logged("Local", "first")),
    // The journal cannot hold its answer.
    compute("Instance", logged("Instance", new URL("tea:1"))),
    say("Sent", logged("Sent", { text: "" })),
    {
      instruction: "RunSubProtocol",
      label: "Call",
      script,
      roles: { shop: "shop" },
      params: () => ({}),
    },
    say("Done", ({ Local }: { Local: string }) =>
      isLater ? logged("Done", { text: Local })() : never(),
    ),
  );
  const customer = scriptOf("customer", say("Order", "tea"), waits("Done", "shop"));
  const world = shopWorld(protocolOf({ customer, shop: { ...shop, ...headOf("caller") } }));
  const run = world.order();
  await world.join();
  await world.close();
  calls.length = 0;
  isLater = true;
  world.reopen();
  await world.join();
  expect([await run.result, calls]).toEqual([{ text: "first" }, expected]);
});
