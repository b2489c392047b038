/** Consensus among four devices, of which one agrees and then goes to sleep. */
import { expect, test } from "vitest";
import type { Proposal } from "../../../runtime/membership/proceedings.ts";
import { Phone, accountOf, quiet } from "./phones.ts";

const adds =
  (id: string) =>
  ({ added }: Proposal) =>
    added.some((member) => member.id === id);
const never = () => new Promise<boolean>(() => undefined);

/** Bob answers only after `sleep`, so that no quorum forms while Carol is awake. */
async function family() {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  const [alice, bob, carol, dave] = phones;
  await quiet(phones);
  let release = (): void => undefined;
  const isAsleep = new Promise<void>((resolve) => (release = resolve));
  const propose = async (from: Phone, id: string, expires?: number) => {
    const change = { add: [await new Phone(id).member(4)] };
    return () => from.keeper.change(change, { expires });
  };
  const sleep = async () => {
    await quiet(phones);
    for (const other of [alice, bob]) carol.part(other);
    dave.part(carol);
    release();
    await quiet(phones);
  };
  const wake = async () => {
    for (const other of [alice, bob, dave]) carol.meet(other);
    await quiet(phones);
  };
  return { alice, bob, dave, isAsleep, propose, sleep, wake };
}

test.each([
  ["refuses", () => false],
  ["does not answer", never],
])("a change is adopted when the sleeper returns, although the fourth %s", async (_, says) => {
  const { alice, bob, dave, isAsleep, propose, sleep, wake } = await family();
  [bob.says, dave.says] = [() => isAsleep.then(() => true), says];
  const change = (await propose(alice, "tablet"))();
  await sleep();
  expect(alice.members).not.toContain("tablet");
  await wake();
  expect(dave.members).toContain("tablet");
  await change;
});

test("one of two rival changes is adopted when the sleeper returns whom both need", async () => {
  const { alice, bob, dave, isAsleep, propose, sleep, wake } = await family();
  bob.says = (proposal) => isAsleep.then(() => adds("tablet")(proposal));
  dave.says = (proposal) => isAsleep.then(() => adds("watch")(proposal));
  const calls = [await propose(alice, "tablet"), await propose(alice, "watch")];
  const outcomes = Promise.allSettled(calls.map((call) => call()));
  await sleep();
  expect(alice.members).toHaveLength(4);
  await wake();
  expect(dave.members).toHaveLength(5);
  expect((await outcomes).map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
});

test("an expired change names the device that has not answered, and not the one that has refused", async () => {
  const { alice, bob, dave, propose, sleep } = await family();
  [bob.says, dave.says] = [never, () => false];
  const change = (await propose(alice, "tablet", 100))();
  await sleep();
  alice.clock.advance(100);
  await expect(change).rejects.toMatchObject({ reason: "Expired", missing: ["bob"] });
});
