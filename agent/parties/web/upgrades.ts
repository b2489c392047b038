/** Shares an HTTP server's WebSocket upgrades among the served protocols and the application's own listeners. */
import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";
import { ProtocolError } from "../../../dsl/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";

type Upgrade = (request: IncomingMessage, stream: Duplex, head: Buffer) => void;

interface Route {
  readonly upgrade: Upgrade;
  /** A route that is closing gives way to a new one. */
  readonly isClosing: () => boolean;
}

const routers = new WeakMap<
  Server,
  { readonly routes: Map<string, Route>; readonly listener: Upgrade }
>();

/** Without a path, the route takes every path. Returns how to remove it. */
export function route(
  server: Server,
  subprotocol: string,
  path: string | undefined,
  target: Route,
): () => void {
  const { routes, listener } = getOrMake(routers, server, () => {
    const all = new Map<string, Route>();
    return { routes: all, listener: dispatcher(server, all) };
  });
  const name = `${subprotocol} ${path === undefined ? "" : requested(path)}`;
  if (routes.get(name)?.isClosing() === false)
    throw new ProtocolError({
      code: "InvalidState",
      what: "the server already serves this protocol",
      todo: "Give each call its own path, or combine versions with withVersions",
    });
  if (routes.size === 0) server.on("upgrade", listener);
  routes.set(name, target);
  return () => {
    if (routes.get(name) === target && routes.delete(name) && routes.size === 0)
      server.off("upgrade", listener);
  };
}

/** The path as a client sends it, without a query. */
function requested(path: string): string {
  return new URL(`http://host${path}`).pathname;
}

function dispatcher(server: Server, routes: ReadonlyMap<string, Route>): Upgrade {
  return (request, stream, head) => {
    const subprotocol = request.headers["sec-websocket-protocol"] ?? "";
    const target =
      routes.get(`${subprotocol} ${request.url?.split("?")[0]}`) ?? routes.get(`${subprotocol} `);
    if (target !== undefined) target.upgrade(request, stream, head);
    else if (subprotocol.startsWith("aura.") || server.listenerCount("upgrade") === 1)
      refuseUpgrade(stream, "404 Not Found");
  };
}

export function refuseUpgrade(stream: Duplex, status: string): void {
  stream.on("error", () => stream.destroy());
  stream.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`, () => stream.destroy());
}
