/** Two copies of the package in one process, as Next.js loads them. One is the sources, and the other `dist/`. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import * as dsl from "../../dsl/index.ts";
import { checkout } from "../../examples/02-checkout/generated/checkout.protocol.ts";
import { shop } from "../../examples/02-checkout/shop.ts";
import { connect } from "../../hosts/client/index.ts";
import * as server from "../../hosts/server/index.ts";
import { freePort } from "../hosts/server/http.ts";

const built = createRequire(import.meta.url);
const otherDsl: typeof dsl = built("aura-choreography/dsl");
const otherServer: typeof server = built("aura-choreography/server");

it("recognises the other copy's errors, but not as a subclass", () => {
  class Special extends dsl.ProtocolError {}
  const init = { code: "Timeout", what: "late", todo: "retry" } as const;
  expect(otherDsl.ProtocolError).not.toBe(dsl.ProtocolError);
  expect(new otherDsl.ProtocolError(init)).toBeInstanceOf(dsl.ProtocolError);
  expect(new otherDsl.ProtocolError(init)).not.toBeInstanceOf(Special);
  expect(new Special(init)).toBeInstanceOf(Special);
  for (const other of [new Error("late"), init, null, "late"])
    expect(other).not.toBeInstanceOf(dsl.ProtocolError);
});

it("shares a store's folder, and takes the other copy's ask", async () => {
  const store = mkdtempSync(join(tmpdir(), "aura-copies-"));
  onTestFinished(() => rmSync(store, { recursive: true }));
  const open = ({ serve }: typeof server, { ask }: typeof server) => {
    const actions = { customer: { Order: ask }, shop: shop({ charge: async () => "A-1" }, "Ann") };
    const service = serve(checkout, { store, role: ["customer", "shop"], actions });
    onTestFinished(() => service.close());
    return service;
  };
  const [routes, pages] = [open(server, otherServer), open(otherServer, server)];
  await routes.start({ id: "cart", params: { item: "tea" }, users: { customer: "ann" } });
  await expect.poll(() => pages.prompts({ user: "ann" })).toMatchObject([{ step: "Order" }]);
  const answer = (step: string, value: unknown) =>
    pages.answer("cart", step, value, { user: "ann" });
  await expect(answer("Order", { address: 12 })).rejects.toMatchObject({ code: "InvalidInput" });
  await answer("Order", { address: "12 Elm Street" });
  expect(JSON.stringify(await routes.result("cart"))).toContain("A-1");
});

it("shares an HTTP server", async () => {
  const port = await freePort();
  const http = createServer().listen(Number(port), "127.0.0.1");
  onTestFinished(() => void http.close());
  await once(http, "listening");
  const copies = Object.entries({ "/own": server, "/other": otherServer });
  for (const [path, { serve }] of copies) {
    const actions = { shop: shop({ charge: async () => path }, "Ann") };
    const service = serve(checkout, {
      server: http,
      path,
      exclusive: true,
      store: false,
      onOrphan: () => undefined,
      role: "shop",
      authenticate: () => "ann",
      actions,
    });
    onTestFinished(() => service.close());
  }
  for (const [path] of copies) {
    const { result } = connect(checkout, {
      url: `ws://127.0.0.1:${port}${path}`,
      role: "customer",
      params: { item: "tea" },
      actions: { customer: { Order: () => ({ address: "12 Elm Street" }) } },
    });
    expect(JSON.stringify(await result)).toContain(path);
  }
});
