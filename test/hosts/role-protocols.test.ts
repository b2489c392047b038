/** Sessions of devices that each have the protocol of one role. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { describe, expect, it } from "vitest";
import { $ZodType } from "zod/v4/core";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { callAuthor } from "../../runtime/interpreter/instruction.ts";
import { checkout as forCustomer } from "../fixtures/protocols/checkout/generated/checkout.customer.protocol.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { checkout as forShop } from "../fixtures/protocols/checkout/generated/checkout.shop.protocol.ts";
import { flaky as forChair } from "../fixtures/protocols/flaky/generated/flaky.chair.protocol.ts";
import { flaky } from "../fixtures/protocols/flaky/generated/flaky.protocol.ts";
import { payment as forMember } from "../fixtures/protocols/payment/generated/payment.member.protocol.ts";
import { payment as forTreasurer } from "../fixtures/protocols/payment/generated/payment.treasurer.protocol.ts";
import { root } from "../tidy/source.ts";
import { site, watched } from "./server/shop.ts";
import { World } from "./device/world/world.ts";

const refusal = { code: "InvalidInput", what: expect.stringContaining("lacks the code of") };

describe("outlines", () => {
  const fixtures = join(root, "test/fixtures/protocols");
  const modules = readdirSync(fixtures, { recursive: true, encoding: "utf8" }).filter((name) =>
    /generated.[^.]+\.[^.]+\.protocol\.ts$/.test(name),
  );
  /** The protocol in `module`, with a word for each function, and without `retry`, `rerun` and its mark as an outline. */
  const shapeOf = async (module: string): Promise<unknown> => {
    const exported: Record<string, AnyProtocol> = await import(join(fixtures, module));
    const protocol = Object.values(exported).find((each) => "scripts" in each);
    const text = JSON.stringify(
      protocol,
      function (this: Record<string, unknown>, key, value: unknown) {
        if (["outline", "retry", "rerun"].includes(key)) return undefined;
        // A Zod schema gains a property for each method that was read, also by another test file.
        if (value instanceof $ZodType) return value["_zod"].def;
        // Zod hides the function of a random default behind a getter.
        if (key === "defaultValue" && !isDeepStrictEqual(value, this[key])) return "code";
        return typeof value === "function" ? "code" : value;
      },
    );
    return JSON.parse(text);
  };

  it("differ from the scripts in their functions only", async () => {
    expect(modules.length).toBeGreaterThan(60);
    for (const module of modules) {
      const whole = module.replace(/\.[^.]+(?=\.protocol\.ts$)/, "");
      expect(await shapeOf(module), module).toEqual(await shapeOf(whole));
    }
  });

  it("leave out retry, which is its role's code", () => {
    expect(JSON.stringify(forChair.scripts.chair)).toContain('"retry"');
    expect(JSON.stringify(flaky.scripts.member)).toContain('"retry"');
    expect(JSON.stringify(forChair.scripts.member)).not.toContain('"retry"');
  });
});

describe("a client and a server", () => {
  const shop = { role: "shop", authenticate: () => true, inputs: { cents: 5 } } as const;
  const customer = { role: "customer", params: { item: "tea" }, inputs: {} } as const;

  it.each([
    ["both have one role", forCustomer, forShop],
    ["the client has all roles", checkout, forShop],
    ["the server has all roles", forCustomer, checkout],
  ])("finish a session if %s", async (_, client, server) => {
    const { network, time, pass } = site();
    serve(server, { ...shop, server: network.server, time });
    const order = watched(connect(client, { ...customer, url: network.url, time }).result);
    await pass();
    expect(order.value).toEqual({ order: "tea to the counter" });
  });

  it("refuse another role before they connect", async () => {
    const { network } = site();
    expect(() => callAuthor(serve, forCustomer, { ...shop, server: network.server })).toThrow(
      expect.objectContaining(refusal),
    );
    const order = callAuthor(connect, forShop, { ...customer, url: network.url });
    await expect(Reflect.get(Object(order), "result")).rejects.toMatchObject(refusal);
    expect(network.dials).toBe(0);
  });
});

describe("devices of an account", () => {
  const start = { params: { bill: "rent", amount: 5 }, inputs: { limit: 9 }, pace: 100 };
  const participants = { treasurer: "laptop", member: ["phone"] };

  async function account() {
    const world = new World();
    const laptop = await world.account(["laptop", "phone"]);
    await world.run(laptop.makeKey("sig", { members: ["laptop", "phone"], threshold: 2 }));
    return { world, laptop, phone: world.home("phone") };
  }

  it("start and handle a session in which one approves the other's draft", async () => {
    const { world, laptop, phone } = await account();
    phone.handle(forMember, () => ({ inputs: { limit: 9 } }));
    const run = laptop.start(forTreasurer, { ...start, participants });
    expect(await world.run(run.result)).toEqual(start.params);
  });

  it("play no other role, even one that only checks: start refuses, and a handler declines unasked", async () => {
    const { world, laptop, phone } = await account();
    const reversed = { treasurer: "phone", member: ["laptop"] };
    const started = async () =>
      laptop.start(forTreasurer, { ...start, participants: reversed }).result;
    await expect(world.run(started())).rejects.toMatchObject(refusal);
    phone.handle(forTreasurer, () => expect.unreachable());
    const run = laptop.start(forTreasurer, { ...start, participants });
    await expect(world.run(run.result)).rejects.toMatchObject({ reason: "Declined" });
    expect(world.errors).toEqual([]);
  });
});
