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
  world.home("phone").handle(auction, ({ players: { seller, bidder } }) => {
    seen.push([seller, ...bidder]);
    return { decline: "only looking" };
  });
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

it.each([
  ["no schema", { uncheckedParams: true }, ["laptop"], 1],
  ["a schema", { params: v.object({}) }, ["laptop", "aunt", "stranger", "stranger"], 0],
])(
  "params with %s reach a handler from the right starters",
  async (_, fields, admitted, reports) => {
    const world = new World();
    await world.account(["laptop", "phone"], ["aunt"]);
    await world.account(["stranger"]);
    const scripts = {
      a: scriptOf("a", say("Hi", "hi"), hear("Ho", "b")),
      b: scriptOf("b", hear("Hi", "a"), say("Ho", "ho")),
    };
    const protocol = { ...protocolOf(scripts), ...fields };
    const handler = vi.fn<() => object>(() => ({}));
    world.home("phone").handle(protocol, handler);
    const card = await world.home("phone").card();
    const completed: string[] = [];
    for (const a of ["laptop", "aunt", "stranger", "stranger"]) {
      const run = world
        .home(a)
        .start(protocol, { participants: { a, b: a === "stranger" ? card : "phone" } });
      run.result.then(
        () => completed.push(a),
        () => undefined,
      );
      await world.pass(5);
    }
    expect([completed, handler.mock.calls.length]).toEqual([admitted, admitted.length]);
    expect(world.errors).toEqual(Array(reports).fill(expect.stringContaining("params: z.object(")));
  },
);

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
    world.home("shop").handle(shop.protocol, async ({ session }, { signal }) => {
      signals.set(session.id, signal);
      if (isSlow) await world.sleep(100);
      return {};
    });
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
    shop.world.home("shop").handle(shop.protocol, () => ({ decline: HOSTILE }));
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
    home.handle(protocol, ({ players }) => (roles.push(...Object.keys(players)), {}));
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
