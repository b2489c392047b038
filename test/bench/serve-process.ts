/** The server of the benchmark of stores, or a process of clients that leave their sessions waiting. */
import { WebSocket } from "ws";
import { connect } from "../../hosts/client/index.ts";
import { Notifications } from "../../hosts/database/postgres-notifications.ts";
import { serve } from "../../hosts/server/index.ts";
import { readFrame, writeFrame } from "../../hosts/wire/web-frames.ts";
import { checkout as contract } from "../../examples/02-checkout/generated/checkout.protocol.ts";
import { shop } from "../../examples/02-checkout/shop.ts";
import { localServer } from "../hosts/server/http.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { serverCpuMs } from "./family-cpu.ts";

export interface Figures {
  readonly url: string;
  readonly cpuMs: number;
  readonly heapBytes: number;
  readonly connections: number;
  readonly open: number;
}

const [side, place = "", count = "0"] = process.argv.slice(2);
process.on("disconnect", () => process.exit());
// The baseline for notifications is a server that sends none.
if (side === "mute") Notifications.prototype.announce = () => undefined;
await (side === "clients" ? leaveWaiting(place, Number(count)) : runServer(place));

/** It answers each message with its figures. For `"heap"` it collects garbage first, and for `"open"` it lists the sessions. */
async function runServer(store: string): Promise<void> {
  const { server, url } = await localServer();
  const shared = {
    server,
    authenticate: () => true,
    limits: { sessions: 100_000 },
    ...(store === "" ? { store: false as const, onOrphan: () => undefined } : { store }),
  };
  const actions = { shop: shop({ charge: async () => "A-1" }, "ann") };
  const sales = serve(contract, { ...shared, role: "shop", actions });
  await Promise.all([sales.ready, serve(pingPong, { ...shared, role: "ponger" }).ready]);
  const report = async (order: unknown): Promise<void> => {
    if (order === "heap") globalThis.gc?.();
    const heapBytes = process.memoryUsage().heapUsed;
    const cpuMs = serverCpuMs(process.pid, process.cpuUsage());
    const connections = await new Promise<number>((resolve) =>
      server.getConnections((_, n) => resolve(n)),
    );
    const open = order === "open" ? (await sales.list()).length : 0;
    process.send?.({
      url,
      cpuMs,
      heapBytes,
      connections,
      open,
    } satisfies Figures);
  };
  process.on("message", (order) => void report(order));
  await report("cpu");
}

/** Each client gets its quote and never orders. It says that it has a folder, so that the server keeps its session. */
async function leaveWaiting(url: string, clients: number): Promise<void> {
  const send: (this: WebSocket, bytes: Uint8Array) => void = Reflect.get(
    WebSocket.prototype,
    "send",
  );
  WebSocket.prototype.send = function (this: WebSocket, bytes: Uint8Array): void {
    const frame = readFrame(bytes);
    send.call(this, frame?.type === "hello" ? writeFrame({ ...frame, isDurable: true }) : bytes);
  };
  const quoted = (): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const actions = { customer: { Order: () => new Promise<never>(() => resolve(undefined)) } };
      connect(contract, { url, role: "customer", params: { item: "tea" }, actions }).result.catch(
        reject,
      );
    });
  for (let done = 0; done < clients; done += 100)
    await Promise.all(Array.from({ length: 100 }, quoted));
  process.exit();
}
