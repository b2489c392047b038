import type { IncomingMessage } from "node:http";
import { expect, it, vi } from "vitest";
import { say } from "../../runtime/scripts.ts";
import {
  ORDER,
  PAID,
  awaits,
  expectFailure,
  openShop,
  plainShop,
  shopProtocol,
  stalled,
} from "./shop.ts";
import type { ShopOptions } from "./shop.ts";

/** Two clients whose requests have these headers. */
async function visit(headers: object, options: ShopOptions = {}) {
  const authenticate = vi.fn<() => string>(() => "ann");
  const { network, buy, pass, errors } = openShop(plainShop, { authenticate, ...options });
  network.server.prependListener("upgrade", (request: IncomingMessage) => {
    Object.assign(request.headers, { cookie: "sid=secret" }, headers);
  });
  buy();
  const client = buy();
  await pass();
  return { client, authenticate, errors: errors.map(([error]) => error) };
}

const origins = ["https://Shop.test:443/", "capacitor://localhost"];

it.each(["https://shop.test", "capacitor://localhost", undefined])(
  "admits the origin %s",
  async (origin) => {
    const { client, errors } = await visit({ origin }, { origins });
    expect([client.value, errors]).toEqual([PAID, []]);
  },
);

it.each<[string, ShopOptions["origins"]]>([
  ["http://shop.test", origins],
  ["https://shop.test:8443", origins],
  ["https://shop.test.other.test", origins],
  ["null", () => true],
  ["https://shop.test", async () => false],
  ["https://shop.test", () => Promise.reject(new Error("no list"))],
])("refuses the origin %s before authenticate: %#", async (origin, allowed) => {
  const { client, authenticate } = await visit({ origin }, { origins: allowed });
  expectFailure(client, { code: "NotAdmitted", todo: expect.stringMatching(/origins/) });
  expect(authenticate).not.toHaveBeenCalled();
});

it("a running client outwaits a test of origins that fails", async () => {
  const allows = vi.fn<() => unknown>(() => "yes");
  const order = stalled();
  const protocol = shopProtocol(
    [ORDER, say("Paid", "paid")],
    [say("Order", order.run), awaits("Paid", "shop")],
  );
  const { network, buy, pass, errors } = openShop(protocol, { origins: allows as never });
  network.server.prependListener("upgrade", ({ headers }: IncomingMessage) => {
    headers.origin = "https://shop.test";
  });
  const client = buy();
  await pass(1);
  allows.mockRejectedValue(new Error("no list"));
  network.drop();
  await pass(40);
  allows.mockReset();
  order.resolve({ text: "tea" });
  await pass(5);
  expect([client.value ?? client.error, errors.length]).toEqual([PAID, 1]);
});

it.each([
  {},
  { origin: "http://shop.test", host: "shop.test:80" },
  { origin: "https://shop.test", host: "shop.test:443" },
  { origin: "https://shop.test", host: "shop.test", "x-forwarded-proto": "http" },
  { origin: "https://shop.test", "x-forwarded-host": "shop.test, inner" },
  { origin: "https://shop.test", forwarded: 'proto=https;host="shop.test"' },
])("without origins, admits %o", async (headers) => {
  const { client, errors } = await visit(headers);
  expect([client.value, errors]).toEqual([PAID, []]);
});

it.each([
  { origin: "https://blog.shop.test", host: "shop.test" },
  { origin: "https://blog.test", cookie: undefined },
  { origin: "http://localhost:5173", host: "localhost:8080" },
  { origin: "http://shop.test", host: "shop.test", "x-forwarded-proto": "https" },
  { origin: "null" },
])("without origins, refuses %o, and says once how to admit it", async (headers) => {
  const { client, authenticate, errors } = await visit(headers);
  expectFailure(client, { code: "NotAdmitted", todo: expect.stringContaining("origins: [") });
  expect(authenticate).not.toHaveBeenCalled();
  expect(errors).toMatchObject([
    { todo: expect.stringContaining(`origins: ["${headers.origin}"]`) },
  ]);
  expect(String(errors)).not.toContain("secret");
  expect((await visit(headers, { origins: [headers.origin] })).client.value).toEqual(PAID);
});

it.each([
  "shop.test",
  "localhost:3000",
  "https://shop.test/app",
  "https://*.test",
  "wss://shop.test",
])("refuses to list %s", (origin) => {
  expect(() => openShop(plainShop, { origins: [origin] })).toThrow("origins[0] is not the origin");
});
