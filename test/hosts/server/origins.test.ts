import type { IncomingMessage } from "node:http";
import { expect, it, onTestFinished, vi } from "vitest";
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
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const authenticate = vi.fn<() => string>(() => "ann");
  const { network, buy, pass } = openShop(plainShop, { authenticate, ...options });
  network.server.prependListener("upgrade", (request: IncomingMessage) => {
    Object.assign(request.headers, { cookie: "sid=secret" }, headers);
  });
  buy();
  const client = buy();
  await pass();
  return { client, authenticate, warnings: warn.mock.calls };
}

const origins = ["https://Shop.test:443/", "capacitor://localhost"];

it.each(["https://shop.test", "capacitor://localhost", undefined])(
  "admits the origin %s",
  async (origin) => {
    const { client, warnings } = await visit({ origin }, { origins });
    expect([client.value, warnings]).toEqual([PAID, []]);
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
  [{ origin: "https://blog.test" }, 1],
  [{ origin: "null" }, 1],
  [{ origin: "https://blog.test", cookie: undefined }, 0],
  [{ origin: "https://shop.test", host: "shop.test:443" }, 0],
  [{ origin: "https://shop.test", "x-forwarded-host": "shop.test, inner" }, 0],
  [{ origin: "https://shop.test", forwarded: 'proto=https;host="shop.test"' }, 0],
])("without origins, admits %o with %i warnings", async (headers, count) => {
  const { client, warnings } = await visit(headers);
  expect([client.value, warnings.length]).toEqual([PAID, count]);
  for (const [, options] of warnings) expect(options).toEqual({ code: "AURA_CROSS_ORIGIN_COOKIE" });
  expect(JSON.stringify(warnings)).not.toContain("secret");
});

it.each([
  "shop.test",
  "localhost:3000",
  "https://shop.test/app",
  "https://*.test",
  "null",
  "wss://shop.test",
])("refuses to list %s", (origin) => {
  expect(() => openShop(plainShop, { origins: [origin] })).toThrow("origins[0] is not the origin");
});
