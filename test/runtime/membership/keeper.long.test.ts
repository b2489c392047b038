/** Devices that keep their account: they grow, remove one another, disagree, and lose each other. */
import { expect, onTestFinished, test, vi } from "vitest";
import { VotingMemory } from "../../../runtime/membership/voting-memory.ts";
import { encodeRoster, readRoster } from "../../../runtime/account/roster-encoding.ts";
import { virtualClock } from "../../../runtime/index.ts";
import {
  lossCancellations,
  lossReports,
  lossSignatures,
  signLoss,
} from "../../../runtime/membership/loss.ts";
import { changedByHand, codeOf } from "../../../runtime/membership/by-hand.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";
import { proposalsIn, votedBy } from "../../../runtime/membership/proceedings.ts";
import { found } from "../stage.ts";
import { Phone, accountOf, quiet } from "./phones.ts";

test("an account starts with one device and grows, and each is asked before it does", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  await quiet(phones);
  for (const { members } of phones) expect(members).toEqual(["alice", "bob", "carol", "dave"]);
  const [, bob] = phones;
  const added = bob?.asked.map((proposal) => [proposal.from, proposal.added.map(({ id }) => id)]);
  expect(added).toEqual([
    ["alice", ["carol"]],
    ["alice", ["dave"]],
  ]);
});

test("a device without a vote gets one if a quorum wants it, and its holders are shown that", async () => {
  const phones = await accountOf("alice", "bob", "carol");
  const [alice, bob] = phones.map(found);
  if (!alice || !bob) throw new Error("there are two");
  const tablet = new Phone("tablet");
  const { votingKey, ...member } = await tablet.member(4);
  await alice.keeper.change({ add: [member] });
  await quiet(phones);
  await alice.keeper.change({ add: [{ ...member, votingKey: found(votingKey) }] });
  await quiet(phones);
  expect(bob.asked.slice(-2).map(({ added }) => added)).toMatchObject([[member], [{ votingKey }]]);
  const another = await new Phone("tablet").member(5);
  const changing = alice.keeper.change({
    add: [{ ...member, votingKey: found(another.votingKey) }],
  });
  await expect(changing).rejects.toThrow(/another voting key/);
});

test("nothing changes without a quorum: of four, three have to want it", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  const [alice, bob, carol, dave] = phones;
  for (const phone of [bob, carol]) phone.says = () => new Promise(() => undefined);
  const removal = alice.keeper.change({ remove: ["dave"] });
  await quiet(phones);
  expect(alice.members).toContain("dave");
  // Another change, which they want, comes first.
  for (const phone of [bob, carol]) phone.says = () => true;
  const other = bob.keeper.change({ remove: ["alice"] });
  await expect(removal).rejects.toThrow(/another change first/);
  await other;
  await quiet(phones);
  expect(dave.members).toEqual(["bob", "carol", "dave"]);
});

test("a question that nobody answers stands in the way of nothing else", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  await quiet(phones);
  const [alice, bob] = phones;
  for (const phone of phones.slice(1)) phone.says = () => new Promise(() => undefined);
  const removal = alice.keeper.change({ remove: ["dave"] });
  removal.catch(() => undefined);
  await quiet(phones);
  for (const phone of phones) phone.says = () => true;
  await bob.keeper.change({ remove: ["alice"] }).catch(() => undefined);
  await quiet(phones.slice(1));
  expect(bob.ledger.state.constitution.height).toBe(4);
});

test("the account names the keys that devices share, and each is asked about those that are new", async () => {
  const phones = await accountOf("alice", "bob", "carol");
  await quiet(phones);
  const [alice, bob] = phones;
  const keyOf = (keyset: string, mark: number) => {
    const bytes = new Uint8Array(32).fill(mark);
    return { keyset, groupKey: bytes, packageHash: bytes, threshold: 2, token: mark };
  };
  const [signing, dkd, renewed] = [keyOf("signing", 1), keyOf("dkd", 2), keyOf("dkd", 3)];
  await alice.keeper.change({ keys: [signing, dkd] });
  await alice.keeper.change({ keys: [renewed] });
  await quiet(phones);
  expect(bob.ledger.state.constitution.keys).toEqual([renewed, signing]);
  const asked = bob.asked.map(({ keys }) => keys);
  expect(asked.slice(-2)).toEqual([[dkd, signing], [renewed]]);
});

test("a refused change names the refusers, and can be proposed again", async () => {
  const [alice, bob] = await accountOf("alice", "bob");
  bob.says = () => false;
  for (let attempt = 0; attempt < 2; attempt += 1)
    await expect(alice.keeper.change({ remove: ["bob"] })).rejects.toThrow(/^bob refused/);
  bob.says = () => true;
  await alice.keeper.change({ remove: ["bob"] });
  expect(alice.members).toEqual(["alice"]);
});

test("a yes to a withdrawn proposal changes nothing", async () => {
  const [alice, bob] = await accountOf("alice", "bob");
  let answer: (isYes: boolean) => void = () => undefined;
  bob.says = () => new Promise((resolve) => (answer = resolve));
  const cancel = new AbortController();
  const removal = alice.keeper.change({ remove: ["bob"] }, cancel);
  await quiet([alice, bob]);
  cancel.abort();
  answer(true);
  await expect(removal).rejects.toMatchObject({ code: "Aborted", missing: ["bob"] });
  await quiet([alice, bob]);
  expect(alice.members).toEqual(["alice", "bob"]);
  bob.says = () => true;
  await alice.keeper.change({ remove: ["bob"] });
  expect(alice.members).toEqual(["alice"]);
});

test("whoever waits for a change hears that its keeper was closed", async () => {
  const [alice, bob] = await accountOf("alice", "bob");
  bob.says = () => new Promise(() => undefined);
  const removal = alice.keeper.change({ remove: ["bob"] });
  await quiet([alice, bob]);
  alice.keeper.close();
  await expect(removal).rejects.toThrow(/keeper was closed before/);
  await expect(alice.keeper.change({ remove: ["bob"] })).rejects.toThrow(/keeper was closed/);
});

test("of rival changes one is made, and nobody is stuck", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  const [alice, bob] = phones;
  const rivals = [
    alice.keeper.change({ remove: ["dave"] }),
    bob.keeper.change({ remove: ["carol"] }),
  ];
  const ends = await Promise.allSettled(rivals);
  expect(ends.map(({ status }) => status).toSorted()).toEqual(["fulfilled", "rejected"]);
  await quiet(phones);
  const [height] = phones.map(({ ledger }) => ledger.state.constitution.height);
  expect(height).toBe(4);
});

test("two that have lost the third go on where their holder puts them, and it cannot", async () => {
  const phones = await accountOf("alice", "bob", "carol");
  await quiet(phones);
  const [alice, bob, carol] = phones;
  for (const phone of [alice, bob]) carol.part(phone);
  const start = changedByHand(alice.ledger, { remove: ["carol"] });
  const scanned = readRoster(encodeRoster(start));
  expect(codeOf(scanned)).toBe(codeOf(start));
  expect(codeOf(start)).toMatch(/^\d{5} \d{5} \d{5} \d{5}$/);
  bob.part(alice);
  alice.begin(start);
  bob.begin(scanned);
  alice.meet(bob);
  const dave = new Phone("dave");
  const { height } = alice.ledger.state.constitution;
  await bob.keeper.change({ add: [await dave.member(height + 1)] });
  await quiet([alice, bob]);
  expect(alice.members).toEqual(["alice", "bob", "dave"]);
  // A device that joins now follows from there, though nobody ever voted for what was made by hand.
  dave.begin(alice.ledger.state.roster);
  dave.meet(alice);
  await quiet([alice, bob, dave]);
  expect(dave.ledger.state.hash()).toEqual(alice.ledger.state.hash());
  expect(carol.members).toEqual(["alice", "bob", "carol"]);
});

test("a vote that was kept before a crash is cast after it", async () => {
  const [alice] = await accountOf("alice");
  const { ledger, keeper, device } = alice;
  const { roster } = ledger.state;
  await keeper.change({ add: [await new Phone("bob").member(1)] });
  await keeper.settled();
  // The ledger is as it was before; what the device keeps is not.
  const again = new Phone("alice");
  const kept = await device.erasable.load("voting-key");
  await again.device.erasable.save("voting-key", found(kept));
  again.begin(roster);
  await again.keeper.settled();
  expect(again.members).toEqual(["alice", "bob"]);
});

test("one that says that it wants everything keeps nobody busy, and is removed", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave");
  await quiet(phones);
  const [alice, , carol, dave] = phones;
  carol.says = ({ removed }) => removed.some(({ id }) => id === "dave");
  dave.says = () => false;
  alice.keeper.change({ add: [await new Phone("nina").member(4)] }).catch(() => undefined);
  await quiet(phones);
  const on = alice.ledger.state.constitution.hash;
  const proposal = found(
    alice.ledger.events({ session: alice.ledger.account, type: "ProposeConstitution" }).at(-1),
  );
  const choices = [
    proposal.step.split(".")[1],
    ...Array.from({ length: 40 }, (_, at) => `${at}`.padStart(64, "0")),
  ];
  for (const choice of choices) {
    const wish = { on, round: 0, stage: "wanted", choice: found(choice) } as const;
    dave.ledger.append(factEvent(dave.ledger, dave.device, "SupportConstitution", wish, 1).bytes);
  }
  await quiet(phones);
  expect(alice.ledger.size).toBeLessThan(400);
  await carol.keeper.change({ remove: ["dave"] });
  expect(carol.members).toEqual(["alice", "bob", "carol"]);
});

test("one that proposes hundreds of changes keeps no holder busy, and is removed", async () => {
  const phones = await accountOf("alice", "bob", "carol", "mallory");
  const [alice, bob, carol, mallory] = phones;
  await quiet(phones);
  for (const phone of phones) {
    phone.asked.length = 0;
    phone.says = ({ from }) => from !== "mallory";
  }
  const tablet = await new Phone("tablet").member(4);
  for (let at = 0; at < 100; at += 1) {
    mallory.keeper.change({ add: [{ ...tablet, id: `tablet${at}` }] }).catch(() => undefined);
  }
  await expect.poll(() => proposalsIn(bob.ledger).length, { timeout: 20_000 }).toBe(100);
  await quiet(phones);
  await alice.keeper.change({ remove: ["mallory"] });
  await quiet(phones);
  for (const { members } of [alice, bob, carol]) expect(members).toEqual(["alice", "bob", "carol"]);
  const askers = bob.asked.map(({ from }) => from);
  expect(askers.filter((from) => from === "mallory")).toHaveLength(64);
  expect(askers.filter((from) => from === "alice")).toHaveLength(1);
});

test("the witness of a loss does not vote while the reporter can still sign", async () => {
  const phones = await accountOf("alice", "bob", "carol");
  const [alice, bob, carol] = phones;
  await quiet(phones);
  const as = ({ ledger, device }: typeof alice) => ({ ledger, device, time: virtualClock() });
  const loss = { on: alice.ledger.state.constitution.hash, lost: "carol" };
  const report = lossReports.write(as(alice), loss).hash;
  const next = changedByHand(bob.ledger, { remove: ["carol"] }).constitution;
  await bob.keeper.attest(
    (secret) => lossSignatures.sign(as(bob), signLoss({ ...loss, report }, next, secret)),
    false,
  );
  alice.ledger.subscribe(({ author, step }) => {
    if (author === "alice" && step.includes(".ready.")) alice.keeper.close();
  });
  carol.keeper.change({}).catch(() => undefined);
  await quiet(phones);
  const votes = (): number[] => ["bob", "carol"].map((id) => votedBy(bob.ledger, id).length);
  expect(votes()).toEqual([0, 1]);
  lossCancellations.write(as(alice), { report });
  await quiet(phones);
  expect(votes()).toEqual([1, 1]);
});

test("a keeper votes only once its key's next tree is ready", async () => {
  const [alice, bob] = await accountOf("alice", "bob");
  await quiet([alice, bob]);
  let finish = (): void => undefined;
  const renewal = new Promise<void>((resolve) => (finish = resolve));
  const prepare = vi.spyOn(VotingMemory.prototype, "prepareRenewal").mockReturnValue(renewal);
  const erase = vi.spyOn(VotingMemory.prototype, "forgetBelow");
  onTestFinished(() => void vi.restoreAllMocks());
  const removal = alice.keeper.change({ remove: ["bob"] });
  const nextHeight = bob.ledger.state.constitution.height + 1;
  await expect.poll(() => prepare.mock.calls).toEqual([[nextHeight], [nextHeight]]);
  expect(erase).not.toHaveBeenCalled();
  finish();
  await removal;
  expect(alice.members).toEqual(["alice"]);
});
