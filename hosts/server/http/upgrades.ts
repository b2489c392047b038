/** Shares an HTTP server's WebSocket upgrades among the served protocols and the application's own listeners. */
import type { EventEmitter } from "node:events";
import type { Server } from "node:http";
import type { Http2SecureServer, Http2Server } from "node:http2";
import type { Duplex } from "node:stream";
import { Server as TlsServer } from "node:tls";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { UpgradeListeners } from "./upgrade-listeners.ts";
import type { Upgrade } from "./upgrade-listeners.ts";

/** A server of `node:http` or `node:https`, or one of `node:http2` that allows HTTP/1. */
export type HttpServer = Server | Http2SecureServer | Http2Server;

/** The handler of one served protocol's WebSocket upgrades at one path, or at every path. */
interface Route {
  readonly upgrade: Upgrade;
  /** True to hide the route's upgrades from the server's other listeners. */
  readonly isExclusive: boolean;
  /** Returns true if the route is closing, in which case a new one may replace it. */
  readonly isClosing: () => boolean;
}

/** The routes of each HTTP server, shared among all copies of this package in the process. */
const routers = acrossCopies(
  "routers.1",
  new WeakMap<
    EventEmitter,
    { readonly routes: Map<string, Route>; readonly listeners: UpgradeListeners }
  >(),
);

/**
 * Validates the `server` option.
 * @throws ProtocolError `InvalidInput` unless it is an HTTP server that can accept WebSockets
 */
export function requireHttpServer(server: unknown): void {
  const has = (name: string): boolean => name in Object(server);
  // Exclude Express and Koa applications, which are event emitters too.
  const isEmitter = has("rawListeners") && typeof server === "object" && !has("callback");
  if (!isEmitter && (has("use") || has("route")))
    throw invalidServer(
      "is an application, not its HTTP server",
      "Pass the result of app.listen() for Express, app.server for Fastify, or the result of @hono/node-server's serve() for Hono",
    );
  if (!isEmitter)
    throw invalidServer(
      "is missing or invalid",
      "Pass the result of http.createServer() or app.listen()",
    );
  if (has("updateSettings") && !offersHttp1(server))
    throw invalidServer(
      "speaks only HTTP/2, and WebSockets need HTTP/1.1",
      "Use http2.createSecureServer with allowHTTP1: true, or an http or https server",
    );
}

/**
 * Returns true if an HTTP/2 server may also accept HTTP/1.1, which Node allows only over TLS. With
 * an `ALPNCallback`, that is assumed.
 */
function offersHttp1(server: unknown): boolean {
  if (!(server instanceof TlsServer)) return false;
  const offer = "ALPNProtocols" in server && server.ALPNProtocols;
  return !Buffer.isBuffer(offer) || offer.includes("http/1.1");
}

function invalidServer(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what: `the option server ${what}`, todo });
}

/**
 * Routes a subprotocol's upgrades at `path`, or at every path by default. Returns a function that
 * removes the route.
 */
export function route(
  server: HttpServer,
  subprotocol: string,
  path: string | undefined,
  target: Route,
): () => void {
  const { routes, listeners } = getOrMake(routers, server, () => {
    const all = new Map<string, Route>();
    return { routes: all, listeners: createDispatcher(server, all) };
  });
  const name = `${subprotocol} ${path === undefined ? "" : normalizePath(path)}`;
  if (routes.get(name)?.isClosing() === false)
    throw new ProtocolError({
      code: "InvalidState",
      what: "the server already serves this protocol",
      todo: "Give each call its own path, or combine versions with withVersions",
    });
  listeners.attach(target.isExclusive);
  routes.set(name, target);
  return () => {
    if (routes.get(name) === target && routes.delete(name) && routes.size === 0) listeners.detach();
  };
}

/** Normalizes a path to the form that a client sends, without a query. */
function normalizePath(path: string): string {
  return new URL(`http://host${path}`).pathname;
}

/**
 * Creates the listener that passes each upgrade with an `aura.` subprotocol to its route,
 * preferring the route for its exact path. Without a matching route, it answers 404. Other
 * subprotocols are left to the application's listeners.
 */
function createDispatcher(
  server: EventEmitter,
  routes: ReadonlyMap<string, Route>,
): UpgradeListeners {
  const notFound = (stream: Duplex): void => refuseUpgrade(stream, "404 Not Found");
  return new UpgradeListeners(server, {
    take: (request, stream, head) => {
      const subprotocol = request.headers["sec-websocket-protocol"] ?? "";
      if (routes.size === 0 || !subprotocol.startsWith("aura.")) return "unwanted";
      const target =
        routes.get(`${subprotocol} ${request.url?.split("?")[0]}`) ?? routes.get(`${subprotocol} `);
      if (target === undefined) notFound(stream);
      else target.upgrade(request, stream, head);
      return target?.isExclusive === false ? "taken" : "hidden";
    },
    onUnwanted: notFound,
  });
}

export function refuseUpgrade(stream: Duplex, status: string): void {
  stream.on("error", () => stream.destroy());
  stream.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`, () => stream.destroy());
}
