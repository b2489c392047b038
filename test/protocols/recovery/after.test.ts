/** What an account is after its recovery: the new device has its keys and its vote, and a lost one has nothing. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import {
  aboutKey,
  protectedResharingProtocol,
  resharingProtocol,
} from "../../../protocols/index.ts";
import { recoveredRoster } from "../../../protocols/recovery/account.ts";
import type { KeyShare } from "../../../protocols/index.ts";
import type { AccountRecovery } from "../../../protocols/recovery/context.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import { factEvent, voteEvent } from "../../../runtime/membership/propose.ts";
import {
  AccountKeeper,
  DeviceAgent,
  MemoryLedger,
  changedByHand,
  codeOf,
  publicSide,
} from "../../../runtime/index.ts";
import { makeVotingKey } from "../../../runtime/membership/voting-memory.ts";
import {
  deviceNames,
  found,
  makeDevice,
  outcomeOf,
  stageOf,
  untilOver,
} from "../../runtime/stage.ts";
import { deriveAll, dkdSession, keyOf, referenceKey, undivided } from "../fleet.ts";
import { begin, sceneOf, votesOf } from "./scene.ts";
import type { Scene } from "./scene.ts";

const erin = makeDevice("erin");
const ticket = { serial: 0, sessionEpoch: 0, digest: new Uint8Array(32), expires: 1000 };

let scene: Scene;
let ledger: MemoryLedger;
let keeper: AccountKeeper;
let share: KeyShare;

/** Alice has lost her phone; bob, carol and dave give her account to erin, her new one. */
beforeAll(async () => {
  scene = sceneOf(2, 3);
  const { stage } = scene;
  const old = stage.ledger("alice");
  for (const id of ["alice", "erin"]) {
    old.append(factEvent(old, makeDevice(id), "CachePresenceTicket", ticket, 0).bytes);
  }
  const votingKey = await makeVotingKey(erin, 2);
  const running = begin(scene, {
    params: { add: [{ device: "erin", signingKey: erin.signing.publicKey, votingKey }] },
    inputs: { erin: { publicVotingKey: votingKey } },
  });
  await untilOver(stage);
  const [result] = Object.values(await running.endings).map((ending) => outcomeOf(ending).result);
  share = found(scene.kept["erin"]);
  ledger = new MemoryLedger(recoveredRoster(old, result as AccountRecovery));
  for (const session of old.sessions()) {
    for (const { bytes } of old.events({ session })) ledger.restore(bytes);
  }
  const fail = (error: unknown) => {
    throw error;
  };
  keeper = new AccountKeeper({
    device: erin,
    ledger,
    time: stage.clock,
    onError: fail,
    approve: () => true,
  });
});

afterAll(() => keeper.close());

it("is what the guardians were asked for, by the code that they compared", () => {
  const codes = new Set(scene.asked.map(({ code }) => code));
  expect([...codes]).toEqual([codeOf(ledger.state.roster)]);
  expect(scene.asked[0]).toMatchObject({
    sponsor: "bob",
    add: ["erin"],
    remove: ["alice"],
    threshold: 1,
  });
  const { members, voters, former } = ledger.state.constitution;
  expect(members.map(({ id }) => id)).toEqual(["bob", "carol", "dave", "erin"]);
  expect(voters.map(({ id }) => id)).toEqual(["erin"]);
  expect(former.map(({ id }) => id)).toEqual(["alice"]);
});

it("derives the keys that it did before", async () => {
  const shares: readonly KeyShare[] = deviceNames.map(() => share);
  const stage = stageOf(5, "shared", ledger.state.roster);
  const session = dkdSession(stage, shares, ["erin"]);
  const [ending] = await deriveAll(stage, session, shares, ["erin"]);
  expect(keyOf(ending)).toEqual(referenceKey(scene.shares));
});

it("refuses old presence tickets, once the new device has ended the session epoch", async () => {
  expect(ledger.state.ticket("erin")).toBeDefined();
  // The lost device is no member, whatever the session epoch.
  expect(ledger.state.ticket("alice")).toBeUndefined();
  await keeper.vote(() => ({ type: "BumpSessionEpoch", payload: { to: 1 } }));
  expect(ledger.state.sessionEpoch).toBe(1);
  expect(ledger.state.ticket("erin")).toBeUndefined();
});

it("goes by the new package, once the new device has shared the key anew", async () => {
  let isOver = false;
  const run = new DeviceAgent({ device: erin, ledger, time: scene.stage.clock }).start(
    protectedResharingProtocol,
    {
      params: {
        key: { ...aboutKey(share.publicPackage), nextThreshold: 1 },
        lock: { lease: 600, quorum: 1, tries: 3 },
      },
      participants: { proposer: "erin", dealer: ["erin"], member: ["erin"], voter: ["erin"] },
      inputs: {
        account: ledger.account,
        key: share,
        keeper,
        approve: () => accepted,
        save: (next) => void (share = next),
        adopt: (key) => keeper.change({ keys: [key] }),
      },
    },
  );
  const end = () => (isOver = true);
  run.result.then(end, end);
  // Rivals for the lock have some time to ask for it, too.
  for (const clock = scene.stage.clock; !isOver; clock.jump()) await scene.stage.settle();
  await run.result;
  const { publicPackage } = share;
  expect(ledger.state.constitution.keys).toMatchObject([aboutKey(publicPackage)]);
  expect(publicPackage.groupKey).toEqual(found(scene.shares[0]).publicPackage.groupKey);
});

it("gives its guardians other shares, who can recover it again", async () => {
  const agentOf = (id: string) =>
    new DeviceAgent({ device: makeDevice(id), ledger, time: scene.stage.clock });
  const member = scene.cast.guardians;
  const kept = new Map<string, KeyShare>();
  const common = { account: ledger.account, approve: () => accepted };
  const run = agentOf("erin").start(resharingProtocol, {
    params: { ...aboutKey(share.publicPackage), nextThreshold: 2 },
    participants: { proposer: "erin", dealer: ["erin"], member },
    inputs: { ...common, key: share, save: () => undefined },
  });
  const joined = member.map((id) => {
    const agent = agentOf(id);
    const [invitation] = agent.invitations(resharingProtocol).now();
    const inputs = { ...common, save: (next: KeyShare) => void kept.set(id, next) };
    return agent.join(found(invitation), { inputs }).result;
  });
  await Promise.all([run.result, ...joined]);
  const shares = member.map((id) => found(kept.get(id)));
  expect(undivided(shares)).toEqual(undivided(scene.shares));
  for (const [at, { secret }] of shares.entries()) {
    expect(secret).not.toEqual(scene.shares[at]?.secret);
  }
});

it("has nothing of what the lost device says or votes for from then on", () => {
  const old = scene.stage.ledger("alice");
  const later = { ...ticket, serial: 1 };
  const said = factEvent(old, makeDevice("alice"), "CachePresenceTicket", later, 99);
  expect(ledger.append(said.bytes)).toMatchObject({ reason: "NotAMember" });
  const state = ledger.state.hash();
  const voter = { id: "alice", voting: votesOf("alice", 0) };
  const changed = changedByHand(old, { add: [publicSide(makeDevice("grace"))] });
  const constitution = plainConstitution(changed.constitution);
  ledger.append(voteEvent(old, voter, "BumpSessionEpoch", { to: 9 }, 99).bytes);
  ledger.append(voteEvent(old, voter, "AdoptConstitution", { constitution }, 99).bytes);
  expect(ledger.state.hash()).toEqual(state);
});

it("does not take the lost device back, under its name or with its key", () => {
  const alice = publicSide(makeDevice("alice"));
  const again = { ...publicSide(makeDevice("grace")), id: "alice" };
  for (const back of [alice, again, { ...alice, id: "anne" }]) {
    const add = [back];
    expect(() => changedByHand(ledger, { add })).toThrow(/a removed member|share a signing key/);
  }
});
