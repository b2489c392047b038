/** Recently used sessions stay in memory, and that changes nothing but the work. */
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ask, serve } from "../../../../hosts/server/index.ts";
import { ApplicationCalls } from "../../../../hosts/server/roles/application.ts";
import { ServerSession } from "../../../../hosts/server/session/server-session.ts";
import { reminded } from "../../../contracts/calendar/generated/reminded.protocol.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { hiring } from "../../../contracts/office/generated/hiring.protocol.ts";
import { STORES, usePostgres } from "../cluster.ts";
import type { StoreName } from "../cluster.ts";
import { withRerun } from "../../../runtime/scripts.ts";
import {
  DAY,
  FINE,
  expenseActions,
  expenses,
  max,
  mia,
  officeOf,
  refused,
  taxi,
} from "./office.ts";
import type { OfficeOptions } from "./office.ts";

usePostgres();

/** Returns a list that gets a session's id whenever the server starts or replays its roles. */
function watchStarts(): unknown[] {
  const [started, runs] = [Array<unknown>(), new Set<ApplicationCalls>()];
  const option = Reflect.get(ApplicationCalls.prototype, "option");
  const spy = vi.spyOn(ApplicationCalls.prototype, "option");
  spy.mockImplementation(function (this: ApplicationCalls, name, caller) {
    if (!runs.has(this)) started.push(caller.client.id);
    runs.add(this);
    return option.call(this, name, caller);
  });
  onTestFinished(() => spy.mockRestore());
  return started;
}

async function counted(store: StoreName = "SQLite", options: OfficeOptions = {}) {
  const Payout = vi.fn<() => number>(() => 30);
  const started = watchStarts();
  const actions = () => expenseActions(Payout);
  const office = await expenses(store, { actions, ...options });
  const begin = async (...ids: string[]) => {
    for (const id of ids) await office.service.start({ ...taxi, id });
    await office.cluster.pass();
    started.length = 0;
  };
  /** Returns the sessions that were replayed. */
  const approve = async (...ids: string[]) => {
    for (const id of ids) await office.service.answer(id, "Approve", FINE, { user: mia });
    await office.cluster.pass();
    return started.splice(0);
  };
  return Object.assign(office, { Payout, started, begin, approve });
}

describe.each(STORES)("on %s", (store, test) => {
  /** The first process has the session in its cache, and hears nothing of the second. */
  async function overtaken() {
    const office = await counted(store);
    const deaf = vi.spyOn(ServerSession.prototype, "hear").mockReturnValue();
    onTestFinished(() => deaf.mockRestore());
    const other = (await office.cluster.start()).service;
    await office.begin("taxi");
    return Object.assign(office, { other });
  }

  test("a cached session continues without a replay", async () => {
    const office = await counted(store);
    await office.begin("taxi");
    await refused(office.service.answer("taxi", "Approve", {}, { user: mia }), "InvalidInput");
    await office.service.reassign("taxi", { from: mia, to: max });
    await office.service.answer("taxi", "Approve", FINE, { user: max });
    await office.cluster.pass(59);
    await office.service.answer("taxi", "Settled", "tx");
    expect(await office.service.result("taxi")).toBe("fine tx");
    expect(office.started).toEqual([]);
  });

  test("a cached session holds no lease, and another process's write discards it", async () => {
    const office = await counted(store);
    const other = await office.cluster.start();
    await office.begin("taxi");
    await other.service.answer("taxi", "Approve", FINE, { user: mia });
    expect(await office.steps()).toEqual(["Settled"]);
    const { writes } = office.cluster.first.machine;
    const before = writes.length;
    await office.service.answer("taxi", "Settled", "tx");
    expect(await office.service.result("taxi")).toBe("fine tx");
    expect(writes[before]?.version).toBe((other.machine.writes.at(-1)?.version ?? 0) + 1);
  });

  test("an outdated copy takes no second answer, and pays nothing", async () => {
    const { service, other, Payout, steps } = await overtaken();
    await other.answer("taxi", "Approve", FINE, { user: mia });
    expect(await steps()).toEqual(["Settled"]);
    await refused(service.answer("taxi", "Approve", { note: "no" }, { user: mia }), "InvalidState");
    await service.answer("taxi", "Settled", "tx");
    expect(await service.result("taxi")).toBe("fine tx");
    expect(Payout).toHaveBeenCalledOnce();
  });

  test("an outdated copy pays nothing for a cancelled session", async () => {
    const { service, other, Payout, cluster } = await overtaken();
    await other.cancel("taxi");
    await cluster.pass();
    await refused(service.answer("taxi", "Approve", FINE, { user: mia }), "InvalidState");
    await cluster.pass(60);
    expect(Payout).not.toHaveBeenCalled();
  });

  test("an outdated copy does not refuse a prompt that has opened since", async () => {
    const { service, other, cluster } = await overtaken();
    await other.answer("taxi", "Approve", FINE, { user: mia });
    await cluster.pass();
    await service.answer("taxi", "Settled", "tx");
    expect(await service.result("taxi")).toBe("fine tx");
  });

  test("an outdated copy takes the answer of a user who has the role now", async () => {
    const { service, other, steps } = await overtaken();
    await other.reassign("taxi", { from: mia, to: max });
    await service.answer("taxi", "Approve", FINE, { user: max });
    expect(await steps()).toEqual(["Settled"]);
  });

  test("an outdated copy refuses the role's former user", async () => {
    const { service, other, Payout } = await overtaken();
    await other.reassign("taxi", { from: mia, to: max });
    await refused(service.answer("taxi", "Approve", FINE, { user: mia }), "NotAdmitted");
    expect(Payout).not.toHaveBeenCalled();
  });

  test("an outdated copy does not confirm a repeated key of a deleted session", async () => {
    const { service, other, cluster } = await overtaken();
    const approve = () => service.answer("taxi", "Approve", FINE, { user: mia, key: "form" });
    await approve();
    await cluster.pass();
    await other.cancel("taxi");
    await other.forget("taxi");
    await refused(approve(), "InvalidInput", { reason: "UnknownSession" });
  });

  test("an outdated copy does not write over a new session with its id and version", async () => {
    const { service, other, cluster, Payout } = await overtaken();
    await other.cancel("taxi");
    await other.forget("taxi");
    await other.start({ ...taxi, users: { manager: max } });
    await cluster.pass();
    await refused(service.answer("taxi", "Approve", FINE, { user: mia }), "NotAdmitted");
    expect(Payout).not.toHaveBeenCalled();
  });

  test("a call does not trust an outdated copy that an answer takes meanwhile", async () => {
    const { service, other, cluster } = await overtaken();
    await service.reassign("taxi", { from: mia, to: max });
    await cluster.pass();
    await other.reassign("taxi", { from: max, to: mia });
    await Promise.all([
      service.reassign("taxi", { from: mia, to: max }),
      expect(service.answer("taxi", "Approve", {}, { user: { id: "zoe" } })).rejects.toThrow(
        "user",
      ),
    ]);
    expect(await other.prompts()).toMatchObject([{ user: max }]);
  });

  test("an outdated copy does not store an early answer that has become late", async () => {
    const { service, other, cluster } = await overtaken();
    await other.cancel("taxi");
    await cluster.pass();
    const answer = service.answer("taxi", "Settled", "tx", { key: "k" });
    await refused(answer, "InvalidState", { reason: "TooLate" });
  });

  test("other calls read before they use a cached copy", async () => {
    const { service, other, cluster } = await overtaken();
    await other.answer("taxi", "Approve", FINE, { user: mia });
    await other.answer("taxi", "Settled", "tx");
    await cluster.pass();
    expect(await service.receipt("taxi")).toMatchObject({ outcome: { status: "completed" } });
    expect(await service.cancel("taxi")).toBe(false);
  });
});

describe("the cache", () => {
  it("drops the least recently used session beyond cachedSessions", async () => {
    const office = await counted("SQLite", { limits: { cachedSessions: 2 } });
    await office.begin("a", "b");
    await office.service.receipt("a");
    await office.cluster.pass();
    await office.begin("c");
    expect(await office.approve("a", "c", "b")).toEqual(["b"]);
  });

  it.for([{ cachedSessions: 0 }, { cachedBytes: 0 }])("keeps nothing with %o", async (limits) => {
    const office = await counted("SQLite", { limits });
    await office.begin("a");
    expect(await office.approve("a")).toEqual(["a"]);
  });

  it("counts a session's data against cachedBytes, and keeps none that is too large", async () => {
    const office = await counted("SQLite", { limits: { cachedBytes: 1_000_000 } });
    const start = (id: string, length: number) =>
      office.service.start({ ...taxi, id, params: { cents: 1, currency: "x".repeat(length) } });
    await office.begin("a", "b", "c");
    await start("huge", 50_000);
    await office.begin();
    expect(await office.approve("a", "b", "c")).toEqual([]);
    await start("large", 15_000);
    await office.begin();
    expect(await office.approve("large", "huge")).toEqual(["huge"]);
    await office.service.answer("a", "Settled", "tx");
    expect(office.started).toEqual(["a"]);
  });

  it("drops a session after a minute without a call", async () => {
    const office = await counted();
    await office.begin("a");
    await office.cluster.pass(30);
    await office.begin("b");
    await office.cluster.pass(30);
    expect(await office.approve("a", "b")).toEqual(["a"]);
  });

  it("keeps no session whose actions are loaded asynchronously", async () => {
    let cents = 1;
    const paid: number[] = [];
    const actions = async () => {
      const loaded = cents;
      return expenseActions(() => paid.push(loaded));
    };
    const { service, cluster } = await expenses("SQLite", { actions });
    await service.start(taxi);
    await cluster.pass();
    cents = 2;
    await service.answer("taxi", "Approve", FINE, { user: mia });
    await cluster.pass();
    expect(paid).toEqual([2]);
  });

  it("lets a call fail at once while the database is down, except for the first answer", async () => {
    const office = await counted();
    const { service, cluster } = office;
    await office.begin("a", "b");
    cluster.first.machine.database = "down";
    await refused(service.cancel("a"), "Storage");
    const first = service.answer("a", "Approve", FINE, { user: mia });
    await cluster.pass();
    await refused(service.answer("b", "Approve", FINE, { user: mia }), "Storage");
    expect(office.Payout).not.toHaveBeenCalled();
    cluster.first.machine.database = "up";
    await cluster.pass(2);
    await first;
    expect(office.Payout).toHaveBeenCalledOnce();
  });

  it("does not wait for the database to confirm a refusal", async () => {
    const office = await counted();
    await office.begin("a");
    office.cluster.first.machine.database = "down";
    await refused(office.service.answer("a", "Approve", {}, { user: mia }), "Storage");
  });

  it("does not wait for its own lease after a write whose outcome was unknown", async () => {
    const undo = vi.fn<() => void>();
    const actions = expenseActions({ run: () => 30, undo });
    const { service, cluster } = await expenses("SQLite", { actions });
    await service.start(taxi);
    await service.answer("taxi", "Approve", FINE, { user: mia });
    await cluster.pass();
    cluster.first.machine.database = "mute";
    await Promise.all([service.cancel("taxi"), cluster.pass(2)]);
    expect(undo).toHaveBeenCalledOnce();
  });

  it("counts the results of local steps", async () => {
    const reviewer = { Book: () => "x".repeat(200_000), Score: ask };
    const started = watchStarts();
    const actions = () => ({ reviewer, lead: { Veto: ask, Offer: ask } });
    const limits = { cachedBytes: 1_000_000 };
    const { service, cluster } = await officeOf("SQLite", hiring, { actions, limits });
    await service.start({ id: "job", users: { reviewer: [mia, max] } });
    await cluster.pass();
    await service.answer("job", "Score", 1, { user: mia });
    expect(started).toHaveLength(2);
  });

  it("takes no call once the service is closed", async () => {
    const office = await counted();
    await office.begin("a");
    await office.cluster.first.close();
    await refused(office.approve("a"), "InvalidState", { reason: "Closed" });
    expect(office.cluster.time.next()).toBeUndefined();
  });

  it("fires a cached session's timer on time, without a replay", async () => {
    const started = watchStarts();
    const actions = () => ({ guest: { Reply: ask } });
    const { service, cluster } = await officeOf("SQLite", reminded, { actions });
    await service.start({ id: "party" });
    await cluster.pass(DAY - 20);
    await service.answer("party", "Reply", 1);
    await cluster.pass(19);
    expect(cluster.outcomes).toEqual([]);
    await cluster.pass(3);
    expect(cluster.outcomes).toEqual(["completed"]);
    expect(started).toHaveLength(2);
  });

  it.for([-1, 1.5, "5"])("refuses %j as a limit", (limit) => {
    for (const name of ["cachedSessions", "cachedBytes"]) {
      const options = { role: Object.keys(expense.roles), actions: expenseActions() };
      const limits = { [name]: limit };
      expect(() => serve(expense, { ...options, limits } as never)).toThrow(
        `limits.${name} cannot be`,
      );
    }
  });
});

it.for([0, 500])(
  "runs the application's code in the context of the call that wakes it, with a cache of %i",
  async (cachedSessions) => {
    const request = new AsyncLocalStorage<string>();
    onTestFinished(() => request.disable());
    const seen = new Set<string>();
    const note = (name: string) => () => (seen.add(`${name} ${request.getStore()}`), 30);
    const { service, cluster } = await expenses("SQLite", {
      limits: { cachedSessions },
      actions: expenseActions({ run: note("Payout"), undo: note("undo") }),
      ...Object.fromEntries(
        ["save", "onPrompt", "onReceipt", "observe"].map((name) => [name, note(name)]),
      ),
    });
    const call = async (name: string, work: () => Promise<unknown>) => {
      seen.clear();
      await request.run(name, work);
      await cluster.pass();
      return [...seen].toSorted();
    };
    for (const id of ["paid", "cancelled"]) {
      await call("start", () => service.start({ ...taxi, id }));
      const approve = () => service.answer(id, "Approve", FINE, { user: mia });
      expect(await call("form", approve)).toEqual(["Payout form", "observe form", "onPrompt form"]);
    }
    const settle = () => service.answer("paid", "Settled", "tx");
    expect(await call("hook", settle)).toEqual(["observe hook", "onReceipt hook", "save hook"]);
    const cancel = () => service.cancel("cancelled");
    expect(await call("admin", cancel)).toEqual(["observe admin", "onReceipt admin", "undo admin"]);
  },
);

describe("a cached session that wakes calls the actions function again", () => {
  /** Starts a claim at the rate 1. The function reads the rate, which is 2 from then on. */
  async function rated(
    actionsAt: (rate: number) => unknown,
    more = (_rate: () => number) => ({}),
    protocol = expense,
  ) {
    let rate = 1;
    const started = watchStarts();
    const actions = () => actionsAt(rate);
    const { service, cluster } = await officeOf("SQLite", protocol, {
      actions,
      ...more(() => rate),
    });
    await service.start(taxi);
    await cluster.pass();
    const answer = async (step: "Approve" | "Settled") => {
      rate += 1;
      await (step === "Approve"
        ? service.answer("taxi", step, FINE, { user: mia })
        : service.answer("taxi", step, "tx"));
      await cluster.pass();
    };
    return {
      service,
      cluster,
      answer,
      raise: () => (rate += 1),
      replays: () => started.length - 1,
    };
  }

  it("for an answer and for a cancellation, without a replay", async () => {
    const calls: string[] = [];
    const { service, cluster, answer, raise, replays } = await rated((rate) =>
      expenseActions({
        run: () => calls.push(`pay ${rate}`),
        undo: () => calls.push(`undo ${rate}`),
      }),
    );
    await answer("Approve");
    raise();
    await service.cancel("taxi");
    await cluster.pass();
    expect([calls, replays()]).toEqual([["pay 2", "undo 3"], 0]);
  });

  it("for the timer of a retry", async () => {
    const rates: number[] = [];
    const { cluster, answer, raise, replays } = await rated((rate) =>
      expenseActions({
        run: () => (rates.push(rate) === 1 ? Promise.reject(new Error("busy")) : 30),
        retry: { attempts: 2, delay: "30s" },
      }),
    );
    await answer("Approve");
    raise();
    await cluster.pass(50);
    expect([rates, replays()]).toEqual([[2, 3], 0]);
  });

  it("and calls the methods of the new object", async () => {
    class Finance {
      readonly #rate: number;
      constructor(rate: number) {
        this.#rate = rate;
      }
      Payout = () => 30;
      Done() {
        return `at ${this.#rate}`;
      }
    }
    const { service, answer, replays } = await rated((rate) => ({
      ...expenseActions(),
      finance: new Finance(rate),
    }));
    await answer("Approve");
    await answer("Settled");
    expect([await service.result("taxi"), replays()]).toEqual(["at 3", 0]);
  });

  it("and under rerun replays if an earlier action may have set a variable of the new functions", async () => {
    const { service, answer, replays } = await rated(
      () => {
        let note = "forgotten";
        const Approve = () => ((note = "remembered"), FINE);
        return {
          ...expenseActions(),
          manager: { Approve },
          finance: { Payout: () => 30, Done: () => note },
        };
      },
      undefined,
      withRerun(expense, true),
    );
    await answer("Settled");
    expect([await service.result("taxi"), replays()]).toEqual(["remembered", 1]);
  });

  it("and under rerun replays if a shared function may have set a field of its new object", async () => {
    function Approve(this: { note?: string }) {
      this.note = "remembered";
      return FINE;
    }
    const { service, answer, replays } = await rated(
      () => {
        const manager = { Approve, note: "forgotten" };
        const finance = { Payout: () => 30, Done: () => manager.note };
        return { ...expenseActions(), manager, finance };
      },
      undefined,
      withRerun(expense, true),
    );
    await answer("Settled");
    expect([await service.result("taxi"), replays()]).toEqual(["remembered", 1]);
  });

  it("but does not replay for a shared function that ignores its object", async () => {
    const Approve = vi.fn<() => void>();
    const approve = () => (Approve(), FINE);
    const { answer, replays } = await rated(
      () => ({
        ...expenseActions(),
        manager: { Approve: approve },
      }),
      undefined,
      withRerun(expense, true),
    );
    await answer("Settled");
    expect([Approve.mock.calls.length, replays()]).toEqual([1, 0]);
  });

  class Declines {
    readonly #isFinal = true;
    attempts = 3;
    isFinal() {
      return this.#isFinal;
    }
  }
  class Patient {
    readonly #attempts = 3;
    get attempts() {
      return this.#attempts;
    }
  }
  it.each([
    ["an inherited isFinal", () => new Declines(), 1],
    ["a getter", () => new Patient(), 3],
    ["inherited defaults", (): unknown => Object.create({ attempts: 3 }), 3],
  ])("and follows a retry with %s", async (_, retry, calls) => {
    const run = vi.fn<() => Promise<number>>(() => Promise.reject(new Error("declined")));
    const { service, cluster, answer } = await rated(() => expenseActions({ run, retry: retry() }));
    await answer("Approve");
    await cluster.pass(20);
    expect(run).toHaveBeenCalledTimes(calls);
    await refused(service.result("taxi"), "ActionFailed");
  });

  class Payment {
    run() {
      return 30;
    }
    accept() {}
    inputs() {}
    retry() {}
  }
  const { finance } = expenseActions();
  it.each([
    ["an entry's inherited methods", () => ({ ...finance, Payout: new Payment() })],
    [
      "an inherited action of another role",
      (): unknown => Object.create({ ...finance, Approve: () => FINE }),
    ],
  ])("and ignores %s", async (_, financeOf) => {
    const { service, answer, replays } = await rated(() => ({
      ...expenseActions(),
      finance: financeOf(),
    }));
    await answer("Approve");
    await answer("Settled");
    expect([await service.result("taxi"), replays()]).toEqual(["fine tx", 0]);
  });

  it.each([
    [
      "a step is no longer asked",
      (rate: number) => ({
        ...expenseActions(),
        provider: { Settled: rate === 1 ? ask : () => "tx" },
      }),
    ],
    [
      "it returns a promise",
      (rate: number) =>
        rate === 1
          ? expenseActions()
          : Promise.resolve({ ...expenseActions(), provider: { Settled: () => "tx" } }),
    ],
  ])("and replays if %s", async (_, actionsAt) => {
    const { service, answer } = await rated(actionsAt);
    await answer("Approve");
    expect(await service.result("taxi")).toBe("fine tx");
  });

  it("and stalls if it throws", async () => {
    const Payout = vi.fn<() => number>(() => 30);
    const { service, cluster, answer, raise } = await rated((rate) => {
      if (rate === 2) throw new Error("no rates");
      return expenseActions(Payout);
    });
    await answer("Approve");
    expect(await service.list()).toMatchObject([
      { blocked: { cause: expect.stringContaining("no rates") } },
    ]);
    expect(Payout).not.toHaveBeenCalled();
    raise();
    await service.retry("taxi");
    await cluster.pass();
    expect(Payout).toHaveBeenCalledOnce();
  });

  it("and the inputs function, which needs a replay only for another value", async () => {
    const rates: unknown[] = [];
    const Payout = ({ device }: { device: { rate: number } }) => rates.push(device.rate);
    const { answer, replays } = await rated(
      () => expenseActions(Payout),
      (rate) => ({ inputs: () => ({ rate: Math.min(rate(), 2) }) }),
    );
    await answer("Approve");
    await answer("Settled");
    expect([rates, replays()]).toEqual([[2], 1]);
  });
});
