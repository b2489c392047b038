/** `serve` and `connect` against hand-written signed JSON over `ws`. Both sides run in this process. */
import { createPublicKey, generateKeyPairSync, sign, verify } from "node:crypto";
import type { JsonWebKey, KeyObject, KeyPairKeyObjectResult } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { localServer } from "../hosts/server/http.ts";
import { median } from "./timing.ts";

type Client = () => Promise<unknown>;

const [WARM_ROUNDS, ROUNDS, AT_ONCE, CLOSING_MS] = [4, 7, 100, 50];

export async function benchServe(print: (line: string) => void): Promise<void> {
  const { server, url } = await localServer();
  const open = { server, authenticate: () => true };
  const services = [
    serve(checkout, { ...open, role: "shop", inputs: { cents: 450 } }),
    serve(pingPong, { ...open, role: "ponger" }),
  ];
  const rally = (rounds: number) => () =>
    connect(pingPong, { url, role: "pinger", params: { rounds } }).result;
  const cases = [
    // The params are the first of the four messages.
    [
      "checkout",
      4,
      AT_ONCE,
      () =>
        connect(checkout, { url, role: "customer", params: { item: "tea" }, inputs: {} }).result,
    ],
    ["ping-pong", 20, AT_ONCE, rally(10)],
    ["ping-pong", 1000, 1, rally(500)],
  ] as const;
  print(
    `CPU of both sides, including the handshake; medians of ${ROUNDS} rounds, which alternate with the baseline's`,
  );
  for (const [name, messages, count, client] of cases) {
    const baseline = await handWritten(messages);
    const [ours = 0, theirs = 0] = (await alternate([client, baseline.client], count)).map(
      (ms) => ms / messages,
    );
    baseline.close();
    print(
      `${name}, ${messages} messages, ${count} at once: ${ours.toFixed(2)} ms per message, signed JSON over ws ${theirs.toFixed(2)} ms: ${(ours / theirs).toFixed(1)} times`,
    );
    print(`  heap afterwards: ${heapMegabytes().toFixed(1)} MB`);
  }
  for (const service of services) await service.close();
  server.close();
}

/** Each side's CPU per client, in milliseconds. */
async function alternate(clients: readonly Client[], count: number): Promise<readonly number[]> {
  const sides = clients.map((client) => ({ client, times: new Array<number>() }));
  for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1)
    for (const { client, times } of sides) {
      const before = process.cpuUsage();
      await Promise.all(Array.from({ length: count }, client));
      // The sockets close after the results.
      await sleep(CLOSING_MS);
      const { user, system } = process.cpuUsage(before);
      if (round >= 0) times.push((user + system) / 1000 / count);
    }
  return sides.map(({ times }) => median(times));
}

function heapMegabytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  return process.memoryUsage().heapUsed / 1e6;
}

async function handWritten(messages: number): Promise<{ client: Client; close: () => void }> {
  const { server, url } = await localServer();
  const keys = generateKeyPairSync("ed25519");
  new WebSocketServer({ server }).on("connection", (socket) => answer(socket, keys, messages));
  const client = async (): Promise<void> => {
    const socket = new WebSocket(url);
    await once(socket, "open");
    answer(socket, generateKeyPairSync("ed25519"), messages)(1);
    await once(socket, "close");
  };
  return { client, close: () => void server.close() };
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
