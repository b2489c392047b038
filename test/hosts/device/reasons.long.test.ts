/** The reasons that a `Home` and its peers see, within an account and with contacts. */
import { describe, expect, it } from "vitest";
import { contact, createAccount } from "../../../hosts/device/index.ts";
import { ProtocolError, rejected } from "../../../dsl/index.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { World } from "./world/world.ts";

function shapeOf(error: unknown): string {
  if (!(error instanceof ProtocolError)) return String(error);
  return [error.code, error.reason, error.detail].join(" ").trim();
}

async function inAccount(world: World): Promise<string> {
  await world.account(["phone", "shop"]);
  return "shop";
}

async function asContacts(world: World): Promise<string> {
  for (const name of ["phone", "shop"]) {
    await world.run(
      createAccount(world.device(name).options(), name, `ws://${name}.invalid/token`),
    );
    await world.open(name);
  }
  return contact(await world.home("shop").card());
}

describe.each([inAccount, asContacts])("$name", (setUp) => {
  async function scene() {
    const world = new World();
    const participants = { customer: "phone", shop: await setUp(world) };
    const order = (more = {}) => {
      const terms = { participants, params: { item: "tea" }, inputs: {}, ...more };
      const run = world.home("phone").start(checkout, terms);
      return { run, ending: run.result.then(() => "completed", shapeOf) };
    };
    return { world, order, shop: world.home("shop") };
  }

  it("a handler's text cannot change Declined", async () => {
    const { world, order, shop } = await scene();
    shop.handle(checkout, () => ({ decline: "Timeout: x" }), { with: ["contact"] });
    expect(await world.run(order().ending)).toBe("Aborted Declined Timeout: x");
  });

  it("an unknown version is Declined on both sides", async () => {
    const { world, order, shop } = await scene();
    shop.handle({ ...checkout, digest: "00".repeat(32) }, () => ({ inputs: {} }), {
      with: ["contact"],
    });
    expect(await world.run(order().ending)).toMatch(/^Aborted Declined/);
    expect(world.device("shop").errors.map(shapeOf)).toEqual(["Outdated Declined"]);
  });

  it("a cancellation's text cannot change Cancelled", async () => {
    const { world, order, shop } = await scene();
    const { run, ending } = order();
    const text = "it declined the invitation";
    shop.handle(
      checkout,
      () => ({
        inputs: {},
        onRun: async ({ cancel, result }) => {
          cancel(text);
          await result;
        },
      }),
      { with: ["contact"] },
    );
    await world.run(ending);
    await expect(run.result).rejects.toMatchObject({ code: "Aborted", reason: "Cancelled" });
    expect(world.device("shop").errors.map(shapeOf)).toEqual([`Aborted Cancelled ${text}`]);
  });

  it("closing is Paused, and expiry is Expired", async () => {
    const { world, order } = await scene();
    const expires = world.home("phone").account.agent.time.epoch() + 10;
    expect(await world.run(order({ expires }).ending)).toBe("Timeout Expired");
    const { ending } = order();
    await world.pass(2);
    await world.close("phone");
    expect(await ending).toBe("Aborted Paused");
  });
});

it("account calls tell a policy, a held lock, a cancellation and closing apart", async () => {
  const world = new World();
  const phone = await world.account(["phone", "laptop"]);
  await world.run(phone.account.makeKey("sig", { members: ["laptop", "phone"], threshold: 2 }));
  const statement = { purpose: "test", message: Uint8Array.of(1), until: new Date(4e12) };
  const failureOf = (call: Promise<unknown>) => call.then(() => "succeeded", shapeOf);
  world.device("laptop").policy = { sign: () => rejected("No", "not today") };
  expect(await world.run(failureOf(phone.account.sign(statement)))).toBe("Aborted Declined");
  await world.run(world.home("laptop").account.lock("door"));
  expect(await world.run(failureOf(phone.account.lock("door")))).toBe("Aborted Conflict");
  world.device("laptop").policy = { sign: () => new Promise(() => undefined) };
  const cancelling = new AbortController();
  const calls = [{ signal: cancelling.signal }, {}].map((options) =>
    failureOf(phone.account.sign(statement, options)),
  );
  await world.pass(2);
  cancelling.abort();
  await world.pass(1);
  await world.close("phone");
  expect(await Promise.all(calls)).toEqual(["Aborted Cancelled", "Aborted Closed"]);
});
