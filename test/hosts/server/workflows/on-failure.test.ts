/** `onFailure: "stall"`, on `serve` and on `fleet`, and the causes of failures. */
import { inspect } from "node:util";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask, serve } from "../../../../hosts/server/index.ts";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import { hiring } from "../../../contracts/office/generated/hiring.protocol.ts";
import { paper } from "../../../contracts/office/generated/paper.protocol.ts";
import { tender } from "../../../contracts/office/generated/tender.protocol.ts";
import { tracking } from "../../../contracts/office/generated/tracking.protocol.ts";
import { detour } from "../../../contracts/stay/generated/detour.protocol.ts";
import { forked } from "../../../contracts/stay/generated/forked.protocol.ts";
import { lenient } from "../../../contracts/stay/generated/lenient.protocol.ts";
import { raced } from "../../../contracts/stay/generated/raced.protocol.ts";
import { stay } from "../../../contracts/stay/generated/stay.protocol.ts";
import { trailing } from "../../../contracts/stay/generated/trailing.protocol.ts";
import { trip } from "../../../contracts/stay/generated/trip.protocol.ts";
import { testWith } from "../../../tools.ts";
import { temporaryFolder } from "../../relay/harness.ts";
import type { AnyProtocol } from "../cluster.ts";
import { usePostgres } from "../cluster.ts";
import { DAY, max, mia, officeOf } from "./office.ts";
import type { OfficeOptions } from "./office.ts";

usePostgres();

const FAULTS = ["throws", "retries", "hangs", "invalid", "save"] as const;
type Fault = (typeof FAULTS)[number];
const HOUR = 3600;
const OFTEN = { attempts: 1000, delay: "25m" } as const;

function bankWith(fault: Fault | undefined, error: Error = new Error("IBAN invalid")) {
  const log: string[] = [];
  const keys = new Set<string>();
  const run = ({ idempotencyKey }: { idempotencyKey: string }): number | Promise<number> => {
    keys.add(idempotencyKey);
    if (bank.fault === "throws" || bank.fault === "retries") throw error;
    if (bank.fault === "hangs") return new Promise(() => undefined);
    return bank.fault === "invalid" ? 0.5 : bank.delay().then(() => log.push("payout"));
  };
  const bank = {
    fault,
    log,
    keys,
    delay: (): Promise<void> => Promise.resolve(),
    platform: {
      Charge: { run: () => log.push("charge"), undo: () => void log.push("refund") },
      Payout: { run, ...(fault === "retries" && { retry: OFTEN }) },
    },
    save: (): void => {
      if (bank.fault === "save") throw error;
    },
  };
  return bank;
}

type Bank = ReturnType<typeof bankWith>;

function actionsOf({ name }: AnyProtocol, { platform }: Bank): object {
  if (name === "trip" || name === "detour") return { platform: { Stay: platform } };
  if (name === "forked") return { platform: { ...platform, Review: () => 5 } };
  return { platform, ...(name === "raced" && { guest: { Cancel: ask } }) };
}

async function served(protocol: AnyProtocol, bank: Bank, options: OfficeOptions = {}) {
  const common = { onFailure: "stall", lease: "1d", save: bank.save } as const;
  const office = await officeOf("SQLite", protocol, {
    ...common,
    actions: actionsOf(protocol, bank),
    ...options,
  });
  const after = async (seconds: number) => {
    await office.cluster.pass(seconds);
    return (await office.service.list({ id: "b" }))[0];
  };
  return Object.assign(office, { after });
}

async function started(...given: Parameters<typeof served>) {
  const office = await served(...given);
  await office.service.start({ id: "b" });
  return office;
}

describe("serve", () => {
  const places: readonly (readonly [AnyProtocol, readonly Fault[]])[] = [
    [stay, FAULTS],
    [raced, ["throws", "retries", "hangs"]],
    [forked, ["retries"]],
    [trip, ["throws", "hangs"]],
    [trailing, ["throws"]],
    [lenient, ["throws"]],
  ];
  const cases = places.flatMap(([protocol, faults]) =>
    faults.map((fault) => [protocol.name, fault, protocol] as const),
  );

  test.each(cases)(
    "%s, %s: a retry continues with its key and its time, months later",
    async (_, fault, protocol) => {
      const bank = bankWith(fault);
      const office = await started(protocol, bank);
      const { time, errors, orphans } = office.cluster;
      const { stalled } = (await office.after(2 * HOUR)) ?? {};
      expect(stalled).toMatchObject({ step: fault === "save" ? "save" : "Payout" });
      await office.restart({}, protocol, 60 * DAY);
      expect((await office.after(HOUR))?.stalled).toEqual(stalled);
      expect(errors).toMatchObject([{ reason: "Stalled" }]);
      expect(await office.service.retry("b")).toBe(true);
      expect((await office.after(2 * HOUR))?.stalled?.attempts).toBe(2 * (stalled?.attempts ?? 0));
      bank.fault = undefined;
      bank.delay = () => new Promise((resolve) => void time.at(time.epoch() + HOUR - 60, resolve));
      expect(await office.service.retry("b")).toBe(true);
      const ended = await office.after(HOUR);
      expect([ended?.stalled, ended?.error, ended?.endedAt]).toEqual([
        undefined,
        undefined,
        expect.any(Date),
      ]);
      // A shutdown reports an action that still hangs, with `resumes`.
      const final = orphans.filter(({ resumes }) => !resumes || fault !== "hangs");
      expect([bank.log, bank.keys.size, final, errors.length]).toEqual([
        ["charge", "payout"],
        1,
        [],
        2,
      ]);
      expect(await office.service.retry("b")).toBe(false);
    },
  );

  test.each(FAULTS)("%s: a cancellation undoes, and reports the payout's key", async (fault) => {
    const bank = bankWith(fault);
    const office = await started(stay, bank);
    await office.after(DAY);
    expect(await office.service.cancel("b", "no account")).toBe(true);
    const ended = await office.after(5);
    expect(ended?.error).toMatchObject({ reason: "Cancelled", detail: "no account" });
    expect(bank.log.filter((each) => each !== "payout")).toEqual(["charge", "refund"]);
    expect(office.cluster.orphans.map(({ idempotencyKey }) => idempotencyKey)).toEqual([
      ...bank.keys,
    ]);
    expect(await office.service.list()).toEqual([]);
    expect(inspect(await office.service.receipt("b"), { depth: 20 })).not.toContain("IBAN");
  });

  test.each(["throws", "save", "isFinal"] as const)(
    "%s: a final error ends the session",
    async (kind) => {
      const declined = new ProtocolError({
        code: "Aborted",
        reason: "Declined",
        what: "no",
        todo: "",
      });
      const bank = kind === "isFinal" ? bankWith("throws") : bankWith(kind, declined);
      if (kind === "isFinal")
        Object.assign(bank.platform.Payout, { retry: { attempts: 1, isFinal: () => true } });
      expect((await (await started(stay, bank)).after(5))?.error).toBeDefined();
      expect(bank.log).toContain("refund");
    },
  );

  test.each([
    ["an optional step that is late", lenient, "retries"],
    ["an optional call that fails", detour, "throws"],
  ] as const)("%s is left out", async (_, protocol, fault) => {
    const ended = await (await started(protocol, bankWith(fault))).after(DAY);
    expect([ended?.error, ended?.endedAt]).toEqual([undefined, expect.any(Date)]);
  });

  test("a person's timeout is not blamed on an action beside it", async () => {
    const bank = bankWith("retries");
    const office = await started(forked, bank, {
      actions: { platform: { ...bank.platform, Review: ask } },
    });
    expect((await office.after(DAY))?.error).toMatchObject({ code: "Timeout" });
  });

  test("an answer counts during a stall, and causes no attempt", async () => {
    const bank = bankWith("throws");
    const office = await started(forked, bank, {
      actions: { platform: { ...bank.platform, Review: ask } },
    });
    await office.after(60);
    bank.fault = undefined;
    await office.service.answer("b", "Review", 5);
    expect((await office.after(DAY))?.stalled).toEqual({
      step: "Payout",
      attempts: 1,
      cause: "IBAN invalid",
    });
    await office.service.retry("b");
    await office.service.result("b");
    expect(office.cluster.errors).toHaveLength(1);
  });

  test("an answer that wins the race ends the stall", async () => {
    const bank = bankWith("throws");
    const office = await started(raced, bank);
    await office.after(2 * DAY);
    await office.service.answer("b", "Cancel", 1);
    expect((await office.after(5))?.stalled).toBeUndefined();
    await office.service.result("b");
    expect(bank.log).toEqual(["charge", "refund"]);
    expect(inspect(await office.service.receipt("b"), { depth: 20 })).not.toContain("'Lapse'");
  });

  describe.each(["throws", "hangs"] as const)("an action that %s", (fault) => {
    const families: readonly (readonly [
      string,
      AnyProtocol,
      string,
      (run: Bank["platform"]["Payout"]["run"]) => object,
    ])[] = [
      [
        "Score",
        hiring,
        "reviewer",
        (Score) => ({
          reviewer: { Book: () => "", Score },
          lead: { Veto: () => "", Offer: () => "" },
        }),
      ],
      [
        "Book",
        hiring,
        "reviewer",
        (run) => ({
          reviewer: { Book: async () => String(await run({ idempotencyKey: "" })), Score: () => 1 },
          lead: { Veto: () => "", Offer: () => "" },
        }),
      ],
      [
        "Note",
        paper,
        "reviewer",
        (run) => ({
          reviewer: { Note: async () => String(await run({ idempotencyKey: "" })) },
          editor: { Verdict: () => "" },
        }),
      ],
      [
        "Request",
        tender,
        "seller",
        (run) => ({
          buyer: { Quote: { Request: async () => String(await run({ idempotencyKey: "" })) } },
        }),
      ],
    ];
    test.each(families)("stalls a family at %s", async (step, protocol, family, actions) => {
      const bank = bankWith(fault);
      const office = await served(protocol, bank, { actions: actions(bank.platform.Payout.run) });
      await office.service.start({ id: "b", users: { [family]: [mia, max] } });
      await expect.poll(() => bank.keys.size).toBeGreaterThan(0);
      expect((await office.after(9 * DAY))?.stalled).toMatchObject({ step });
      bank.fault = undefined;
      await office.service.retry("b");
      await office.service.result("b");
    });
  });

  test("an action that hangs stalls a stream in its second segment", async () => {
    const bank = bankWith(undefined);
    bank.delay = async () => void (bank.fault = bank.log.length >= 64 ? "hangs" : undefined);
    const office = await served(tracking, bank, {
      actions: { carrier: { Scan: () => 1 }, shop: { Note: bank.platform.Payout } },
    });
    // A stream pauses on the clock, which only moves below.
    void office.service.start({ id: "b" });
    for (const count of [65, 66]) {
      await expect
        .poll(() => office.after(1).then(() => bank.keys.size), { timeout: 30_000 })
        .toBe(count + 1);
      expect((await office.after(9 * DAY))?.stalled).toMatchObject({ step: "Note", attempts: 1 });
      bank.fault = undefined;
      await (count === 65 ? office.service.retry("b") : office.service.cancel("b"));
    }
  });

  test.each(["throws", "save"] as const)(
    "%s: a connected client gets its result after a retry",
    async (fault) => {
      const bank = bankWith(fault);
      const { cluster, service } = await served(stay, bank, { role: "platform", lease: "10s" });
      const { run } = cluster.connect({ role: "guest" });
      await cluster.pass(600);
      bank.fault = undefined;
      expect(await service.retry((await service.list())[0]?.id ?? "")).toBe(true);
      await cluster.pass(5);
      expect(await run.result).toBe(2);
    },
  );

  test.each(["retry", "cancel"] as const)(
    "a save that is cut off and then throws undoes nothing at a %s",
    async (end) => {
      const bank = bankWith("save");
      const { cluster } = await started(stay, bank, {
        lease: 10,
        save: () => new Promise(() => undefined),
      });
      await cluster.pass(1);
      cluster.first.kill();
      const { service } = await cluster.start({ save: bank.save });
      await cluster.pass(60);
      bank.fault = undefined;
      expect(await service[end]("b")).toBe(true);
      await cluster.pass(60);
      expect(await service.result("b").catch(() => "failed")).toBe(end === "retry" ? 2 : "failed");
      expect(bank.log).toEqual(["charge", "payout"]);
    },
  );

  test("a family on the server waits for a stalled save", async () => {
    const bank = bankWith("save");
    const { run, undo } = bank.platform.Charge;
    const reviewer = { Book: { run: () => String(run()), undo }, Score: () => 1 };
    const office = await served(hiring, bank, {
      actions: { reviewer, lead: { Veto: () => "", Offer: () => "" } },
    });
    await office.service.start({ id: "b", users: { reviewer: [mia, max] } });
    expect((await office.after(90 * DAY))?.stalled).toMatchObject({ step: "save" });
    bank.fault = undefined;
    await office.service.retry("b");
    await office.service.result("b");
    await office.after(60);
    expect(bank.log).toEqual(["charge", "charge"]);
  });

  testWith("PostgreSQL")(
    "another process retries a session whose client is connected",
    async () => {
      const bank = bankWith("throws");
      const { cluster } = await officeOf("PostgreSQL", stay, {
        role: "platform",
        onFailure: "stall",
        actions: actionsOf(stay, bank),
      });
      const client = cluster.connect({ role: "guest" });
      await cluster.pass(1);
      const { service } = await cluster.start();
      bank.fault = undefined;
      expect(await service.retry((await service.list())[0]?.id ?? "")).toBe(true);
      await expect
        .poll(() => cluster.pass(1).then(() => client.value), { timeout: 30_000 })
        .toBe(2);
    },
  );

  test("a client waits for a stalled save beyond its deadlines", async () => {
    const bank = bankWith("save");
    const { cluster, service } = await served(stay, bank, { role: "platform" });
    const client = cluster.connect({ role: "guest" });
    await cluster.pass(2 * HOUR);
    expect([client.error, bank.log, await service.list()]).toMatchObject([
      undefined,
      ["charge", "payout"],
      [{ stalled: { step: "save" } }],
    ]);
  });

  test.each(["throws", "retries", "hangs"] as const)(
    "%s: a connected client waits beyond its deadline, and learns no cause",
    async (fault) => {
      const bank = bankWith(fault);
      const { cluster, service } = await served(stay, bank, { role: "platform" });
      const client = cluster.connect({ role: "guest" });
      await cluster.pass(2 * HOUR + 60);
      expect([client.error, bank.log]).toEqual([undefined, ["charge"]]);
      await service.cancel((await service.list())[0]?.id ?? "");
      await cluster.pass(5);
      expect(client.error).toMatchObject({ reason: "Cancelled" });
      expect(inspect(client.error)).not.toContain("IBAN");
      expect(bank.log).toEqual(["charge", "refund"]);
    },
  );

  test("a client that opens its page days after its deadline waits for the retry", async () => {
    const [bank, folder] = [bankWith("throws"), temporaryFolder()];
    const { cluster, service } = await served(stay, bank, { role: "platform" });
    const first = cluster.connect({ role: "guest", folder });
    await cluster.pass(5);
    await first.run.close();
    await cluster.pass(3 * DAY);
    const second = cluster.connect({ role: "guest", folder });
    await cluster.pass(60);
    bank.fault = undefined;
    expect(await service.retry((await service.list())[0]?.id ?? "")).toBe(true);
    await cluster.pass(5);
    expect([second.value, bank.log]).toEqual([2, ["charge", "payout"]]);
  });

  test("a client still times out at a prompt of the server", async () => {
    const bank = bankWith(undefined);
    const actions = { platform: { ...bank.platform, Payout: ask } };
    const { cluster } = await served(stay, bank, { role: "platform", actions });
    const client = cluster.connect({ role: "guest" });
    await cluster.pass(HOUR + 60);
    expect([client.error, bank.log]).toMatchObject([{ code: "Timeout" }, ["charge", "refund"]]);
  });

  test.each([
    ["stall", "needs a store"],
    ["wait", 'Pass "stall" or "abort"'],
  ])("onFailure: %s is refused without a store", (onFailure, text) => {
    const options = {
      role: ["guest", "platform"],
      actions: actionsOf(stay, bankWith(undefined)),
      onFailure,
    };
    expect(() => void Reflect.apply(serve, undefined, [stay, options])).toThrow(text);
  });
});

describe.each(["server", "client"])("fleet, with the guest on the %s", (guest) => {
  test.each(
    FAULTS.flatMap(
      (fault) =>
        [
          [fault, "retry"],
          [fault, "cancel"],
        ] as const,
    ),
  )("%s, then %s", async (fault, end) => {
    const bank = bankWith(fault);
    const world = fleet("server", "client");
    const { runs } = await world.start(stay, {
      participants: { guest, platform: "server" },
      server: "server",
      onFailure: "stall",
      actionTimeout: 0,
      actions: { platform: bank.platform },
      save: bank.save,
    });
    const run = runs["server"];
    await world.skip("3h");
    await world.stop("client");
    await world.skip("30d");
    await world.restart("server");
    await world.skip("30d");
    await world.restart("client");
    expect(run?.stalled).toMatchObject({ step: fault === "save" ? "save" : "Payout" });
    expect(run?.errors).toMatchObject([{ reason: "Stalled" }]);
    bank.fault = undefined;
    if (end === "retry") expect(await run?.retry()).toBe(true);
    else run?.cancel();
    await world.restart("client");
    expect(await run?.result.catch(() => "failed")).toBe(end === "retry" ? 2 : "failed");
    await world.skip(0);
    expect([bank.log.at(-1), bank.keys.size, await run?.retry()]).toEqual([
      end === "retry" ? "payout" : "refund",
      1,
      false,
    ]);
  });
});

describe("the cause of a failure", () => {
  test.each([
    ["a client", ["platform"]],
    ["a client", []],
    ["the operator", []],
  ])("a room's error has the reason that %s gave, on a server that plays %j", async (who, role) => {
    const actions = actionsOf(stay, bankWith("hangs"));
    const { cluster, service } = await officeOf("SQLite", stay, {
      role,
      ...(role.length > 0 && { actions }),
    });
    const { run } = cluster.connect({ role: "guest", room: "r" });
    if (role.length === 0)
      cluster.connect({ role: "platform", room: "r", credential: "bo", actions });
    await cluster.pass(5);
    const id = (await service.list())[0]?.id ?? "";
    if (who === "a client") run.cancel("too dear");
    else await service.cancel(id, "too dear");
    await cluster.pass(200);
    expect((await service.list({ id }))[0]?.error).toMatchObject({
      reason: "Cancelled",
      detail: "too dear",
    });
  });

  test.each([
    ["throws", "abort", stay],
    ["throws", "abort", trip],
    ["retries", "abort", stay],
    ["save", "abort", stay],
    ["throws", "stall", stay],
  ] as const)("%s, with %s: only the operator reads it", async (fault, onFailure, protocol) => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const bank = bankWith(fault, new Error("IBAN invalid\u001b at postgres://app:hunter2@db"));
    const options = Object.defineProperty({ onFailure }, "onError", { enumerable: true });
    const office = await served(protocol, bank, options);
    const forUser = async () =>
      inspect(await office.service.list({ id: "b", user: mia }), { depth: 9 });
    await office.service.start({ id: "b", users: { guest: mia } });
    expect(inspect(await office.after(60), { depth: 9 })).toContain("IBAN");
    expect(await forUser()).not.toContain("IBAN");
    await office.after(2 * HOUR);
    await office.service.cancel("b");
    await office.after(5);
    await office.restart();
    const ended = await office.after(5);
    expect(ended?.cause).toContain("IBAN invalid");
    expect(ended?.error?.message).not.toMatch(/IBAN|new session/);
    expect(
      (await forUser()) + inspect(await office.service.receipt("b"), { depth: 20 }),
    ).not.toContain("IBAN");
    const warnings = warn.mock.calls.map(([warning]) => String(warning)).join();
    expect(warnings).toMatch(/Session "b": .*IBAN invalid/);
    expect(warnings).not.toMatch(/hunter2|\p{Cc}/u);
  });
});
