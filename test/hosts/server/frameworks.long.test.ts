/** `serve` on the servers of real frameworks, beside their routes and their own WebSockets. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createSecureServer, createServer as createHttp2Server } from "node:http2";
import type { AddressInfo } from "node:net";
import tls from "node:tls";
import fastifyWebsocket from "@fastify/websocket";
import { serve as listen, upgradeWebSocket } from "@hono/node-server";
import { createNodeWebSocket } from "@hono/node-ws";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
import type { WSEvents } from "hono/ws";
import { createServer as createViteServer } from "vite";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Service } from "../../../hosts/server/index.ts";
import type { HttpServer } from "../../../hosts/server/http/upgrades.ts";
import { testWith } from "../../tools.ts";
import { selfSigned } from "../relay/certificate.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { localServer } from "./http.ts";
import { PAID, plainShop } from "./shop.ts";

const host = "127.0.0.1";
const HELLO: WSEvents = { onOpen: (_, socket) => socket.send("hello") };
const settings = { role: "shop", authenticate: () => true, exclusive: true } as const;
const sell = (server: HttpServer): Service => serve(plainShop, { ...settings, server });
const buy = (url: string) => connect(plainShop, { url, role: "customer" }).result;
const closerOf = (server: HttpServer) => () => once(server.close(), "close");

async function addressOf(server: HttpServer): Promise<string> {
  if (!server.listening) await once(server, "listening");
  return `${host}:${(server.address() as AddressInfo).port}`;
}

/** The first message, or why the socket did not open. */
async function greeting(url: string, subprotocol?: string): Promise<string> {
  const socket = new WebSocket(url, subprotocol);
  const message = await once(socket, "message").catch((error: unknown) => [error]);
  socket.terminate();
  return String(message[0]);
}

/** Each has a page at `/`, and a WebSocket at `/chat`. It calls `early` before it adds the WebSocket, if it can. */
type Site = (
  early: (server: HttpServer) => void,
) => Promise<{ server: HttpServer; close: () => Promise<unknown> }>;

const sites: Record<string, Site> = {
  "Express with ws": async (early) => {
    const server = express()
      .get("/", (_, response) => void response.send("page"))
      .listen(0, host);
    early(server);
    new WebSocketServer({ server, path: "/chat" }).on("connection", (each) => each.send("hello"));
    return { server, close: closerOf(server) };
  },
  "Fastify with @fastify/websocket": async (early) => {
    const app = fastify();
    early(app.server);
    await app.register(fastifyWebsocket);
    app.get("/", () => "page").get("/chat", { websocket: true }, (socket) => socket.send("hello"));
    await app.listen({ port: 0, host });
    return { server: app.server, close: () => app.close() };
  },
  "Hono with @hono/node-ws": async (early) => {
    const app = new Hono().get("/", (context) => context.text("page"));
    const sockets = createNodeWebSocket({ app });
    app.get(
      "/chat",
      sockets.upgradeWebSocket(() => HELLO),
    );
    const server = listen({
      fetch: app.fetch,
      port: 0,
      hostname: host,
      overrideGlobalObjects: false,
    });
    early(server);
    sockets.injectWebSocket(server);
    return { server, close: closerOf(server) };
  },
  "Hono with its websocket option": async (early) => {
    const app = new Hono().get("/", (context) => context.text("page"));
    app.get(
      "/chat",
      upgradeWebSocket(() => HELLO),
    );
    const websocket = { server: new WebSocketServer({ noServer: true }) };
    const server = listen({
      fetch: app.fetch,
      port: 0,
      hostname: host,
      overrideGlobalObjects: false,
      websocket,
    });
    early(server);
    return { server, close: closerOf(server) };
  },
};

describe.each(Object.entries(sites))("%s", (_, start) => {
  it.each(["before", "after"])("serves sessions that are added %s it starts", async (when) => {
    let service: Service | undefined;
    const { server, close } = await start((early) => {
      if (when === "before") service = sell(early);
    });
    const address = await addressOf(server);
    service ??= sell(server);
    expect(await Promise.all([buy(`ws://${address}`), buy(`ws://${address}/chat`)])).toEqual([
      PAID,
      PAID,
    ]);
    expect(await (await fetch(`http://${address}`)).text()).toBe("page");
    expect(await greeting(`ws://${address}/chat`)).toBe("hello");
    expect(await greeting(`ws://${address}/none`)).toMatch(/response: 40[04]/);
    expect(await greeting(`ws://${address}/chat`, "aura.other")).toMatch(/response: 404/);
    const silent = new WebSocket(`ws://${address}`, `aura.${plainShop.name}`);
    await once(silent, "open");
    await service.close();
    expect(await greeting(`ws://${address}/chat`)).toBe("hello");
    await close();
    expect(server.listening).toBe(false);
  });
});

it("shares Vite's development server with hot reloading", async () => {
  const vite = await createViteServer({
    root: temporaryFolder(),
    configFile: false,
    logLevel: "silent",
    server: { host, port: 0, watch: null },
  });
  onTestFinished(() => vite.close());
  const server = (await vite.listen()).httpServer ?? expect.unreachable();
  const [service, address] = [sell(server), await addressOf(server)];
  expect(await buy(`ws://${address}`)).toEqual(PAID);
  expect(await greeting(`ws://${address}`, "vite-hmr")).toContain("connected");
  await service.close();
});

it("hides its upgrades when they are forwarded, as from Fastify's second address", async () => {
  const [app, second] = [fastify(), await localServer()];
  await app.register(fastifyWebsocket).ready();
  second.server.on("upgrade", app.server.emit.bind(app.server, "upgrade"));
  const service = sell(app.server);
  expect(await buy(second.url)).toEqual(PAID);
  await service.close();
  await Promise.all([app.close(), closerOf(second.server)()]);
});

it("lets the application remove its listener, and then refuses other upgrades itself", async () => {
  const { server, url } = await localServer();
  const [listener, service] = [vi.fn<() => void>(), sell(server)];
  server.on("upgrade", listener);
  expect([await buy(url), server.listeners("upgrade")]).toEqual([PAID, [listener]]);
  server.off("upgrade", listener);
  expect([await buy(url), await greeting(url)]).toEqual([PAID, expect.stringContaining("404")]);
  expect(listener).not.toHaveBeenCalled();
  await service.close();
  await closerOf(server)();
});

it("names exclusive on both sides if another listener ends its WebSockets, as Next.js does", async () => {
  const { server, url } = await localServer();
  const errors: unknown[] = [];
  const service = serve(plainShop, {
    ...settings,
    exclusive: false,
    server,
    onError: (error) => errors.push(error),
  });
  expect(await buy(url)).toEqual(PAID);
  expect(errors).toEqual([]);
  server.on("upgrade", (_, stream) => queueMicrotask(() => stream.end()));
  await expect(buy(url)).rejects.toThrow("exclusive: true");
  expect(errors.filter((error) => String(error).includes("exclusive: true"))).toHaveLength(1);
  await service.close();
  await closerOf(server)();
});

it("lets a listener of the application refuse a client, unless it is exclusive", async () => {
  const { server, url } = await localServer();
  server.on("upgrade", (request, stream) => request.url === "/evil" && stream.destroy());
  const service = serve(plainShop, { ...settings, exclusive: false, server });
  expect(await buy(url)).toEqual(PAID);
  await expect(buy(`${url}/evil`)).rejects.toMatchObject({ reason: "Disconnected" });
  await service.close();
  await closerOf(server)();
});

testWith("openssl")("serves on an HTTP/2 server that allows HTTP/1", async () => {
  const files = await selfSigned(temporaryFolder());
  const [cert, key] = [readFileSync(files.cert), readFileSync(files.key)];
  const app = fastify({ http2: true, https: { cert, key, allowHTTP1: true } });
  const service = sell(app.server);
  await app.listen({ port: 0, host });
  const dial = tls.connect;
  const trusting = (options: tls.ConnectionOptions) => dial({ ...options, ca: cert });
  const spy = vi.spyOn(tls, "connect").mockImplementation(trusting as typeof dial);
  onTestFinished(() => spy.mockRestore());
  expect(await buy(`wss://${await addressOf(app.server)}`)).toEqual(PAID);
  await service.close();
  await app.close();
});

it.each<[string, () => unknown, RegExp]>([
  ["an Express application", express, /is an application.*app\.listen\(\)/s],
  ["a Fastify application", fastify, /is an application.*app\.server/s],
  ["a Hono application", () => new Hono(), /is an application.*@hono\/node-server/s],
  ["a promise", () => Promise.resolve(), /server is missing or invalid/],
  ["null", () => null, /server is missing or invalid/],
  ["HTTP/2 without TLS", createHttp2Server, /only HTTP\/2.*allowHTTP1/s],
  ["HTTP/2 without HTTP/1", () => createSecureServer({}), /only HTTP\/2.*allowHTTP1/s],
])("refuses %s as the server", (_, make, message) => {
  expect(() => sell(make() as HttpServer)).toThrow(message);
});
