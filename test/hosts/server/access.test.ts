/** What a server with default settings refuses: values that are no users, chosen roles, and input without a schema. */
import * as v from "valibot";
import { describe, expect, it, vi } from "vitest";
import { passedAction } from "../../../dsl/model/contract.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { ask, withVersions } from "../../../hosts/server/index.ts";
import * as access from "../../../hosts/server/options/check-access.ts";
import * as users from "../../../hosts/server/state/user-fault.ts";
import { protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "./cluster.ts";
import type { AnyProtocol, Options } from "./cluster.ts";
import { ORDER, PAID, awaits, expectFailure, openShop, plainShop, shopProtocol } from "./shop.ts";
import { officeOf, refused } from "./workflows/office.ts";

const containing = (text: string): unknown => expect.stringContaining(text);
const OLD = "11".repeat(32);

/** The customer's order is its passed action, so one client can leave it open, and the next answer it. */
const slowShop = shopProtocol(
  [ORDER, say("Paid", "paid")],
  [say("Order", passedAction), awaits("Paid", "shop")],
);

/** Leaves a client's session open in its folder, and returns a function that resumes it. */
async function parked(cluster: Cluster, client: object = {}, protocol: AnyProtocol = slowShop) {
  const place = { folder: temporaryFolder(), ...client };
  const { run } = cluster.connect({ ...place, actions: { customer: { Order: ask } } }, protocol);
  await cluster.pass(1);
  await run.close();
  return async (more: object = {}) => {
    const actions = { customer: { Order: () => ({ text: "tea" }) } };
    const resumed = cluster.connect({ ...place, ...more, actions }, protocol);
    await cluster.pass(20, () => resumed.isOver);
    return resumed;
  };
}

describe("a user", () => {
  it.each<[unknown, string]>([
    [[], "is an array"],
    [[{ id: "ann" }], "is an array"],
    [{}, "has no id"],
    [{ ok: false }, "has no id"],
    [{ error: "secret token" }, "has no id"],
    [{ id: undefined }, "has no id"],
    [{ id: "" }, "has no id"],
    [{ id: "ann", tenant: { name: "secret" } }, "has a tenant without an id"],
    [new Response("secret", { status: 401 }), "has no id"],
    [Object.assign(new Error("secret"), { id: "request-7" }), "is an error"],
    [new URL("https://shop.test/login"), "has no id"],
    [Infinity, "has no id"],
    [() => "ann", "has no id"],
  ])("is not %o", async (user, cause) => {
    const { buy, pass, errors } = openShop(plainShop, { authenticate: () => user });
    const client = buy();
    await pass();
    expectFailure(client, { code: "NotAdmitted" });
    expect(errors).toMatchObject([
      [{ what: containing(cause), todo: containing("id }") }, undefined],
    ]);
    expect(String(errors[0]?.[0])).not.toContain("secret");
  });

  it.each(["ann", 7, true, { error: "none", id: 0 }, { sub: "ann", iss: "us" }])(
    "is %o",
    async (user) => {
      const { buy, pass } = openShop(plainShop, { authenticate: () => user });
      const client = buy();
      await pass();
      expect(client.value).toEqual(PAID);
    },
  );

  it.each([
    [{ id: "ann" }, false],
    [{ id: "ann" }, { error: "revoked" }],
    [true, { ok: false }],
    [true, []],
  ])("%o cannot return as %o, and keeps the session", async (user, refusal) => {
    const authenticate = vi.fn<() => unknown>(() => user);
    const cluster = await Cluster.of("SQLite", slowShop, { authenticate });
    const resume = await parked(cluster, { credential: "token" });
    const [before] = await cluster.first.service.list();
    authenticate.mockReturnValue(refusal);
    expectFailure(await resume(), { code: "NotAdmitted" });
    expect(await cluster.first.service.list()).toMatchObject([{ id: before?.id }]);
    authenticate.mockReturnValue(user);
    expect((await resume()).value).toEqual(PAID);
    expect(await cluster.first.service.list()).toEqual([]);
  });

  it.each([
    [{ name: "Ann" }, { error: "revoked" }, { name: "Ann" }, "token"],
    [{ name: "Ann", at: 1 }, { error: "revoked" }, { name: "Ann", at: 2 }, "token"],
    [{ name: "Ann", at: 1 }, false, { name: "Ann", at: 2, id: 7 }, "token"],
    [{ name: "Ann" }, { error: "revoked" }, { name: "Ann", id: 7 }, undefined],
    [{ ok: true }, { ok: false }, { ok: true }, "token"],
    [{ ok: true }, [], { id: 7 }, "token"],
  ])(
    "that 0.5 stored as %o is refused as %o, and resumes as %o",
    async (old, no, yes, credential) => {
      const lenient = vi.spyOn(users, "loginFault").mockReturnValue(undefined);
      const authenticate = vi.fn<() => unknown>(() => old);
      const cluster = await Cluster.of("SQLite", slowShop, { authenticate });
      const resume = await parked(cluster, { credential }).finally(() => lenient.mockRestore());
      authenticate.mockReturnValue(no);
      expectFailure(await resume(), { code: "NotAdmitted" });
      authenticate.mockReturnValue(yes);
      expect((await resume()).value).toEqual(PAID);
      expect(await cluster.first.service.list()).toEqual([]);
    },
  );
});

const claim = protocolOf({
  employee: scriptOf("employee", say("Claim", "taxi"), awaits("Paid", "shop")),
  manager: scriptOf(
    "manager",
    awaits("Claim", "employee"),
    say("Approve", "yes"),
    awaits("Paid", "shop"),
  ),
  shop: scriptOf(
    "shop",
    awaits("Claim", "employee"),
    awaits("Approve", "manager"),
    say("Paid", "paid"),
  ),
});
const BOTH = ["employee", "manager"];

/** Connects one client to the claim's server, and lets it finish if it can. */
async function enter(cluster: Cluster, credential: string, role: string | string[], room?: string) {
  const client = cluster.connect({ credential, role, ...(room !== undefined && { room }) });
  await cluster.pass(1);
  return client;
}

describe("a client's roles", () => {
  const unruled: Options = Object.fromEntries([["mayPlay", undefined]]);

  it("need a rule if there are several", async () => {
    await expect(Cluster.of("memory", claim, unruled)).rejects.toMatchObject({
      code: "InvalidInput",
      what: containing("employee, manager"),
      todo: containing("mayPlay: ({ user, role, room }) =>"),
    });
    const cluster = await Cluster.of("memory", plainShop, unruled);
    expect((await enter(cluster, "eve", "customer")).value).toEqual(PAID);
  });

  it("are each put to mayPlay, over one connection or two", async () => {
    const authenticate = vi.fn<NonNullable<Options["authenticate"]>>(
      ({ credential }) => credential,
    );
    const mayPlay: Options["mayPlay"] = async ({ user, role, room }) =>
      (role === "employee") === (room === undefined || room === `claim of ${String(user)}`);
    const cluster = await Cluster.of("memory", claim, { authenticate, mayPlay });
    const denied = { code: "NotAdmitted", what: containing("'manager'") };
    expectFailure(await enter(cluster, "eve", BOTH), denied);
    expectFailure(await enter(cluster, "eve", BOTH, "claim of eve"), denied);
    expect(authenticate).toHaveBeenCalledTimes(2);
    const eve = await enter(cluster, "eve", "employee", "claim of eve");
    expectFailure(await enter(cluster, "eve", "manager", "claim of eve"), denied);
    await enter(cluster, "max", "manager", "claim of eve");
    expect(eve.value).toEqual(PAID);
  });

  it.each([
    [() => []],
    [() => "yes"],
    [() => undefined],
    [() => Promise.reject(new Error("down"))],
  ])("are refused unless mayPlay returns true: %#", async (answer) => {
    const cluster = await Cluster.of("memory", claim, { mayPlay: answer as never });
    expectFailure(await enter(cluster, "eve", BOTH), { code: "NotAdmitted" });
  });

  it.each([
    ["gave", true, { code: "NotAdmitted" }],
    ["did not give", false, undefined],
  ])("that mayPlay %s are checked on return: %s", async (_, wasAsked, error) => {
    const cluster = await Cluster.of("SQLite", slowShop, wasAsked ? {} : unruled);
    const resume = await parked(cluster);
    await cluster.first.close();
    await cluster.start({ mayPlay: () => false });
    const { error: found } = await resume();
    expect(found && { code: found.code }).toEqual(error);
  });

  it.each([
    ["reads", (client: object): unknown => Reflect.get(client, "role")],
    ["copies", (client: object): unknown => Reflect.get({ ...client }, "role")],
    [
      "catches",
      (client: object) =>
        Promise.resolve(client)
          .then((given): unknown => Reflect.get(given, "role"))
          .catch(() => ""),
    ],
  ])("do not get past an authenticate that %s role", async (_, roleOf) => {
    const authenticate = async (client: object) => (await roleOf(client)) !== "manager" && "eve";
    const cluster = await Cluster.of("memory", claim, { authenticate });
    expectFailure(await enter(cluster, "eve", "manager", "a"), { code: "NotAdmitted" });
    expectFailure(await enter(cluster, "eve", BOTH, "a"), { code: "NotAdmitted" });
    expect(cluster.errors).toMatchObject([{ todo: containing("mayPlay") }]);
  });

  it("each need a user under invitedOnly, except in a session that exists", async () => {
    const office = await officeOf("SQLite", claim, { role: "shop" });
    const open = { id: "old", users: { employee: "eve" } };
    await office.service.start(open);
    await office.restart({ ...unruled, invitedOnly: true });
    const { service, cluster } = office;
    await service.start(open);
    await expect(service.start({ ...open, id: "new" })).rejects.toMatchObject({
      todo: containing("users: { manager: user }"),
    });
    await refused(
      service.start({ id: "new", users: { employee: "eve", manager: new Date() } }),
      "InvalidInput",
    );
    await service.start({ id: "new", users: { employee: "eve", manager: "max" } });
    const eve = await enter(cluster, "eve", "employee", "new");
    expectFailure(await enter(cluster, "eve", "manager", "new"), { code: "NotAdmitted" });
    await enter(cluster, "max", "manager", "new");
    expect(eve.value).toEqual(PAID);
  });
});

/** The protocol with these fields, in it and in its scripts. */
function versionOf(
  protocol: AnyProtocol,
  fields: Partial<Pick<AnyProtocol, "digest" | "params">>,
): AnyProtocol {
  const scripts = Object.entries(protocol.scripts).map(([role, each]) => [
    role,
    { ...each, ...fields },
  ]);
  return { ...protocol, ...fields, scripts: Object.fromEntries(scripts) };
}

describe("params without a schema", () => {
  const typed = { ...plainShop, uncheckedParams: true };
  const counted = v.object({ count: v.picklist([1, 2, 3]) });

  it("are refused only where clients choose them", () => {
    expect(() => openShop(typed)).toThrow("params: z.object(");
    expect(() => openShop(typed, { invitedOnly: true })).not.toThrow();
    expect(() => openShop(typed, { role: ["customer", "shop"] })).not.toThrow();
  });

  it("let an earlier version only resume", async () => {
    const [old, current] = [
      versionOf(slowShop, { digest: OLD }),
      versionOf(slowShop, { params: counted }),
    ];
    const cluster = await Cluster.of("SQLite", old);
    const resume = await parked(cluster, { params: { count: -10 } }, old);
    await cluster.first.close();
    await cluster.start({}, withVersions(current, old));
    expect((await resume()).value).toEqual(PAID);
    expectFailure(await resume(), { code: "Outdated" });
    const actions = { customer: { Order: () => ({ text: "tea" }) } };
    const client = cluster.connect({ params: { count: 2 }, actions }, current);
    await cluster.pass(1);
    expect(client.value).toEqual(PAID);
  });

  it.each([undefined, "a"])(
    "do not pass as those of an earlier version that has none, in room %s",
    async (room) => {
      const old = versionOf(plainShop, { digest: OLD });
      const cluster = await Cluster.of(
        "memory",
        withVersions(versionOf(plainShop, { params: v.partial(counted) }), old),
      );
      const plain = cluster.connect({ room }, old);
      await cluster.pass(3);
      const forged = cluster.connect({ room, params: { count: -10 } }, old);
      await cluster.pass(3);
      expect([plain.value, forged.error?.reason]).toEqual([PAID, "Declined"]);
    },
  );
});

describe("a local step's result", () => {
  const verdict = v.object({ approved: v.boolean() });
  const step: ScriptNode = { instruction: "Compute", label: "Decide", action: passedAction };
  const unchecked = protocolOf({ clerk: scriptOf("clerk", step) });
  const checked = protocolOf({ clerk: scriptOf("clerk", { ...step, schema: verdict }) });
  const actions = { clerk: { Decide: ask } };

  it("is checked by its schema, whose output is the step's value", async () => {
    const { service, steps } = await officeOf("SQLite", checked, { actions });
    await service.start({ id: "a" });
    await expect(service.answer("a", "Decide", { approved: "false" })).rejects.toMatchObject({
      code: "InvalidInput",
      issues: [{ path: ["approved"] }],
    });
    expect(await steps()).toEqual(["Decide"]);
    await service.answer("a", "Decide", { approved: false, extra: 1 });
    expect(await service.result("a")).toEqual({ approved: false });
  });

  it("is checked if an action returns it", async () => {
    const Decide = () => ({ approved: "false" });
    const { service } = await officeOf("memory", checked, { actions: { clerk: { Decide } } });
    await service.start({ id: "a" });
    await expect(service.result("a")).rejects.toMatchObject({ code: "InvalidInput" });
  });

  it("is checked at a client's prompt", async () => {
    const decide = { ...step, schema: verdict };
    const protocol = shopProtocol(
      [ORDER, say("Paid", "paid")],
      [decide, say("Order", "tea"), awaits("Paid", "shop")],
    );
    const { buy, pass } = openShop(protocol);
    const client = buy({ actions: { customer: { Decide: ask } } });
    await pass();
    const first = await client.run.prompts()[Symbol.asyncIterator]().next();
    if (first.done === true) throw new Error("the run has no prompt");
    const prompt = first.value;
    await refused(prompt.answer({ approved: "false" }), "InvalidInput");
    const answering = prompt.answer({ approved: true });
    await pass(1);
    await answering;
    expect(client.value).toEqual(PAID);
  });

  it("needs a schema for ask on a server, also inside a call", async () => {
    const refusal = { code: "InvalidInput", todo: containing("result: z.boolean()") };
    await expect(officeOf("memory", unchecked, { actions })).rejects.toMatchObject(refusal);
    const call: ScriptNode = {
      instruction: "RunSubProtocol",
      label: "Review",
      script: scriptOf("clerk", step),
      roles: { clerk: "clerk" },
      params: () => ({}),
    };
    const calling = protocolOf({ clerk: scriptOf("clerk", call) });
    await expect(
      officeOf("memory", calling, { actions: { clerk: { Review: actions.clerk } } }),
    ).rejects.toMatchObject({
      ...refusal,
      what: containing("'Review.Decide'"),
    });
  });

  it("blocks a session whose actions function asks without a schema, until it has one", async () => {
    const office = await officeOf("SQLite", unchecked, { actions: () => actions });
    await office.service.start({ id: "a" });
    await office.cluster.pass(120);
    expect(await office.steps()).toEqual([]);
    expect(await office.service.list()).toMatchObject([
      { blocked: { cause: containing("no schema") } },
    ]);
    await office.restart({}, checked);
    await office.service.retry("a");
    expect(await office.steps()).toEqual(["Decide"]);
  });

  it("needs no schema in an earlier version's open session", async () => {
    const lenient = vi.spyOn(access, "requireCheckedPrompts").mockReturnValue();
    const old = versionOf(unchecked, { digest: OLD });
    const office = await officeOf("SQLite", old, { actions }).finally(() => lenient.mockRestore());
    await office.service.start({ id: "a" });
    await office.restart({}, withVersions(checked, old));
    await office.service.answer("a", "Decide", "as 0.5 took it");
    expect(await office.service.result("a")).toBe("as 0.5 took it");
  });
});
