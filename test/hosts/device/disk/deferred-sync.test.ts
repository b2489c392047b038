/** A device syncs its peers' session events late, but before anything depends on them. */
import { expect, it, onTestFinished } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";
import { Shop } from "../home/shop.ts";
import { LogWatch, isLog } from "./log-watch.ts";
import { deviceOf } from "../parts.ts";

const DEVICES = ["a", "b", "c"];

it("keeps the flushes of a derivation, a signature, a key and a resharing among three devices within bounds", async () => {
  const w = await Scene.create(DEVICES);
  for (const key of ["dkd", "sig"]) await w.run(w.home("a").makeKey(key, of(2, ...DEVICES)));
  const watches = DEVICES.map((name) => new LogWatch(w.device(name)));
  const flushesOf = async (call: () => Promise<unknown>): Promise<number> => {
    await w.settle();
    for (const watch of watches) watch.flushes = 0;
    await w.run(call());
    // Count the last events' sync too, but not the periodic save of the mailbox position.
    for (const name of DEVICES) w.home(name).account.agent.ledger.syncDeferred?.();
    return watches.reduce((sum, { flushes }) => sum + flushes, 0);
  };
  expect(await flushesOf(() => w.home("a").derive(MAIL, { devices: DEVICES }))).toBeLessThanOrEqual(
    85,
  );
  expect(await flushesOf(() => w.home("a").sign(LOGIN))).toBeLessThanOrEqual(60);
  const sharing = of(2, ...DEVICES);
  expect(await flushesOf(() => w.home("a").makeKey("new", sharing))).toBeLessThanOrEqual(125);
  expect(await flushesOf(() => w.home("a").reshare("new"))).toBeLessThanOrEqual(280);
  expect(watches.flatMap(({ violations }) => violations)).toEqual([]);
});

it("publishes one new sealing key for a session in which it plays two roles", async () => {
  const w = await Scene.create(["a", "b"]);
  await w.run(w.home("a").makeKey("dkd", of(2, "a", "b")));
  await w.settle();
  const { ledger } = w.on("a").agent;
  const offers = { session: ledger.account, type: "OfferSealingKey", authors: ["a"] };
  const before = ledger.events(offers).length;
  await w.run(w.home("a").derive(MAIL));
  expect(ledger.events(offers)).toHaveLength(before + 1);
});

/** An order has just completed, and a third device has only watched it. */
async function watched(prepare?: (home: Home) => Promise<unknown>) {
  const shop = await Shop.create("account");
  const { world } = shop;
  const home = await world.add("customer", "watcher");
  await world.settle();
  if (prepare !== undefined) await world.run(prepare(home));
  const device = world.device("watcher");
  const watch = new LogWatch(device);
  onTestFinished(() => expect(watch.violations).toEqual([]));
  shop.serve();
  const run = shop.order();
  await world.run(run.result);
  expect(watch).toMatchObject({ isSynced: false, flushes: 0 });
  const { id } = run.session;
  /** Cuts the watcher's power, and returns the session's status as its disk has it. */
  const storedStatus = async (): Promise<string | undefined> => {
    world.offline("watcher");
    world.crash("watcher");
    return (await world.open("watcher")).account.agent.ledger.state.session(id)?.status;
  };
  return { shop, world, home, device, watch, id, storedStatus };
}

it.each<[string, (scene: Awaited<ReturnType<typeof watched>>) => unknown]>([
  ["it saves its mailbox position", ({ world }) => world.pass(12)],
  ["it closes", ({ world }) => world.close("watcher")],
  ["its disk has settled", ({ home }) => deviceOf(home).storage.disk.settle()],
  ["it makes a receipt", ({ home, id }) => home.receipt(id)],
  ["it reports a new status", ({ home }) => home.status()],
  ["a call ends", ({ home }) => home.derive(MAIL).catch(() => undefined)],
  ["it sends a message", ({ home }) => home.network.connect("shop").send(Uint8Array.of(1))],
  ["it stores a secret", ({ home }) => home.secrets("app").put("token", Uint8Array.of(1))],
])("a device that only watches a session has it on disk once %s", async (_, act) => {
  const scene = await watched();
  await act(scene);
  expect(scene.watch.isSynced).toBe(true);
  expect(await scene.storedStatus()).toBe("Completed");
});

it("fetches the events that a power cut took from the mailbox again", async () => {
  const { world, watch, id } = await watched();
  world.crash("watcher");
  watch.isSynced = true;
  await world.settle();
  await world.close("customer", "shop");
  const { ledger } = (await world.open("watcher")).account.agent;
  await world.until(() => ledger.state.session(id)?.status === "Completed", 60);
  expect(world.errors).toEqual([]);
});

it("holds its messages while the sync fails, says so once, and then sends them in order", async () => {
  const { world, home, device, storedStatus } = await watched();
  const received: unknown[] = [];
  world
    .home("shop")
    .network.connect("watcher")
    .onMessage(([byte]) => received.push(byte));
  device.failsWrite = (operation, path) => operation === "sync" && isLog(path);
  for (const byte of [1, 2]) home.network.connect("shop").send(Uint8Array.of(byte));
  await world.pass(3);
  expect(received).toEqual([]);
  expect(device.errors).toMatchObject([{ code: "Storage" }]);
  device.failsWrite = () => false;
  home.network.connect("shop").send(Uint8Array.of(3));
  await world.pass(2);
  expect(received).toEqual([1, 2, 3]);
  expect(await storedStatus()).toBe("Completed");
});

it("keeps its last status, and piles up no logs, while the sync fails", async () => {
  const { world, home, device } = await watched((each) => each.status());
  const logs = () =>
    [...(device.disk.backup().folders.get("/aura/ledger")?.keys() ?? [])].filter(isLog);
  const before = logs();
  expect(before).toHaveLength(1);
  device.failsWrite = (operation, path) => operation === "sync" && isLog(path);
  home.network.connect("shop").send(Uint8Array.of(1));
  await world.pass(30);
  expect(logs()).toEqual(before);
  await world.close("shop");
  await world.pass(3);
  expect(await world.run(home.status())).toMatchObject({ standing: "voter" });
  await expect(world.run(home.derive(MAIL))).rejects.not.toMatchObject({ code: "Storage" });
  device.failsWrite = () => false;
});

it.each([
  ["shop", 0],
  ["shop", 1],
  ["customer", 2],
])("completes a session although the sync of the %s's log fails once, at %i", async (name, at) => {
  const shop = await Shop.create("account");
  const { world } = shop;
  let syncs = 0;
  world.device(name).failsWrite = (operation, path) =>
    operation === "sync" && isLog(path) && syncs++ === at;
  shop.serve();
  await world.run(shop.order().result);
  expect(syncs).toBeGreaterThan(at);
  expect(shop.charges).toHaveLength(1);
});

it("syncs before a side effect, a history entry and the result", async () => {
  const shop = await Shop.create("account");
  const { world, protocol } = shop;
  const customer = new LogWatch(world.device("customer"));
  const seller = new LogWatch(world.device("shop"));
  const synced: Record<string, boolean> = {};
  shop.charged = () => void (synced["charge"] = seller.isSynced);
  shop.serve();
  const run = world.home("customer").start(protocol, { participants: shop.participants });
  void run.result.then(() => (synced["result"] = customer.isSynced));
  await world.run(run.result);
  // The customer has no handler for this session, so it only receives its events.
  world.home("shop").start(protocol, { participants: { customer: "shop", shop: "customer" } });
  await world.until(() => !customer.isSynced, 1);
  for await (const { step } of run.history()) synced[step] = customer.isSynced;
  expect(synced).toEqual({ charge: true, result: true, Order: true, Done: true });
});

it("syncs a peer's confirmation before it calls save", async () => {
  const w = await Scene.create(DEVICES);
  // Two receivers of one message confirm it to each other after their last step.
  const protocol = protocolOf({
    a: scriptOf("a", say("Greet", "hello")),
    b: scriptOf("b", hear("Greet", "a")),
    c: scriptOf("c", hear("Greet", "a")),
  });
  const synced: boolean[] = [];
  for (const name of ["b", "c"]) {
    const watch = new LogWatch(w.device(name));
    const save = (): void => void synced.push(watch.isSynced);
    w.home(name).handle(protocol, () => ({ save, onRun: () => undefined }));
  }
  await w.run(w.home("a").start(protocol, { participants: { a: "a", b: "b", c: "c" } }).result);
  await w.settle();
  expect(synced).toEqual([true, true]);
});

it("syncs a peer's abort before it reports an orphan of that session", async () => {
  const shop = await Shop.create("account");
  const { world } = shop;
  shop.serve();
  shop.charged = () => world.sleep(5);
  const run = shop.order();
  await world.until(() => shop.charges.length > 0);
  await world.close("shop");
  world.offline("shop");
  const watch = new LogWatch(world.device("shop"));
  const synced: boolean[] = [];
  await world.open("shop", { onOrphan: () => void synced.push(watch.isSynced) });
  await world.pass(60);
  world.online("shop");
  await world.settle();
  run.cancel();
  await world.settle();
  expect(synced).toEqual([true]);
});
