/** What a server's log and its clients get to read. */
import { format, inspect } from "node:util";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { withVersions } from "../../../runtime/index.ts";
import { claim } from "../../contracts/claim/generated/claim.protocol.ts";
import { vetted } from "../../contracts/claim/generated/vetted.protocol.ts";
import { edited } from "../../runtime/scripts.ts";
import { Cluster } from "./cluster.ts";
import type { AnyProtocol } from "./cluster.ts";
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

describe("serve warns of steps that a client can read without receiving them", () => {
  const protocol = vetted as AnyProtocol;
  const actions = {
    shop: { Brief: () => "the brief" },
    bank: { Risk: () => "the risk", Limit: () => "the limit", Rate: { Score: () => "the score" } },
  };
  const juror = { actions: { juror: { Vote: () => "yes" } } };

  async function served(version = protocol, more = {}) {
    const warnings: string[] = [];
    const spy = vi.spyOn(process, "emitWarning").mockImplementation((text, options) => {
      expect(options).toEqual({ code: "AURA_UNSEALED_STEP" });
      warnings.push(String(text));
    });
    onTestFinished(() => spy.mockRestore());
    return {
      warnings,
      cluster: await Cluster.of("memory", version, { role: ["shop", "bank"], actions, ...more }),
    };
  }

  it("between its own roles and in their calls, unless they are sealed or empty", async () => {
    const { cluster, warnings } = await served();
    const { run } = cluster.connect({ role: ["customer", "juror"], ...juror });
    await cluster.pass(20);
    await run.result;
    expect(warnings).toEqual([expect.stringContaining("at Risk, Rate.Score, because")]);
    const receipt = JSON.stringify(await run.receipt());
    expect(receipt).toContain("the risk");
    expect(receipt).not.toContain("the limit");
  });

  it("in an earlier version", async () => {
    const { warnings } = await served(withVersions(edited(protocol), protocol));
    expect(warnings[1]).toMatch(/^vetted, version .* Risk.* stop serving it/);
  });

  it("to other clients of a room, once", async () => {
    const { cluster, warnings } = await served(protocol, { families: { juror: 2 } });
    for (const credential of ["bob", "cy"])
      cluster.connect({ role: "juror", room: "court", credential, ...juror });
    await cluster.pass();
    expect(warnings.slice(1)).toEqual([expect.stringMatching(/plays juror .* at Brief, because/)]);
  });
});
