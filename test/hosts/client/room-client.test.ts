/** The client's side of a room, against a server whose messages the test writes. */
import fs from "node:fs";
import { describe, expect, it } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { encodeParams } from "../../../hosts/wire/opening.ts";
import { FINISHED } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { say } from "../../runtime/scripts.ts";
import { makeDevice } from "../../runtime/stage.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { NO_EVENTS, WELCOME, scriptedServer } from "./scripted-server.ts";
import {
  ORDER,
  expectFailure,
  plainShop,
  shopProtocol,
  watched,
  inMemoryByDefault,
} from "../server/shop.ts";
import type { CustomerOptions } from "../server/shop.ts";

type Party = Frame<"roster">["parties"][number];

const IN_ROOM: Frame<"welcome"> = { ...WELCOME, isRoom: true };
const SELLER: Party = {
  id: "client-2",
  roles: ["shop"],
  key: makeDevice("seller").signing.publicKey,
};
const TEA = { item: "tea" };

function rosterOf(parties: Party[], params: object = TEA): Frame<"roster"> {
  return { type: "roster", parties, params: encodeParams(plainShop, params) };
}

/** A customer that has been admitted to a room, in which another client is to play the shop. */
async function seated(more: CustomerOptions = {}, protocol = plainShop) {
  const server = scriptedServer(() => [IN_ROOM]);
  const { network, time, pass, heard } = server;
  const enter = () => {
    const run = connect(protocol, {
      url: network.url,
      role: "customer",
      room: "a",
      time,
      ...inMemoryByDefault(more),
    });
    return Object.assign(watched(run.result), { run });
  };
  const order = enter();
  await pass();
  const [hello] = heard;
  if (hello?.type !== "hello") throw new Error("the client sent no hello");
  const self: Party = { id: WELCOME.client, roles: ["customer"], key: hello.key };
  const written = () => heard.flatMap((frame) => (frame.type === "events" ? frame.events : []));
  return Object.assign(server, { order, enter, hello, self, written });
}

describe("a client that waits for its room", () => {
  it("outlasts handshakeTimeout on one connection, and begins with the roster", async () => {
    const { order, pass, network, send, self, written, hello } = await seated();
    const roster = watched(order.run.roster());
    await pass(300);
    expect([order.isOver, roster.isOver, network.dials, written(), hello.params]).toEqual([
      false,
      false,
      1,
      [],
      undefined,
    ]);
    send(rosterOf([self, SELLER]));
    await pass();
    expect(roster.value).toEqual({
      session: expect.stringMatching(/^[0-9a-f]{64}$/),
      self: self.id,
      participants: { customer: self.id, shop: SELLER.id },
      params: TEA,
    });
    expect(written()).toHaveLength(2);
  });

  it.each([true, false])("frees its seat when it is cancelled; online: %s", async (isOnline) => {
    const { order, pass, network, codes } = await seated();
    if (!isOnline) network.drop();
    network.isReachable = isOnline;
    await pass(1);
    order.run.cancel();
    await pass(2);
    network.isReachable = true;
    await pass(2);
    expect(codes.at(-1)).toBe(FINISHED);
    await expect(order.run.roster()).rejects.toMatchObject({ reason: "Cancelled" });
  });

  it("keeps its seat across a restart, with a folder", async () => {
    const { order, enter, pass, codes, heard, hello, send, self } = await seated({
      folder: temporaryFolder(),
    });
    await order.run.close();
    const second = enter();
    await pass();
    send(rosterOf([self, SELLER]));
    expect(await second.run.roster()).toMatchObject({ self: self.id });
    expect(heard).toContainEqual(expect.objectContaining({ type: "resume", token: hello.token }));
    expect(codes).not.toContain(FINISHED);
  });
});

describe("a roster", () => {
  const key = makeDevice("stranger").signing.publicKey;

  it.each<[string, (self: Party) => Frame]>([
    ["without the client", () => rosterOf([{ ...SELLER, roles: ["customer", "shop"] }])],
    ["with another key for the client", (self) => rosterOf([{ ...self, key }, SELLER])],
    [
      "with a sealing key that is not the client's",
      (self) => rosterOf([{ ...self, sealingKey: new Uint8Array(SEALING_KEY_BYTES) }, SELLER]),
    ],
    [
      "with a further role for the client",
      (self) => rosterOf([{ ...self, roles: ["customer", "shop"] }]),
    ],
    [
      "with the roles swapped",
      (self) =>
        rosterOf([
          { ...self, roles: ["shop"] },
          { ...SELLER, roles: ["customer"] },
        ]),
    ],
    ["with one id twice", (self) => rosterOf([self, { ...SELLER, id: self.id }])],
    [
      "with two players of a single role",
      (self) => rosterOf([self, SELLER, { ...SELLER, id: "client-3", key }]),
    ],
    ["with an empty role", (self) => rosterOf([self])],
    [
      "with a party that only reads along",
      (self) => rosterOf([self, SELLER, { id: "client-3", roles: [], key }]),
    ],
    [
      "with an unknown role",
      (self) => rosterOf([self, SELLER, { id: "client-3", roles: ["toString"], key }]),
    ],
    ["with another key for the server", (self) => rosterOf([self, { ...SELLER, id: "server" }])],
    ["with other params than the client's", (self) => rosterOf([self, SELLER], { item: "coffee" })],
  ])("%s is refused before the client signs anything", async (_, wrong) => {
    const { order, send, pass, self, written, codes } = await seated({ params: TEA });
    send(wrong(self));
    await pass();
    expectFailure(order, { code: "NotAdmitted", what: "the server sent an invalid roster" });
    expect([written(), codes]).toEqual([[], [FINISHED]]);
  });

  it("with malformed params is refused, and not stored", async () => {
    const folder = temporaryFolder();
    const { order, send, pass, self } = await seated({ folder });
    send({ ...rosterOf([self, SELLER]), params: Uint8Array.of(0xff) });
    await pass();
    expectFailure(order, { code: "NotAdmitted" });
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it("may be repeated on a later connection, but not changed", async () => {
    const server = await seated();
    const { order, pass, network, self } = server;
    for (const seller of [SELLER, SELLER, { ...SELLER, key }]) {
      expect(order.isOver).toBe(false);
      server.greet = () => [IN_ROOM, rosterOf([self, seller]), NO_EVENTS];
      network.drop();
      await pass(2);
    }
    expectFailure(order, { code: "NotAdmitted" });
  });

  it("must precede every event", async () => {
    const { order, send, pass } = await seated();
    send({ ...NO_EVENTS, events: [Uint8Array.of(1)] });
    await pass();
    expectFailure(order, { code: "NotAdmitted" });
  });
});

describe("a client whose session has begun", () => {
  const oneWay = shopProtocol([ORDER], [say("Order", "tea")]);

  async function begun(protocol = plainShop) {
    const server = await seated({}, protocol);
    server.send(rosterOf([server.self, SELLER]));
    await server.pass();
    const acknowledge = async (more: Partial<Frame<"events">> = {}): Promise<void> => {
      server.send({ ...NO_EVENTS, have: server.written().length, isDone: true, ...more });
      await server.pass();
    };
    return { ...server, acknowledge };
  }

  it("tells the server whom it waits for, and how long", async () => {
    const { heard, pass } = await begun();
    expect(heard.at(-1)).toMatchObject({
      waiting: { step: "Paid", from: [SELLER.id], seconds: 600 },
    });
    await pass(10);
    expect(heard.at(-1)).toMatchObject({ waiting: { seconds: 590 } });
  });

  it("has a result once its events are acknowledged, and leaves when all have ended", async () => {
    const { order, acknowledge, codes } = await begun(oneWay);
    await acknowledge({ have: 1 });
    expect(order.isOver).toBe(false);
    await acknowledge();
    expect([order.value, codes]).toEqual([{ text: "tea" }, []]);
    await acknowledge({ isOver: true });
    expect(codes).toEqual([FINISHED]);
  });

  it("waits ten seconds at most for the others' last events", async () => {
    const { order, acknowledge, codes, pass } = await begun(oneWay);
    await acknowledge();
    const receipt = watched(order.run.receipt());
    await pass(9);
    expect(receipt.isOver).toBe(false);
    await pass(1);
    await expect(order.run.receipt()).resolves.toBeDefined();
    expect(codes).toEqual([FINISHED]);
  });

  it("has no result if the session is lost before its events are acknowledged", async () => {
    const { order, acknowledge, send, pass } = await begun(oneWay);
    await acknowledge({ have: 0 });
    send({
      type: "refusal",
      code: "Aborted",
      reason: "ServerRestarted",
      what: "it is gone",
      todo: "",
    });
    await pass();
    expectFailure(order, { what: "it is gone" });
  });

  it("delivers its abort before it leaves, even on a new connection", async () => {
    const { order, network, pass, heard, codes } = await begun();
    network.drop();
    order.run.cancel();
    await pass(2);
    expect(
      heard.findLast((frame) => frame.type === "events" && frame.events.length === 3),
    ).toMatchObject({ isDone: true });
    await pass(8);
    expect(codes.at(-1)).toBe(FINISHED);
  });
});
