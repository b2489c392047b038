/** Two programs that answer each other in a document, over Automerge's own sync and its WebSocket server. */
import { once } from "node:events";
import { Repo } from "@automerge/automerge-repo";
import type { DocHandle } from "@automerge/automerge-repo";
import {
  WebSocketClientAdapter,
  WebSocketServerAdapter,
} from "@automerge/automerge-repo-network-websocket";
import WebSocket from "isomorphic-ws";
import { median } from "./timing.ts";

interface Rally {
  stroke: number;
}

/** Milliseconds from a change to the answer's change, at the median. */
export async function medianOfSync(strokes: number): Promise<number> {
  const sockets = new WebSocket.Server({ host: "127.0.0.1", port: 0 });
  await once(sockets, "listening");
  const address = sockets.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const server = new Repo({ network: [new WebSocketServerAdapter(sockets)] });
  const connect = () =>
    new Repo({ network: [new WebSocketClientAdapter(`ws://127.0.0.1:${port}`)] });
  const [one, other] = [connect(), connect()];
  const mine = one.create<Rally>({ stroke: 0 });
  const theirs = await other.find<Rally>(mine.url, { allowableStates: ["ready", "unavailable"] });
  await theirs.whenReady();
  const took: number[] = [];
  for (let stroke = 1; stroke <= strokes; stroke += 1) {
    const [from, to] = stroke % 2 === 1 ? [mine, theirs] : [theirs, mine];
    const start = performance.now();
    const heard = hears(to, stroke);
    from.change((rally) => void (rally.stroke = stroke));
    await heard;
    took.push(performance.now() - start);
  }
  for (const repo of [one, other, server]) await repo.shutdown();
  sockets.close();
  return median(took);
}

function hears(handle: DocHandle<Rally>, stroke: number): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (handle.doc().stroke !== stroke) return;
      handle.off("change", look);
      resolve();
    };
    handle.on("change", look);
  });
}
