/** After a theft: another key in the place of the one that the account has. */
import { expect, it } from "vitest";
import { accepted } from "../../../../dsl/index.ts";
import { payment } from "../../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import { accountSays } from "../../../../runtime/membership/account-says.ts";
import type { Proposal } from "../../../../runtime/index.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";

const names = ["alice", "bob", "mallory"];
const sharing = { members: names, threshold: 2 };
const mail = { application: "mail", context: "" };

it("nobody helps with a key that was replaced, and its holders were asked", async () => {
  const asked: boolean[] = [];
  const changes: Proposal[] = [];
  const { members, until } = await teamOf(names, (name) =>
    name === "bob"
      ? {
          reshare: ({ replaces }) => (asked.push(replaces), accepted),
          change: (proposal) => changes.push(proposal) > 0,
        }
      : {},
  );
  const [alice, bob, mallory] = members.map(({ account }) => account);
  if (!alice || !bob || !mallory) throw new Error("there are three");
  await until(alice.makeKey("dkd", sharing));
  const before = await until(alice.derive(mail, names));
  const stolen = found(await mallory.key("dkd"));
  const about = aboutKey(stolen.publicPackage);
  await until(alice.replaceKey("dkd", sharing));
  expect(asked).toEqual([false, true]);
  expect(changes).toMatchObject([{ keys: [{ token: 0 }] }, { keys: [{ token: 1 }] }]);
  const after = await until(bob.derive(mail, names));
  expect(after.secretKey).not.toEqual(before.secretKey);
  for (const one of [alice, bob]) expect(await one.shares.of(about.packageHash)).toBeUndefined();
  const run = mallory.agent.start(resharingProtocol, {
    participants: { proposer: "mallory", dealer: names, member: ["mallory"] },
    params: { ...about, nextThreshold: 1 },
    inputs: {
      account: stolen.publicPackage.account,
      key: stolen,
      approve: () => accepted,
      save: () => undefined,
    },
  });
  await expect(until(run.result)).rejects.toMatchObject({ code: "Aborted" });
});

it("two devices that replace a key at once end with one", async () => {
  const { members, until } = await teamOf(names);
  const [alice, bob] = members.map(({ account }) => account);
  if (!alice || !bob) throw new Error("there are three");
  await until(alice.makeKey("dkd", sharing));
  const both = [alice, bob].map((one) => one.replaceKey("dkd", sharing));
  const ends = await until(Promise.allSettled(both));
  expect(ends.map(({ status }) => status).toSorted()).toEqual(["fulfilled", "rejected"]);
  const late = ends.find((end) => end.status === "rejected");
  expect(String(late?.reason)).toMatch(/another device has made a new dkd key meanwhile. Use that/);
  expect(alice.constitution.keys).toMatchObject([{ keyset: "dkd", token: 1 }]);
  const keys = [alice, bob].map((one) => until(one.derive(mail, names)));
  const [first, second] = await Promise.all(keys);
  expect(first).toEqual(second);
});

it("a device that was away follows, and the thief's leaves the account with the old key", async () => {
  const on = [...names, "carl"];
  const stay = [...on, "zoe"];
  const team = await teamOf([...stay, "thief"]);
  const { members, until } = team;
  const { account: alice } = found(members[0]);
  await until(alice.makeKey("dkd", { members: [...stay, "thief"], threshold: 2 }));
  const old = found(alice.constitution.keys[0]).packageHash;
  found(members[4]).kill();
  await until(alice.replaceKey("dkd", { members: on, threshold: 2, remove: ["thief"] }, on));
  const { account: zoe, ledger } = await team.restart("zoe");
  expect(await zoe.shares.of(old)).toBeDefined();
  await until(accountSays(ledger, () => found(zoe.constitution.keys[0]).token > 0));
  expect(zoe.constitution.devices.map(({ id }) => id)).toEqual(stay.toSorted());
  await until(alice.reshare("dkd", { members: stay, threshold: 2 }));
  expect(await zoe.shares.of(old)).toBeUndefined();
  const again = await until(zoe.derive(mail, ["bob", "zoe"]));
  expect(again).toEqual(await until(alice.derive(mail, ["alice", "bob"])));
});

it("where a device goes off while it replaces a key, another can do it at once", async () => {
  const { members, until, restart } = await teamOf(names);
  const [{ account: alice, ledger }, { account: bob }] = [found(members[0]), found(members[1])];
  await until(alice.makeKey("dkd", sharing));
  const isLocked = () => ledger.state.lock("resharing") !== undefined;
  alice.replaceKey("dkd", sharing).catch(() => undefined);
  await until(accountSays(ledger, isLocked));
  await restart("alice");
  await until(bob.replaceKey("dkd", sharing));
  expect(bob.constitution.keys).toMatchObject([{ keyset: "dkd", token: 2 }]);
});

it("the group signs with the key that took the place of another", async () => {
  const { members, until } = await teamOf(names);
  const [alice, bob] = members.map(({ account }) => account);
  if (!alice || !bob) throw new Error("there are three");
  await until(alice.makeKey("sig", sharing));
  await until(alice.replaceKey("sig", sharing));
  const order = { bill: "tea", amount: 3 };
  const inputs = { limit: 10 };
  const participants = { treasurer: "alice", member: ["alice", "bob"] };
  const asked = alice.agent.start(payment, { params: order, participants, inputs });
  bob.agent.join(await until(bob.agent.invitations(payment).next()), { inputs });
  expect(await until(asked.result)).toEqual(order);
});

it("there is nothing to replace where the account has no such key", async () => {
  const { members } = await teamOf(names);
  const none = /the account has no dkd key; it has no keys yet. Generate it with makeKey/;
  await expect(found(members[0]).account.replaceKey("dkd", sharing)).rejects.toThrow(none);
});
