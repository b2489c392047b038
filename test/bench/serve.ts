/** `serve` and `connect` against hand-written signed JSON over `ws`. Both sides run in this process. */
import { createPublicKey, generateKeyPairSync, sign, verify } from "node:crypto";
import type { JsonWebKey, KeyObject, KeyPairKeyObjectResult } from "node:crypto";
import { once } from "node:events";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../agent/parties/web/client.ts";
import { serve } from "../../agent/parties/web/server.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { localServer } from "../agent/parties/http.ts";
import { benchStores } from "./serve-stores.ts";

const [CLIENTS, AT_ONCE] = [1000, 100];

export async function benchServe(print: (line: string) => void): Promise<void> {
  const { server, url } = await localServer();
  const open = { server, authenticate: () => true };
  const services = [
    serve(checkout, { ...open, role: "shop", inputs: { cents: 450 } }),
    serve(pingPong, { ...open, role: "ponger" }),
  ];
  const cases = [
    // The params are the first of the four messages.
    [
      "checkout",
      4,
      () =>
        connect(checkout, { url, role: "customer", params: { item: "tea" }, inputs: {} }).result,
    ],
    [
      "ping-pong",
      20,
      () => connect(pingPong, { url, role: "pinger", params: { rounds: 10 } }).result,
    ],
  ] as const;
  print(`${CLIENTS} clients, ${AT_ONCE} at a time; CPU of both sides, including the handshake`);
  for (const [name, messages, client] of cases) {
    const baseline = await handWritten(messages);
    const { ms, heap } = await measure(client);
    print(
      `${name}, ${messages} messages: ${(ms / messages).toFixed(2)} ms per message, by hand ${(baseline / messages).toFixed(2)} ms: ${(ms / baseline).toFixed(1)} times`,
    );
    print(`  heap after each ${AT_ONCE} clients, MB: ${heap.join(" ")}`);
  }
  for (const service of services) await service.close();
  server.close();
  await benchStores(print);
}

/** CPU per client, after one round that warms up. */
async function measure(client: () => Promise<unknown>): Promise<{ ms: number; heap: string[] }> {
  setFlagsFromString("--expose-gc");
  const round = (): Promise<unknown> => Promise.all(Array.from({ length: AT_ONCE }, client));
  const heap: string[] = [];
  let micros = 0;
  await round();
  for (let done = 0; done < CLIENTS; done += AT_ONCE) {
    const before = process.cpuUsage();
    await round();
    const { user, system } = process.cpuUsage(before);
    micros += user + system;
    runInNewContext("gc()");
    heap.push((process.memoryUsage().heapUsed / 1e6).toFixed(1));
  }
  return { ms: micros / 1000 / CLIENTS, heap };
}

async function handWritten(messages: number): Promise<number> {
  const { server, url } = await localServer();
  const keys = generateKeyPairSync("ed25519");
  new WebSocketServer({ server }).on("connection", (socket) => answer(socket, keys, messages));
  const { ms } = await measure(async () => {
    const socket = new WebSocket(url);
    await once(socket, "open");
    answer(socket, generateKeyPairSync("ed25519"), messages)(1);
    await once(socket, "close");
  });
  server.close();
  return ms;
}

/** Verifies each message and signs the next. Returns how to send one. */
function answer(
  socket: WebSocket,
  keys: KeyPairKeyObjectResult,
  last: number,
): (step: number) => void {
  let peer: KeyObject | undefined;
  const send = (step: number): void => {
    const body = JSON.stringify({
      step,
      item: "tea",
      key: step <= 2 && keys.publicKey.export({ format: "jwk" }),
    });
    socket.send(
      JSON.stringify([body, sign(null, Buffer.from(body), keys.privateKey).toString("base64")]),
    );
  };
  socket.on("message", (data: Buffer) => {
    const [body, signature] = JSON.parse(data.toString()) as [string, string];
    const { step, key } = JSON.parse(body) as { step: number; key: JsonWebKey };
    peer ??= createPublicKey({ key, format: "jwk" });
    if (!verify(null, Buffer.from(body), peer, Buffer.from(signature, "base64")))
      throw new Error("invalid signature");
    if (step === last) socket.close();
    else send(step + 1);
  });
  return send;
}
