/** Accepts direct WebSocket connections from other devices. This works only in Node. */
import WebSocket from "isomorphic-ws";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { bareHost, listenRemedy, webSocketUrl } from "../../wire/address.ts";
import { OPEN_WITHIN_MS, SOCKET_OPTIONS, channelOf, unreachable } from "./web-socket.ts";

/** Bounds the memory that silent, unauthenticated connections can hold. */
const MAX_CONNECTIONS = 256;

/** A server to which other devices connect directly. */
export interface Listening {
  /** The URL at which other devices can connect. See `DeviceNetworkOptions.address`. */
  readonly address: string;
  readonly close: () => void;
}

export function cannotListen(): ProtocolError {
  return unreachable("cannot listen in a browser", undefined);
}

/**
 * Starts a WebSocket server for connections from other devices.
 * @param found receives a channel for each connection, whose peer is not authenticated yet
 * @throws ProtocolError `InvalidInput` if it cannot listen at that host and port
 */
export async function listenForDevices(
  { host, port }: { readonly host: string; readonly port: number },
  found: (channel: Channel) => void,
): Promise<Listening> {
  const http = nodeModule("node:http")?.createServer(({ socket }) => socket.destroy());
  if (http === undefined) throw cannotListen();
  // Limit connections at the HTTP server, so that those that never upgrade to WebSocket count too.
  http.maxConnections = MAX_CONNECTIONS;
  http.timeout = OPEN_WITHIN_MS;
  const server = new WebSocket.Server({ server: http, ...SOCKET_OPTIONS });
  server.on("connection", (socket) => found(channelOf(socket)));
  await new Promise<void>((resolve, reject) => {
    server.once("listening", resolve);
    server.once("error", reject);
    http.listen(port, bareHost(host));
  }).catch((cause: unknown) => {
    throw unreachable(`cannot listen at ${host}:${port}`, cause, listenRemedy(cause));
  });
  server.on("error", () => undefined);
  const address = server.address();
  const close = (): void => {
    for (const client of server.clients) client.terminate();
    server.close();
    http.close().closeAllConnections();
  };
  const at = typeof address === "object" && address !== null ? address.port : port;
  return { address: webSocketUrl(host, at), close };
}
