/** A replay does not call an action with `commits` or `retry` again, unless the role needs that call. */
import { expect, it, onTestFinished, vi } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { ask } from "../../../index.ts";
import { nightly } from "../../fixtures/protocols/commits/generated/nightly.protocol.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { compute, protocolOf, say, scriptOf, sleep } from "../scripts.ts";
import { claim } from "../../contracts/claim/generated/claim.protocol.ts";

type Action = (context: { device: object }) => unknown;

const retry = { attempts: 2 };

it("calls a stream's commit point once in each iteration", async () => {
  const Paid = vi.fn<() => number>(() => 1);
  const office = await officeOf("SQLite", nightly, {
    actions: { hotel: { Room: ask }, bank: { Paid } },
  });
  await office.service.start({ id: "stay" });
  for (const night of [1, 2, 3]) {
    await office.steps();
    const [prompt] = await office.service.prompts();
    await office.service.answer("stay", "Room", night, { promptId: prompt?.promptId ?? "" });
    await office.steps();
    await office.restart();
  }
  expect(Paid).toHaveBeenCalledTimes(3);
});

it.each<[string, Action, number, string?]>([
  ["gives plain data", () => "held", 1],
  ["reads device", ({ device }) => typeof device, 2, "it reads device"],
  ["gives a function", () => Math.abs, 2, "not plain data"],
])("a passed action with retry that %s", async (_, action, calls, warning) => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const run = vi.fn<Action>(action);
  const office = await officeOf("SQLite", claim, {
    inputs: () => ({}),
    actions: { shop: { Hold: { run, retry }, Paid: ask } },
  });
  await office.service.start({ id: "one", params: { card: "visa" } });
  await office.steps();
  await office.restart();
  await office.service.answer("one", "Paid", "paid");
  await office.steps();
  expect([run.mock.calls.length, office.cluster.outcomes]).toEqual([calls, ["completed"]]);
  expect(
    warn.mock.calls.flat().filter((text) => typeof text === "string" && text.includes("Hold")),
  ).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)]);
});

it("journals a shared computation with retry", async () => {
  const rate = vi.fn<() => number>(() => 3);
  const shared = { ...compute("Rate", rate), given: [], retry } as ScriptNode;
  const shop = scriptOf("shop", shared, sleep("Rest", 600), say("Done", "done"));
  const office = await officeOf("SQLite", protocolOf({ shop }), {});
  await office.service.start({ id: "one" });
  await office.steps();
  await office.restart();
  await office.cluster.pass(700);
  expect([rate.mock.calls.length, office.cluster.outcomes]).toEqual([1, ["completed"]]);
});
