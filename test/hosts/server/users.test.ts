/** Who gets a session: logins that change, expire or work only once, on one folder. */
import fs from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { passedAction } from "../../../dsl/model/contract.ts";
import { storeOf } from "../../../hosts/react/run-store.ts";
import { ask } from "../../../runtime/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { say } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "./cluster.ts";
import type { Options, StoreName } from "./cluster.ts";
import {
  ORDER,
  PAID,
  awaits,
  charges,
  expectFailure,
  shopProtocol,
  stalled,
  watched,
} from "./shop.ts";
import type { CustomerOptions } from "./shop.ts";

const KEPT = expect.stringMatching(/to resume the session/);

/** A credential is a name and a serial number. Each session has ordered, and waits until the test lets its user confirm. */
async function shop(
  name: StoreName,
  options: Options = {},
  { Confirm }: { Confirm?: (context: never) => unknown } = {},
) {
  const asked: unknown[] = [];
  const saved: unknown[] = [];
  const orphans: Orphan[] = [];
  const order = vi.fn<() => object>(() => ({ text: "tea" }));
  let confirmation = stalled();
  const protocol = shopProtocol(
    [ORDER, awaits("Confirm", "customer"), say("Paid", "paid")],
    [
      charges("Order", order),
      say("Confirm", Confirm ?? (() => confirmation.run())),
      awaits("Paid", "shop"),
    ],
  );
  const cluster = await Cluster.of(name, protocol, {
    authenticate: ({ credential }) => {
      const isSpent = asked.includes(credential);
      asked.push(credential);
      return (
        !isSpent && credential !== undefined && { id: credential.split(" ")[0], iat: asked.length }
      );
    },
    save: (_, { user }) => saved.push(Reflect.get(Object(user), "id") ?? user),
    ...options,
  });
  const folder = temporaryFolder();
  const visit = async (credential?: CustomerOptions["credential"], more: CustomerOptions = {}) => {
    const onOrphan = (orphan: Orphan): void => void (orphan.once && orphans.push(orphan));
    const client = cluster.connect({ folder, credential, onOrphan, ...more });
    await cluster.pass(1);
    return client;
  };
  const park = async (credential?: string) => (await visit(credential)).run.close();
  const confirm = async () => {
    confirmation.resolve({ text: "yes" });
    await cluster.pass(3);
    confirmation = stalled();
  };
  const drop = (seconds = 3) => (cluster.network.drop(), cluster.pass(seconds));
  return { cluster, folder, asked, saved, orphans, order, visit, park, confirm, drop };
}

describe.each(["memory", "SQLite"] as const)("with sessions in %s", (name) => {
  it("users of one folder each keep a session, and spend each credential once, without reauthenticate", async () => {
    const { park, visit, confirm, drop, saved, asked, order, orphans, folder } = await shop(name, {
      reauthenticate: false,
    });
    for (const credential of ["ann 1", "bob 1", "cy 1", "bob 1", "cy 2"]) await park(credential);
    for (const key of fs.readdirSync(folder))
      expect(fs.readFileSync(`${folder}/${key}/log`, "latin1")).not.toMatch(/ann 1|bob 1|cy 2/);
    for (const credential of ["ann 2", "cy 2", "bob 2"]) {
      const client = await visit(credential);
      await drop();
      await confirm();
      expect(client.value ?? client.error).toEqual(PAID);
    }
    expect(saved).toEqual(["ann", "cy", "bob"]);
    expect(asked).toEqual(["ann 1", "bob 1", "cy 1", "cy 2", "ann 2", "bob 2"]);
    expect([order.mock.calls.length, orphans, fs.readdirSync(folder)]).toEqual([3, [], []]);
  });

  it.each([
    ["has logged out", () => undefined, {}, true, "Declined"],
    ["cancels", "bob", { signal: AbortSignal.abort() }, true, "Cancelled"],
    ["cancels offline", "bob", { signal: AbortSignal.abort() }, false, "Cancelled"],
    ["is offline", "bob", { handshakeTimeout: 3 }, false, "Disconnected"],
  ])(
    "a visitor who %s neither sees nor ends the session",
    async (_, credential, more, isReachable, reason) => {
      const { cluster, park, visit, confirm, saved, order, orphans } = await shop(name);
      await park("ann");
      cluster.network.isReachable = isReachable;
      const other = await visit(credential, more);
      await cluster.pass(4);
      expectFailure(other, { reason });
      expect(storeOf(other.run).snapshot().values).toEqual({});
      await expect(other.run.receipt()).rejects.toBe(other.error);
      cluster.network.isReachable = true;
      await visit("ann 2");
      await confirm();
      expect([saved, order.mock.calls.length, orphans]).toEqual([["ann"], 1, []]);
    },
  );

  it("a call without a credential resumes by the session's token, without reauthenticate", async () => {
    const { park, visit, drop, confirm, asked, saved } = await shop(name, {
      reauthenticate: false,
    });
    await park("ann 1");
    await visit();
    await drop();
    await confirm();
    expect([asked, saved]).toEqual([["ann 1"], ["ann"]]);
  });

  it("a user cancels her session with a new credential", async () => {
    const { cluster, park, visit, orphans, folder } = await shop(name);
    await park("ann 1");
    expectFailure(await visit("ann 2", { signal: AbortSignal.abort() }), { reason: "Cancelled" });
    expect([await cluster.first.service.list(), orphans.length, fs.readdirSync(folder)]).toEqual([
      [],
      1,
      [],
    ]);
  });

  it("a user at her limit can begin a session as soon as she has cancelled one", async () => {
    const undo = stalled();
    const held = { ...charges("Hold", () => ({ text: "held" })), undo: undo.run };
    const protocol = shopProtocol(
      [held, ORDER],
      [awaits("Hold", "shop"), say("Order", stalled().run)],
    );
    const cluster = await Cluster.of(name, protocol, { limits: { sessionsPerUser: 1 } });
    const first = cluster.connect({ credential: "ann" });
    await cluster.pass(1);
    first.run.cancel();
    await first.run.result.catch(() => undefined);
    const second = cluster.connect({ credential: "ann" });
    await cluster.pass(1);
    const third = cluster.connect({ credential: "ann" });
    await cluster.pass(1);
    expect([second.error, third.error?.reason]).toEqual([undefined, "LimitExceeded"]);
    undo.resolve(undefined);
  });

  it("only its user learns how a session has ended meanwhile", async () => {
    const { cluster, park, visit, confirm, saved, orphans } = await shop(name);
    await park("ann 1");
    await cluster.pass(700);
    await visit("bob");
    await confirm();
    expect([saved, orphans]).toEqual([["bob"], []]);
    const ann = await visit("ann 2");
    await cluster.pass(6);
    expectFailure(ann, { reason: name === "memory" ? "OutcomeUnknown" : "Timeout" });
    expect(orphans).toMatchObject([{ step: "Order" }]);
  });

  it("a seat whose welcome was lost is not given to another user", async () => {
    const { cluster, visit, confirm, saved, asked } = await shop(name);
    cluster.network.hold("client");
    const ann = await visit("ann");
    cluster.network.deliverOne("client");
    await cluster.pass();
    await ann.run.close();
    cluster.network.release("client");
    await visit("bob");
    await confirm();
    expect([asked, saved]).toEqual([["ann", "bob"], ["bob"]]);
  });
});

describe("reauthenticate", () => {
  async function withCookie() {
    const cookie = vi.fn<() => unknown>(() => "ann");
    return { cookie, ...(await shop("SQLite", { authenticate: cookie })) };
  }

  it.each([false, "bob"])(
    "stops a run whose user has become %s, and keeps its session",
    async (user) => {
      const { cookie, visit, drop, confirm, saved, order } = await withCookie();
      const ann = await visit();
      cookie.mockReturnValue(user);
      await drop(20);
      expectFailure(ann, { code: "NotAdmitted", todo: KEPT });
      for (const next of ["bob", "ann"]) {
        cookie.mockReturnValue(next);
        await visit();
        await confirm();
      }
      expect([saved, order.mock.calls.length]).toEqual([["bob", "ann"], 2]);
    },
  );

  it("applies to sessions that began without it", async () => {
    const { cluster, park, visit, confirm, saved } = await shop("SQLite", {
      reauthenticate: false,
      authenticate: () => "ann",
    });
    await park();
    await cluster.first.close();
    await cluster.start({ reauthenticate: true, authenticate: () => "bob" });
    await visit();
    await confirm();
    expect(saved).toEqual(["bob"]);
  });

  it("lets no other user cancel a session that began without it", async () => {
    const authenticate = vi.fn<() => string>(() => "ann");
    const { cluster, park, visit, confirm, saved, order } = await shop("SQLite", {
      reauthenticate: false,
      authenticate,
    });
    await park();
    await cluster.first.close();
    await cluster.start({ reauthenticate: true });
    authenticate.mockReturnValue("bob");
    expectFailure(await visit(undefined, { signal: AbortSignal.abort() }), { reason: "Cancelled" });
    authenticate.mockReturnValue("ann");
    await visit();
    await confirm();
    expect([saved, order.mock.calls.length]).toEqual([["ann"], 1]);
  });

  it.each([
    ["refuses", 10, () => false, 0],
    ["throws", 50, () => Promise.reject(new Error("no database")), 1],
    ["hangs", 15, () => stalled().run(), 1],
  ])("outwaits an authenticate that %s for %i s", async (_, seconds, failing, reports) => {
    const { cluster, cookie, visit, drop, confirm } = await withCookie();
    const ann = await visit(undefined, { folder: undefined });
    cookie.mockImplementation(failing);
    await drop(seconds);
    expect([ann.run.isReconnecting, cluster.errors.length]).toEqual([true, reports]);
    cookie.mockReturnValue("ann");
    await cluster.pass(12);
    await confirm();
    expect(ann.value ?? ann.error).toEqual(PAID);
  });

  it("tells a revoked client without a folder that it may have had an effect", async () => {
    const { cookie, visit, drop, orphans } = await withCookie();
    const ann = await visit(undefined, { folder: undefined });
    cookie.mockReturnValue(false);
    await drop(20);
    expectFailure(ann, {
      code: "NotAdmitted",
      reason: "OutcomeUnknown",
      todo: expect.stringMatching(/may have happened/),
    });
    expect(orphans).toMatchObject([{ step: "Order" }]);
  });

  it("takes a fresh credential from a function, which may fail for a while", async () => {
    const { visit, drop, confirm, asked } = await shop("SQLite");
    const ticket = vi.fn<() => Promise<string>>(async () => `ann ${asked.length}`);
    const ann = await visit(ticket);
    ticket.mockRejectedValueOnce(new Error("offline"));
    await drop();
    await confirm();
    expect([ann.value, asked]).toEqual([PAID, ["ann 0", "ann 1"]]);
  });
});

it.each([
  [() => Promise.reject(new Error("offline")), "the credential function threw"],
  [() => "x".repeat(20_000), "invalid credential"],
  [() => stalled<string>().run(), "the credential function did not answer"],
])("a faulty credential function is named: %#", async (credential, what) => {
  const { cluster, visit } = await shop("memory");
  const client = await visit(credential);
  await cluster.pass(40);
  expectFailure(client, { what: expect.stringContaining(what) });
});

it("anonymous users are told apart by their credentials", async () => {
  const { park, order } = await shop("memory", { authenticate: () => true });
  for (const credential of ["a", "a"]) await park(credential);
  expect(order).toHaveBeenCalledTimes(1);
  for (const credential of ["b", "c", "a", "b"]) await park(credential);
  expect(order).toHaveBeenCalledTimes(3);
});

describe("a user whose id is an instance", () => {
  const limits = { sessionsPerUser: 1 };

  it.each(["memory", "SQLite"] as const)("has one limit in %s", async (name) => {
    const { visit, order } = await shop(name, {
      limits,
      authenticate: ({ credential }) => ({ id: new URL(`urn:user:${credential}`) }),
    });
    for (const user of ["ann", "ann", "bob"]) await visit(user, { folder: temporaryFolder() });
    expect(order).toHaveBeenCalledTimes(2);
  });

  it("is refused, and reported once, if the id has no text", async () => {
    const { cluster, visit } = await shop("memory", {
      limits,
      authenticate: () => ({ id: new WeakMap() }),
    });
    for (const user of ["ann", "bob"]) expectFailure(await visit(user), { code: "NotAdmitted" });
    expect(cluster.errors).toMatchObject([{ what: expect.stringContaining("no id") }]);
  });

  it("resumes a seat that has no owner, as version 0.3 stored it", async () => {
    const { cluster, park, order } = await shop("SQLite", { authenticate: () => true });
    await park("ann");
    await cluster.first.close();
    await cluster.start({ authenticate: () => ({ id: new Date(1) }) });
    await park("ann");
    expect(order).toHaveBeenCalledTimes(1);
    await park("bob");
    expect(order).toHaveBeenCalledTimes(2);
  });
});

describe("a run", () => {
  it("says when its messages are stored, and when it reconnects", async () => {
    const { cluster, visit, drop } = await shop(
      "SQLite",
      { authenticate: () => "ann" },
      { Confirm: passedAction },
    );
    const { run } = await visit("ann", { actions: { customer: { Confirm: ask } } });
    const { snapshot } = storeOf(run);
    expect(snapshot()).toMatchObject({ status: "asking", isStored: true, isReconnecting: false });
    cluster.network.isReachable = false;
    await drop();
    expect(snapshot()).toMatchObject({ isStored: true, isReconnecting: true });
    const answered = snapshot().prompt?.answer({ text: "yes" });
    expect(run.isStored).toBe(false);
    await cluster.pass(3);
    await answered;
    const stored = watched(run.stored());
    await cluster.pass(1);
    expect(snapshot()).toMatchObject({ status: "waiting", isStored: false, isReconnecting: true });
    expect([stored.isOver, run.isStored]).toEqual([false, false]);
    cluster.network.isReachable = true;
    await cluster.pass(3);
    expect(snapshot()).toMatchObject({ status: "done", isStored: true, isReconnecting: false });
    expect(stored).toEqual({ isOver: true });
  });

  it.each([undefined, "desk"])(
    "is not stored while an action works on its next message (room: %s)",
    async (room) => {
      const upload = stalled();
      const { cluster, visit } = await shop("SQLite", {}, { Confirm: upload.run });
      const { run } = await visit("ann", { room });
      const stored = watched(run.stored());
      await cluster.pass(3);
      expect([upload.calls, stored.isOver, run.isStored]).toEqual([1, false, false]);
      upload.resolve({ text: "yes" });
      await cluster.pass(1);
      expect(stored).toEqual({ isOver: true });
    },
  );

  it("is never stored by a server without a store, or if it is refused", async () => {
    const { visit } = await shop("memory");
    const { run } = await visit("ann", { folder: undefined });
    expect(run.isStored).toBe(false);
    await expect(run.stored()).rejects.toMatchObject({ code: "InvalidState" });
    await expect((await visit()).run.stored()).rejects.toMatchObject({ code: "NotAdmitted" });
  });
});
