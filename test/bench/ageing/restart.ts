/** Opens a device in a fresh process, and prints what its first ten seconds cost. */
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { sum } from "../timing.ts";
import { cpuMs, openHome } from "./devices.ts";

const sockets: Socket[] = [];
subscribe(
  "net.client.socket",
  (message) => void sockets.push((message as { socket: Socket }).socket),
);
const start = cpuMs();
const home = await openHome(process.argv[2] ?? "");
const open = cpuMs() - start;
await sleep(10_000);
const restart = cpuMs() - start;
globalThis.gc?.();
await sleep(100);
const { heapUsed, arrayBuffers } = process.memoryUsage();
console.log(
  JSON.stringify({
    "Home.open, ms": open,
    "first ten seconds, ms": restart,
    "restart traffic, kB":
      sum(sockets.map(({ bytesRead, bytesWritten }) => bytesRead + bytesWritten)) / 1e3,
    "heap and buffers, MB": (heapUsed + arrayBuffers) / 1e6,
  }),
);
await home.close();
