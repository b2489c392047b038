/** One device of an account that wants more than its share, and what the others' devices do without asking anybody. */
import { expect, it } from "vitest";
import { accepted, rejected } from "../../../../dsl/index.ts";
import {
  aboutKey,
  genesisProtocol,
  protectedResharingProtocol,
  resharingProtocol,
} from "../../../../protocols/index.ts";
import { groupKeyOf } from "../../../../protocols/shared-key.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { dealTrialKey } from "../../../../protocols/trial-dealer.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { baseElement } from "../../../../runtime/crypto/ristretto.ts";
import { accountSays } from "../../../../runtime/membership/account-says.ts";
import type { GroupKey, Proposal } from "../../../../runtime/index.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";

const names = ["alice", "bob", "mallory"];

/** An account that has a key, of which mallory wants to make something else; the others' holders are asked from then on. */
async function withKey() {
  const asked: Proposal[] = [];
  let isWary = false;
  const team = await teamOf(names, (name) =>
    name === "mallory"
      ? {}
      : {
          change: (proposal) => !isWary || asked.push(proposal) === 0,
          reshare: () => (isWary ? rejected("NotNow", "nobody has said so") : accepted),
        },
  );
  const [alice, bob, mallory] = team.members.map(({ account }) => account);
  if (!alice || !bob || !mallory) throw new Error("there are three");
  await team.until(alice.makeKey("sig", { members: names, threshold: 2 }));
  isWary = true;
  const share = found(await mallory.key("sig"));
  return { ...team, alice, mallory, asked, share, key: groupKeyOf(share.publicPackage, 1) };
}

it.each<[string, (key: GroupKey) => Partial<GroupKey>]>([
  ["is its own", () => ({ groupKey: baseElement })],
  ["takes one device", () => ({ threshold: 1 })],
  ["was made under a lock that nobody had", () => ({ token: 2 ** 40 })],
])("nobody's device agrees unasked that the group's key %s", async (_, lie) => {
  const { alice, mallory, asked, key, pass } = await withKey();
  const before = alice.constitution.hash;
  const proposed = { ...key, ...lie(key) };
  mallory.change({ keys: [proposed] }).catch(() => undefined);
  await pass(20);
  expect(asked).toMatchObject([{ keys: [proposed] }, { keys: [proposed] }]);
  expect(alice.constitution.hash).toBe(before);
});

it("no device makes a new key with another unasked, in the place of the one that there is", async () => {
  const { mallory, until, share } = await withKey();
  const made: KeyShare[] = [];
  const { account } = share.publicPackage;
  const run = mallory.agent.start(genesisProtocol, {
    params: { keyset: "sig", threshold: 2 },
    participants: { member: names },
    inputs: { account, save: (one) => void made.push(one) },
  });
  await expect(until(run.result)).rejects.toThrow(/does not approve of the key/);
  expect(made).toEqual([]);
});

it("no device takes a share of a key that the account does not have: another may know all of it", async () => {
  const { mallory, members, until, share } = await withKey();
  const { account } = share.publicPackage;
  const about = { account, keyset: "sig", members: ["mallory"], threshold: 1 };
  const known = dealTrialKey(about, seededEntropy("mallory's own"));
  const run = mallory.agent.start(protectedResharingProtocol, {
    participants: { proposer: "mallory", dealer: ["mallory"], member: names, voter: names },
    params: {
      key: { ...aboutKey(known.publicPackage), nextThreshold: 2 },
      lock: { lease: 600, quorum: 3, tries: 1 },
    },
    inputs: {
      account,
      key: known.shareOf("mallory"),
      keeper: mallory.keeper,
      approve: () => accepted,
      save: () => undefined,
    },
  });
  await expect(until(run.result)).rejects.toMatchObject({ code: "Aborted", blamed: [] });
  const { ledger } = found(members[0]);
  const type = "AcknowledgeSubShares";
  const have = ledger.sessions().flatMap((session) => ledger.events({ session, type }));
  expect(have.map(({ author }) => author)).toEqual(["mallory"]);
});

it("nobody is blamed for what does not fit the parameters of who opened the session: no device takes part", async () => {
  const { members, until } = await teamOf(names);
  const { account, ledger } = found(members[2]);
  const { params: _, ...unchecked } = genesisProtocol;
  const run = account.agent.start(unchecked, {
    params: { keyset: "dkd", threshold: "2" as never },
    participants: { member: names },
    inputs: { account: ledger.account, save: () => undefined },
  });
  await expect(until(run.result)).rejects.toMatchObject({ blamed: [] });
  const aborts = ledger.events({ session: run.session.id, type: "AbortGenesis" });
  expect(aborts.map(({ payload }) => payload)).toMatchObject(names.map(() => ({ blamed: [] })));
});

it("a device that is left out of the key has nothing of it any more", async () => {
  const { members, until } = await teamOf(names);
  const [alice, , left] = members;
  await until(found(alice).account.makeKey("dkd", { members: names, threshold: 2 }));
  const before = await found(left).device.erasable.load("key-shares");
  await until(
    found(alice).account.reshare("dkd", { members: ["alice", "bob"], threshold: 2 }, names),
  );
  const after = await found(left).device.erasable.load("key-shares");
  expect(found(before).length).toBeGreaterThan(100);
  expect(found(after).length).toBe(1);
});

it("a device that was closed asks its holder nothing more", async () => {
  const asked: string[] = [];
  const { members, pass } = await teamOf(names, (name) => ({
    reshare: () => {
      asked.push(name);
      return accepted;
    },
  }));
  const [alice, bob] = members.map(({ account }) => account);
  found(bob).close();
  found(alice)
    .makeKey("dkd", { members: names, threshold: 2 })
    .catch(() => undefined);
  await pass(20);
  expect(asked).toEqual(["mallory"]);
});

it("no device proposes in another's name how a key is shared: a policy may trust its own device", async () => {
  const asked: string[] = [];
  const { members, until } = await teamOf(names, (name) => ({
    reshare: ({ proposer }) => {
      if (name === "alice") asked.push(proposer);
      return accepted;
    },
  }));
  const [alice, , mallory] = members.map(({ account }) => account);
  await until(found(alice).makeKey("dkd", { members: names, threshold: 3 }));
  asked.length = 0;
  const key = found(await found(mallory).key("dkd"));
  const run = found(mallory).agent.start(resharingProtocol, {
    participants: { proposer: "alice", dealer: names, member: names },
    params: { ...aboutKey(key.publicPackage), nextThreshold: 2 },
    inputs: {
      account: key.publicPackage.account,
      key,
      approve: () => accepted,
      save: () => undefined,
    },
  });
  await expect(until(run.result)).rejects.toThrow(/did not propose the change/);
  expect(asked).toEqual([]);
});

it("where nothing comes of a resharing, the next one need not wait for the end of the lock", async () => {
  let isWary = false;
  const { members, until } = await teamOf(names, () => ({
    reshare: () => (isWary ? rejected("NotNow", "nobody has said so") : accepted),
  }));
  const [alice, bob] = members.map(({ account }) => account);
  await until(found(alice).makeKey("dkd", { members: names, threshold: 2 }));
  isWary = true;
  const sharing = { members: names, threshold: 2 };
  await expect(until(found(alice).reshare("dkd", sharing, names))).rejects.toMatchObject({
    blamed: [],
  });
  isWary = false;
  await until(found(bob).reshare("dkd", sharing, names));
  // The refused attempt never took the lock.
  expect(found(bob).constitution.keys).toMatchObject([{ keyset: "dkd", token: 1 }]);
});

it("a device that restarts while it shares a key has the account go by the new package", async () => {
  const { members, until, restart } = await teamOf(names);
  const { account: alice, ledger } = found(members[0]);
  const sharing = { members: names, threshold: 2 };
  await until(alice.makeKey("dkd", sharing));
  const dealt = new Promise<void>((resolve) => {
    ledger.subscribe(({ type }) => {
      if (type === "DistributeSubShare") resolve();
    });
  });
  alice.reshare("dkd", sharing, names).catch(() => undefined);
  await until(dealt);
  const again = await restart("alice");
  await until(accountSays(again.ledger, () => found(again.account.constitution.keys[0]).token > 0));
  expect(await again.account.key("dkd")).toBeDefined();
});

it("what cannot be is said before anybody does anything", async () => {
  const { members, until } = await teamOf(names);
  const { account } = found(members[0]);
  const sharing = { members: names, threshold: 2 };
  const request = { application: "mail", context: "" };
  const none = /alice: the account has no dkd key; it has no keys yet. Generate it with makeKey/;
  await expect(account.derive(request, names)).rejects.toThrow(none);
  await expect(account.reshare("dkd", sharing, names)).rejects.toThrow(none);
  await until(account.makeKey("sig", sharing));
  await expect(account.reshare("dkd", sharing, names)).rejects.toThrow(/it has these keys: sig/);
  await expect(account.makeKey("sig", sharing)).rejects.toThrow(/already has a sig key. Use that/);
  await until(account.makeKey("dkd", sharing));
  await expect(account.derive(request, [...names, "bab"])).rejects.toThrow(/has no device 'bab'/);
  const few = /alice cannot use the key: alice, bob, mallory have shares, and 2 are needed/;
  await expect(account.derive(request, ["alice"])).rejects.toThrow(few);
  await expect(account.derive(request, ["bob", "mallory"])).rejects.toThrow(
    /including this device/,
  );
  await expect(account.change({ remove: ["bab"] })).rejects.toThrow(
    /'bab' cannot be removed because it is not a member/,
  );
});

it("a new device can derive a key from the moment that it has a share of it", async () => {
  const { members, until } = await teamOf(names);
  const [alice, bob, mallory] = members.map(({ account }) => account);
  if (!alice || !bob || !mallory) throw new Error("there are three");
  const request = { application: "mail", context: "" };
  await until(alice.makeKey("dkd", { members: ["alice", "bob"], threshold: 2 }));
  const before = await until(bob.derive(request, ["alice", "bob"]));
  const wider = { members: names, threshold: 3 };
  const tooFew = alice.reshare("dkd", wider, ["alice", "bob"]);
  await expect(tooFew).rejects.toThrow("the change needs 3 voting devices, and 2 are on");
  const sharing = alice.reshare("dkd", wider);
  const hasShare = async (): Promise<void> => {
    while ((await mallory.shares.latest("dkd")) === undefined) await new Promise(setImmediate);
  };
  const derived = hasShare().then(() => mallory.derive(request, names));
  expect(await until(derived)).toEqual(before);
  await until(sharing);
});

it("a device that goes off while it leaves another out does so when it is on again", async () => {
  const all = [...names, "carl"];
  const team = await teamOf(all);
  const { account: alice, ledger } = found(team.members[0]);
  await team.until(alice.makeKey("dkd", { members: all, threshold: 2 }));
  alice.removeDevice("mallory").catch(() => undefined);
  const isLocked = () => ledger.state.lock("resharing") !== undefined;
  await team.until(accountSays(ledger, isLocked));
  const { ledger: later } = await team.restart("alice");
  const isWithout = () => later.state.member("mallory") === undefined;
  await team.until(accountSays(later, isWithout));
  expect(later.state.constitution.keys).toMatchObject([{ keyset: "dkd", token: 1 }]);
  await team.pass(50);
  expect(later.state.lock("resharing")?.isReleased).toBe(true);
  expect(later.state.constitution.height).toBe(2);
});
