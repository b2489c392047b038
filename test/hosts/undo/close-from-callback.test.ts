/** `close`, awaited by a function that it would wait for. No time passes unless a test moves it. */
import { setImmediate } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { booking } from "../../fixtures/protocols/saga/generated/booking.protocol.ts";
import { KINDS, Shop } from "../device/home/shop.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { stalled, watched } from "../server/shop.ts";
import { desk } from "./desk.ts";

const fail = () => Promise.reject(new Error("declined"));

/** A callback that closes after a pause, and then runs until it is released. */
function closer(close: () => Promise<void>, pause: () => Promise<unknown> = setImmediate) {
  const rest = stalled<void>();
  const run = async (): Promise<void> => {
    await pause();
    await close();
    await rest.run();
  };
  return { run, hasClosed: () => rest.calls > 0, release: () => rest.resolve() };
}

describe.each([false, true])("with storage: %s", (isStored) => {
  const store = () => (isStored ? { store: temporaryFolder() } : {});

  it.each(["save", "onReceipt", "onError", "Pay", "undo Hold"])(
    "service.close() returns in %s, and elsewhere waits for it",
    async (name) => {
      const inside = closer(() => service.close());
      const isFailing = name === "onError" || name === "undo Hold";
      const { open, join, until, pass } = desk(booking, {
        [name]: inside.run,
        ...(isFailing && { Pay: fail }),
      });
      const service = await open({ ...store(), [name]: inside.run });
      watched(join().result);
      await until(inside.hasClosed);
      const outside = watched(service.close().then(() => "closed"));
      await pass(3);
      expect(outside.value).toBeUndefined();
      inside.release();
      await until(() => outside.value);
    },
  );

  it("service.close() returns in onOrphan", async () => {
    const inside = closer(() => service.close());
    const pay = stalled<string>();
    const { open, join, until, pass } = desk(booking, { Pay: pay.run });
    const service = await open({ ...store(), onOrphan: inside.run });
    const run = join();
    await until(() => pay.calls);
    await run.close();
    await pass(3);
    pay.reject(new Error("late"));
    await until(inside.hasClosed);
  });

  it("service.close() in save waits for the save of another session", async () => {
    const inside = closer(() => service.close());
    const other = stalled<void>();
    const { open, join, until, pass } = desk(booking);
    const service = await open({
      ...store(),
      save: () => (other.calls === 0 ? other : inside).run(),
    });
    watched(join().result);
    await until(() => other.calls);
    watched(join().result);
    await pass(3);
    expect(inside.hasClosed()).toBe(false);
    other.resolve();
    await until(inside.hasClosed);
  });

  it.each(["Room", "undo Room"])("run.close() returns in %s", async (name) => {
    const inside = closer(() => run.close());
    const { open, join, until } = desk(booking, { [name]: inside.run, Pay: fail });
    await open();
    const run = join(isStored ? { folder: temporaryFolder() } : {});
    await until(inside.hasClosed);
    inside.release();
  });
});

describe.each(KINDS)("home.close() (%s)", (kind) => {
  async function opened() {
    const shop = await Shop.create(kind);
    const { world } = shop;
    const home = world.home("shop");
    return {
      shop,
      world,
      home,
      inside: closer(
        () => home.close(),
        () => world.sleep(1),
      ),
    };
  }

  it.each(["save", "once", "onOrphan"])(
    "returns in %s, and elsewhere waits for it",
    async (name) => {
      const { shop, world, home, inside } = await opened();
      shop.charged = name === "once" ? inside.run : () => world.sleep(2);
      home.handle(shop.protocol, () => (name === "once" ? {} : { [name]: inside.run }), {
        with: ["contact"],
      });
      const run = shop.order();
      await world.until(() => shop.charges.length > 0);
      if (name === "onOrphan") run.cancel();
      await world.until(inside.hasClosed, 4);
      const outside = watched(home.close().then(() => "closed"));
      await world.pass(3);
      expect(outside.value).toBeUndefined();
      inside.release();
      await world.until(() => outside.value !== undefined, 0);
    },
  );

  it("in one action waits for another", async () => {
    const { shop, world, inside } = await opened();
    shop.charged = () => (shop.charges.length === 1 ? world.sleep(5) : inside.run());
    shop.serve();
    shop.order();
    await world.pass(1);
    shop.order();
    expect(await world.within(inside.hasClosed, 3)).toBe(false);
    await world.until(inside.hasClosed, 2);
  });

  it("waits for an action that calls it without awaiting it", async () => {
    const { shop, world, home } = await opened();
    shop.charged = () => (void home.close(), world.sleep(5));
    shop.serve();
    const { result } = shop.order();
    await world.pass(8);
    await shop.reopen();
    expect(await world.run(result)).toEqual({ text: "paid" });
    expect(shop.charges).toHaveLength(1);
  });

  it("returns in an action that awaits it later", async () => {
    const { shop, world, home } = await opened();
    let isClosed = false;
    shop.charged = async () => {
      const closed = home.close();
      await world.sleep(2);
      await closed;
      isClosed = true;
    };
    shop.serve();
    shop.order();
    expect(await world.within(() => isClosed, 4)).toBe(true);
  });
});
