/** What a server's log and its clients get to read. */
import { format, inspect } from "node:util";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { claim } from "../../contracts/claim/generated/claim.protocol.ts";
import { Cluster } from "./cluster.ts";
import { plainShop } from "./shop.ts";

it("the callbacks' arguments are safe to log, and can still be read and copied", async () => {
  const user = { id: "ann", hash: "PRIVATE hash" };
  const params = { card: "PRIVATE card" };
  const given: Record<string, object[]> = {};
  const noting =
    <Answer>(name: string, answer: () => Answer) =>
    (...values: unknown[]) => ((given[name] = values as object[]), answer());
  const fail = () => Promise.reject(new Error("locked"));
  const shop = { Hold: { run: () => "held", undo: noting("undo", fail) }, Paid: () => "paid" };
  const cluster = await Cluster.of("memory", claim, {
    authenticate: noting("authenticate", () => user),
    actions: noting("actions", () => ({ shop })),
    save: noting("save", fail),
    ...Object.fromEntries(
      ["inputs", "onError", "onOrphan", "onReceipt", "observe"].map((name) => [
        name,
        noting(name, () => undefined),
      ]),
    ),
  });
  cluster.connect({ params, credential: "PRIVATE token", room: "desk" });
  await cluster.pass(30);
  expect(Object.keys(given)).toHaveLength(9);
  const [receipt] = given["onReceipt"] ?? [];
  for (const [name, values] of Object.entries(given)) {
    const log = format(...values) + inspect(values, { depth: null, showHidden: true });
    expect(log, name).not.toContain("PRIVATE");
  }
  expect(JSON.stringify(receipt)).toContain(params.card);
  const [orphan, client] = given["onOrphan"] ?? [];
  expect(JSON.parse(JSON.stringify(orphan))).toMatchObject({
    step: "Hold",
    answer: "held",
    user,
    session: { params },
  });
  const [, reported] = given["onError"] ?? [];
  expect(JSON.stringify([reported, { ...reported }])).not.toContain("PRIVATE");
  expect(reported).toMatchObject({ user, params });
  expect(structuredClone(orphan)).toMatchObject({ user, session: { params } });
  expect(JSON.parse(JSON.stringify(client))).toMatchObject({ user, params });
});

describe("an onError", () => {
  const locked = new Error("locked");
  async function failingWith(onError: (error: unknown) => void) {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const save = () => Promise.reject(locked);
    const cluster = await Cluster.of("memory", plainShop, { save, onError });
    cluster.connect();
    await cluster.pass(5);
    return warn.mock.calls.map(([warning]) => warning);
  }

  it("with a second parameter of its own gets the error", async () => {
    const lines: unknown[] = [];
    const report = (error: unknown, tag = "shop") => void lines.push([tag.toUpperCase(), error]);
    expect([await failingWith(report), lines]).toEqual([[], [["SHOP", locked]]]);
  });

  it("that throws loses neither error", async () => {
    const full = new Error("the log is full");
    const report = () => {
      throw full;
    };
    expect(await failingWith(report)).toEqual([locked, full]);
  });
});
