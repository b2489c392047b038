/** The mailbox cursor, retention and moving, through `Home`. */
import { expect, it } from "vitest";
import { createAccount } from "../../../../hosts/device/index.ts";
import { offerNext } from "../../../../runtime/session/sealing/one-time-keys.ts";
import { drive } from "../../../../runtime/task.ts";
import { DAY, World } from "../world/world.ts";

const [OLD, NEW] = ["ws://relay.invalid", "ws://new.invalid"];

/** Writes an event, and returns its hash. */
async function write(world: World, name: string): Promise<string> {
  const { ledger, device } = world.home(name).account.agent;
  await drive(offerNext({ ledger, device, time: world.device(name).options().time }));
  return ledger.ends(name).join();
}

const has = (world: World, name: string, hash: string): boolean =>
  world.home(name).account.agent.ledger.get(hash) !== undefined;

async function visit(world: World, name: string): Promise<void> {
  await world.open(name);
  await world.settle();
  await world.close(name);
}

it("transfers only news after a restart or a crash, and refills an expired mailbox", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  for (let n = 0; n < 10; n += 1) await write(world, "laptop");
  await world.settle();
  await world.close("laptop", "phone");
  const traffic = Object.assign(world.relay.traffic, { up: 0, down: 0 });
  await world.open("laptop");
  await world.settle();
  expect(traffic).toEqual({ up: 0, down: 0 });

  const unsent = await write(world, "laptop");
  world.crash("laptop");
  await visit(world, "laptop");
  expect(traffic.up).toBeGreaterThan(1216);
  expect(traffic.up + traffic.down).toBeLessThan(4000);

  world.relay.expire();
  await visit(world, "phone");
  expect(has(world, (await world.open("phone")).id, unsent)).toBe(false);
  await world.close("phone");
  await visit(world, "laptop");
  await world.open("phone");
  await world.until(() => has(world, "phone", unsent), 5);
  expect(world.errors).toEqual([]);
});

it("keeps a backup older than the retention read-only until a peer has its events", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  await world.settle();
  const backup = world.backup("phone");
  const later = await write(world, "phone");
  await world.settle();
  await world.close("laptop", "phone");
  world.relay.expire();
  world.restore("phone", backup);
  const phone = await world.open("phone", { restored: true });
  await world.pass(100);
  expect((await world.run(phone.status())).restoring).toBe("another-device");
  await world.open("laptop");
  await world.pass(10_000);
  expect([has(world, "phone", later), (await world.run(phone.status())).restoring]).toEqual([
    true,
    undefined,
  ]);
});

it("moves an account with an offline device and without a removed one, and back", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"], ["friend", "former"]);
  await expect(world.run(world.home("friend").moveRelay(NEW))).rejects.toThrow("a guardian");
  world.relay.down.add("new.invalid");
  await expect(world.run(laptop.moveRelay(NEW))).rejects.toThrow("the new relay did not confirm");
  world.relay.down.clear();
  await world.close("friend");
  await world.run(laptop.removeDevice("former"));
  await world.run(laptop.moveRelay(NEW));
  await visit(world, "friend");
  world.relay.down.add("relay.invalid");
  await world.open("friend");
  await world.settle();
  expect(laptop.network.connected.toSorted()).toEqual(["friend", "phone"]);
  expect((await world.run(world.home("former").status())).relay).toBe("disconnected");

  // Back to the first relay, and then to another URL of that same relay.
  world.relay.down.clear();
  for (const url of [OLD, `${OLD}:444`]) await world.run(world.home("phone").moveRelay(url));
  await world.settle();
  world.relay.down.add("new.invalid");
  const hash = await write(world, "laptop");
  await world.until(() => has(world, "friend", hash) && has(world, "phone", hash), 10);
  expect(world.errors).toEqual([]);
});

it("follows a move by a device whose joining has expired at the old relay", async () => {
  const world = new World();
  await world.account(["laptop"], ["friend"]);
  await world.settle();
  await world.close("friend");
  const phone = await world.add("laptop", "phone");
  await world.settle();
  await world.run(phone.moveRelay(NEW));
  await world.settle();
  world.relay.expire();
  const friend = await world.open("friend");
  await world.pass(60);
  expect(friend.network.connected.toSorted()).toEqual(["laptop", "phone"]);
  expect(world.errors).toEqual([]);
});

it.each(["loss", "recovery"])(
  "a guardian follows a %s that is older than the retention",
  async (kind) => {
    const world = new World();
    const members = kind === "loss" ? ["laptop", "phone", "tablet"] : ["laptop", "tablet"];
    const laptop = await world.account(members, kind === "loss" ? ["friend"] : ["friend", "bob"]);
    await world.settle();
    await world.close("friend");
    if (kind === "loss") {
      await world.close("tablet");
      await world.run(laptop.lost("tablet"));
    } else {
      await world.run(laptop.makeKey("dkd", { members, threshold: 2 }));
      await world.run(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
      await world.settle();
      await world.close(...members);
      await world.run((await world.recover("bob", "phone")).recovered);
    }
    await world.pass(100);
    world.relay.expire();
    const friend = await world.open("friend");
    await world.pass(3 * DAY);
    expect(friend.constitution.hash).toBe(world.home("phone").constitution.hash);
    expect(friend.network.connected).toContain("phone");
    expect(world.errors).toEqual([]);
  },
);

it("saves the relay that is given on opening, and settles simultaneous moves", async () => {
  const world = new World();
  await world.run(createAccount(world.device("laptop").options(), "laptop"));
  await expect(world.open("laptop", { relay: "relay.invalid" })).rejects.toThrow(
    "invalid relay URL",
  );
  await world.open("laptop", { relay: OLD });
  await world.close("laptop");
  const [laptop, phone] = [await world.open("laptop"), await world.add("laptop", "phone")];
  await world.settle();
  const moves = await world.run(
    Promise.allSettled([laptop.moveRelay(NEW), phone.moveRelay("ws://other.invalid")]),
  );
  expect(moves.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
  world.relay.down.add("relay.invalid");
  const hash = await write(world, "laptop");
  await world.until(() => has(world, "phone", hash), 10);
});
