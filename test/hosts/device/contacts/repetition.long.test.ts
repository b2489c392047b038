/** What a device sends again to its contacts, and which connections it keeps for that. */
import { once } from "node:events";
import { createServer } from "node:net";
import { assert, describe, expect, it, onTestFinished, vi } from "vitest";
import { contact, createAccount } from "../../../../hosts/device/index.ts";
import type { LogClient } from "../../../../hosts/wire/log-client.ts";
import { relayCannotStore } from "../../../../hosts/device/transport/relay-errors.ts";
import { ContactOutbox } from "../../../../hosts/device/contacts/contact-outbox.ts";
import { InboxConnections } from "../../../../hosts/device/contacts/inbox-connections.ts";
import { RelayWatches } from "../../../../hosts/device/contacts/relay-watches.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { DAY, World } from "../world/world.ts";
import { ContactParty, identity, meeting } from "./contact-party.ts";

const [PARTS, PART_BYTES] = [["One", "Two", "Three"], 40_000];

/** Ann uploads large parts, one each minute. The shop reads them, and never answers. */
async function uploading(shopHost: string, shops = ["shop"]) {
  const [world, read, cards] = [new World(), new Array<string>(), new Array<string>()];
  const part = async () => (await world.sleep(60), { text: "x".repeat(PART_BYTES) });
  const reading = PARTS.flatMap((label) => [
    hear(label, "ann"),
    { instruction: "Compute", label: `Read${label}`, action: () => read.push(label) } as const,
  ]);
  const protocol = protocolOf({
    ann: scriptOf("ann", ...PARTS.map((label) => say(label, part)), hear("Done", "shop")),
    shop: scriptOf("shop", ...reading, hear("More", "ann")),
  });
  for (const name of ["ann", ...shops]) {
    const url = `ws://${name === "ann" ? "ann.invalid" : shopHost}/token`;
    await world.run(createAccount(world.device(name).options(), name, url));
    const home = await world.open(name);
    if (name !== "ann") cards.push(contact(await home.card()));
  }
  await world.close(...shops);
  const start = (terms = {}, shop = cards[0] ?? "") => {
    const participants = { ann: "ann", shop };
    const run = world.home("ann").start(protocol, { participants, pace: DAY, ...terms });
    run.result.catch(() => undefined);
    return run;
  };
  const openShop = async () =>
    void (await world.open("shop")).handle(protocol, () => ({}), { with: ["contact"] });
  /** The sizes of the messages that go to the shop's relay from now on. */
  const record = () => {
    const from = world.relay.inboxes.get(shopHost)?.length;
    return () => (world.relay.inboxes.get(shopHost) ?? []).slice(from).map(({ length }) => length);
  };
  return { world, read, cards, start, openShop, record };
}

const large = (sizes: readonly number[]) => sizes.filter((size) => size > PART_BYTES);

describe.each(["ann.invalid", "shop.invalid"])("with the shop's inbox at %s", (host) => {
  it.each([true, false])("a reconnection repeats no bulk data; read: %s", async (isOpen) => {
    const { world, start, openShop, record } = await uploading(host);
    if (isOpen) await openShop();
    start();
    await world.pass(600);
    const reconnect = async (): Promise<number> => {
      const sizes = record();
      world.relay.restart(host);
      await world.pass(60);
      return sizes().reduce((sum, size) => sum + size, 0);
    };
    // The invitation has 6 kB. It comes again until the shop has shown that it has joined.
    expect(await reconnect()).toBeLessThan(8000);
    expect(await reconnect()).toBeLessThan(isOpen ? 1000 : 8000);
  });

  it("a restart of the sender merges no large events", async () => {
    const { world, start, record } = await uploading(host);
    start();
    await world.pass(600);
    const sizes = record();
    await world.close("ann");
    await world.open("ann");
    await world.pass(60);
    expect(Math.max(...sizes())).toBeLessThan(PART_BYTES + 2000);
  });

  it("only the events from a gap onwards come again, one in each message", async () => {
    const { world, read, start, openShop, record } = await uploading(host);
    await openShop();
    start();
    await world.pass(90);
    world.offline("shop");
    await world.pass(60);
    world.relay.wipe(host);
    await world.pass(60);
    const sizes = record();
    world.online("shop");
    await world.pass(5);
    expect([read, large(sizes()).length]).toEqual([PARTS, 2]);
  });

  it("a lost upload arrives although the two are never online together", async () => {
    const { world, read, start, openShop } = await uploading(host);
    start();
    await world.pass(600);
    world.offline("ann");
    world.relay.wipe(host);
    await openShop();
    await world.pass(60);
    for (const name of ["ann", "shop", "ann", "shop"]) {
      world.offline("ann", "shop");
      world.online(name);
      await world.pass(60);
    }
    expect([read, world.errors]).toEqual([PARTS, []]);
  });

  it("a cancellation overtakes the large events that wait with it", async () => {
    const { world, read, start, openShop } = await uploading(host);
    await openShop();
    world.offline("ann");
    const run = start();
    await world.pass(600);
    run.cancel();
    await world.pass(60);
    world.relay.paging = { messages: 1, epochs: 60 };
    world.online("ann");
    await world.pass(600);
    expect(read).toEqual([]);
  });
});

describe("unanswered invitations", () => {
  it("to several contacts at one relay keep one connection, which notices a restore for all", async () => {
    const { world, cards, start } = await uploading("shop.invalid", ["shop", "b", "c", "d"]);
    const runs = cards.map((card) => start({}, card));
    await world.pass(10);
    const restore = world.relay.backup("shop.invalid");
    for (const run of runs) run.cancel();
    await world.pass(60);
    const stored = world.relay.stored("shop.invalid");
    restore();
    await world.pass(60);
    expect(world.relay.stored("shop.invalid")).toEqual(expect.arrayContaining([...stored]));
    expect(world.relay.clients("shop.invalid")).toBe(1);
  });

  it.each([true, false])("keep none once they have expired; cancelled: %s", async (cancels) => {
    const { world, start } = await uploading("shop.invalid");
    const run = start({ expires: "1h" });
    await world.pass(10);
    if (cancels) run.cancel();
    await world.pass(3700);
    expect(world.relay.clients("shop.invalid")).toBe(0);
  });
});

const ann = await identity("ann");

it("a refused repetition holds up no new event, and is tried again only after a pause", async () => {
  const [party, shop] = [new ContactParty(ann), await identity("shop")];
  const tea = meeting([ann, shop]);
  const fitting: Uint8Array[] = [];
  const append = vi.fn<LogClient["append"]>(async (_, message) => {
    // Only the opening is this large, because it carries the charter.
    if (message.length > 1000) throw relayCannotStore("ws://shop.invalid", "quota");
    fitting.push(message);
  });
  const connect = (url: string) => {
    const client = party.relay.connect(() => true, url);
    Object.assign(client.logs?.() ?? {}, { append });
    return client;
  };
  const events = [tea.opened()];
  const box: ContactOutbox = new ContactOutbox({
    ...party.context,
    connections: new InboxConnections({ connect }),
    to: shop.card,
    charter: tea.charter,
    events,
    sent: 1,
    lastDue: () => events.length - 1,
    isWatching: () => false,
    onSent: () => box.flush(),
  });
  box.answer(0);
  await box.sending;
  expect([append.mock.calls.length, box.sending]).toEqual([1, undefined]);
  events.push(tea.said(ann));
  box.flush();
  await box.sending;
  expect([fitting.length, party.errors]).toEqual([1, []]);
});

it("a sender that was told of an outage is also told of a full inbox, once", async () => {
  const [party, shop] = [new ContactParty(ann), await identity("shop")];
  const tea = meeting([ann, shop]);
  const append = vi
    .fn<LogClient["append"]>()
    .mockRejectedValueOnce(new Error("the connection ended"))
    .mockRejectedValue(relayCannotStore("ws://shop.invalid", "quota"));
  const connect = (url: string) => {
    const client = party.relay.connect(() => true, url);
    Object.assign(client.logs?.() ?? {}, { append });
    return client;
  };
  const box = new ContactOutbox({
    ...party.context,
    connections: new InboxConnections({ connect }),
    to: shop.card,
    charter: tea.charter,
    events: [tea.opened()],
    lastDue: () => 0,
    isWatching: () => false,
    onSent: () => undefined,
  });
  box.flush();
  for (let attempt = 0; attempt < 3; attempt += 1) {
    await box.sending;
    party.time.jump();
  }
  expect(party.errors.map((error) => /is (\w+)\./.exec(String(error))?.[1])).toEqual([
    "unreachable",
    "full",
  ]);
});

describe("a relay that is gone is dialled ever more rarely", () => {
  async function deadRelay() {
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const address = server.address();
    assert(typeof address === "object" && address !== null);
    const shop = await identity("shop", `ws://127.0.0.1:${address.port}`);
    const [party, connections] = [new ContactParty(ann), new InboxConnections({})];
    const release = vi.spyOn(connections, "release");
    /** The seconds between the first attempts. Each ends by closing its connection. */
    const pauses = async (): Promise<number[]> => {
      const seconds: number[] = [];
      while (seconds.length < 9) {
        await vi.waitUntil(() => release.mock.calls.length > seconds.length, { timeout: 10_000 });
        const before = party.time.epoch();
        party.time.jump();
        seconds.push(party.time.epoch() - before);
      }
      return seconds;
    };
    return { shop, context: { ...party.context, connections }, pauses };
  }
  const PAUSES = [5, 10, 20, 40, 80, 160, 320, 600, 600];

  it("by a connection that only watches", async () => {
    const { shop, context, pauses } = await deadRelay();
    const [watches, listener] = [new RelayWatches(context), vi.fn<() => void>()];
    watches.add(shop.card.inbox, listener);
    onTestFinished(() => watches.remove(shop.card.inbox, listener));
    expect(await pauses()).toEqual(PAUSES.map((pause) => Math.min(pause, 25)));
  });

  it("for a request", async () => {
    const { shop, context, pauses } = await deadRelay();
    const box: ContactOutbox = new ContactOutbox({
      ...context,
      to: shop.card,
      charter: meeting([ann, shop]).charter,
      events: [],
      lastDue: () => -1,
      isWatching: () => false,
      onSent: () => box.flush(),
    });
    onTestFinished(() => box.close());
    box.request();
    expect(await pauses()).toEqual(PAUSES);
  });
});

it("a watch that is evicted again and again comes back ever later", async () => {
  const [party, shop] = [new ContactParty(ann), await identity("shop", "ws://127.0.0.1:1")];
  const connections = new InboxConnections({ connect: () => new Promise<never>(() => undefined) });
  const use = vi.spyOn(connections, "use");
  const [watches, listener] = [
    new RelayWatches({ ...party.context, connections }),
    vi.fn<() => void>(),
  ];
  watches.add(shop.card.inbox, listener);
  const connect = (times: number): void => {
    for (let n = 0; n < times; n += 1) use.mock.lastCall?.[1].onConnect();
  };
  const pauses = [4, 2, 2].map((times) => {
    connect(times);
    const before = party.time.epoch();
    party.time.jump();
    return party.time.epoch() - before;
  });
  expect([pauses, listener.mock.calls.length]).toEqual([[5, 10, 20], 8]);
});
