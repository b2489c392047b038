import { describe, expect, it } from "vitest";
import { Home, readCard } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { KINDS, Shop } from "./shop.ts";
import type { Kind } from "./shop.ts";

type Reported = Parameters<NonNullable<OpenHomeOptions["onOrphan"]>>[0];

/** A shop whose charge has begun, and answers after so many epochs. */
async function charging(kind: Kind, epochs: number, options: Partial<OpenHomeOptions> = {}) {
  const shop = await Shop.create(kind);
  const { world } = shop;
  const orphans: Reported[] = [];
  const onOrphan = (orphan: Reported): void => void orphans.push(orphan);
  await world.close("shop");
  await shop.reopen("shop", { onOrphan, ...options });
  shop.charged = () => world.sleep(epochs);
  const run = shop.order();
  await world.until(() => shop.charges.length > 0);
  const contact = kind === "contacts" ? readCard(await world.home("customer").card()) : undefined;
  const expected = {
    session: { id: run.session.id },
    step: "Charge",
    idempotencyKey: shop.charges[0],
  };
  return { shop, world, run, orphans, onOrphan, contact, expected };
}

describe.each(KINDS)("a charge (%s)", (kind) => {
  it("that answers after a cancellation reaches onOrphan with its contact, and close waits for it", async () => {
    const { world, run, orphans, contact, expected } = await charging(kind, 8);
    run.cancel();
    await world.pass(3);
    await world.close("shop");
    expect(orphans).toMatchObject([{ ...expected, answer: "receipt", resumes: false }]);
    expect(orphans[0]?.contact).toEqual(contact);
    expect(world.errors).toEqual([]);
  });

  it("whose onOrphan throws is reported again, with its late answer, at each open until it is handled", async () => {
    const onOrphan = () => Promise.reject(new Error("bank down"));
    const { shop, world, run, orphans, expected, ...working } = await charging(kind, 8, {
      onOrphan,
    });
    run.cancel();
    await world.pass(20);
    expect(world.errors).toHaveLength(1);
    for (const reports of [1, 1]) {
      await world.close("shop");
      await shop.reopen("shop", { onOrphan: working.onOrphan });
      await world.pass(20);
      expect(orphans).toHaveLength(reports);
    }
    expect(orphans).toMatchObject([{ ...expected, answer: "receipt", resumes: false }]);
  });

  it("is kept without onOrphan, shows in the status, and reaches the next handler once", async () => {
    const { shop, world, run, orphans, onOrphan, contact, expected } = await charging(kind, 8, {
      onOrphan: undefined,
    });
    run.cancel();
    await world.pass(20);
    expect(world.device("shop").errors).toMatchObject([{ reason: "Orphaned", orphan: expected }]);
    const kept = [{ ...expected, session: run.session.id, status: "answered" }];
    for (const [options, listed] of [
      [{}, kept],
      [{ onOrphan }, []],
      [{ onOrphan }, []],
    ] as const) {
      await world.close("shop");
      await shop.reopen("shop", options);
      await world.pass(20);
      expect((await world.run(world.home("shop").status())).orphans ?? []).toMatchObject(listed);
    }
    expect(orphans).toMatchObject([{ ...expected, answer: "receipt", resumes: false }]);
    expect(orphans[0]?.contact).toEqual(contact);
    expect(world.errors).toHaveLength(1);
  });

  it("that is not marked once reaches onOrphan if it answers late", async () => {
    let hasBegun = false;
    const action = () => ((hasBegun = true), shop.world.sleep(8).then(() => "reserved"));
    const shop = await Shop.create(kind, [{ instruction: "Compute", label: "Reserve", action }]);
    const orphans: Reported[] = [];
    await shop.world.close("shop");
    await shop.reopen("shop", { onOrphan: (orphan) => void orphans.push(orphan) });
    const run = shop.order();
    await shop.world.until(() => hasBegun);
    run.cancel();
    await shop.world.pass(20);
    expect(orphans).toMatchObject([{ step: "Reserve", once: false, answer: "reserved" }]);
  });

  it("reaches the onOrphan of the handler's answer instead", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    const askers: unknown[] = [];
    world.home("shop").handle(
      shop.protocol,
      () => ({
        onOrphan: ({ contact, status }) => void askers.push([contact?.name, status]),
        onRun: () => undefined,
      }),
      { with: ["contact"] },
    );
    shop.charged = () => world.sleep(8);
    const run = shop.order();
    await world.until(() => shop.charges.length > 0);
    run.cancel();
    await world.pass(20);
    expect(askers).toEqual([[kind === "contacts" ? "customer" : undefined, "answered"]]);
    expect(world.errors).toEqual([]);
  });

  it("reaches onError without onOrphan, even after close", async () => {
    const { world, expected } = await charging(kind, 60, { onOrphan: undefined });
    await world.close("shop");
    await world.pass(60);
    expect(world.device("shop").errors).toMatchObject([
      { reason: "Orphaned", orphan: { ...expected, status: "unknown", resumes: true } },
      { reason: "Orphaned", orphan: { ...expected, status: "answered", resumes: true } },
    ]);
  });

  it("is journalled during close, so that a deploy does not repeat it, and no new one starts", async () => {
    const { shop, world, run, orphans } = await charging(kind, 8);
    const release = shop.holdOrders();
    const second = shop.order();
    await world.pass(2);
    const closing = world.home("shop").close();
    expect(() => shop.serve()).toThrow(/closed/);
    release();
    await world.run(closing);
    expect(shop.charges).toHaveLength(1);
    await shop.reopen();
    await world.run(Promise.all([run.result, second.result]));
    expect([shop.charges.length, new Set(shop.charges).size, orphans]).toEqual([2, 2, []]);
  });

  it("that never answers delays close only by closeTimeout, even if the application's time stands still", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    const orphans: Reported[] = [];
    await world.close("shop");
    const time = { epoch: () => world.clock.now, at: () => () => undefined };
    await shop.reopen("shop", {
      time,
      closeTimeout: "3s",
      onOrphan: (one) => void orphans.push(one),
    });
    shop.charged = () => new Promise(() => undefined);
    shop.order();
    await world.until(() => shop.charges.length > 0);
    const start = world.clock.now;
    await world.close("shop");
    expect(world.clock.now - start).toBe(4);
    expect(orphans).toMatchObject([{ status: "unknown", resumes: true }]);
  });

  it.each(["answered", "unknown"])(
    "(%s) of a session that ended while the shop was closed is reported at the next open, once",
    async (status) => {
      const { world, run, orphans, onOrphan, contact, expected } = await charging(kind, 5);
      world.offline("shop");
      if (status === "answered") await world.close("shop");
      else world.crash("shop");
      run.cancel();
      await world.pass(60);
      world.online("shop");
      orphans.length = 0;
      for (let opening = 0; opening < 2; opening += 1) {
        await world.open("shop", { onOrphan });
        await world.settle();
        expect(orphans).toMatchObject([{ ...expected, status, resumes: false }]);
        await world.close("shop");
      }
      expect(orphans[0]?.contact).toEqual(contact);
    },
  );

  it("that was running when its session ended is reported after a crash", async () => {
    // The first process has no onOrphan: a crashed `Home` of the simulator still closes.
    const first = { onOrphan: undefined };
    const { world, run, orphans, onOrphan, expected } = await charging(kind, 1e6, first);
    run.cancel();
    await world.settle();
    world.crash("shop");
    await world.open("shop", { onOrphan });
    await world.settle();
    expect(orphans).toMatchObject([{ ...expected, status: "unknown", resumes: false }]);
  });
});

it.each(KINDS)(
  "a charge (%s) is reported after its session has expired, although nobody aborts it",
  async (kind) => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    shop.serve();
    shop.charged = () => world.sleep(5);
    shop.order({ expires: world.clock.now + 100 });
    await world.until(() => shop.charges.length > 0);
    await world.close("customer", "shop");
    await world.pass(200);
    const orphans: Reported[] = [];
    await world.open("shop", { onOrphan: (orphan) => void orphans.push(orphan) });
    await world.settle();
    expect(orphans).toMatchObject([{ status: "answered", resumes: false }]);
  },
);

it("refuses an invalid closeTimeout when it opens", async () => {
  const { world } = await Shop.create("account");
  const options = { ...world.device("shop").options(), time: virtualClock(), closeTimeout: -1 };
  await expect(Home.open(options)).rejects.toThrow(/closeTimeout cannot be -1/);
});
