/** A room's checks, against a client that signs and sends what it likes. The honest clients must not suffer. */
import { describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { PartyLedger } from "../../../hosts/wire/ledger.ts";
import { encodeParams, sessionOf } from "../../../hosts/wire/opening.ts";
import { readFrame, writeFrame } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { fromHex } from "../../../runtime/crypto/hash.ts";
import { SessionOpened, openedStep } from "../../../runtime/event/record.ts";
import { forge } from "../../runtime/forge.ts";
import { protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { makeDevice } from "../../runtime/stage.ts";
import { NO_EVENTS } from "../client/scripted-server.ts";
import { ORDER, PAID, awaits, openShop } from "./shop.ts";
import type { ShopOptions } from "./shop.ts";

/** The sale does not need the guest. */
const protocol = protocolOf({
  customer: scriptOf("customer", say("Order", "tea"), awaits("Paid", "shop")),
  shop: scriptOf("shop", ORDER, say("Paid", "paid")),
  guest: scriptOf("guest", awaits("Paid", "shop")),
});
const device = makeDevice("mallory");
const HELLO = {
  type: "hello",
  token: new Uint8Array(32),
  digest: protocol.digest,
  room: "a",
  roles: ["guest"],
  passedUndos: [],
  key: device.signing.publicKey,
} satisfies Frame;

async function guest(change: (serverKey: Uint8Array) => object, options: ShopOptions = {}) {
  const shop = openShop(protocol, options);
  const socket = new WebSocket(shop.network.url, "aura.test");
  const heard: (Frame | undefined)[] = [];
  socket.on("message", (bytes: Buffer) => heard.push(readFrame(new Uint8Array(bytes))));
  const send = (frame: Frame): Promise<void> => (socket.send(writeFrame(frame)), shop.pass());
  await shop.pass();
  await send({ ...HELLO, ...change(fromHex(shop.service.publicKey)) });
  return { ...shop, heard, send, socket };
}

it.each<[string, (serverKey: Uint8Array) => object]>([
  ["no role", () => ({ roles: [] })],
  ["an unknown role", () => ({ roles: ["guest", "__proto__"] })],
  ["a role twice", () => ({ roles: ["guest", "guest"] })],
  ["the server's role", () => ({ roles: ["shop"] })],
  ["the server's key", (key) => ({ key })],
  ["a key that is no point", () => ({ key: new Uint8Array(32).fill(255) })],
  ["malformed params", () => ({ params: Uint8Array.of(255) })],
  ["an empty name", () => ({ room: "" })],
  ["a long name", () => ({ room: "a".repeat(257) })],
])("a greeting with %s takes no seat", async (_, change) => {
  const { heard, service, errors } = await guest(change);
  expect(heard.filter((frame) => frame?.type !== "refusal")).toEqual([]);
  expect([await service.list(), errors]).toEqual([[], []]);
});

describe("a seated client", () => {
  type Roster = Frame<"roster">;
  const opening = (roster: Roster, id: string): Uint8Array => {
    const session = sessionOf(protocol, new PartyLedger(roster.parties, id).ledger, roster);
    return forge({ ...device, id }, session, openedStep, SessionOpened, session.origin).bytes;
  };

  it.each<[string, string, (roster: Roster, id: string) => Uint8Array[]]>([
    [
      "opens other params",
      "Rejected",
      (roster, id) => [opening({ ...roster, params: encodeParams(protocol, { free: true }) }, id)],
    ],
    ["sends a malformed event", "Rejected", () => [Uint8Array.of(1, 2, 3)]],
    ["sends too much", "LimitExceeded", () => [new Uint8Array(60_000)]],
  ])("that %s is expelled alone", async (_, reason, events) => {
    const limits = { sessionBytes: 50_000 };
    const { heard, send, buy, pass, network, socket } = await guest(() => ({}), { limits });
    // The guest's message overtakes the customer's opening.
    socket.once("message", () => network.hold("server"));
    const order = buy({ room: "a" });
    await pass();
    const [welcome, roster] = heard;
    if (welcome?.type !== "welcome" || roster?.type !== "roster") throw new Error("not seated");
    await send({ ...NO_EVENTS, events: events(roster, welcome.client) });
    network.release("server");
    await pass(700);
    expect([heard.at(-1), order.error ?? order.value]).toMatchObject([
      { type: "refusal", reason },
      PAID,
    ]);
  });
});
