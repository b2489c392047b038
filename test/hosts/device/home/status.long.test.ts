/** The status as a store for a user interface. */
import { expect, it } from "vitest";
import type { Home, HomeChange, HomeStatus } from "../../../../hosts/device/index.ts";
import { DAY, World } from "../world/world.ts";

const three = ["laptop", "phone", "tablet"];
const never = (): Promise<boolean> => new Promise(() => undefined);

/** Reads the store as React does: with unbound functions, and again whenever it is told to. */
function follow({ subscribe, snapshot }: Home): { latest: HomeStatus; stop: () => void } {
  const view = { latest: snapshot(), stop: subscribe(() => (view.latest = snapshot())) };
  return view;
}

it("has a snapshot at once, which stays the same object until the status changes", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"]);
  await world.run(laptop.makeKey("dkd", { members: ["laptop", "phone"], threshold: 2 }));
  await world.close("laptop");
  const home = await world.open("laptop");
  expect(home.snapshot().keys).toMatchObject([{ keyset: "dkd", hasShare: true }]);

  const view = follow(home);
  await world.settle();
  const [before, promise] = [view.latest, home.status()];
  await world.run(home.encrypt(new Uint8Array(1)));
  await world.pass(100);
  expect(home.snapshot()).toBe(before);
  expect(home.status()).toBe(promise);
  expect(await promise).toBe(before);

  await world.close("phone");
  await world.until(() => view.latest !== before, 60);
  expect(view.latest.members).toMatchObject([{ online: true }, { online: false }]);
  expect(home.status()).not.toBe(promise);
});

it("resolves with the status as of the call, also without a subscriber", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const first = await laptop.status();
  await world.run(laptop.makeKey("dkd", { members: ["laptop"], threshold: 1 }));
  expect([first.keys.length, (await laptop.status()).keys.length]).toEqual([0, 1]);
  expect(await laptop.status().finally(() => undefined)).toBe(laptop.snapshot());
});

it("shows a change in the snapshot before it reports it", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const seen: [HomeChange["kind"], boolean][] = [];
  laptop.snapshot();
  laptop.subscribe((change) => {
    const { members } = laptop.snapshot();
    if (change.kind === "members") seen.push([change.kind, members.length === 2]);
    if (change.kind === "status") seen.push([change.kind, change.status === laptop.snapshot()]);
  });
  await world.add("laptop", "phone");
  expect(new Set(seen.map(String))).toEqual(new Set(["members,true", "status,true"]));
});

it("misses no change in the life of an account", async () => {
  const world = new World(1, { cooldown: 20 });
  const laptop = await world.account(three, ["bob"]);
  const views = ["laptop", "phone", "bob"]
    .map((name) => world.home(name))
    .map((home) => ({ home, view: follow(home) }));
  async function checking(work: Promise<unknown>): Promise<void> {
    let isDone = false;
    const done = work.finally(() => (isDone = true));
    for (let after = 0; after < 5; after += isDone ? 1 : 0) {
      await world.pass(1);
      for (const { home, view } of views) expect(view.latest).toEqual(await home.status());
    }
    await done;
  }
  await checking(laptop.makeKey("dkd", { members: three, threshold: 2 }));
  await checking(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
  world.device("phone").policy = { derive: () => world.sleep(3).then(() => true) };
  await checking(laptop.derive({ application: "mail", context: "" }, { devices: three }));
  world.crash("tablet");
  await checking(laptop.lost("tablet"));
  world.offline("laptop");
  await checking(world.sleep(40));
  expect(views[0]?.view.latest.relay).toBe("disconnected");
  world.online("laptop");
  await checking(world.sleep(40));
  expect(views[0]?.view.latest.relay).toBe("connected");
});

it("drops pending work that expires without an event", async () => {
  const world = new World();
  const laptop = await world.account(three, ["bob"]);
  world.device("phone").policy = { change: never };
  world.crash("tablet");
  const reporting = laptop.lost("tablet").catch(() => undefined);
  await world.pass(60);
  world.crash("laptop");
  world.crash("phone");
  await world.run(reporting);
  await world.pass(14 * DAY - 200);
  const view = follow(world.home("bob"));
  await world.pass(1);
  expect(view.latest.pending).toMatchObject([{ kind: "removal", subject: "tablet" }]);
  await world.pass(300);
  expect(view.latest).toMatchObject({ pending: [], losses: [] });
});

it("keeps its last snapshot after closing, and calls no listener that has left", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"]);
  const [left, staying] = [follow(laptop), follow(laptop)];
  left.stop();
  await world.run(laptop.makeKey("dkd", { members: ["laptop"], threshold: 1 }));
  await world.settle();
  expect([left.latest.keys.length, staying.latest.keys.length]).toEqual([0, 1]);
  await world.close("laptop");
  await laptop.status();
  expect(laptop.snapshot()).toBe(staying.latest);
  expect(world.errors).toEqual([]);
});

it.each([false, true])("leaves a promise with its value (subscribed: %s)", async (isSubscribed) => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  if (isSubscribed) laptop.subscribe(() => undefined);
  const before = laptop.status();
  await before;
  const made = laptop.makeKey("dkd", { members: ["laptop"], threshold: 1 });
  const after = await world.run(made.then(() => laptop.status()));
  expect([(await before).keys.length, after.keys.length]).toEqual([0, 1]);
});

it("is not disturbed by a caller that changes the object", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  let draws = 0;
  async function draw() {
    const status = await laptop.status();
    if ((draws += 1) < 100) Object.assign(status, { members: [], count: 1n });
  }
  laptop.subscribe(() => void draw());
  await draw();
  await world.add("laptop", "phone");
  await world.settle();
  expect(draws).toBeLessThan(30);
  expect((await laptop.status()).members).toHaveLength(2);
});

it("gives no new kind to a listener that looks at the change, unless snapshots are in use", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const kinds: string[] = [];
  laptop.subscribe(({ kind }) => void kinds.push(kind));
  await laptop.status();
  await world.add("laptop", "phone");
  await world.settle();
  expect(kinds).toEqual(["members", "connections"]);
});

it("refuses a controller in place of its signal", async () => {
  const world = new World();
  await world.account(["laptop"]);
  await world.close("laptop");
  const options = Object.assign(
    { ifOpen: "wait" } as const,
    Object.fromEntries([["signal", new AbortController()]]),
  );
  await expect(world.open("laptop", options)).rejects.toThrow("Pass an AbortSignal");
});
