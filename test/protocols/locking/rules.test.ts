/** What an honest voter does not vote for, since somebody could still get the lock by an earlier vote of its own. */
import { expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import { takeLockScripts } from "../../../protocols/locking/index.ts";
import { canGrant } from "../../../protocols/locking/rules.ts";
import type { Grant } from "../../../protocols/locking/rules.ts";
import { votingKeyOf } from "../../../runtime/crypto/voting-key.ts";
import { accountRoster, openSession, publicSide } from "../../../runtime/index.ts";
import {
  errorOf,
  found,
  makeDevice,
  stageOf,
  untilOver,
  keeperIn,
  votesOfAlice,
} from "../../runtime/stage.ts";
import { RivalDevices, operation } from "../rivals.ts";

const grant = (holder: string, token: number, from: number): Grant => ({
  operation,
  holder,
  session: "ab",
  token,
  from,
  lease: 20,
});

it("a guardian: it could lock out the devices", async () => {
  const [alice, bob] = ["alice", "bob"].map((id) => publicSide(makeDevice(id)));
  const votes = { votingKey: votingKeyOf(votesOfAlice) };
  const guardian = { ...found(bob), kind: "guardian" } as const;
  const stage = stageOf(2, "shared", accountRoster([{ ...found(alice), ...votes }, guardian]));
  const session = openSession({
    roster: stage.roster,
    script: takeLockScripts.holder,
    nonce: new Uint8Array(16),
    params: { operation, lease: 20, quorum: 1, tries: 1 },
    participants: { holder: "bob", voter: ["alice"] },
  });
  const play = (device: string, script: Script) => {
    const inputs = { keeper: keeperIn(stage, device) };
    return stage.play({ script, scripts: takeLockScripts, session, device, inputs });
  };
  const running = [play("bob", takeLockScripts.holder), play("alice", takeLockScripts.voter)];
  await untilOver(stage);
  for (const ending of await Promise.all(running)) expect(errorOf(ending).blamed).toEqual([]);
  expect(stage.ledger("alice").state.lock(operation)).toBeUndefined();
});

it("two locks of one time, until the first is over or was done without", async () => {
  const { world } = new RivalDevices(1, 4);
  const [alice, carol] = ["alice", "carol"].map((id) => world.device(id).keeper);
  if (!alice || !carol) throw new Error("there are four");
  await carol.vote(() => ({ type: "GrantOperationLock", payload: grant("alice", 1, 0) }));
  await carol.vote(() => ({ type: "GrantOperationLock", payload: grant("dave", 3, 25) }));
  const can = (token: number, from: number): boolean =>
    canGrant(carol.ledger, { device: "carol", epoch: from }, grant("bob", token, from));
  expect([can(4, 19), can(4, 44), can(4, 45)]).toEqual([false, false, true]);
  // It does not go back, whatever the time.
  expect([can(2, 50), can(3, 50)]).toEqual([false, false]);
  world.device("dave").keeper.release(operation, 3);
  await world.heal();
  expect([can(4, 19), can(4, 20)]).toEqual([false, true]);
  alice.release(operation, 1);
  await world.heal();
  expect([can(4, 0), can(3, 0)]).toEqual([true, false]);
  expect(carol.ledger.state.lock(operation)).toBeUndefined();
});

it("a lock that others have given, either: the account may have other devices by then", async () => {
  const { world } = new RivalDevices(1, 4);
  for (const id of ["alice", "bob", "carol"])
    await world
      .device(id)
      .keeper.vote(() => ({ type: "GrantOperationLock", payload: grant("alice", 1, 0) }));
  await world.heal();
  const { ledger } = world.device("dave").keeper;
  const can = (from: number): boolean =>
    canGrant(ledger, { device: "dave", epoch: from }, grant("bob", 2, from));
  expect([can(19), can(20)]).toEqual([false, true]);
});
