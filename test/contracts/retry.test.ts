/** An action with `retry` is tried again, and its effect is still kept, undone or reported. */
import { describe, expect, it, vi } from "vitest";
import { ProtocolError, ask } from "../../index.ts";
import type { Retry } from "../../index.ts";
import { withVersions } from "../../runtime/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { flaky } from "../fixtures/protocols/flaky/generated/flaky.protocol.ts";
import { tryBooking } from "../fixtures/protocols/saga/generated/try-booking.protocol.ts";
import type { Desk } from "../fixtures/protocols/saga/optional.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { Cluster } from "../hosts/server/cluster.ts";
import type { AnyProtocol } from "../hosts/server/cluster.ts";
import { edited } from "../runtime/scripts.ts";
import { claim } from "./claim/generated/claim.protocol.ts";
import { tip } from "./claim/generated/tip.protocol.ts";

const params = { card: "visa" };
const participants = { customer: "ann", shop: "app" } as const;
const THRICE: Retry = { attempts: 3, delay: "10s" };

/** Its action throws so often, and then pays. */
function bank(failures: number) {
  const times: number[] = [];
  const keys = new Set<string>();
  const run = vi.fn<
    (context: { epoch: number; idempotencyKey: string }) => string | Promise<string>
  >(({ epoch, idempotencyKey }) => {
    keys.add(idempotencyKey);
    if (times.push(epoch) <= failures) throw new Error(`busy ${times.length}`);
    return "paid";
  });
  return { times, keys, run, undo: vi.fn<() => void>() };
}

async function claimed({ run, undo }: ReturnType<typeof bank>, retry = THRICE) {
  const devices = fleet("ann", "app");
  const release = vi.fn<() => void>();
  const shop = { Hold: { run: () => "held", undo: release }, Paid: { run, undo, retry } };
  const { runs } = await devices.start(claim, {
    server: "app",
    params,
    participants,
    actions: { shop },
    actionTimeout: 0,
  });
  return { devices, release, ...runs };
}

describe("retry", () => {
  it("doubles the pause up to maxDelay, keeps the key, and tells observers", async () => {
    const pay = bank(4);
    const { ann, app } = await claimed(pay, { attempts: 5, delay: "10s", maxDelay: "30s" });
    expect(await ann.result).toBe("paid");
    expect([pay.times, pay.keys.size, app.orphans, app.errors]).toEqual([
      [0, 10, 30, 60, 90],
      1,
      [],
      [],
    ]);
    const told = [];
    for await (const notice of app.events())
      if ("attempt" in notice) told.push(`${notice.attempt} at ${notice.deadline}`);
    expect(told).toEqual(["2 at 10", "3 at 30", "4 at 60", "5 at 90"]);
  });

  it("keeps its count and its times across restarts, and reports the last error with its key", async () => {
    const pay = bank(9);
    const { devices, app, release } = await claimed(pay);
    for (const seconds of [3, 3, 9]) await devices.skip(seconds).then(() => devices.restart("app"));
    await expect(app.result).rejects.toMatchObject({
      reason: "ActionFailed",
      cause: { message: "busy 3" },
    });
    await devices.restart("app");
    expect([pay.times, pay.undo.mock.calls]).toEqual([[0, 10, 30], []]);
    const [idempotencyKey] = pay.keys;
    expect(app.orphans).toMatchObject([
      { status: "threw", error: { message: "busy 3" }, idempotencyKey, resumes: false },
    ]);
    expect(release).toHaveBeenCalledOnce();
  });

  it.each([
    ["busy 1", 0],
    ["busy 2", 1],
  ])(
    "reports a final error only if an earlier attempt may have succeeded: %s",
    async (text, count) => {
      const isFinal = (error: unknown) => String(error).includes(text);
      const { app } = await claimed(bank(9), { ...THRICE, isFinal });
      await expect(app.result).rejects.toMatchObject({ cause: { message: text } });
      expect(app.orphans).toHaveLength(count);
    },
  );

  it("reports an attempt that a crash cut off, although all later ones threw", async () => {
    const pay = bank(9);
    pay.run.mockReturnValueOnce(new Promise(() => undefined));
    const { devices, app } = await claimed(pay);
    await devices.restart("app");
    await devices.restart("app");
    await devices.skip("1m");
    expect(pay.times).toEqual([0, 10, 30]);
    expect(app.orphans).toMatchObject([{ step: "Paid", status: "threw", resumes: false }]);
  });

  it.each(["ann", "app"] as const)(
    "stops when %s cancels, and shows the last error",
    async (who) => {
      const pay = bank(1);
      const { devices, release, ...runs } = await claimed(pay);
      runs[who].cancel("enough");
      await devices.skip("1h");
      const error = { message: "busy 1" };
      const cause = who === "app" ? "enough" : error;
      await expect(runs.app.result).rejects.toMatchObject({ reason: "Cancelled", cause });
      expect(runs.app.orphans).toMatchObject([{ step: "Paid", status: "threw", error }]);
      expect([pay.times, pay.undo.mock.calls, release.mock.calls.length]).toEqual([[0], [], 1]);
    },
  );

  it("makes no attempt for the sake of undo, if the session ended while the device was down", async () => {
    const pay = bank(1);
    const { devices, ann, app } = await claimed(pay);
    await devices.stop("app");
    ann.cancel();
    await devices.skip("1m");
    await devices.restart("app");
    await devices.skip("1m");
    expect(pay.times).toEqual([0]);
    expect(app.orphans).toMatchObject([{ status: "threw", error: { message: "busy 1" } }]);
  });

  it("stops at the deadline of an optional step, whose contract has the retry", async () => {
    const { run, times } = bank(9);
    const devices = fleet("ann", "app");
    const { runs } = await devices.start(tip, { participants, actions: { shop: { Tip: run } } });
    await runs.app.result;
    await devices.skip("1h");
    expect(times).toEqual([0, 4]);
    expect(runs.app.orphans).toMatchObject([{ step: "Tip", status: "threw" }]);
  });

  it("does not retry a replay", async () => {
    const hold = bank(1);
    const devices = fleet("ann", "app");
    // The copy reads `device`, so the replay calls the action.
    const run = (context: Parameters<typeof hold.run>[0]) => hold.run({ ...context });
    const shop = { Hold: { run, retry: THRICE }, Paid: ask };
    await devices.start(claim, { params, participants, inputs: () => ({}), actions: { shop } });
    await devices.skip("1m");
    hold.run.mockClear().mockRejectedValue(new Error("gone"));
    await devices.restart("app");
    await devices.skip("1h");
    expect(hold.run).toHaveBeenCalledOnce();
  });

  it("counts for each inline action, receiver, member and iteration", async () => {
    const calls = new Map<string, number>();
    const call = (key: string): string => {
      calls.set(key, (calls.get(key) ?? 0) + 1);
      if (calls.get(key) === 1) throw new Error("busy");
      return "yes";
    };
    await fleet("a", "b", "c").play(flaky, {
      participants: { chair: "a", member: ["b", "c"] },
      inputs: () => ({ call }),
    });
    expect([...calls.values()]).toEqual(Array.from({ length: 12 }, () => 2));
  });
});

describe("a final error", () => {
  it.each([
    ["says so", () => true, []],
    ["throws", () => expect.unreachable(), ["retry.isFinal threw"]],
    [
      "is async",
      () => Promise.reject(new Error("no")) as never,
      ["retry.isFinal returned a promise"],
    ],
  ])("is the cause if isFinal %s", async (_, isFinal, errors) => {
    const { app } = await claimed(bank(1), { ...THRICE, isFinal });
    await expect(app.result).rejects.toMatchObject({ cause: { message: "busy 1" } });
    expect(app.errors.map(({ what }) => what.split(",")[0])).toEqual(errors);
  });

  const refusal = new ProtocolError({
    code: "Aborted",
    reason: "Declined",
    what: "no",
    todo: "Go",
  });

  it.each([
    ["a refusal", () => Promise.reject(refusal)],
    ["an answer that the schema refuses", () => 5 as never],
  ])("is also %s", async (_, first) => {
    const pay = bank(0);
    pay.run.mockImplementationOnce(first);
    await expect((await claimed(pay)).app.result).rejects.toBeInstanceOf(ProtocolError);
    expect(pay.run).toHaveBeenCalledOnce();
  });
});

it.each([
  [3, "retry is not an object"],
  [{ delay: "1s" }, "retry.attempts is missing"],
  [{ attempts: 0 }, "retry.attempts is invalid"],
  [{ attempts: 2, delay: "100ms" }, "retry.delay is invalid"],
  [{ attempts: 2, delay: 500 }, "retry.delay is invalid"],
  [{ attempts: 2, maxDelay: -1 }, "retry.maxDelay is invalid"],
  [{ attempts: 2, isFinal: true }, "retry.isFinal is invalid"],
  [{ attempts: 2, backoff: 2 }, "'backoff' is not an option of retry"],
])("retry: %j is refused before the session", async (retry, what) => {
  await expect(claimed(bank(0), retry as never)).rejects.toMatchObject({
    code: "InvalidInput",
    what,
    where: { step: "Paid" },
  });
});

it("a prompt takes no retry", async () => {
  await expect(claimed({ ...bank(0), run: ask as never })).rejects.toThrow(
    "Remove actions.shop.Paid.retry",
  );
});

it("a stored session leaves memory between attempts, and continues under the next version", async () => {
  const { run, undo, times } = bank(2);
  const shop = { Hold: () => "held", Paid: { run, undo, retry: { attempts: 3, delay: "10m" } } };
  const actions = vi.fn<() => object>(() => ({ shop }));
  const protocol = claim as AnyProtocol;
  const cluster = await Cluster.of("SQLite", protocol, { actions });
  const folder = temporaryFolder();
  const first = cluster.connect({ folder, params });
  await cluster.pass();
  await cluster.first.close();
  expect(cluster.time.epoch()).toBe(0);
  void first.run.close();
  await cluster.start({}, withVersions(edited(protocol), protocol));
  await cluster.pass(1700);
  actions.mockClear();
  await cluster.pass(110);
  expect(actions).toHaveBeenCalledOnce();
  expect(times.map((time) => Math.floor(time / 60))).toEqual([0, 10, 30]);
  const second = cluster.connect({ folder, params });
  await cluster.pass(1);
  expect([second.value, cluster.errors, cluster.orphans]).toEqual(["paid", [], []]);
});

it("an action that has failed for good in an optional call is not called after a restart", async () => {
  const book = vi.fn<Desk["book"]>((step) => {
    if (step === "Pay") throw new Error("declined");
    return step;
  });
  const saw = vi.fn<Desk["saw"]>().mockReturnValueOnce(new Promise(() => undefined));
  const devices = fleet("agency", "hotel");
  const { runs } = await devices.start(tryBooking, {
    participants: { agency: "agency", hotel: "hotel" },
    inputs: () => ({ book, saw, cancel: () => undefined }),
    actionTimeout: 0,
  });
  await devices.skip("1m");
  await devices.restart("agency");
  await runs.agency.result;
  await devices.skip("1h");
  expect(book.mock.calls.map(([step]) => step)).toEqual(["Hold", "Room", "Pay"]);
  expect(runs.agency.orphans).toEqual([]);
});
