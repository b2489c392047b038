/** A server whose every message a test writes, for the client's side of the wire format. */
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { readFrame, writeFrame } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { makeDevice } from "../../runtime/stage.ts";
import { site } from "../server/shop.ts";

export const WELCOME: Frame<"welcome"> = {
  type: "welcome",
  client: "client-1",
  have: 0,
  user: "user-1",
  hasEffects: true,
  key: makeDevice("shop").signing.publicKey,
};
export const NO_EVENTS: Frame<"events"> = { type: "events", events: [], have: 0, isDone: false };

export function scriptedServer(
  greet: (frame: Frame<"hello" | "resume">) => readonly (Frame | Uint8Array)[],
) {
  const { network, time, pass } = site();
  const [heard, codes, sockets] = [Array<Frame>(), Array<number>(), Array<WebSocket>()];
  const server = {
    network,
    time,
    pass,
    /** The answers to each connection's first message. */
    greet,
    heard,
    /** How each connection was closed. */
    codes,
    send: (frame: Frame, connection = -1) => sockets.at(connection)?.send(writeFrame(frame)),
  };
  new WebSocketServer({ server: network.server }).on("connection", (socket) => {
    sockets.push(socket);
    socket.on("close", (code) => codes.push(code));
    socket.on("message", (bytes: Buffer) => {
      const frame = readFrame(new Uint8Array(bytes));
      if (frame === undefined) return;
      heard.push(frame);
      if (frame.type === "hello" || frame.type === "resume")
        for (const answer of server.greet(frame))
          socket.send(answer instanceof Uint8Array ? answer : writeFrame(answer));
      else if (frame.type === "events" && frame.events.length === 0)
        socket.send(writeFrame(NO_EVENTS));
    });
  });
  return server;
}
