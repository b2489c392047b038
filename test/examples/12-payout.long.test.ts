/** Two `Home`s lose power at every point of a payout and restart upgraded. The approved payment is made once. */
import { beforeAll, expect, it } from "vitest";
import { servePayouts } from "../../examples/12-payout/app.ts";
import { payout as v1 } from "../../examples/12-payout/frozen/payout.v1/index.ts";
import type { Payment, Services } from "../../examples/12-payout/services.ts";
import { World } from "../hosts/device/world/world.ts";
import type { Backup } from "../hosts/device/world/disk.ts";
import { sized } from "../seed.ts";

const names = ["server", "phone"];
const backups = new Map<string, Backup>();
let epoch = 0;

beforeAll(async () => {
  const world = new World();
  await world.account(names);
  await world.settle();
  await world.close(...names);
  for (const name of names) backups.set(name, world.backup(name));
  epoch = world.clock.now;
});

class PayoutScene {
  readonly world = new World("payout");
  readonly asked: Payment[] = [];
  /** Every request to the bank, repeated ones included. */
  readonly requests: { readonly key: string; readonly payment: Payment }[] = [];
  readonly books = new Map<string, string>();
  /** A device, and the step after which or the action in which it loses power. */
  crashAt = "";
  isApproved = true;
  #quotes = 0;

  /** Opens both devices. Returns how the server starts a payout. */
  async begin(protocol?: typeof v1) {
    await this.world.pass(epoch);
    for (const [name, backup] of backups) this.world.device(name).disk.restore(backup, true);
    await this.open("phone", protocol);
    const start = await this.open("server", protocol);
    await this.world.settle();
    return () => start("roof", "phone");
  }

  async open(name: string, protocol?: typeof v1) {
    const { world } = this;
    const reach = (point: string): void => {
      if (this.crashAt !== `${name} ${point}`) return;
      this.crashAt = "";
      world.crash(name);
    };
    const home = await world.open(name, { observe: ({ kind, step }) => reach(`${kind} ${step}`) });
    const isRunning = (): boolean => world.device(name).home === home;
    const services: Services = {
      quote: async () => ({ to: "roofer", cents: 1000 * (this.#quotes += 1) }),
      ask: async (payment) => {
        if (isRunning()) this.asked.push(payment);
        reach("in ask");
        await world.sleep(2);
        return this.isApproved;
      },
      pay: async (payment, key) => {
        if (isRunning()) this.requests.push({ key, payment });
        reach("in pay");
        return key;
      },
    };
    return servePayouts(
      home,
      services,
      (_, key) => isRunning() && this.books.set(name, key),
      protocol,
    );
  }

  /** Runs until the device crashes, and restarts it upgraded. False if the payout ended first. */
  async upgradeAfterCrash(name: string): Promise<boolean> {
    const hasCrashed = (): boolean => this.world.device(name).home === undefined;
    await this.world.until(() => hasCrashed() || this.books.size === 2, 100);
    if (!hasCrashed()) return false;
    await this.open(name);
    await this.world.until(() => this.books.size === 2, 300);
    await this.world.settle();
    return true;
  }
}

function expectOnePayment({ requests, asked, books, world }: PayoutScene, fee: number): void {
  const [first] = requests;
  expect((first?.payment.cents ?? 0) % 1000).toBe(fee);
  expect(asked).not.toEqual([]);
  for (const payment of asked) expect(payment).toEqual(first?.payment);
  for (const request of requests) expect(request).toEqual(first);
  expect([...books.values()]).toEqual([first?.key, first?.key]);
  expect(world.errors).toEqual([]);
}

it.each([
  ["server", "computed Plan"],
  ["server", "wrote Propose"],
  ["server", "computed Order"],
  ["phone", "received Propose"],
  ["phone", "in ask"],
  ["phone", "computed Approve | Refuse"],
  ["phone", "wrote Approve"],
  ["server", "received Approve"],
  ["server", "in pay"],
  ["server", "computed Execute"],
  ["server", "wrote Receipt"],
  ["phone", "received Receipt"],
])("pays the approved plan with the old fee if the %s crashes: %s", async (name, point) => {
  const scene = new PayoutScene();
  const start = await scene.begin(v1);
  scene.crashAt = `${name} ${point}`;
  void start();
  expect(await scene.upgradeAfterCrash(name)).toBe(true);
  expectOnePayment(scene, 20);
  expect(scene.requests).toHaveLength(point === "in pay" ? 2 : 1);
  expect(scene.asked).toHaveLength(point === "in ask" ? 2 : 1);
});

it.each(names)("does so if the %s crashes in a disk write", { timeout: 600_000 }, async (name) => {
  let crashes = 0;
  for (let writes = 0; ; writes += sized(17, 1), crashes += 1) {
    const scene = new PayoutScene();
    void (await scene.begin(v1))();
    scene.world.crash(name, writes);
    if (!(await scene.upgradeAfterCrash(name))) break;
    expectOnePayment(scene, 20);
  }
  expect(crashes).toBeGreaterThan(0);
});

it("charges the new fee after the upgrade", async () => {
  const scene = new PayoutScene();
  await scene.world.run((await scene.begin())());
  await scene.world.settle();
  expectOnePayment(scene, 35);
});

it("pays nothing if the person refuses", async () => {
  const scene = new PayoutScene();
  scene.isApproved = false;
  await expect(scene.world.run((await scene.begin())())).rejects.toThrow("the payment was refused");
  expect(scene.requests).toEqual([]);
});
