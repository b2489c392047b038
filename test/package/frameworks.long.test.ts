/** The installed `serve` takes the servers of Express, Fastify, Hono and Vite as they are typed. Needs a build. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { sampledVersions, versions } from "../messages/compilers.ts";
import { install, tsc } from "./project.ts";

const SERVERS = [
  "express().listen(0)",
  "fastify().server",
  "fastify({ https: {} }).server",
  "fastify({ http2: true, https: { allowHTTP1: true } }).server",
  "listen({ fetch: new Hono().fetch })",
  "vite.httpServer!",
];
const APPLICATIONS = ["express()", "fastify()", "new Hono()"];
const HEAD = `
import { serve as listen } from "@hono/node-server";
import type { Protocol } from "./node_modules/aura-choreography/dist/dsl/application/protocol.js";
import { serve } from "aura-choreography/server";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
declare const vite: import("vite").ViteDevServer;
declare const shop: Protocol<object, { customer: string; shop: string }, unknown, unknown>;`;

it.each(sampledVersions)("takes servers and refuses applications on TypeScript %s", (version) => {
  const folder = temporaryFolder();
  install(folder, "@hono/node-server", "@types/express", "express", "fastify", "hono", "vite");
  const calls = [...SERVERS, ...APPLICATIONS].map(
    (server) => `serve(shop, { server: ${server}, role: "shop", authenticate: () => true });`,
  );
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    skipLibCheck: true,
    noEmit: true,
    types: ["node"],
  };
  writeFileSync(join(folder, "main.ts"), [...calls, HEAD].join("\n"));
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const lines = [...tsc(versions[version], folder).matchAll(/^main\.ts\((\d+)/gm)];
  expect(lines.map(([, line]) => [...SERVERS, ...APPLICATIONS][Number(line) - 1] ?? line)).toEqual(
    APPLICATIONS,
  );
});
