import { expect, it, vi } from "vitest";
import {
  checkPartyReceipt,
  contact,
  createAccount,
  readCard,
} from "../../../../hosts/device/index.ts";
import type { Home } from "../../../../hosts/device/index.ts";
import { SessionFiles } from "../../../../hosts/device/contacts/files.ts";
import { partySecret } from "../../../../hosts/device/contacts/identity.ts";
import { eventsIn, readMessage, tagOf } from "../../../../hosts/device/contacts/messages.ts";
import { KeptMessages } from "../../../../hosts/device/contacts/kept-messages.ts";
import { parseCard } from "../../../../hosts/device/contacts/card.ts";
import { readEvents } from "../../../../hosts/wire/ledger.ts";
import { requireAccountless } from "../../../../runtime/session/parties/requirements.ts";
import { twoBuyer } from "../../../fixtures/protocols/two-buyer/generated/two-buyer.protocol.ts";
import { protectedUpdate } from "../../../fixtures/protocols/protected-update/generated/protected-update.protocol.ts";
import { auction } from "../../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { escrow } from "../../../fixtures/protocols/escrow/generated/escrow.protocol.ts";
import { payment } from "../../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { sized } from "../../../seed.ts";
import { DAY, World } from "../world/world.ts";

const person = { complaint: "it does not tick", decides: "buyer" } as const;
const sale = { params: { item: "a clock", cents: 9900 }, inputs: person, pace: 86_400 };

/** An account with a relay of its own. Every device has the same name. */
async function party(world: World, name: string, scheme = "ws"): Promise<string> {
  await world.run(
    createAccount(world.device(name).options(), "phone", `${scheme}://${name}.invalid/token`),
  );
  return (await world.open(name)).card();
}

async function three(world: World) {
  return {
    buyer: await party(world, "buyer"),
    seller: await party(world, "seller"),
    arbiter: await party(world, "arbiter"),
  };
}

function order(home: Home, shop: string, address = "Elm Street", more = {}) {
  const participants = { customer: home.id, shop: contact(shop) };
  return home.start(checkout, {
    participants,
    params: { item: "tea" },
    inputs: { address },
    ...more,
  });
}

function filesOf(world: World, name: string): SessionFiles {
  const { device } = world.home(name).account.agent;
  const files = world.device(name).disk.mount(
    () => true,
    () => undefined,
  );
  return new SessionFiles(files, "/aura/parties", partySecret(device, "storage"), device.random);
}

it("parties who are never online together finish, archive, and prove the session", async () => {
  const world = new World();
  const cards = await three(world);
  const names = Object.keys(cards);
  await world.close("seller", "arbiter");
  const { session } = world.home("buyer").start(escrow, { ...sale, participants: cards });
  await world.settle();
  await world.close("buyer");
  const [results, askers] = [new Map<string, unknown>(), new Set<unknown>()];
  for (const name of Array.from({ length: 5 }, () => names).flat()) {
    (await world.open(name)).handle(
      escrow,
      (invitation) => {
        askers.add(invitation.contact?.fingerprint);
        return { inputs: person, save: (result) => void results.set(name, result) };
      },
      { with: ["contact"] },
    );
    await world.settle();
    await world.close(name);
    await world.pass(DAY);
  }
  expect([...results.values()]).toEqual(["buyer", "buyer", "buyer"]);
  expect([...askers]).toEqual([undefined, readCard(cards.buyer).fingerprint]);
  const text = JSON.stringify((await world.open("seller")).receipt(session.id));
  expect(filesOf(world, "seller").openTags()).toEqual([]);
  expect(checkPartyReceipt(text, cards)).toMatchObject({
    outcome: { status: "completed" },
    faults: [],
    doubts: [],
  });
  expect(() =>
    checkPartyReceipt(text, { ...cards, buyer: cards.seller, seller: cards.buyer }),
  ).toThrow(/does not match the cards/);
  expect(world.errors).toEqual([]);
});

it.each(Array.from({ length: sized(2, 40) }, (_, seed) => seed))(
  "escrow survives power cuts, outages and skewed clocks (seed %i)",
  async (seed) => {
    const [world, chance] = [new World(seed), new Chance(seed, "faults")];
    const below = (bound: number): number => Math.floor(chance.draw() * bound);
    const cards = await three(world);
    const [names, results] = [Object.keys(cards), new Map<string, unknown>()];
    const joining = (name: string) => ({
      inputs: person,
      save: (result: unknown) => void results.set(name, result),
    });
    for (const name of names) world.skew(name, below(DAY));
    world.offline(...names);
    const { session } = world
      .home("buyer")
      .start(escrow, { ...sale, ...joining("buyer"), participants: cards });
    for (const name of names)
      world.home(name).handle(escrow, () => joining(name), { with: ["contact"] });
    await world.settle();
    let powerCuts = 0;
    for (let round = 6; round >= 0; round -= 1) {
      for (const name of names) {
        if (world.device(name).home === undefined) {
          powerCuts += 1;
          (await world.open(name)).handle(escrow, () => joining(name), { with: ["contact"] });
        }
        world.crash(name, round > 0 ? below(25) : Infinity);
        world.device(name).isOnline = round === 0 || below(4) > 0;
      }
      await world.pass(15);
    }
    await world.settle();
    // Three power cuts in a row while a session resumes pause it, for an hour at most.
    const pauses = world.errors.filter((error) => error.includes("times in a row while resuming"));
    if (pauses.length > 0) await world.pass(3600);
    expect(powerCuts, "no crash point was reached").toBeGreaterThan(0);
    expect([...results.values()], world.errors.join("\n")).toEqual(["buyer", "buyer", "buyer"]);
    for (const name of names) {
      expect(world.home(name).receipt(session.id)).toMatchObject({
        outcome: { status: "completed" },
        faults: [],
      });
      expect(filesOf(world, name).openTags()).toEqual([]);
    }
    expect(world.errors).toEqual(pauses);
  },
);

it("a shop's customers receive and store only their own session", async () => {
  const world = new World();
  const shop = await party(world, "shop");
  world.home("shop").handle(checkout, () => ({ inputs: { cents: 450 } }), { with: ["contact"] });
  const names = Array.from({ length: sized(4, 100) }, (_, at) => `customer${at}`);
  for (const name of names) await party(world, name);
  const runs = names.map((name) => ({ name, run: order(world.home(name), shop, name) }));
  await world.settle();
  for (const { name, run } of runs) {
    expect(await run.result).toEqual({ order: `tea to ${name}` });
    const { charter, events } = filesOf(world, name).read("archive", tagOf(run.session.id));
    const messages = (world.relay.inboxes.get(`${name}.invalid`) ?? []).flatMap(
      (bytes) => readMessage(bytes) ?? [],
    );
    expect(new Set(messages.map(({ tag }) => tag))).toEqual(new Set([tagOf(run.session.id)]));
    const seen = [
      ...readEvents(events),
      ...messages.flatMap((message) => eventsIn(message, charter)),
    ];
    expect(new Set(seen.map(({ session }) => session))).toEqual(new Set([run.session.id]));
    expect(
      new Set(JSON.stringify(seen.map(({ payload }) => payload)).match(/customer\d+/g)),
    ).toEqual(new Set([name]));
    expect(world.home(name).account.agent.ledger.state.sessions()).toEqual([]);
  }
  expect(world.errors).toEqual([]);
});

it("a sealed step is hidden from the third party", async () => {
  const world = new World();
  const { buyer, seller, arbiter } = await three(world);
  const inputs = {
    title: "Dune",
    budget: 50,
    limit: 40,
    address: "12 Lambda Lane",
    prices: { Dune: 80 },
    deliveryDate: "2027-01-04",
  };
  for (const name of ["seller", "arbiter"])
    world.home(name).handle(twoBuyer, () => ({ inputs }), { with: ["contact"] });
  const run = world
    .home("buyer")
    .start(twoBuyer, { participants: { buyer1: buyer, buyer2: arbiter, seller }, inputs });
  await world.settle();
  const { events, outcome } = world.home("buyer").receipt(run.session.id);
  expect(outcome.status).toBe("completed");
  expect(JSON.stringify(events)).toContain("2027-01-04");
  expect(JSON.stringify(events)).not.toContain("Lambda");
});

it("declines, refuses bad input, and works across epoch lengths, a relay move and a restore", async () => {
  const world = new World();
  const shop = await party(world, "shop");
  await party(world, "ann");
  const ann = world.home("ann");
  expect(contact(` "${shop.replaceAll(/.{70}/g, "$&\r\n> ")}" `)).toBe(shop);
  for (const bad of [
    "",
    "phone",
    shop.slice(0, -4),
    `${shop.slice(0, 900)}AAAAAAAA${shop.slice(908)}`,
  ])
    expect(() => contact(bad)).toThrow(/card is invalid/);
  expect(() => order(ann, shop, "", { participants: { customer: "tablet", shop } })).toThrow(
    /neither this device nor a contact/,
  );
  expect(() => requireAccountless(payment)).toThrow(
    /threshold signature, and parties share no account/,
  );
  expect(() => requireAccountless(protectedUpdate)).toThrow(/lock, and parties share no account/);

  const start = world.clock.now;
  await expect(world.run(order(ann, shop).result)).rejects.toMatchObject({
    code: "Timeout",
    missing: [readCard(shop).id],
  });
  expect(world.clock.now - start).toBe(30);
  world
    .home("shop")
    .handle(checkout, () => ({ decline: "closed on Sundays" }), { with: ["contact"] });
  await expect(world.run(order(ann, shop).result)).rejects.toThrow(/closed on Sundays/);

  await world.run(world.home("shop").moveRelay("ws://moved.invalid/token"));
  const interrupted = order(world.home("shop"), await ann.card(), "", { pace: 1000 });
  await world.settle();
  world.restore("shop", world.backup("shop"));
  await world.open("shop");
  expect(String(world.device("shop").errors.splice(0))).toContain(
    `${interrupted.session.id} with contacts cannot continue`,
  );
  await world.close("shop");

  const { time } = world.device("shop").options();
  const tenths: typeof time = {
    epochMs: 100,
    epoch: () => time.epoch() * 10,
    at: (due, ...rest) => time.at(Math.ceil(due / 10), ...rest),
  };
  (await world.open("shop", { time: tenths })).handle(checkout, () => ({ inputs: {} }), {
    with: ["contact"],
  });
  world.skew("shop", DAY);
  expect(await world.run(order(ann, shop).result)).toEqual({ order: "tea to Elm Street" });
  await expect(
    world.run(order(ann, shop, "", { expires: world.clock.now + 60 }).result),
  ).rejects.toThrow(/clock/);
});

it("durations follow an account's epoch length, and a different one is named", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  await world.close("laptop");
  const laptop = await world.open("laptop", {
    time: { ...world.device("laptop").options().time, epochMs: 4000 },
  });
  const starting = {
    participants: { customer: "laptop", shop: "phone" },
    params: { item: "tea" },
    inputs: {},
  };
  const start = world.clock.now;
  await expect(world.run(laptop.start(checkout, starting).result)).rejects.toThrow(
    `by epoch ${start + 8}`,
  );
  world.home("phone").handle(checkout, () => ({ inputs: {} }), { with: ["contact"] });
  await expect(world.run(laptop.start(checkout, starting).result)).rejects.toThrow(
    /clock of phone has epochs of 1000 ms/,
  );
});

it("keeps a newer release's message, reads past it, and delivers kept messages after an upgrade", async () => {
  const world = new World();
  const shop = await party(world, "shop");
  await party(world, "ann");
  const { inbox } = parseCard(shop);
  const channel = `inbox-${inbox.split("-").at(-2)}`;
  const logs = world.relay.connect(() => true, inbox).logs?.();
  const newer = new KeptMessages(
    world.device("shop").disk.mount(
      () => true,
      () => undefined,
    ),
    "/aura/parties/newer",
  );
  const future = encode({ version: 3 });
  void logs?.append(channel, future);
  world.home("shop").handle(checkout, () => ({ inputs: {} }), { with: ["contact"] });
  expect(await world.run(order(world.home("ann"), shop).result)).toEqual({
    order: "tea to Elm Street",
  });
  expect(world.device("shop").errors).toMatchObject([{ code: "Outdated" }]);

  await world.close("shop");
  const run = order(world.home("ann"), shop, "Oak Street", { pace: 100 });
  // Stands in for an earlier release, which could not read this order.
  const stop = logs?.read(channel, "", ({ messages, cursor }) => {
    for (const message of messages) newer.add(message);
    void logs.truncate(channel, cursor);
  });
  await world.settle();
  stop?.();
  (await world.open("shop")).handle(checkout, () => ({ inputs: {} }), { with: ["contact"] });
  expect(await world.run(run.result)).toEqual({ order: "tea to Oak Street" });
  expect(newer.names().map((name) => [...newer.read(name)])).toEqual([[...future]]);
});

it.each(["handler", "version"])(
  "a decline (%s) reaches third parties through the starter only",
  async (cause) => {
    const world = new World();
    const cards = await three(world);
    const run = world.home("buyer").start(escrow, { ...sale, participants: cards });
    await world.pass(20);
    world.offline("buyer");
    const connect = vi.spyOn(world.relay, "connect");
    world.home("seller").handle(
      cause === "handler" ? escrow : { ...escrow, digest: "00" },
      () => ({
        decline: "no",
      }),
      { with: ["contact"] },
    );
    await world.settle();
    expect(connect.mock.calls.map(([, url]) => url)).toEqual([parseCard(cards.buyer).inbox]);
    world.online("buyer");
    await world.settle();
    for (const name of Object.keys(cards)) {
      expect(world.home(name).receipt(run.session.id).outcome.status).toBe("aborted");
      // The starter cannot know that the third party has the decline, and stays to repeat it after a restore.
      expect(filesOf(world, name).openTags()).toHaveLength(name === "buyer" ? 1 : 0);
    }
    await world.pass(31 * DAY);
    expect(filesOf(world, "buyer").openTags()).toEqual([]);
  },
);

it("a stranger cannot pass for an account device, or make a device with TLS dial without it", async () => {
  const world = new World();
  const shop = await party(world, "shop", "wss");
  const { id } = readCard(await party(world, "ann"));
  const askers: unknown[] = [];
  world.home("shop").handle(
    checkout,
    ({ from, contact: asker, session }) => {
      askers.push(from, asker?.id, session.participants.customer);
      return { decline: "unknown" };
    },
    { with: ["contact"] },
  );
  await expect(world.run(order(world.home("ann"), shop).result)).rejects.toMatchObject({
    code: "Timeout",
  });
  expect(askers).toEqual([id, id, id]);
  expect(id).not.toBe(world.home("shop").id);
  expect(world.relay.inboxes.has("ann.invalid")).toBe(false);
});

it("an invitation under a built-in protocol's name never reaches the account", async () => {
  const world = new World();
  const shop = await party(world, "shop");
  const customer = await party(world, "ann");
  const scripts = Object.fromEntries(
    Object.entries(checkout.scripts).map(([role, script]) => [
      role,
      { ...script, protocol: "dkd" },
    ]),
  );
  world
    .home("ann")
    .start(
      { ...checkout, name: "dkd", scripts },
      { participants: { customer, shop }, params: { item: "tea" }, inputs: {} },
    );
  await world.settle();
  expect(world.relay.inboxes.has("shop.invalid")).toBe(true);
  expect(world.relay.inboxes.has("ann.invalid")).toBe(false);
  expect(world.device("shop").questions).toEqual([]);
  expect(world.home("shop").account.agent.ledger.state.sessions()).toEqual([]);
});

it("a family spans parties, with the starter in it and a member that comes late", async () => {
  const world = new World();
  const { buyer, seller, arbiter } = await three(world);
  const participants = { seller, bidder: [buyer, arbiter] };
  const terms = {
    params: { item: "a clock", least: 10 },
    inputs: { limit: 20, address: "Elm" },
    pace: 1000,
  };
  const home = world.home("buyer");
  expect(() =>
    home.start(auction, { ...terms, participants: { seller, bidder: [buyer, home.id] } }),
  ).toThrow(/twice|more than once/);
  await world.close("arbiter");
  world.home("seller").handle(auction, () => ({ inputs: terms.inputs }), { with: ["contact"] });
  const run = home.start(auction, { ...terms, participants });
  await world.pass(600);
  (await world.open("arbiter")).handle(auction, () => ({ inputs: { limit: 30, address: "Oak" } }), {
    with: ["contact"],
  });
  expect(await world.run(run.result)).toEqual({ price: 30, address: "Oak" });
  await world.settle();
  const text = JSON.stringify(home.receipt(run.session.id));
  expect(checkPartyReceipt(text, participants).outcome.status).toBe("completed");
  expect(() => checkPartyReceipt(text, { seller, bidder: [buyer] })).toThrow(/does not match/);
  expect(world.errors).toEqual([]);
});
