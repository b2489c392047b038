import { describe, expect, it, vi } from "vitest";
import { AccountBacklog } from "../../../../hosts/device/context/backlog.ts";
import { RelayBacklog } from "../../../../hosts/device/network/backlog.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { MemoryLedger, virtualClock } from "../../../../runtime/index.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import { rosterOf } from "../../../../runtime/session/parties/roster.ts";
import { forge } from "../../../runtime/forge.ts";
import { Said, sessionOf, sleep } from "../../../runtime/scripts.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { sampled } from "../../../seed.ts";
import { KINDS, Shop } from "./shop.ts";
import type { Kind } from "./shop.ts";

const cases = ["cancelled", "timed out"].flatMap((end) =>
  [true, false].flatMap((hasJoined) =>
    [true, false].map((isCustomerOnline) => ({ end, hasJoined, isCustomerOnline })),
  ),
);

/** Eight orders end while the shop is closed, and it gets the backlog one message at a time. Returns its charges. */
async function returnToEndedOrders(
  kind: Kind,
  how: (typeof cases)[number] & { readonly socketDiesAfter?: number },
): Promise<number> {
  const shop = await Shop.create(kind);
  const { world } = shop;
  const release = shop.holdOrders();
  if (how.hasJoined) shop.serve();
  else await world.close("shop");
  const runs = Array.from({ length: 8 }, () => shop.order({ pace: 3 }));
  await world.pass(2);
  if (how.hasJoined) await world.close("shop");
  release();
  await world.pass(3);
  if (how.end === "cancelled") for (const run of runs) run.cancel();
  await world.run(Promise.allSettled(runs.map(({ result }) => result)));
  await world.pass(2);
  if (!how.isCustomerOnline) await world.close("customer");
  world.relay.paging = { messages: 1, epochs: 2 };
  await shop.reopen();
  if (how.socketDiesAfter !== undefined) {
    await world.pass(how.socketDiesAfter);
    world.relay.killSockets(world.device("shop"));
  }
  await world.pass(200);
  for (const { session } of runs)
    expect(world.home("shop").receipt(session.id).outcome.status).toBe("aborted");
  return shop.charges.length;
}

describe.each(KINDS)("a shop (%s)", (kind) => {
  it.each(sampled(3, cases))(
    "charges for no order that ended while it was closed: %o",
    async (how) => {
      expect(await returnToEndedOrders(kind, how)).toBe(0);
    },
  );

  it("charges for none if its socket dies in the middle of the backlog", async () => {
    const how = { end: "cancelled", hasJoined: true, isCustomerOnline: false, socketDiesAfter: 9 };
    expect(await returnToEndedOrders(kind, how)).toBe(0);
  });

  it("would charge for them without its backlog", async () => {
    const spy = vi.spyOn(RelayBacklog.prototype, "isUnread").mockReturnValue(false);
    const how = { end: "cancelled", hasJoined: true, isCustomerOnline: false };
    expect(await returnToEndedOrders(kind, how).finally(() => spy.mockRestore())).toBeGreaterThan(
      0,
    );
  });

  it.each(["offline", "suspended", "dead socket"])(
    "reads before it acts after being %s",
    async (outage) => {
      const shop = await Shop.create(kind, [sleep("Pack", 1)]);
      const { world } = shop;
      shop.serve();
      const run = shop.order({ pace: 20 });
      await world.pass(5);
      if (outage === "offline") world.offline("shop");
      else if (outage === "suspended") world.suspend("shop");
      else world.relay.killSockets(world.device("shop"));
      run.cancel();
      await world.pass(outage === "suspended" ? 3600 : 17);
      if (outage === "offline") world.online("shop");
      else if (outage === "suspended") world.resume("shop");
      await world.pass(60);
      expect(shop.charges).toEqual([]);
      expect(world.home("shop").receipt(run.session.id).outcome.status).toBe("aborted");
    },
  );

  it.each([
    ["down", 5],
    ["stalled", 13],
  ] as const)("resumes after a bounded time if its relay is %s", async (state, bound) => {
    const shop = await Shop.create(kind, [sleep("Pack", 1)]);
    const { world } = shop;
    shop.serve();
    shop.order({ pace: 10 });
    await world.pass(3);
    await world.close("shop");
    await world.pass(20);
    world.relay[state].add("relay.invalid");
    const start = world.clock.now;
    await shop.reopen();
    await world.until(() => shop.charges.length > 0, 60);
    expect(world.clock.now - start).toBe(bound);
  });

  it("gets a cancellation that its customer's close follows at once", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    await world.close("shop");
    const sent = shop.order();
    await world.pass(10);
    const runs = [sent, ...(kind === "account" ? [shop.order()] : [])];
    for (const run of runs) run.cancel();
    await world.close("customer");
    await shop.reopen();
    await world.pass(60);
    expect(shop.charges).toEqual([]);
    for (const { session } of runs)
      expect(world.home("shop").receipt(session.id).outcome.status).toBe("aborted");
  });

  it("does not charge for an order that was cancelled before its customer came online", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    shop.serve();
    world.offline("customer");
    const run = shop.order();
    await world.pass(20);
    run.cancel();
    await world.pass(20);
    world.online("customer");
    await world.pass(60);
    expect(shop.charges).toEqual([]);
    expect(world.home("shop").receipt(run.session.id).outcome.status).toBe("aborted");
  });
});

it("a shop reads an Automerge mailbox before it acts", async () => {
  const shop = await Shop.create("account", [sleep("Pack", 1)]);
  const { world } = shop;
  const connect = world.relay.connect.bind(world.relay);
  world.relay.connect = (...given) => Object.assign(connect(...given), { logs: () => undefined });
  await world.close("customer", "shop");
  for (const name of ["customer", "shop"]) await shop.reopen(name);
  await world.pass(20);
  const run = shop.order({ pace: 20 });
  await world.pass(5);
  await world.close("shop");
  run.cancel();
  await world.close("customer");
  await world.pass(60);
  world.relay.paging = { messages: 1, epochs: 1 };
  await shop.reopen();
  await world.pass(60);
  expect(shop.charges).toEqual([]);
  expect(world.home("shop").receipt(run.session.id).outcome.status).toBe("aborted");
});

it("an event that has overtaken another holds sessions back until that arrives, for a bounded time", () => {
  const [time, alice] = [virtualClock(), makeDevice("alice")];
  const roster = rosterOf([{ id: alice.id, key: alice.signing.publicKey }]);
  const [ledger, session] = [new MemoryLedger(roster), sessionOf(roster, { a: alice.id })];
  const events: SignedEvent[] = [];
  for (let nonce = 0; nonce < 6; nonce += 1) {
    const place = { nonce, ...present({ previous: events.at(-1)?.hash }) };
    events.push(forge(alice, session, `Say${nonce}`, Said, { text: "" }, place));
  }
  const backlog = new AccountBacklog(ledger, time, "bob", {
    wayTo: () => undefined,
    readFrom: () => {},
  });
  backlog.follow(undefined);
  const isUnreadAfter = (at: number): boolean => {
    ledger.receive(
      events.slice(at, at + 1).map(({ bytes }) => bytes),
      [],
    );
    return backlog.isUnread();
  };
  expect([1, 0, 3].map(isUnreadAfter)).toEqual([true, false, true]);
  time.advance(5);
  expect([backlog.isUnread(), isUnreadAfter(5)]).toEqual([false, false]);
});

/** A relay that answers each read after so many seconds. */
function slowRelay(
  time: ReturnType<typeof virtualClock>,
  seconds: number,
  group?: Set<RelayBacklog>,
) {
  let isBehind = false;
  const check = (): void => {
    isBehind = true;
    time.at(time.epoch() + seconds, () => ((isBehind = false), backlog.update()));
  };
  const source = { isConnected: () => true, isBehind: () => isBehind, check, revive: () => {} };
  const backlog: RelayBacklog = new RelayBacklog(source, time, () => {}, group);
  check();
  return backlog;
}

it("two slow relays do not take turns at being unread", () => {
  const [time, group] = [virtualClock(), new Set<RelayBacklog>()];
  const both = [slowRelay(time, 2, group), slowRelay(time, 3, group)];
  while (time.epoch() < 3) time.jump();
  expect(both.map((backlog) => backlog.isUnread())).toEqual([false, false]);
});

it("a backlog that never ends is given up after ten minutes", () => {
  const time = virtualClock();
  const backlog = slowRelay(time, 1e6);
  while (backlog.isUnread() && time.jump()) backlog.notePiece();
  expect(time.epoch()).toBe(600);
});
