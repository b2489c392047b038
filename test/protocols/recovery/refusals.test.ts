/** Who cannot have an account recovered, and what they are told. */
import { describe, expect, it } from "vitest";
import { recoveringRoster } from "../../../protocols/recovery/account.ts";
import { recoveryScripts } from "../../../protocols/recovery/index.ts";
import type { RecoveryDevice, RecoveryParams } from "../../../protocols/index.ts";
import { signEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger, changedByHand, publicSide } from "../../../runtime/index.ts";
import { mapPayloads } from "../../../runtime/simulator/edit.ts";
import { votingKeyOf } from "../../../runtime/crypto/voting-key.ts";
import { errorOf, found, makeDevice, outcomeOf, untilOver } from "../../runtime/stage.ts";
import type { Ending } from "../../runtime/stage.ts";
import { undivided } from "../fleet.ts";
import { leaksOf } from "../leaks.ts";
import { begin, cooldown, dealers, sceneOf, votesOf, written } from "./scene.ts";
import type { Changes, Scene } from "./scene.ts";

const no: Partial<RecoveryDevice> = { confirm: () => false };
/** Runs a recovery that no new device gets anything from. */
async function failed(scene: Scene, changes: Changes): Promise<Readonly<Record<string, Ending>>> {
  const { endings } = begin(scene, changes);
  await untilOver(scene.stage);
  expect(scene.kept).toEqual({});
  return endings;
}

describe("guardians", () => {
  it("start a recovery, and no stranger does: the ledger has nothing of theirs", () => {
    const scene = sceneOf(2, 3);
    expect(() => begin(scene, { participants: { sponsor: "grace" } })).toThrow(/no device 'grace'/);
    const { session } = begin(scene, { off: scene.stage.devices.map(({ id }) => id) });
    const stranger = makeDevice("grace");
    const body = {
      version: 1 as const,
      account: scene.before.account,
      session: session.id,
      author: stranger.id,
      step: "Initiate",
      iteration: 0,
      nonce: 0,
      parents: [],
      epoch: 0,
      type: "InitiateRecovery",
      payload: {},
      authorization: { kind: "guardian" as const },
    };
    const event = signEvent(body, stranger.signing.secretKey);
    expect(scene.stage.ledger("alice").append(event.bytes)).toMatchObject({
      status: "quarantined",
      reason: "UnknownAuthor",
    });
  });

  it("do not count where the session does not name them", async () => {
    const scene = sceneOf(2, 3);
    const { session } = begin(scene, { off: scene.stage.devices.map(({ id }) => id) });
    expect(session.participants["guardian"]).toEqual(["bob", "carol", "dave"]);
    const listed = { participants: { guardian: ["bob", "carol"] }, inputs: { carol: no } };
    const running = begin(scene, listed);
    // Dave was not asked, and says yes.
    const { stage, shares } = scene;
    const inputs = {
      ledger: stage.ledger("dave"),
      key: found(shares[2]),
      cooldown,
      confirm: () => true,
    };
    void stage.play({
      script: recoveryScripts.guardian,
      scripts: recoveryScripts,
      inputs,
      session: running.session,
      device: "dave",
    });
    await untilOver(stage);
    const { "sponsor of bob": ending } = await running.endings;
    expect(errorOf(ending).what).toMatch(/only 1 of 2 devices can still contribute/);
    expect(dealers(scene)).toEqual([]);
  });

  it("count once, however often they approve or are named", async () => {
    const scene = sceneOf(2, 3);
    expect(() => begin(scene, { participants: { guardian: ["bob", "bob"] } })).toThrow(/twice/);
    const { endings, session } = begin(scene, { off: ["alice", "carol", "dave"] });
    await scene.stage.settle();
    const ledger = scene.stage.ledger("bob");
    const [own] = ledger.events({ session: session.id, step: "CollectGuardianApproval" });
    const { hash, bytes: _, ...body } = found(own);
    const nonce = ledger.nextNonce("bob", session.id);
    const again = { ...body, nonce, previous: hash, parents: [hash] };
    const event = signEvent(again, makeDevice("bob").signing.secretKey);
    expect(ledger.append(event.bytes).status).toBe("admitted");
    await untilOver(scene.stage);
    expect(errorOf((await endings)["sponsor of bob"]).what).toMatch(/^1 of 2 events arrived/);
  });

  it("are none any more once they were removed", () => {
    const scene = sceneOf(2, 3);
    const without = changedByHand(scene.stage.ledger("bob"), { remove: ["dave"] });
    const ledger = new MemoryLedger(without);
    const changed = { ...scene, stage: { ...scene.stage, ledger: () => ledger } };
    const participants = { guardian: scene.cast.guardians };
    expect(() => begin(changed, { participants })).toThrow(/no device 'dave'/);
    const { session } = begin(changed, { off: without.constitution.members.map(({ id }) => id) });
    expect(session.participants["guardian"]).toEqual(["bob", "carol"]);
  });

  it("who say no, or nothing, keep their shares, and the others are enough", async () => {
    const scene = sceneOf(2, 4);
    const { endings } = begin(scene, { inputs: { carol: no }, off: ["alice", "dave"] });
    await untilOver(scene.stage);
    const { "guardian of carol": refusing, ...others } = await endings;
    expect(errorOf(refusing).what).toMatch(/its approval was not counted/);
    for (const ending of Object.values(others)) expect(outcomeOf(ending).blamed).toEqual([]);
    expect(dealers(scene)).toEqual(["bob", "erin"]);
  });

  it("below their quorum reveal nothing", async () => {
    const scene = sceneOf(2, 3);
    const endings = await failed(scene, { inputs: { carol: no, dave: no } });
    for (const ending of Object.values(endings)) expect(errorOf(ending).blamed).toEqual([]);
    expect(dealers(scene)).toEqual([]);
    const secrets = Object.fromEntries(scene.shares.map(({ secret }, at) => [`${at}`, secret]));
    const all = { ...secrets, key: undivided(scene.shares) };
    expect(
      leaksOf([...written(scene).map(({ bytes }) => bytes), ...scene.stage.notices], all),
    ).toEqual([]);
  });
});

it("a share that was dealt in one recovery is none in another, and its dealer is named", async () => {
  const scene = sceneOf(2, 3);
  const off = ["alice", "dave"];
  begin(scene, { off });
  await untilOver(scene.stage);
  const old = found(
    written(scene).find(({ step, author }) => step === "DistributeSubShare" && author === "bob"),
  );
  const replaying = mapPayloads(recoveryScripts.guardian, ({ label }, honest) =>
    label === "DistributeSubShare" ? old.payload : honest,
  );
  const { endings } = begin(scene, { off, nonce: 1, scripts: { "guardian of bob": replaying } });
  await untilOver(scene.stage);
  const { blamed } = errorOf((await endings)["seeker of erin"]);
  expect(blamed).toMatchObject([{ device: "bob", reason: "BadShare" }]);
});

it("nobody gets anything where a new device finds that its vote is to be another's", async () => {
  const scene = sceneOf(2, 3, { seekers: 2 });
  const publicVotingKey = votingKeyOf(votesOf("erin", 1));
  const endings = await failed(scene, { inputs: { erin: { publicVotingKey } } });
  expect(errorOf(endings["seeker of erin"]).what).toMatch(/does not list this device's voting key/);
  for (const ending of Object.values(endings)) expect(errorOf(ending).blamed).toEqual([]);
});

it("new devices belong to the account before they are asked for, and have no vote then", () => {
  const { before } = sceneOf(2, 3);
  const ledger = new MemoryLedger(before);
  const grace = { ...publicSide(makeDevice("grace")), votingKey: votingKeyOf(votesOf("grace", 0)) };
  const { constitution } = recoveringRoster(ledger, [grace]);
  expect(constitution.devices.map(({ id }) => id)).toEqual(["alice", "grace"]);
  expect(constitution.voters.map(({ id }) => id)).toEqual(["alice"]);
  const alice = { ...grace, id: "alice" };
  expect(() => recoveringRoster(ledger, [alice])).toThrow(
    /alice is already a member of the account/,
  );
});

describe("a guardian takes no part, whatever its holder would say, where", () => {
  const other = votingKeyOf(votesOf("mallory", 2));
  const graceKey = makeDevice("grace").signing.publicKey;
  it.each<[string, Changes & { params?: Partial<RecoveryParams> }, RegExp, number?]>([
    [
      "the cooldown is short",
      { params: { cooldown: 47 } },
      /is 47 epochs and this guardian's is 48 epochs/,
    ],
    [
      "many vetoes are needed",
      { params: { vetoes: 2 } },
      /more vetoes than this guardian's limit of 1/,
    ],
    [
      "a device is not asked that could veto",
      { participants: { owner: ["alice"] } },
      /the session omits a device that can veto/,
    ],
    [
      "one device is to get the key, and another one the vote",
      { params: { add: [{ device: "grace", signingKey: graceKey, votingKey: other }] } },
      /new devices differ from those that it adds/,
    ],
  ])("%s", async (_, changes, why) => {
    const scene = sceneOf(2, 3, { owners: 2, seekers: 2 });
    const endings = await failed(scene, changes);
    expect(errorOf(endings["guardian of dave"]).what).toMatch(why);
    expect(scene.asked).toEqual([]);
  });
});
