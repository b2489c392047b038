/** With `onFailure: "stall"`: an `accept` that throws, a failure in an optional call, and the text of nested errors. */
import { describe, expect, test, vi } from "vitest";
import { accepted, rejected } from "../../../../dsl/model/action.ts";
import type { Verdict } from "../../../../dsl/model/action.ts";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { causeOf, Reported } from "../../../../runtime/session/journal/cause.ts";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import { detour } from "../../../contracts/stay/generated/detour.protocol.ts";
import { lenient } from "../../../contracts/stay/generated/lenient.protocol.ts";
import { raced } from "../../../contracts/stay/generated/raced.protocol.ts";
import { stay } from "../../../contracts/stay/generated/stay.protocol.ts";
import { trip } from "../../../contracts/stay/generated/trip.protocol.ts";
import type { AnyProtocol } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";
import type { OfficeOptions } from "./office.ts";

const BLIP = new TypeError("fetch failed", { cause: new Error("ECONNREFUSED") });
const CAUSE = "fetch failed: ECONNREFUSED";
const causeFrom = (author: string): string =>
  `${CAUSE} (accept threw on the message that ${author} sent at Payout; to reject an invalid message, catch the error and return rejected(reason, detail))`;
const DECLINED = new ProtocolError({ code: "Aborted", reason: "Declined", what: "no", todo: "" });
const ENDS = ["retry", "cancel"] as const;

function fail(): never {
  throw BLIP;
}

function desk() {
  const [accept, refund] = [vi.fn<() => Verdict | Promise<Verdict>>(fail), vi.fn<() => void>()];
  const platform = { Charge: { run: () => 1, undo: refund }, Payout: () => 2 };
  return { accept, refund, platform, guest: { Payout: { accept } } };
}

async function started(
  protocol: AnyProtocol,
  { platform, guest }: Record<"platform" | "guest", object>,
  options: OfficeOptions = {},
) {
  const actions = ["trip", "detour"].includes(protocol.name)
    ? { platform: { Stay: platform }, guest: { Stay: guest } }
    : { platform, guest: { ...guest, ...(protocol.name === "raced" && { Cancel: ask }) } };
  const office = await officeOf("SQLite", protocol, {
    onFailure: "stall",
    lease: "1d",
    actions,
    ...options,
  });
  await office.service.start({ id: "b" });
  const after = async (seconds: number) => {
    await office.cluster.pass(seconds);
    return (await office.service.list({ id: "b" }))[0];
  };
  return Object.assign(office, { after });
}

describe.each(ENDS)("an accept that throws stalls until a %s", (end) => {
  const refunds = end === "cancel" ? 1 : 0;

  test.each<AnyProtocol>([stay, trip, lenient, raced])("in $name", async (protocol) => {
    const { accept, refund, ...roles } = desk();
    const office = await started(protocol, roles);
    const stalled = { step: "Payout", attempts: 1, cause: causeFrom("server") };
    expect((await office.after(DAY))?.stalled).toEqual(stalled);
    await office.restart({}, protocol, 60 * DAY);
    expect(office.cluster.errors).toMatchObject([{ reason: "Stalled", cause: BLIP }]);
    accept.mockRejectedValue(BLIP);
    await office.service.retry("b");
    expect((await office.after(DAY))?.stalled).toEqual({ ...stalled, attempts: 2 });
    accept.mockResolvedValue(accepted);
    await office.service[end]("b");
    const ended = await office.after(60);
    expect(ended?.endedAt).toBeDefined();
    expect(ended?.error?.reason).toBe(end === "cancel" ? "Cancelled" : undefined);
    expect(refund).toHaveBeenCalledTimes(refunds);
  });

  test.each(["server", "client"])("on fleet, for a message of the %s", async (platform) => {
    const { accept, refund, ...actions } = desk();
    const world = fleet("server", "client");
    const { runs } = await world.start(stay, {
      participants: { guest: "server", platform },
      server: "server",
      onFailure: "stall",
      actions,
    });
    const run = runs["server"];
    await world.skip("3h");
    await world.restart("server");
    await world.skip("3h");
    expect(run?.stalled).toEqual({ step: "Payout", attempts: 1, cause: causeFrom(platform) });
    expect(run?.errors).toMatchObject([{ reason: "Stalled" }]);
    expect(accept).toHaveBeenCalledOnce();
    accept.mockReturnValue(accepted);
    await run?.[end]();
    await world.skip("1m");
    expect(await runs[platform]?.result.catch(() => "failed")).toBe(end === "retry" ? 2 : "failed");
    expect(refund).toHaveBeenCalledTimes(refunds);
  });
});

test("a message whose accept has stalled still wins its race against a timer", async () => {
  const { accept, refund, platform } = desk();
  const office = await started(raced, {
    platform: { ...platform, Charge: ask, Cancel: { accept } },
    guest: {},
  });
  await office.after(60);
  await office.service.answer("b", "Cancel", 1);
  expect((await office.after(1.5 * DAY))?.stalled).toMatchObject({ step: "Cancel" });
  accept.mockResolvedValue(accepted);
  await office.service.retry("b");
  await office.service.result("b");
  expect(JSON.stringify(await office.service.receipt("b"))).not.toContain('"Lapse"');
  expect(refund).not.toHaveBeenCalled();
});

test("the cause of a session that an accept has failed names the message's author", async () => {
  const office = await started(stay, desk(), { onFailure: "abort" });
  const session = await office.after(60);
  expect(session?.cause).toBe(causeFrom("server"));
  expect(JSON.stringify(session?.error)).not.toMatch(/fetch|accept/);
});

test("the stall of an accept ends when its block loses", async () => {
  const { accept, refund, platform } = desk();
  const office = await started(raced, {
    platform: { ...platform, Payout: ask },
    guest: { Charge: { accept } },
  });
  expect((await office.after(600))?.stalled).toMatchObject({ step: "Charge" });
  await office.restart();
  await office.service.answer("b", "Cancel", 1);
  expect((await office.after(5))?.stalled).toBeUndefined();
  await office.service.result("b");
  expect(refund).toHaveBeenCalledOnce();
});

test.each([
  ["rejects", "stall", () => rejected("TooLow", "too low")],
  ["declines", "stall", () => Promise.reject(DECLINED)],
  ["throws", "abort", fail],
] as const)(
  "an accept that %s ends the session with onFailure: %s",
  async (_, onFailure, check) => {
    const { accept, refund, ...roles } = desk();
    accept.mockImplementation(check);
    const office = await started(stay, roles, { onFailure });
    expect((await office.after(60))?.error).toBeDefined();
    expect(refund).toHaveBeenCalledOnce();
  },
);

test.each([
  ["an action throws", "stall", fail, 1],
  ["its retries run out of time", "stall", { run: fail, retry: { attempts: 9, delay: "25m" } }, 1],
  ["accept throws", "stall", () => 2, 1],
  ["an action declines", "stall", () => Promise.reject(DECLINED), 0],
  ["nobody answers", "stall", ask, 0],
  ["an action throws", "abort", fail, 0],
] as const)(
  "onError in an optional call: %s, with onFailure: %s",
  async (_, onFailure, Payout, count) => {
    const { platform, guest } = desk();
    const office = await started(
      detour,
      { platform: { ...platform, Payout }, guest },
      { onFailure },
    );
    await office.after(DAY);
    await office.service.result("b");
    expect(office.cluster.errors).toMatchObject(
      Array.from({ length: count }, () => ({
        cause: { message: expect.stringContaining("fetch failed") as unknown },
      })),
    );
  },
);

describe("the text of a cause", () => {
  const circular = new Error("loop");
  circular.cause = circular;

  test.each([
    [CAUSE, BLIP],
    [
      "refused; code EPIPE",
      new AggregateError([new Error("refused"), "refused", { code: "EPIPE" }]),
    ],
    ["status 500: IBAN", { status: 500, error: "IBAN", headers: { authorization: "hunter2" } }],
    ["db: pg://app:…@db", new Error("db.", { cause: "pg://app:hunter2@db" })],
    [`${"q".repeat(494)}: down`, new Error("q".repeat(900), { cause: "down" })],
    ["loop", circular],
    ["getter", Object.defineProperty(new Error("getter"), "cause", { get: fail })],
    ["an error without a message", { card: "4242" }],
  ])("case %#, also inside an error that repeats it", (text, cause) => {
    expect([causeOf(cause), causeOf(new Reported(text, { cause }))]).toEqual([text, text]);
  });

  test("survives a restart between attempts", async () => {
    const Payout = { run: fail, retry: { attempts: 2, delay: "2h" } };
    const office = await started(stay, { platform: { ...desk().platform, Payout }, guest: {} });
    await office.after(60);
    await office.restart();
    expect((await office.after(DAY))?.stalled).toMatchObject({ attempts: 1, cause: CAUSE });
  });
});
