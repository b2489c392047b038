/** `serve` and `connect` on a link of 48 kbit/s, with a WebSocket that shows no partial message. */
import { expect, it } from "vitest";
import { say } from "../../runtime/scripts.ts";
import { hidePartialMessages } from "../device/network/links.ts";
import { awaits, openShop, shopProtocol } from "../server/shop.ts";

const PAGES = ["1", "2", "3", "4", "5", "6"].map((n) => `Page${n}`);
const writes = PAGES.map((label) => say(label, "x".repeat(60_000)));
const reads = (from: string) => PAGES.map((label) => awaits(label, from));

it.each([
  {
    to: "client",
    protocol: shopProtocol(
      [awaits("Go", "customer"), ...writes],
      [say("Go", ""), ...reads("shop")],
    ),
  },
  {
    to: "server",
    protocol: shopProtocol(
      [...reads("customer"), say("Done", "")],
      [...writes, awaits("Done", "shop")],
    ),
  },
] as const)("360 kB reach the $to on one connection", async ({ to, protocol }) => {
  hidePartialMessages();
  const { network, buy, pass, errors } = openShop(protocol);
  const order = buy();
  network.hold(to);
  for (let seconds = 0; seconds < 100 && !order.isOver; seconds += 1) {
    network.carry(to, 6000);
    await pass(1);
  }
  expect([order.isOver, order.error, network.dials, errors]).toEqual([true, undefined, 1, []]);
});

it("in Node, one long message reaches the client at 16 kbit/s", async () => {
  const protocol = shopProtocol(
    [awaits("Go", "customer"), ...writes.slice(0, 1)],
    [say("Go", ""), awaits("Page1", "shop")],
  );
  const { network, buy, pass } = openShop(protocol);
  const order = buy();
  network.hold("client");
  for (let seconds = 0; seconds < 60 && !order.isOver; seconds += 1) {
    network.carry("client", 2000);
    await pass(1);
  }
  expect([order.isOver, order.error, network.dials]).toEqual([true, undefined, 1]);
});
