import { once } from "node:events";
import { createServer } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { ReconnectingSocket } from "../../../hosts/wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../../../hosts/wire/reconnecting-socket.ts";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { found } from "../../runtime/stage.ts";

const [GREETING, PING, VALID, INVALID] = [1, 2, 3, 4];
const byte = (value: number): Uint8Array => Uint8Array.of(value);

/** A socket with a ping interval of 10 and a patience of 3, and a server that accepts each attempt when told to. */
async function setUp() {
  const [server, sockets] = [createServer(), new WebSocketServer({ noServer: true })];
  const attempts: (() => Promise<WebSocket>)[] = [];
  const received: number[] = [];
  server.on("upgrade", (request, stream, head) => {
    onTestFinished(() => void stream.destroy());
    attempts.push(
      () => new Promise((resolve) => sockets.handleUpgrade(request, stream, head, resolve)),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const time = virtualClock();
  const losses: ConnectionLoss[] = [];
  const replies: ((bytes: Uint8Array) => void)[] = [];
  const socket: ReconnectingSocket = new ReconnectingSocket({
    url: `ws://127.0.0.1:${typeof address === "object" ? address?.port : address}`,
    time,
    pingInterval: 10,
    patience: () => 3,
    backoff: (failures) => 2 ** failures,
    greeting: () => byte(GREETING),
    ping: () => socket.send(byte(PING)),
    onMessage: (bytes, reply) => {
      replies.push(reply);
      return bytes[0] === VALID;
    },
    onLoss: (loss) => losses.push(loss),
  });
  onTestFinished(() => {
    socket.close();
    server.close();
  });
  const accept = async (): Promise<WebSocket> => {
    await expect.poll(() => attempts.length).toBe(1);
    const peer = await found(attempts.pop())();
    peer.on("message", (data: Buffer) => received.push(...data));
    await once(peer, "message");
    return peer;
  };
  const deliver = async (peer: WebSocket, value: number): Promise<void> => {
    const before = replies.length;
    peer.send(byte(value));
    await expect.poll(() => replies.length).toBe(before + 1);
  };
  return { socket, server, time, losses, replies, received, accept, deliver };
}

it("greets on every connection, and backs off until the failures are reset", async () => {
  const { socket, time, losses, received, accept } = await setUp();
  const delays: number[] = [];
  for (const round of [1, 2, 3, 4]) {
    if (round === 4) socket.failures = 0;
    (await accept()).close(4000, "go away");
    await expect.poll(() => losses.length).toBe(round);
    delays.push(found(time.next()) - time.epoch());
    time.advance(found(delays.at(-1)));
  }
  expect(delays).toEqual([1, 2, 4, 1]);
  expect(received).toEqual([GREETING, GREETING, GREETING, GREETING]);
  expect([losses[0]?.closed?.code, losses[0]?.closed?.reason]).toEqual([4000, "go away"]);
});

it("keeps a connection that is slow to open, and drops what is sent meanwhile", async () => {
  const { socket, time, losses, received, accept } = await setUp();
  socket.send(byte(VALID));
  time.advance(29);
  await accept();
  expect([losses, received]).toEqual([[], [GREETING]]);
});

it("gives up a connection that never opens", async () => {
  const { time, losses } = await setUp();
  time.advance(30);
  expect([losses, time.next()]).toEqual([[{ cause: "it does not answer" }], 31]);
});

it("names the cause of a failed attempt", async () => {
  const { server, losses, time, accept } = await setUp();
  const peer = await accept();
  server.close();
  peer.close();
  await expect.poll(() => losses.length).toBe(1);
  time.advance(1);
  await expect.poll(() => losses[1]?.cause).toContain("ECONNREFUSED");
});

it("pings, and counts only valid messages as signs of life", async () => {
  const { time, losses, received, accept, deliver } = await setUp();
  const peer = await accept();
  time.advance(20);
  await expect.poll(() => received).toEqual([GREETING, PING, PING]);
  await deliver(peer, VALID);
  time.advance(20);
  await deliver(peer, INVALID);
  expect(losses).toEqual([]);
  time.advance(10);
  expect(losses).toEqual([{ cause: "it does not answer" }]);
});

it("never sends a reply on a later connection", async () => {
  const { socket, time, losses, replies, received, accept, deliver } = await setUp();
  await deliver(await accept(), VALID);
  socket.reconnect();
  time.advance(1);
  await accept();
  found(replies[0])(byte(INVALID));
  socket.send(byte(VALID));
  await expect.poll(() => received).toEqual([GREETING, GREETING, VALID]);
  expect(losses).toEqual([]);
});

it("closes with a code, and then neither reports nor reconnects", async () => {
  const { socket, time, losses, accept } = await setUp();
  const peer = await accept();
  socket.close(4001);
  const [code] = await once(peer, "close");
  expect([code, socket.isOpen, losses, time.next()]).toEqual([4001, false, [], undefined]);
});

it("cancels the next attempt when it is closed during the backoff", async () => {
  const { socket, time } = await setUp();
  time.advance(30);
  socket.close();
  expect(time.next()).toBeUndefined();
});
