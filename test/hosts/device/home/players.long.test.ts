import * as v from "valibot";
import { describe, expect, it, vi } from "vitest";
import { readCard } from "../../../../hosts/device/index.ts";
import { auction } from "../../../fixtures/protocols/auction/generated/auction.protocol.ts";
import type { Notice } from "../../../../runtime/index.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { World } from "../world/world.ts";
import { KINDS, Shop } from "./shop.ts";

const terms = { params: { item: "a clock", least: 10 }, inputs: { limit: 20, address: "Elm" } };

it("a handler sees who plays every role", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"], ["aunt"]);
  const stranger = await world.account(["stranger"]);
  const seen: unknown[] = [];
  world.home("phone").handle(
    auction,
    ({ players: { seller, bidder } }) => {
      seen.push([seller, ...bidder]);
      return { decline: "only looking" };
    },
    { with: ["contact", "guardian"] },
  );
  laptop.start(auction, {
    ...terms,
    participants: { seller: "laptop", bidder: ["phone", "aunt"] },
  });
  await world.settle();
  const card = await world.home("phone").card();
  stranger.start(auction, {
    ...terms,
    participants: { seller: "stranger", bidder: [card, "stranger"] },
  });
  await world.settle();
  const asker = { kind: "contact", ...readCard(await stranger.card()) };
  expect(seen).toEqual([
    [
      { kind: "device", id: "laptop" },
      { kind: "self", id: "phone" },
      { kind: "guardian", id: "aunt" },
    ],
    [asker, { kind: "self", id: readCard(card).id }, asker],
  ]);
});

const greeting = protocolOf({
  a: scriptOf("a", say("Hi", "hi"), hear("Ho", "b")),
  b: scriptOf("b", hear("Hi", "a"), say("Ho", "ho")),
});

/** Each starter greets `to`, by its card if it is the stranger. Returns those that got an answer. */
async function answered(
  world: World,
  to: string,
  starters: readonly string[],
  protocol = greeting,
): Promise<readonly string[]> {
  const card = await world.home(to).card();
  const completed: string[] = [];
  for (const a of starters) {
    const participants = { a, b: a === "stranger" ? card : to };
    await world.run(
      world
        .home(a)
        .start(protocol, { participants })
        .result.then(
          () => completed.push(a),
          (error: unknown) => expect(error).toMatchObject({ reason: "Declined" }),
        ),
    );
  }
  return completed;
}

describe("with", () => {
  it.each([
    ["phone", [], ["laptop"], ['["guardian"]', '["contact"]']],
    ["phone", ["guardian"], ["laptop", "aunt", "aunt"], ['["guardian", "contact"]']],
    ["phone", ["contact"], ["laptop", "stranger", "stranger"], ['["contact", "guardian"]']],
    ["uncle", [], [], ['["device"]', '["guardian"]', '["contact"]']],
    ["uncle", ["device"], ["laptop"], ['["device", "guardian"]', '["device", "contact"]']],
  ] as const)("on %s as %j admits %j", async (to, kinds, admitted, advice) => {
    const world = new World();
    await world.account(["laptop", "phone"], ["aunt", "uncle"]);
    await world.account(["stranger"]);
    const handler = vi.fn<() => object>(() => ({}));
    world.home(to).handle(greeting, handler, kinds.length > 0 ? { with: kinds } : undefined);
    const starters = ["laptop", "aunt", "aunt", "stranger", "stranger"];
    expect(await answered(world, to, starters)).toEqual(admitted);
    expect(handler).toHaveBeenCalledTimes(admitted.length);
    expect(world.errors).toEqual(
      advice.map((list) => expect.stringContaining(`handler, { with: ${list} })`) as unknown),
    );
  });

  it.each([
    ["aunt", "guardian"],
    ["uncle", "unknown"],
  ])("is needed for %s in a family, whoever starts", async (other, kind) => {
    const world = new World();
    const laptop = await world.account(["laptop", "phone"], ["aunt", "uncle"]);
    const participants = { seller: "laptop", bidder: ["phone", other] };
    laptop.start(auction, { ...terms, participants, pace: 1000 });
    await world.settle();
    await world.run(laptop.removeDevice("uncle"));
    await world.settle();
    const handler = vi.fn<() => typeof terms>(() => terms);
    world.home("phone").handle(auction, handler);
    await world.settle();
    expect(handler).not.toHaveBeenCalled();
    expect(world.device("phone").errors.map(String)).toEqual([
      expect.stringContaining(`{ with: ["${kind}"] }`),
    ]);
  });

  it("does not count a recovery's new device among the owner's", async () => {
    const world = new World();
    const phone = await world.account(["phone"], ["aunt", "uncle"]);
    await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
    await world.run(phone.entrust("dkd", { members: ["aunt", "uncle"], threshold: 2 }));
    await world.close("phone");
    const { recovered } = await world.recover("aunt", "new");
    world.home("aunt").handle(greeting, () => ({}), { with: ["device"] });
    await world.pass(60);
    expect(await answered(world, "aunt", ["new"])).toEqual([]);
    await world.run(recovered);
    expect(await answered(world, "aunt", ["new"])).toEqual(["new"]);
  });

  it.each([
    ["a report", ["laptop", "phone", "tablet"]],
    ["a proposal", ["laptop", "phone", "tablet", "desk"]],
  ])("is needed for a device that %s calls lost", async (_, names) => {
    const world = new World();
    const laptop = await world.account(names);
    world
      .home("tablet")
      .start(greeting, { participants: { a: "tablet", b: "laptop" }, pace: 1000 });
    await world.settle();
    await world.close(...names.slice(1));
    laptop.lost("tablet").catch(() => undefined);
    await world.pass(30);
    const handler = vi.fn<() => object>(() => ({}));
    laptop.handle(greeting, handler);
    await world.pass(30);
    expect(handler).not.toHaveBeenCalled();
    expect(world.errors).toContainEqual(expect.stringContaining('{ with: ["unknown"] }'));
  });

  it("is needed for a device that a recovery has removed, before this one adopts that", async () => {
    const world = new World();
    const phone = await world.account(["phone", "laptop"], ["aunt"]);
    await world.run(phone.makeKey("dkd", { members: ["phone", "laptop"], threshold: 2 }));
    await world.run(phone.entrust("dkd", { members: ["aunt"], threshold: 1 }));
    await world.settle();
    phone.start(greeting, { participants: { a: "phone", b: "laptop" }, pace: 1_000_000 });
    await world.settle();
    await world.close("phone", "laptop");
    const { recovered } = await world.recover("aunt", "new", ["phone"]);
    await expect(world.run(recovered)).rejects.toThrow("still waits for laptop");
    world.device("laptop").policy = { recovery: () => new Promise<boolean>(() => undefined) };
    const laptop = await world.open("laptop");
    await world.pass(60);
    const handler = vi.fn<() => object>(() => ({}));
    laptop.handle(greeting, handler);
    await world.pass(30);
    expect(handler).not.toHaveBeenCalled();
    expect(world.errors).toContainEqual(expect.stringContaining('{ with: ["unknown"] }'));
  });

  it("is needed for the owner's devices on a removed guardian", async () => {
    const world = new World();
    const laptop = await world.account(["laptop"], ["aunt"]);
    laptop.start(greeting, { participants: { a: "laptop", b: "aunt" }, pace: 1000 });
    await world.settle();
    await world.run(laptop.removeDevice("aunt"));
    await world.settle();
    const handler = vi.fn<() => object>(() => ({}));
    world.home("aunt").handle(greeting, handler);
    await world.settle();
    expect(handler).not.toHaveBeenCalled();
    expect(world.errors).toContainEqual(expect.stringContaining('{ with: ["device"] }'));
  });

  it("is not needed to resume a session", async () => {
    const shop = await Shop.create("contacts");
    const { world } = shop;
    const release = shop.holdOrders();
    shop.serve();
    const run = shop.order();
    await world.settle();
    await world.close("shop");
    (await world.open("shop")).handle(shop.protocol, () => ({}));
    release();
    expect(await world.run(run.result)).toEqual({ text: "paid" });
  });

  it.each([{ with: "contact" }, { with: ["contacts"] }, ["contact"], { wiht: [] }, null])(
    "refuses the options %j, and registers nothing",
    async (options) => {
      const phone = await new World().account(["phone"]);
      expect(() => phone.handle(greeting, () => ({}), options as never)).toThrow(
        'Pass { with: ["contact"] }',
      );
      expect(() => phone.handle(greeting, () => ({}))).not.toThrow();
    },
  );
});

it("params need a schema, unless the user's own device has chosen them", async () => {
  const world = new World();
  await world.account(["laptop", "phone"], ["aunt"]);
  await world.account(["stranger"]);
  const [phone, aunt] = [world.home("phone"), world.home("aunt")];
  const unchecked = { ...greeting, uncheckedParams: true as const };
  expect(() => phone.handle(unchecked, () => ({}), { with: ["contact"] })).toThrow(
    "params: z.object(",
  );
  const stop = phone.handle(unchecked, () => ({}), { with: ["guardian"] });
  aunt.handle(unchecked, () => ({}), { with: ["device"] });
  expect(await answered(world, "phone", ["laptop", "aunt", "aunt"], unchecked)).toEqual(["laptop"]);
  expect(await answered(world, "aunt", ["laptop"], unchecked)).toEqual([]);
  expect(world.errors).toEqual(Array(2).fill(expect.stringContaining("params: z.object(")));
  stop();
  const checked = { ...greeting, params: v.object({}) };
  phone.handle(checked, () => ({}), { with: ["contact", "guardian"] });
  const all = ["laptop", "aunt", "stranger"];
  expect(await answered(world, "phone", all, checked)).toEqual(all);
});

describe.each(KINDS)("a handler (%s)", (kind) => {
  it("sees no contact for the session that its device started, and resumes it", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    shop.order();
    await world.settle();
    await world.close("customer");
    const saved: unknown[] = [];
    (await world.open("customer")).handle(shop.protocol, ({ contact, players }) =>
      contact === undefined && players.customer.kind === "self"
        ? { save: (result) => void saved.push(result) }
        : { decline: "unknown contact" },
    );
    shop.serve();
    await world.settle();
    expect(saved).toEqual([{ text: "paid" }]);
  });

  it("that is slow blocks nothing, is told of a cancellation, expiry or close, and then starts no action", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    const signals = new Map<string, AbortSignal>();
    let isSlow = true;
    world.home("shop").handle(
      shop.protocol,
      async ({ session }, { signal }) => {
        signals.set(session.id, signal);
        if (isSlow) await world.sleep(100);
        return {};
      },
      { with: ["contact"] },
    );
    const runs = [shop.order(), shop.order({ expires: world.clock.now + 50 }), shop.order()];
    const told = () => runs.map(({ session }) => signals.get(session.id)?.aborted);
    await world.pass(5);
    isSlow = false;
    await world.run(shop.order().result, 10);
    runs[0]?.cancel();
    await world.close("customer");
    await world.pass(5);
    expect(told()).toEqual([true, false, false]);
    await world.pass(50);
    expect(told()).toEqual([true, true, false]);
    await world.close("shop");
    expect(told()).toEqual([true, true, true]);
    await world.pass(100);
    expect(shop.charges).toHaveLength(1);
    expect(world.errors).toEqual([]);
  });
});

const HOSTILE = `\u001B[2J\u009B31m\u202E\u2028\nFORGED${"!".repeat(5000)}`;

function expectPrintable(texts: readonly unknown[]): void {
  for (const text of texts.map(String)) {
    expect(text).not.toMatch(/[\p{C}\u2028]/u);
    expect(text.length).toBeLessThan(700);
  }
}

describe.each(KINDS)("a peer's text (%s)", (kind) => {
  it("is printable in the error and the notices of a decline", async () => {
    const shop = await Shop.create(kind);
    shop.world
      .home("shop")
      .handle(shop.protocol, () => ({ decline: HOSTILE }), { with: ["contact"] });
    const run = shop.order();
    const error = await shop.world.run(run.result.catch((each: unknown) => each));
    expect(error).toMatchObject({ reason: "Declined", detail: expect.stringContaining("FORGED") });
    const { detail } = error as { detail: string };
    expectPrintable([error, detail, ...Object.values(run.latest() ?? {})]);
  });

  it.each(["digest", "role"])("is printable, or unused, if it is a %s", async (field) => {
    const shop = await Shop.create(kind);
    const { world, protocol, participants } = shop;
    const [notices, roles]: [Notice[], string[]] = [[], []];
    await world.close("shop");
    const home = await world.open("shop", { observe: (notice) => notices.push(notice) });
    home.handle(protocol, ({ players }) => (roles.push(...Object.keys(players)), {}), {
      with: ["contact"],
    });
    const digest = field === "digest" ? HOSTILE : protocol.digest;
    const extra = field === "role" ? { [HOSTILE]: "customer" } : {};
    const scripts = Object.values(protocol.scripts).map((one) => [one.role, { ...one, digest }]);
    const kinds = { ...protocol.roles, ...(field === "role" && { [HOSTILE]: "one" as const }) };
    const run = world
      .home("customer")
      .start(
        { ...protocol, digest, roles: kinds, scripts: Object.fromEntries(scripts) },
        { participants: { ...participants, ...extra } },
      );
    await expect(world.run(run.result)).rejects.toMatchObject({ reason: "Declined" });
    expect(roles).toEqual([]);
    expectPrintable([
      ...world.device("shop").errors,
      ...notices.flatMap((one) => Object.values<unknown>({ ...one })),
    ]);
  });
});
