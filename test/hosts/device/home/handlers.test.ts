import { expect, it } from "vitest";
import type { HomeChange } from "../../../../hosts/device/index.ts";
import { bookseller } from "../../../fixtures/protocols/bookseller/generated/bookseller.protocol.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { World } from "../world/world.ts";

const inputs = {
  title: "Dune",
  address: "Home",
  budget: 900,
  prices: new Map([["Dune", 800]]),
  nextDelivery: "2030-01-07",
};
const order = { participants: { buyer: "laptop", seller: "phone" }, inputs, pace: 100 };

it("a handler joins, declines, and resumes the sessions that a crash interrupted", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"]);
  const phone = world.home("phone");
  let stop = phone.handle(bookseller, () => ({ decline: "closed on Sundays" }));
  expect(() => phone.handle(bookseller, () => ({ inputs }))).toThrow(/already has a handler/);
  await expect(world.run(laptop.start(bookseller, order).result)).rejects.toThrow(
    /closed on Sundays/,
  );
  stop();
  stop = phone.handle(bookseller, () => Promise.reject(new Error("database password")));
  await expect(world.run(laptop.start(bookseller, order).result)).rejects.toThrow(
    /its handler failed/,
  );
  expect(String(world.device("phone").errors.splice(0))).toMatch(/database password/);
  stop();
  stop = phone.handle(bookseller, () => null as never);
  await expect(world.run(laptop.start(bookseller, order).result)).rejects.toThrow(
    /its handler failed/,
  );
  expect(String(world.device("phone").errors.splice(0))).toMatch(/returned no object/);
  stop();

  const { session } = laptop.start(bookseller, order);
  await world.settle();
  world.crash("laptop");
  const saved: string[] = [];
  for (const home of [phone, await world.open("laptop")])
    home.handle(bookseller, (invitation) => ({
      inputs,
      save: () => void saved.push(invitation.session.id),
    }));
  await world.settle();
  expect(saved).toEqual([session.id, session.id]);
  expect(world.errors).toEqual([]);
});

it("handlers, invitation loops and subscribers outlive adopt, and handlers a restore", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone", "tablet"]);
  const phone = world.home("phone");
  const { agent } = phone.account;
  const joined = agent
    .invitations(bookseller)
    .next()
    .then((invitation) => agent.join(invitation, { inputs }).result);
  laptop.handle(bookseller, () => ({ inputs }));
  const changes: HomeChange[] = [];
  laptop.subscribe((change) => changes.push(change));
  await world.close("tablet");
  const roster = changedByHand(agent.ledger, { remove: ["tablet"] });
  await Promise.all([laptop.adopt(roster), phone.adopt(roster)]);
  expect(changes).toEqual([
    { kind: "connections", connected: ["phone"] },
    { kind: "members", members: roster.constitution.members },
  ]);
  await world.run(Promise.all([joined, laptop.start(bookseller, order).result]));
  await world.run(phone.start(bookseller, order).result);

  const stale = changedByHand(agent.ledger, {});
  await world.run(laptop.makeKey("dkd", { members: ["laptop"], threshold: 1 }));
  expect(changes.at(-1)).toMatchObject({ kind: "keys", keys: [{ keyset: "dkd" }] });
  await expect(laptop.adopt(stale)).rejects.toThrow(/would undo a change/);

  world.restore("phone", world.backup("phone"));
  world.offline("phone");
  const restored = await world.open("phone");
  restored.handle(bookseller, () => ({ inputs }));
  await expect(restored.account.agent.invitations(bookseller).next()).rejects.toThrow(/read-only/);
  world.online("phone");
  await world.run(laptop.start(bookseller, order).result);
});
