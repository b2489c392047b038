/** What the operator is told of a session's side effects: after a commit point or an outage. */
import { assert, describe, expect, it, vi } from "vitest";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask } from "../../../../hosts/server/index.ts";
import * as manifests from "../../../../hosts/server/store/stored-manifest.ts";
import { checkout } from "../../../contracts/payments/generated/checkout.protocol.ts";
import { forfeit } from "../../../contracts/payments/generated/forfeit.protocol.ts";
import { lessons } from "../../../contracts/payments/generated/lessons.protocol.ts";
import { monthly } from "../../../contracts/payments/generated/monthly.protocol.ts";
import { offer } from "../../../contracts/payments/generated/offer.protocol.ts";
import { resale } from "../../../contracts/payments/generated/resale.protocol.ts";
import { term } from "../../../contracts/payments/generated/term.protocol.ts";
import { year } from "../../../contracts/payments/generated/year.protocol.ts";
import { survey } from "../../../contracts/dates/generated/survey.protocol.ts";
import { testWith } from "../../../tools.ts";
import { usePostgres } from "../cluster.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";
import type { OfficeOptions } from "./office.ts";

usePostgres();

const HOUR = 3600;
const SECRET = "card 4242";

function down(): never {
  throw new Error("the bank is down");
}

async function begin(store: StoreName, protocol: AnyProtocol, options: OfficeOptions, start = {}) {
  const office = await officeOf(store, protocol, options);
  const { cluster } = office;
  await office.service.start({ id: "s", ...start });
  await cluster.pass();
  return Object.assign(office, {
    /** Resolves with the reason or code of a refusal. */
    async pay(step: string, key: string | undefined, value: unknown = SECRET) {
      const end = await office.service
        .answer("s", step, value, { key })
        .catch(({ code, reason = code }: ProtocolError) => reason);
      await cluster.pass();
      return end ?? "stored";
    },
    async cancel() {
      await office.service.cancel("s");
      await cluster.pass(10);
    },
    /** The session's reports, each of which `onError` must have had once, without a value. */
    async reports() {
      await cluster.pass(10);
      const [{ reports = [] } = {}] = await office.service.list({ id: "s" });
      const told = cluster.errors.filter(
        (error): error is ProtocolError =>
          error instanceof ProtocolError && /AfterCommit|Outage/.test(error.reason ?? ""),
      );
      expect(told.map(({ reason }) => reason)).toEqual(reports.map(({ reason }) => reason));
      expect(JSON.stringify([reports, told.map(String)])).not.toContain(SECRET);
      return reports.map((report, at) => ({
        ...report,
        effects: sorted(report.effects),
        text: told[at]?.what,
      }));
    },
  });
}

/** The actions of `term`, and the idempotency keys that they get. */
function school(Refund: unknown = () => "refund") {
  const keys: string[] = [];
  const run = ({ idempotencyKey }: { idempotencyKey: string }) => (
    keys.push(idempotencyKey),
    SECRET
  );
  const undo = vi.fn<() => void>();
  const shop = {
    Seat: run,
    Book: { run: () => SECRET, undo },
    "Stay | abort": ({ Attend }: { Attend: boolean }) => (Attend ? "Stay" : "abort"),
    Refund,
  };
  return { shop, payer: { Paid: { run: ask, undo }, Attend: ask }, keys, undo, run };
}

function sorted<Effect extends { step: string }>(effects: readonly Effect[]) {
  return effects.toSorted((one, other) => one.step.localeCompare(other.step));
}

function leftBy(seat: string | undefined) {
  const effects = [
    { role: "payer", step: "Paid", keys: ["p"] },
    { role: "shop", step: "Seat", keys: [seat] },
  ];
  return [{ reason: "AfterCommit", effects, notRun: ["Refund"] }];
}

type Office = Awaited<ReturnType<typeof begin>>;

const ENDINGS = Object.entries<(office: Office) => Promise<unknown>>({
  "a cancellation": (office) => office.cancel(),
  "a timeout": (office) => office.cluster.pass(9 * DAY),
  "an abort step": (office) => office.pay("Attend", undefined, false),
  "a final error": (office) => office.pay("Attend", undefined, true),
});

describe.each(["memory", "SQLite"] as const)("an ending after a commit point on %s", (store) => {
  it.each(ENDINGS)("names what stays and what did not run, after %s", async (_, end) => {
    const { shop, payer, keys, undo } = school(down);
    const office = await begin(store, term, { actions: { shop, payer } });
    await office.pay("Paid", "p");
    await office.restart();
    await end(office);
    await office.restart();
    const reports = await office.reports();
    expect(reports).toMatchObject(leftBy(keys[0]));
    expect(reports[0]?.text).toMatch(/session "s" .*'Paid' by payer \(key: "p"\).*run: 'Refund'$/);
    expect(undo).toHaveBeenCalledOnce();
  });

  it("is not reported before that point, or if the session completes", async () => {
    const { shop, payer } = school();
    const early = await begin(store, term, { actions: { shop: { ...shop, Seat: ask }, payer } });
    await early.pay("Paid", "p");
    await early.cancel();
    expect(await early.reports()).toEqual([]);
    const whole = await begin(store, term, { actions: { shop, payer } });
    await whole.pay("Paid", "p");
    await whole.pay("Attend", undefined, true);
    expect([await whole.service.result("s"), await whole.reports()]).toEqual([undefined, []]);
  });

  it("tells two calls of one choreography apart", async () => {
    const { shop, payer } = school();
    const actions = {
      shop: { Autumn: shop, Spring: shop },
      payer: { Autumn: payer, Spring: payer },
    };
    const office = await begin(store, year, { actions });
    await office.pay("Autumn.Paid", "autumn");
    await office.pay("Autumn.Attend", undefined, true);
    await office.pay("Spring.Paid", "spring");
    await office.cancel();
    const [{ effects, notRun } = assert.fail()] = await office.reports();
    expect(notRun).toEqual(["Spring.Refund"]);
    expect(effects.map(({ step }) => step).toSorted()).toEqual(
      "Autumn.Book Autumn.Paid Autumn.Refund Autumn.Seat Spring.Paid Spring.Seat".split(" "),
    );
    expect(effects.find(({ step }) => step === "Spring.Paid")?.keys).toEqual(["spring"]);
  });
});

describe("an ending after a commit point", () => {
  async function committed(store: StoreName = "SQLite", options = {}) {
    const { shop, payer, ...rest } = school();
    const office = await begin(
      store,
      term,
      { actions: { shop, payer }, ...options },
      {
        users: { shop: "sam" },
      },
    );
    await office.pay("Paid", "p");
    return { office, ...rest };
  }

  testWith("PostgreSQL")("is reported by one of two processes", async () => {
    const { office, keys } = await committed("PostgreSQL");
    await (await office.cluster.start()).service.cancel("s");
    await office.cluster.pass(60);
    expect(await office.reports()).toMatchObject(leftBy(keys[0]));
  });

  it("is hidden from a user's list", async () => {
    const { office } = await committed();
    await office.cancel();
    expect(await office.reports()).toHaveLength(1);
    expect((await office.service.list({ id: "s", user: "sam" }))[0]).not.toHaveProperty("reports");
  });

  it("is reported while a later step's undo fails", async () => {
    const { office, keys, undo } = await committed();
    undo.mockImplementation(down);
    await office.cancel();
    expect(await office.reports()).toMatchObject(leftBy(keys[0]));
  });

  it.each([
    ["its actions cannot be made", { actions: down }, term],
    ["its version is gone", {}, { ...term, digest: year.digest }],
  ])("is reported if %s", async (_, options, protocol) => {
    const { office, keys } = await committed();
    await office.restart(options, protocol);
    await office.cancel();
    await office.cancel();
    await office.cluster.pass(60);
    expect(await office.reports()).toMatchObject(leftBy(keys[0]));
  });

  it.each([1, 2, 3].flatMap((write) => [true, false].map((isStored) => ({ write, isStored }))))(
    "is reported after a crash at %o",
    async ({ write, isStored }) => {
      const { office, keys } = await committed();
      const { machine } = office.cluster.first;
      machine.killAt = { write: machine.writes.length + write, isStored };
      void office.service.cancel("s").catch(() => undefined);
      await office.cluster.pass(5);
      expect(machine.isDead).toBe(true);
      await machine.closeTables();
      const { service } = await office.cluster.start();
      await service.cancel("s");
      await office.cluster.pass(60);
      const [{ reports = [] } = {}] = await service.list({ id: "s" });
      expect(reports.map((each) => ({ ...each, effects: sorted(each.effects) }))).toMatchObject(
        leftBy(keys[0]),
      );
      expect(office.cluster.errors).toContainEqual(
        expect.objectContaining({ reason: "AfterCommit" }),
      );
    },
  );

  it("is reported for a session that version 0.4 has committed", async () => {
    const { encodeManifest } = manifests;
    const old = vi
      .spyOn(manifests, "encodeManifest")
      .mockImplementation((manifest) => encodeManifest({ ...manifest, effects: undefined }));
    const { office } = await committed();
    await office.restart();
    old.mockRestore();
    await office.cancel();
    const effects = [
      { role: "payer", step: "Paid", keys: [], omitted: 1 },
      { role: "shop", step: "Seat", keys: [], omitted: 1 },
    ];
    expect(await office.reports()).toMatchObject([{ effects, notRun: ["Refund"] }]);
  });

  it("counts a step with a passed undo as once", async () => {
    const { shop, payer } = school();
    const actions = { shop: { ...shop, Stay: { run() {}, undo() {} } }, payer };
    const office = await begin("SQLite", term, { actions });
    await office.pay("Paid", "p");
    await office.restart();
    await office.cancel();
    expect(await office.reports()).toMatchObject([{ notRun: ["Stay", "Refund"] }]);
  });

  it.each([
    ["is still running", () => new Promise(() => undefined), {}],
    ["has stalled the session", down, { onFailure: "stall" }],
  ] as const)("does not say that a refund which %s did not run", async (_, Refund, options) => {
    const { shop, payer } = school(Refund);
    const office = await begin("SQLite", term, { actions: { shop, payer }, ...options });
    await office.pay("Paid", "p");
    await office.pay("Attend", undefined, true);
    await office.cancel();
    await office.cluster.pass(60);
    expect(await office.reports()).toMatchObject([{ notRun: [], unfinished: ["Refund"] }]);
  });

  it.each([
    [["a", "b"], ["Payout"]],
    [["a"], []],
  ])("after the payments %j names %j as due in a loop", async (keys, notRun) => {
    const actions = { provider: { Paid: ask }, shop: { Payout: () => 1 } };
    const office = await begin("SQLite", lessons, { actions });
    for (const key of keys) await office.pay("Paid", key);
    await office.cluster.pass(1.5 * HOUR);
    await office.restart();
    await office.cancel();
    expect(await office.reports()).toMatchObject([{ notRun }]);
  });

  it("has the last hundred keys of a stream, and counts the others", async () => {
    const office = await begin("SQLite", monthly, { actions: { provider: { Paid: ask } } });
    const keys = Array.from({ length: 103 }, (_, at) => `p${at}`);
    for (const key of keys) await Promise.all([office.pay("Paid", key), office.cluster.pass(3)]);
    await office.restart();
    await office.cancel();
    expect(await office.reports()).toMatchObject([
      {
        effects: [{ step: "Paid", keys: keys.slice(3), omitted: 3 }],
        text: expect.stringContaining('"p102", 83 not shown)'),
      },
    ]);
  });

  it.each([
    ["plays the shop", "shop"],
    ["plays no role", []],
  ])("names a client's payment, if the server %s", async (_, role) => {
    const { shop, keys, run, undo } = school();
    const hasShop = role === "shop";
    const office = await begin("SQLite", term, { role, actions: hasShop ? { shop } : {} });
    const enter = (name: string, own: object) =>
      office.cluster.connect({ role: name, room: "s", credential: name, actions: { [name]: own } });
    const payer = enter("payer", { Paid: { run, undo }, Attend: ask });
    if (!hasShop) enter("shop", shop);
    await office.cluster.pass(10);
    payer.run.cancel();
    await office.cluster.pass(2 * HOUR);
    const [{ effects, notRun } = assert.fail()] = await office.reports();
    expect(effects).toContainEqual({ role: "payer", step: "Paid", keys: [keys[0]] });
    expect(notRun).toEqual(["Refund"]);
  });

  it("quotes a key as text", async () => {
    const { shop, payer } = school();
    const office = await begin("memory", term, { actions: { shop, payer } });
    await office.pay("Paid", 'a"\n\u001B[2J');
    await office.cancel();
    expect((await office.reports())[0]?.text).toContain(String.raw`"a\"\n\u001b[2J"`);
  });
});

describe("a prompt that runs out", () => {
  const provider = { Deposit: ask, Paid: ask };
  const params = { due: new Date(5 * HOUR * 1000) };

  async function booked(store: StoreName = "SQLite") {
    const office = await begin(store, forfeit, { actions: { provider } }, { params });
    await office.pay("Deposit", "d");
    return office;
  }

  it.each([
    ["open", 2 * HOUR],
    ["yet to open", 0],
  ])("while no server runs is reported with what stays, if it was %s", async (_, before) => {
    const office = await booked();
    await office.cluster.pass(before);
    await office.restart({}, forfeit, 6 * HOUR);
    expect(await office.reports()).toMatchObject([
      {
        reason: "Outage",
        expired: ["Paid"],
        effects: [{ step: "Deposit", keys: ["d"] }],
        notRun: ["Paid"],
        text: expect.stringContaining("the time for 'Paid' ran out while no server ran"),
      },
    ]);
  });

  it.each([
    ["Paid", checkout, { Paid: ask }],
    ["Sale.Paid", resale, { Sale: { Paid: ask } }],
  ])("in a race is reported at once as %s, and not again at the end", async (step, p, own) => {
    const office = await begin("SQLite", p, { actions: { provider: own } });
    await office.restart({}, p, 2 * HOUR);
    expect(await office.reports()).toMatchObject([{ reason: "Outage", expired: [step] }]);
    await office.cluster.pass(2 * DAY);
    expect([await office.service.list(), await office.reports()]).toMatchObject([[], [{}]]);
  });

  it("and fails the session after a commit point gives one report", async () => {
    const { shop, payer, keys } = school();
    const office = await begin("SQLite", term, { actions: { shop, payer } });
    await office.pay("Paid", "p");
    await office.restart({}, term, 9 * DAY);
    expect(await office.reports()).toMatchObject([{ ...leftBy(keys[0])[0], expired: ["Attend"] }]);
  });

  it("while the database is down is reported", async () => {
    const office = await booked();
    const { machine } = office.cluster.first;
    await office.cluster.pass(5 * HOUR - 30);
    machine.database = "down";
    await office.cluster.pass(60);
    machine.database = "up";
    expect(await office.reports()).toMatchObject([{ reason: "Outage", expired: ["Paid"] }]);
  });

  it.each(
    Object.entries<(office: Office) => Promise<unknown>>({
      "a server runs": (office) => office.cluster.pass(6 * HOUR),
      "the server is back before its date": async (office) => {
        await office.restart({}, forfeit, 4 * HOUR);
        await office.cluster.pass(2 * HOUR);
      },
      "it was answered early": async (office) => {
        await office.pay("Paid", "p");
        await office.restart({}, forfeit, 6 * HOUR);
      },
      "it is cancelled after a restart": async (office) => {
        await office.cluster.pass(2 * HOUR);
        await office.restart({}, forfeit, HOUR);
        await office.cancel();
      },
    }),
  )("is not reported if %s", async (_, story) => {
    const office = await booked();
    await story(office);
    expect([await office.reports(), await office.service.list()]).toEqual([[], []]);
  });

  it.each([
    [6 * HOUR, 0, [{ reason: "Outage", expired: ["Paid"] }]],
    [0, 6 * HOUR, []],
  ])("as a branch, with %i s of outage and %i s without, gives %j", async (off, on, reports) => {
    const actions = { provider: { "Paid | Decline": ask, Paid: ask } };
    const office = await begin("SQLite", offer, { actions }, { params });
    await office.cluster.pass(on);
    await office.restart({}, offer, off);
    await office.cluster.pass(10);
    await office.restart({}, offer, HOUR);
    expect(await office.reports()).toMatchObject(reports);
  });

  it.each([
    ["a failed step", { shop: {}, bank: { Book: down }, buyer: { Rate: ask } }],
    ["a bad deployment", down],
  ])("during the stall of %s is no outage, although a restart ends that", async (_, broken) => {
    const actions = { shop: {}, bank: { Book: ask }, buyer: { Rate: ask } };
    const start = { params: { closes: params.due } };
    const first = typeof broken === "function" ? actions : broken;
    const office = await begin("SQLite", survey, { actions: first, onFailure: "stall" }, start);
    await office.restart({ actions: broken });
    await office.cluster.pass(6 * HOUR);
    await office.restart({ actions: { ...actions, bank: { Book: () => 1 } } });
    expect((await Promise.all([office.service.retry("s"), office.reports()]))[1]).toEqual([]);
    expect(await office.steps()).toEqual([]);
  });

  it("is not reported if version 0.4 last ran its session", async () => {
    const { encodeManifest } = manifests;
    const old = vi
      .spyOn(manifests, "encodeManifest")
      .mockImplementation((manifest) => encodeManifest({ ...manifest, reports: undefined }));
    const office = await booked();
    await office.cluster.pass(2 * HOUR);
    old.mockRestore();
    await office.restart({}, forfeit, 6 * HOUR);
    expect([await office.reports(), await office.service.list()]).toEqual([[], []]);
  });

  it("is not reported if its date was over before the outage", async () => {
    const start = { params: { due: new Date(60_000) } };
    const office = await begin("SQLite", forfeit, { actions: { provider } }, start);
    await office.pay("Deposit", "d");
    await office.restart({}, forfeit, 6 * HOUR);
    expect([await office.reports(), await office.service.list()]).toEqual([[], []]);
  });
});
