/** An HTTP server on a free local port. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { Server } from "node:http";

export async function localServer(): Promise<{ server: Server; port: number; url: string }> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  return { server, port, url: `ws://127.0.0.1:${port}` };
}

export async function freePort(): Promise<string> {
  const { server, port } = await localServer();
  await once(server.close(), "close");
  return String(port);
}
