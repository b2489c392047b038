/** What happens to a charge when a session between a client and a server is cut off. */
import { describe, expect, it } from "vitest";
import { serve } from "../../../hosts/server/index.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { compute, say, sleep } from "../../runtime/scripts.ts";
import { ANN, ORDER, PAID, awaits, charges, expectFailure, openShop } from "./shop.ts";
import { plainShop, shopProtocol, stalled, watched } from "./shop.ts";
import type { ShopOptions } from "./shop.ts";

const CHECK = { todo: expect.stringMatching(/^A side effect.* may have happened/) };
const AGAIN = { todo: expect.stringMatching(/^Call connect again/) };
const UNKNOWN = { reason: "OutcomeUnknown", ...CHECK };
const CHARGE = { step: "Paid", once: true, resumes: false };
const ANSWERED = [{ ...CHARGE, status: "answered", answer: PAID }, ANN];

/** Returns while the charge runs. */
async function charging(options: ShopOptions = {}, customer?: readonly ScriptNode[]) {
  const [charge, saved] = [stalled(), Array<unknown>()];
  const protocol = shopProtocol([ORDER, charges("Paid", charge.run)], customer);
  const shop = openShop(protocol, { save: (result) => saved.push(result), ...options });
  const order = shop.buy();
  await shop.pass();
  expect(charge.calls).toBe(1);
  return { ...shop, charge, saved, order };
}

describe("close", () => {
  it("waits for a charge, saves it and delivers the result, even after a reconnect", async () => {
    const { service, pass, charge, saved, order, buy, network, errors, orphans } = await charging();
    const closing = watched(service.close());
    const late = buy();
    await pass();
    expectFailure(late, { reason: "ServerClosing", ...AGAIN });
    network.drop();
    await pass(9);
    expect(closing.isOver).toBe(false);
    charge.resolve(PAID);
    await pass();
    expect([order.value, saved, closing.isOver]).toEqual([PAID, [PAID], true]);
    expect([errors, orphans, charge.calls]).toEqual([[], [], 1]);
    expect(network.server.listenerCount("upgrade")).toBe(0);
  });

  it.each([
    [{}, 10],
    [{ closeTimeout: "1m" }, 60],
    [{ closeTimeout: "0s" }, 0],
    [{ closeTimeout: 0 }, 0],
  ] as const)("with %j reports the charge after %i seconds", async (options, seconds) => {
    const { service, pass, charge, saved, order, errors, orphans } = await charging(options);
    const closing = [watched(service.close()), watched(service.close())];
    if (seconds > 0) await pass(seconds - 1);
    expect(orphans).toEqual([]);
    await pass(Math.min(seconds, 1));
    expectFailure(order, UNKNOWN);
    expect(closing).toMatchObject([{ isOver: true }, { isOver: true }]);
    expect(errors).toMatchObject([[{ reason: "OutcomeUnknown" }, ANN]]);
    charge.resolve(PAID);
    await pass();
    expect(orphans).toMatchObject([[{ ...CHARGE, status: "unknown" }, ANN], ANSWERED]);
    expect(saved).toEqual([]);
  });

  it("ends a session before its charge at once, and never starts that", async () => {
    const [lookUp, charge] = [stalled(), stalled()];
    const steps = [ORDER, compute("Stock", lookUp.run), charges("Paid", charge.run)];
    const { service, buy, pass } = openShop(shopProtocol(steps));
    const order = buy();
    await pass();
    const closing = watched(service.close());
    lookUp.resolve(1);
    await pass();
    expectFailure(order, { reason: "ServerClosing", ...AGAIN });
    expect([closing.isOver, lookUp.calls, charge.calls]).toEqual([true, 1, 0]);
  });

  it("waits for the charge of a cancelled session, and for its report", async () => {
    const report = stalled();
    const { service, pass, charge, order } = await charging({ onOrphan: report.run });
    order.run.cancel();
    await pass();
    const closing = watched(service.close());
    await pass(1);
    charge.resolve(PAID);
    await pass(1);
    expect([report.calls, closing.isOver]).toEqual([1, false]);
    report.resolve(undefined);
    await pass();
    expect(closing.isOver).toBe(true);
  });

  it("reports the stalled charge of a cancelled session, whose receipt is made once", async () => {
    const { service, pass, order, orphans, outcomes } = await charging();
    order.run.cancel();
    await pass();
    void service.close();
    await pass(10);
    expect([orphans, outcomes]).toMatchObject([
      [[{ status: "unknown", user: "ann" }, ANN]],
      ["aborted"],
    ]);
  });

  it("gives the reports at its deadline two more seconds", async () => {
    const { service, pass } = await charging({ onOrphan: stalled().run });
    const closing = watched(service.close());
    await pass(11);
    expect(closing.isOver).toBe(false);
    await pass(1);
    expect(closing.isOver).toBe(true);
  });

  it("waits at most two seconds for a client that does not read", async () => {
    const { service, pass, buy, network } = openShop(plainShop, { inputs: stalled().run });
    buy();
    await pass();
    network.hold("client");
    const closing = watched(service.close());
    await pass(2);
    expect([closing.isOver, network.connections]).toEqual([true, 0]);
  });

  it("leaves the result to a client that is slow to finish", async () => {
    const print = stalled();
    const steps = [say("Order", "tea"), awaits("Paid", "shop"), compute("Print", print.run)];
    const { service, pass, charge, order, saved } = await charging({ closeTimeout: 60 }, steps);
    const closing = watched(service.close());
    charge.resolve(PAID);
    await pass(60);
    expect([closing.isOver, saved, order.isOver]).toEqual([true, [PAID], false]);
    print.resolve(PAID);
    await pass();
    expect(order.value).toEqual(PAID);
  });

  it("does not wait for a slow client of a session without side effects", async () => {
    const steps = [say("Order", "tea"), awaits("Paid", "shop"), compute("Print", stalled().run)];
    const { service, pass, buy } = openShop(shopProtocol([ORDER, say("Paid", "paid")], steps));
    buy();
    await pass(30);
    const closing = watched(service.close());
    await pass();
    expect(closing.isOver).toBe(true);
  });

  it("lets a new service take over the route at once", async () => {
    const { service, pass, settings, buy, network } = await charging();
    void service.close();
    serve(plainShop, settings);
    await pass(10);
    const order = buy();
    await pass();
    expect([order.value, network.server.listenerCount("upgrade")]).toEqual([PAID, 1]);
  });
});

describe("the application gets the answer, the user and the session", () => {
  it("if the client cancels during the charge", async () => {
    const { pass, charge, order, orphans, saved } = await charging();
    order.run.cancel();
    await pass();
    expectFailure(order, { reason: "Cancelled", ...CHECK });
    charge.resolve(PAID);
    await pass();
    expect([orphans, saved]).toMatchObject([[ANSWERED], []]);
  });

  it("if the client times out", async () => {
    const { pass, charge, order, orphans } = await charging();
    await pass(600);
    expectFailure(order, { reason: "Timeout", missing: ["server"], ...CHECK });
    charge.resolve(PAID);
    await pass();
    expect(orphans).toMatchObject([ANSWERED]);
  });

  it("if the client vanishes", async () => {
    const { pass, charge, order, orphans, network } = await charging();
    network.isReachable = false;
    network.drop();
    await pass(155);
    expectFailure(order, UNKNOWN);
    charge.resolve(PAID);
    await pass();
    expect(orphans).toMatchObject([ANSWERED]);
  });

  it("if save throws", async () => {
    const { pass, charge, order, orphans } = await charging({ save: () => Promise.reject(PAID) });
    charge.resolve(PAID);
    await pass();
    expectFailure(order, { reason: "SaveFailed", ...CHECK });
    expect(orphans).toMatchObject([ANSWERED]);
  });
});

it("a client gets the orphans of its own actions", async () => {
  const [pay, orphans] = [stalled(), Array<unknown>()];
  const protocol = shopProtocol([ORDER], [charges("Order", pay.run)]);
  const { buy, pass, service } = openShop(protocol);
  const order = buy({ onOrphan: (orphan) => void orphans.push(orphan) });
  await pass();
  void service.close();
  await pass();
  expectFailure(order, UNKNOWN);
  pay.resolve(PAID);
  await pass();
  expect(orphans).toMatchObject([{ step: "Order", answer: PAID, resumes: false }]);
});

it.each([true, false])(
  "a client's own charge is an orphan unless the server saves: %s",
  async (saves) => {
    const orphans: unknown[] = [];
    const protocol = shopProtocol([ORDER], [charges("Order", () => PAID)]);
    const save = () => (saves ? undefined : Promise.reject(new Error("full")));
    const { buy, pass, outcomes } = openShop(protocol, { save });
    const order = buy({ onOrphan: (orphan) => void orphans.push(orphan) });
    await pass();
    expect([order.value, order.error?.reason, orphans, outcomes[0] === "completed"]).toMatchObject(
      saves ? [PAID, undefined, [], true] : [undefined, "SaveFailed", [{ answer: PAID }], false],
    );
  },
);

it.each([
  ["a once step", charges, {}, UNKNOWN],
  ["a save", say, { save: () => undefined }, UNKNOWN],
  ["neither", say, {}, { reason: "ServerRestarted" }],
])("a client that loses a server with %s is told what is known", async (_, step, more, told) => {
  const protocol = shopProtocol([ORDER, step("Paid", stalled().run)]);
  const { buy, pass, network, settings } = openShop(protocol, more);
  const order = buy();
  await pass();
  serve(protocol, { ...settings, path: "/" });
  network.drop();
  await pass(1);
  expectFailure(order, told);
});

describe("no action starts", () => {
  /** The customer orders when the test says so, after `bulk` large messages. */
  async function ordering(bulk = 0) {
    const [decide, charge] = [stalled(), stalled()];
    const notes = Array.from({ length: bulk }, (_, at) => `Note${at}`);
    const shop = openShop(
      shopProtocol(
        [ORDER, charges("Paid", charge.run), ...notes.map((each) => awaits(each, "customer"))],
        [
          say("Order", decide.run),
          ...notes.map((each) => say(each, "x".repeat(60_000))),
          awaits("Paid", "shop"),
        ],
      ),
    );
    const order = shop.buy();
    await shop.pass();
    const orderAndCancel = async (): Promise<void> => {
      decide.resolve({ text: "tea" });
      await shop.network.settle();
      order.run.cancel();
      await shop.network.settle();
    };
    return { ...shop, charge, decide, orderAndCancel };
  }

  it("if an order and its cancellation arrive back to back", async () => {
    const { network, pass, charge, orderAndCancel, errors } = await ordering();
    network.hold("server");
    await orderAndCancel();
    network.deliverOne("server");
    await new Promise(setImmediate);
    network.deliverOne("server");
    network.release("server");
    await pass();
    expect([charge.calls, errors]).toMatchObject([0, [[{ reason: "Cancelled" }, ANN]]]);
  });

  it("if they arrive in pieces after a reconnect", async () => {
    const { network, pass, charge, orderAndCancel, errors } = await ordering(5);
    network.drop();
    await orderAndCancel();
    network.hold("server");
    await pass();
    while (network.deliverOne("server")) await pass();
    expect([charge.calls, errors]).toMatchObject([0, [[{ reason: "Cancelled" }, ANN]]]);
  });

  it("if a session and its cancellation do", async () => {
    const inputs = stalled();
    const { network, pass, buy } = openShop(plainShop, { inputs: inputs.run });
    const order = buy({ observe: () => network.hold("server") });
    await pass();
    order.run.cancel();
    await pass();
    network.release("server");
    await pass();
    expect(inputs.calls).toBe(0);
  });

  it.each(["customer", "shop"])("at the %s, if the other failed while offline", async (role) => {
    const [charge, failure] = [stalled(), stalled()];
    const acting = [sleep("Pack", 2), charges("Paid", charge.run)];
    const failing = [compute("Think", failure.run), awaits("Paid", role)];
    const { network, pass, buy } = openShop(
      role === "shop" ? shopProtocol(acting, failing) : shopProtocol(failing, acting),
    );
    buy();
    await pass(1);
    network.isReachable = false;
    network.drop();
    failure.reject(new Error("no"));
    await pass(2);
    network.isReachable = true;
    await pass(20);
    expect(charge.calls).toBe(0);
  });

  it.each([1, 2, 3, 4])("if the client cancels during an outage of %i seconds", async (seconds) => {
    const charge = stalled();
    const protocol = shopProtocol([ORDER, sleep("Pack", 1), charges("Paid", charge.run)]);
    const { network, pass, buy, errors } = openShop(protocol);
    const order = buy();
    await pass();
    network.isReachable = false;
    network.drop();
    await pass();
    order.run.cancel();
    await pass(seconds - 1);
    network.isReachable = true;
    await pass(20);
    expect([charge.calls, errors]).toMatchObject([0, [[{ reason: "Cancelled" }, ANN]]]);
  });

  it.each(["customer", "shop"])("at the %s, for at most five seconds offline", async (role) => {
    const charge = stalled();
    const acting = [sleep("Pack", 2), sleep("Wrap", 2), charges("Paid", charge.run)];
    const waiting = [awaits("Paid", role)];
    const { network, pass, buy } = openShop(
      role === "shop" ? shopProtocol(acting, waiting) : shopProtocol(waiting, acting),
    );
    buy();
    await pass();
    network.isReachable = false;
    network.drop();
    await pass(4);
    expect(charge.calls).toBe(0);
    await pass(3);
    expect(charge.calls).toBe(1);
  });
});
