/** A stored session that sleeps, stalls or is woken late continues as a resident one would. */
import { AsyncLocalStorage } from "node:async_hooks";
import * as api from "@opentelemetry/api";
import { BasicTracerProvider } from "@opentelemetry/sdk-trace-base";
import { describe, expect, it, vi } from "vitest";
import * as z from "zod";
import { event } from "../../../../dsl/model/event.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { spansTo } from "../../../../runtime/index.ts";
import { closing } from "../../../contracts/calendar/generated/closing.protocol.ts";
import { lodging } from "../../../contracts/calendar/generated/lodging.protocol.ts";
import { pondered } from "../../../contracts/calendar/generated/pondered.protocol.ts";
import { quoted } from "../../../contracts/calendar/generated/quoted.protocol.ts";
import { reminded } from "../../../contracts/calendar/generated/reminded.protocol.ts";
import { watching } from "../../../contracts/calendar/generated/watching.protocol.ts";
import { never, pair, waits } from "../../../runtime/replay/hosts.ts";
import { say } from "../../../runtime/scripts.ts";
import type { StoreName } from "../cluster.ts";
import { DAY, FINE, expenses, mia, officeOf, refused, taxi } from "./office.ts";
import type { OfficeOptions } from "./office.ts";

const broken = {
  actions: () => {
    throw new Error("down");
  },
};

async function booked(Payout: unknown, options: OfficeOptions = {}, store: StoreName = "SQLite") {
  const undo = vi.fn<() => void>();
  const actions = { platform: { Charge: { run: () => 1, undo }, Payout } };
  const office = await officeOf(store, lodging, { actions, ...options });
  await office.service.start({ id: "stay" });
  await office.cluster.pass();
  return Object.assign(office, { undo });
}

type Booked = Awaited<ReturnType<typeof booked>>;

/** Each ends with the roles just woken, a day after their timer. */
const DELAYS = {
  "an outage": (office: Booked) => office.restart({}, lodging, 4 * DAY),
  "a stall": async (office: Booked) => {
    await office.restart(broken, lodging, 3 * DAY);
    await office.cluster.pass(600);
    await office.restart({}, lodging, DAY);
  },
  "a suspended process": async ({ cluster }: Booked) => {
    cluster.first.machine.pause();
    await cluster.pass(4 * DAY);
    cluster.first.machine.resume();
  },
};

describe.each([
  ["an outage", "SQLite"],
  ["a stall", "SQLite"],
  ["a suspended process", "SQLite"],
  ["a suspended process", "memory"],
] as const)("after %s over a timer, on %s", (delay, store) => {
  async function woken(Payout: unknown) {
    const office = await booked(Payout, {}, store);
    await DELAYS[delay](office);
    await office.cluster.pass(4);
    return office;
  }

  it("the session completes", async () => {
    const { service, undo } = await woken(() => 7);
    expect([await service.result("stay"), undo.mock.calls]).toEqual([7, []]);
  });

  it("the next prompt gets its time, and keeps its deadline through a restart", async () => {
    const office = await woken(ask);
    const [{ deadline = 0 } = {}] = await office.service.prompts();
    const left = deadline / 1000 - office.cluster.time.epoch();
    expect(left).toBeGreaterThanOrEqual(6);
    await office.restart({}, lodging, left - 1);
    expect(await office.service.prompts()).toMatchObject([{ deadline }]);
    await office.cluster.pass(5);
    await refused(office.service.result("stay"), "Timeout");
  });

  it("an action that hangs still times out", async () => {
    const { service, cluster } = await woken(never);
    await cluster.pass(30);
    await refused(service.result("stay"), "Timeout");
  });
});

it("completes sessions that queue behind wakesPerSecond for longer than their deadline", async () => {
  const { service, cluster } = await booked(() => 7, { limits: { wakesPerSecond: 1 } });
  for (let id = 1; id < 25; id += 1) await service.start({ id: String(id) });
  await cluster.pass(3 * DAY + 30);
  expect(cluster.outcomes).toEqual(Array(25).fill("completed"));
});

it("completes a session whose process died in an action, however much later", async () => {
  const { cluster } = await booked(vi.fn<() => unknown>(() => 7).mockImplementationOnce(never));
  await cluster.pass(3 * DAY + 2);
  cluster.first.kill();
  await cluster.pass(DAY);
  const { service } = await cluster.start();
  await cluster.pass(4);
  expect(await service.result("stay")).toBe(7);
});

describe.each([
  ["SQLite", 8],
  ["SQLite", 15],
  ["SQLite", DAY],
  ["memory", DAY],
] as const)("an action on %s whose process is suspended for %i s", (store, seconds) => {
  async function suspended() {
    let finish: (answer: number) => void = () => undefined;
    const office = await booked(() => new Promise((resolve) => (finish = resolve)), {}, store);
    const { cluster } = office;
    await cluster.pass(3 * DAY + 2);
    cluster.first.machine.pause();
    await cluster.pass(seconds);
    cluster.first.machine.resume();
    await cluster.pass(5);
    return Object.assign(office, { finish });
  }

  it("gets the rest of its time", async () => {
    const { service, finish, undo } = await suspended();
    finish(7);
    expect([await service.result("stay"), undo.mock.calls]).toEqual([7, []]);
  });

  it("still times out if it hangs", async () => {
    const { service, cluster } = await suspended();
    await cluster.pass(30);
    await refused(service.result("stay"), "Timeout");
  });
});

describe.each([
  [15, "with"],
  [15, "without"],
  [25, "with"],
  [100, "with"],
  [100, "without"],
])("a prompt that is reached while the database is down for %i s, %s onPrompt", (seconds, hook) => {
  async function opened() {
    let finish: (answer: number) => void = () => undefined;
    const Quote = vi
      .fn<() => unknown>(() => 1)
      .mockReturnValueOnce(new Promise((resolve) => (finish = resolve)));
    const onPrompt = vi.fn<() => void>();
    const { service, cluster } = await officeOf("SQLite", quoted, {
      actions: { platform: { Quote }, guest: { Confirm: ask } },
      ...(hook === "with" && { onPrompt }),
    });
    await service.start({ id: "room" });
    cluster.first.machine.database = "down";
    finish(1);
    await cluster.pass(seconds);
    cluster.first.machine.database = "up";
    await cluster.pass(4);
    const [{ deadline = 0 } = {}] = await service.prompts();
    expect(onPrompt.mock.calls.map((call) => call.at(0))).toMatchObject(
      hook === "with" ? [{ deadline }] : [],
    );
    return { service, cluster, left: deadline / 1000 - cluster.time.epoch() };
  }

  it("gets its full time", async () => {
    const { service, cluster, left } = await opened();
    expect(left).toBeGreaterThanOrEqual(16);
    await cluster.pass(left - 1);
    await service.answer("room", "Confirm", 2);
    expect(await service.result("room")).toBe(2);
  });

  it("expires at the deadline that it shows", async () => {
    const { service, cluster, left } = await opened();
    await cluster.pass(left + 3);
    await refused(service.result("room"), "Timeout");
  });
});

describe("a webhook that comes after a race's timer goes to the next prompt", () => {
  async function polling(work: () => unknown = () => "") {
    const seen: string[] = [];
    const Check = ({ Event = "timer" }) => (seen.push(Event), work());
    const actions = { provider: { Event: ask }, app: { Check } };
    const office = await officeOf("SQLite", watching, { actions });
    await office.service.start({ id: "job" });
    return Object.assign(office, { seen });
  }

  it("while the next action still runs", async () => {
    let finish: (answer: string) => void = () => undefined;
    const office = await polling(() => new Promise((resolve) => (finish = resolve)));
    await office.cluster.pass(602);
    expect(await office.steps()).toEqual([]);
    await office.service.answer("job", "Event", "paid", { key: "k" });
    finish("");
    await office.cluster.pass();
    expect([office.seen, office.cluster.orphans]).toEqual([["timer", "paid"], []]);
  });

  it.each([
    ["has not been woken yet", {}],
    ["is stalled", broken],
  ])("while the session %s", async (_, options) => {
    const office = await polling();
    await office.restart(options, watching, 700);
    await office.service.answer("job", "Event", "paid", { key: "k" });
    await office.restart({}, watching, 60);
    await office.cluster.pass(5);
    expect([office.seen, office.cluster.orphans]).toEqual([["timer", "paid"], []]);
  });
});

it("does not judge a stored answer again when its role wakes", async () => {
  let isFree = true;
  const Seat = event(
    "Seat",
    z.string().refine(() => isFree),
    "device",
  );
  const protocol = pair([waits("Seat", "b", { event: Seat })], [say("Seat", ask, Seat)]);
  const office = await officeOf("SQLite", protocol, {});
  await office.service.start({ id: "flight" });
  await office.restart({ inputs: broken.actions });
  await office.service.answer("flight", "Seat", "4A");
  isFree = false;
  await office.restart({}, protocol, DAY);
  await office.cluster.pass(5);
  expect(await office.service.result("flight")).toBe("4A");
});

it("takes an answer in a stall if only the wait for an earlier, answered step is overdue", async () => {
  const actions = { buyer: { Offer: ask }, seller: { Accept: ask } };
  const office = await officeOf("SQLite", closing, { actions });
  await office.service.start({ id: "house" });
  await office.restart(broken, closing, 500);
  await office.service.answer("house", "Offer", 1);
  await office.cluster.pass(400);
  await office.service.answer("house", "Accept", 2);
  await office.restart({}, closing, DAY);
  await office.cluster.pass(5);
  expect(office.cluster.outcomes).toEqual(["completed"]);
});

it("lets the deadline of a prompt run while a timer beside it is late", async () => {
  const office = await officeOf("SQLite", reminded, { actions: { guest: { Reply: ask } } });
  await office.service.start({ id: "party" });
  await office.restart({}, reminded, 2 * DAY);
  await office.cluster.pass(DAY - 5);
  expect(await office.steps()).toEqual(["Reply"]);
  await office.cluster.pass(10);
  expect(office.cluster.outcomes).toEqual(["aborted"]);
});

it("shows a family's prompt with the time that it has after the family's own wait", async () => {
  const { service, cluster } = await officeOf("memory", pondered, {
    actions: { juror: { Vote: ask } },
  });
  await service.start({ id: "case", users: { juror: [mia] } });
  await cluster.pass(DAY);
  expect(await service.prompts()).toMatchObject([{ deadline: (DAY + 3600) * 1000 }]);
});

it("runs a timer's action outside the request that opened the service", async () => {
  const tenant = new AsyncLocalStorage<number>();
  const { service, cluster } = await tenant.run(7, () => booked(() => tenant.getStore() ?? 0));
  await cluster.pass(3 * DAY + 2);
  expect(await service.result("stay")).toBe(0);
  tenant.disable();
});

it("retries a failed report of an unused answer without waiting for the lease", async () => {
  const onOrphan = vi.fn<() => Promise<void>>().mockRejectedValueOnce(new Error("down"));
  const { service, cluster } = await expenses("SQLite", { onOrphan, lease: "40s" });
  await service.start(taxi);
  await service.answer("taxi", "Settled", "tx", { key: "k" });
  await service.cancel("taxi");
  await cluster.pass();
  expect(await service.retry("taxi")).toBe(true);
  await cluster.pass();
  expect(onOrphan).toHaveBeenCalledTimes(2);
});

it("ends its spans whenever a session leaves memory", async () => {
  const tracer = new BasicTracerProvider().getTracer("test");
  const { mock } = vi.spyOn(tracer, "startSpan");
  const trace = spansTo(tracer, api);
  const office = await expenses("SQLite", { observe: (notice) => trace(notice) });
  await office.service.start(taxi);
  await office.service.answer("taxi", "Approve", FINE, { user: mia });
  expect(await office.steps()).toEqual(["Settled"]);
  await office.cluster.pass(60);
  const states = mock.results.map(({ value }) => (value as api.Span).isRecording());
  expect(new Set(states)).toEqual(new Set([false]));
});
