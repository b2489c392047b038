/** The baseline for the relay: forwards each message to the other connections on its path, and stores nothing. */
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";

const paths = new Map<string | undefined, Set<WebSocket>>();
const server = new WebSocketServer({ host: "127.0.0.1", port: 0 }, () => {
  const address = server.address();
  console.log(`ws://127.0.0.1:${typeof address === "object" ? address?.port : 0}/`);
});
server.on("connection", (socket, { url }) => {
  const peers = paths.get(url) ?? new Set();
  paths.set(url, peers.add(socket));
  socket.on("message", (data) => peers.forEach((peer) => peer !== socket && peer.send(data)));
  socket.on("close", () => peers.delete(socket) && peers.size === 0 && paths.delete(url));
});
