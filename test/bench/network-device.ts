/** One device in a process of its own, which does what it is told, and says how long that took. */
import { Home } from "../../hosts/device/index.ts";
import { accepted } from "../../dsl/index.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { wallClock } from "../../runtime/index.ts";
import { median } from "./timing.ts";

export type Order =
  /** Until it is connected with these without a relay. */
  | { readonly kind: "connect"; readonly peers: readonly string[] }
  | { readonly kind: "play"; readonly ponger: string; readonly strokes: number }
  | { readonly kind: "derive"; readonly context: string; readonly devices: readonly string[] }
  | { readonly kind: "close" };

const home = await Home.open({
  folder: process.argv[2] ?? "",
  time: wallClock({ epochMs: 1000 }),
  listen: { host: "127.0.0.1", port: 0 },
  policy: { change: () => true, derive: () => accepted, reshare: () => accepted },
  onError: (error) => {
    throw error;
  },
});
const { account, id, network } = home;

/** @returns milliseconds, at the median where it did the same often */
async function obey(order: Order): Promise<number> {
  const start = performance.now();
  if (order.kind === "connect") {
    const isFar = (peer: string): boolean => network.wayTo(peer) !== "direct";
    while (order.peers.some(isFar)) await new Promise((resolve) => setTimeout(resolve, 20));
  } else if (order.kind === "play") {
    return play(order);
  } else if (order.kind === "derive") {
    await account.derive({ application: "bench", context: order.context }, order.devices);
  } else {
    await home.close();
    process.disconnect();
  }
  return performance.now() - start;
}

/** Of one stroke: from pong to pong, there are two. */
async function play({ ponger, strokes }: Extract<Order, { readonly kind: "play" }>) {
  const { agent } = account;
  const heard: number[] = [];
  const hear = ({ step }: { readonly step: string }): void => {
    if (step.startsWith("Pong")) heard.push(performance.now());
  };
  const stop = agent.ledger.subscribe(hear);
  const participants = { pinger: id, ponger };
  await agent.start(pingPong, { params: { rounds: strokes / 2 }, participants }).result;
  stop();
  return median(heard.slice(1).map((at, index) => (at - (heard[index] ?? at)) / 2));
}

async function playAlong(): Promise<void> {
  for await (const invitation of account.agent.invitations(pingPong))
    await account.agent.join(invitation, {}).result;
}

process.on("message", (order: Order) => {
  void obey(order).then((ms) => process.connected && process.send?.(ms));
});
void playAlong();
process.send?.(0);
