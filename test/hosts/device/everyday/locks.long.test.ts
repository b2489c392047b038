import { afterEach, assert, expect, it } from "vitest";
import type { OwnLock, OwnLockOptions } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { World } from "../world/world.ts";

const world = new World("locks");
await world.account(["laptop", "phone", "tablet"]);
const lock = (id: string, name: string, options?: OwnLockOptions): Promise<OwnLock> =>
  world.run(world.home(id).account.lock(name, options));

afterEach(() => assert.deepEqual(world.errors, []));

it("names the holder, and fires the signal when the lease expires", async () => {
  const { signal } = await lock("laptop", "held", { lease: 100 });
  await expect(lock("phone", "held")).rejects.toThrow('the lock "held" is held by laptop');
  expect(signal.aborted).toBe(false);
  await world.pass(100);
  expect(String(signal.reason)).toContain("its lease has expired");
});

it("leaves nothing behind when a request is cancelled", async () => {
  const cancel = new AbortController();
  void world.sleep(2).then(() => cancel.abort());
  await expect(lock("laptop", "cancelled", { signal: cancel.signal })).rejects.toThrow(/cancelled/);
  (await lock("phone", "cancelled")).release();
});

it("gives concurrent callers distinct counter values", async () => {
  const calls = ["laptop", "laptop", "phone"].map((id) =>
    world.home(id).account.count("Rechnung №", { size: 5 }),
  );
  const firsts = (await world.run(Promise.all(calls))).map(({ first }) => first);
  expect(firsts.toSorted((a, b) => a - b)).toEqual([1, 6, 11]);
});

it("names an offline device, and grants a majority lock without it", async () => {
  world.offline("tablet");
  const offline = { what: expect.stringContaining("tablet is offline"), missing: ["tablet"] };
  // First while the connection still looks open, then after it has timed out.
  await expect(lock("laptop", "drawer")).rejects.toMatchObject(offline);
  await expect(lock("laptop", "drawer")).rejects.toMatchObject(offline);
  await expect(world.run(world.home("laptop").account.count("n"))).rejects.toMatchObject(offline);
  const first = await lock("laptop", "drawer", { majority: true });
  world.offline("laptop");
  world.online("tablet");
  await expect(lock("tablet", "drawer", { majority: true })).rejects.toThrow("held by laptop");
  world.online("laptop");
  await expect(lock("tablet", "drawer")).rejects.toThrow("held by laptop");
  first.release();
  expect((await lock("tablet", "drawer")).token).toBeGreaterThan(first.token);
  expect(first.signal.aborted).toBe(false);
});

it("does not cut short the lease of a holder whose clock is behind", async () => {
  world.skew("phone", 60);
  world.skew("tablet", 60);
  const { signal } = await lock("laptop", "behind", { lease: 200 });
  world.offline("laptop");
  await world.pass(140);
  await expect(lock("phone", "behind", { majority: true })).rejects.toMatchObject({
    code: "Aborted",
  });
  await world.until(() => signal.aborted);
  await lock("phone", "behind", { majority: true });
  world.online("laptop");
  await world.settle();
});

it("tolerates a clock that is a little ahead, and names one that is far ahead", async () => {
  (await lock("phone", "ahead")).release();
  world.skew("phone", 1000);
  await world.settle();
  await expect(lock("phone", "ahead")).rejects.toThrow(/clock is \d+ epochs ahead of the clock of/);
  for (const id of ["laptop", "tablet"]) world.skew(id, 1000);
  await world.settle();
});

it("keeps a survivor's lock through adopt, and frees the lock of the lost device", async () => {
  const kept = await lock("laptop", "kept");
  const lost = await lock("tablet", "lost");
  await world.close("tablet");
  expect(String(lost.signal.reason)).toContain("closed");
  const roster = changedByHand(world.home("laptop").account.agent.ledger, { remove: ["tablet"] });
  for (const id of ["laptop", "phone"]) await world.run(world.home(id).adopt(roster));
  expect((await lock("phone", "lost")).token).toBeGreaterThan(lost.token);
  await expect(lock("phone", "kept")).rejects.toThrow("held by laptop");
  expect(kept.signal.aborted).toBe(false);
  kept.release();
  await lock("phone", "kept");
});

it("opens a backup that was made while a lock was held, and releases the lock", async () => {
  const { token } = await lock("laptop", "restored");
  world.restore("laptop", world.backup("laptop"));
  await world.open("laptop");
  expect((await lock("phone", "restored")).token).toBeGreaterThan(token);
});
