/**
 * One process serves the page and plays the agent. Sessions are stored in `.aura/sessions`, and
 * survive a restart.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { serve } from "aura-choreography/server";
import express from "express";
import { escrow } from "../contract/generated/escrow.protocol.ts";
import { agent } from "./agent.ts";

const port = Number(process.env.PORT ?? 4713);
const app = express();
const server = createServer(app);

const service = serve(escrow, {
  server,
  path: "/escrow",
  role: "agent",
  actions: { agent },
  store: process.env.STORE ?? ".aura/sessions",
  authenticate: ({ credential }) => credential,
  // Anyone with a deal's link can take a free role. A real server checks the user against `role` and
  // `room`.
  mayPlay: ({ room }) => room !== undefined,
});

if (process.argv.includes("--built")) {
  app.use(express.static("dist"));
} else {
  const vite = await import("vite");
  const dev = await vite.createServer({
    configLoader: "native",
    server: { middlewareMode: true, ws: { server } },
  });
  app.use(dev.middlewares);
}

await once(server.listen(port, "127.0.0.1"), "listening");
console.log(`Escrow: open http://127.0.0.1:${port}/`);

for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void service.close().finally(() => process.exit()));
