/** The time in which the owner's devices can object, and recoveries that follow or meet each other. */
import { describe, expect, it } from "vitest";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { recoveryScripts } from "../../../protocols/recovery/index.ts";
import { replaceNode } from "../../../runtime/simulator/edit.ts";
import { MemoryLedger, inProcessChannel, replicate } from "../../../runtime/index.ts";
import { errorOf, found, outcomeOf, pass, untilOver } from "../../runtime/stage.ts";
import { begin, cooldown, dealers, sceneOf } from "./scene.ts";
import type { Changes, Scene } from "./scene.ts";

/** Devices of the owner that are on, and object at these epochs. */
async function vetoed(scene: Scene, at: Readonly<Record<string, number>>, changes: Changes = {}) {
  const controls = Object.keys(at).map((id) => [id, new AbortController()] as const);
  const signals = Object.fromEntries(controls.map(([id, { signal }]) => [id, signal]));
  const off = scene.cast.owners.filter((id) => !(id in at));
  const start = scene.stage.clock.epoch();
  const running = begin(scene, { ...changes, signals, off });
  for (const [id, control] of controls) {
    await pass(scene.stage, start + (at[id] ?? 0) - scene.stage.clock.epoch());
    control.abort("I have all my devices");
  }
  await untilOver(scene.stage);
  return { running, endings: await running.endings };
}

const isDealt = (scene: Scene): boolean => Object.keys(scene.kept).length > 0;

describe("one device of the owner", () => {
  it("ends the first recovery in the last epoch of the cooldown, and blames nobody", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    const { endings } = await vetoed(scene, { bob: cooldown - 1 });
    for (const name of ["sponsor of dave", "guardian of erin", "seeker of grace"]) {
      const { what, blamed } = errorOf(endings[name]);
      expect(what).toMatch(/(vetoed|aborted) by .*I have all my devices/);
      expect(blamed).toEqual([]);
    }
    expect(isDealt(scene)).toBe(false);
    expect(scene.stage.clock.epoch()).toBe(cooldown - 1);
  });

  it("changes nothing after the cooldown", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    const { endings } = await vetoed(scene, { bob: cooldown });
    expect(outcomeOf(endings["guardian of erin"]).blamed).toEqual([]);
    expect(isDealt(scene)).toBe(true);
  });

  it("has a cooldown from when the guardians have approved, not from when they were asked", async () => {
    const scene = sceneOf(2, 3, { owners: 1 });
    let answer: (isYes: boolean) => void = () => undefined;
    const confirm = () => new Promise<boolean>((resolve) => (answer = resolve));
    const { endings } = begin(scene, { inputs: { carol: { confirm }, dave: { confirm } } });
    await pass(scene.stage, 20);
    answer(true);
    await untilOver(scene.stage);
    await endings;
    expect(isDealt(scene)).toBe(true);
    expect(scene.stage.clock.epoch()).toBe(20 + cooldown);
  });

  it("does not object where it only hears nothing for a while", async () => {
    const scene = sceneOf(2, 3);
    const { stage, before } = scene;
    const cutOff = new MemoryLedger(before);
    const running = begin(scene);
    const script = recoveryScripts.owner;
    const part = { script, scripts: recoveryScripts, session: running.session, device: "alice" };
    const ending = stage.play({ ...part, ledger: cutOff });
    await pass(stage, cooldown / 2);
    const [near, far] = inProcessChannel();
    replicate(stage.ledger("alice"), near, "alice");
    replicate(cutOff, far, "bob");
    await untilOver(stage);
    expect(outcomeOf(await ending).blamed).toEqual([]);
    await running.endings;
    expect(isDealt(scene)).toBe(true);
  });

  it("can object though nobody has told it of the new device", async () => {
    const scene = sceneOf(2, 3);
    const { stage, before } = scene;
    const old = new MemoryLedger(before);
    const [near, far] = inProcessChannel();
    replicate(stage.ledger("alice"), near, "alice");
    replicate(old, far, "bob");
    const running = begin(scene);
    const control = new AbortController();
    const script = recoveryScripts.owner;
    const part = { script, scripts: recoveryScripts, session: running.session, device: "alice" };
    const ending = stage.play({ ...part, ledger: old, signal: control.signal });
    await pass(stage, cooldown - 1);
    expect(stage.running()).toBeGreaterThan(1);
    control.abort();
    await untilOver(stage);
    expect(errorOf(await ending).what).toMatch(/cancelled/);
    expect(errorOf((await running.endings)["sponsor of bob"]).what).toMatch(/vetoed by alice/);
  });
});

describe("after a veto", () => {
  it("a guardian that comes late approves of nothing", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    const { running } = await vetoed(scene, { bob: 5 });
    const asked = scene.asked.length;
    const { session } = running;
    const inputs = { ledger: scene.stage.ledger("frank"), key: found(scene.shares[2]), cooldown };
    const late = { script: recoveryScripts.guardian, scripts: recoveryScripts, session };
    const again = { confirm: () => scene.asked.push(found(scene.asked[0])) > 0 };
    const ending = await scene.stage.play({
      ...late,
      device: "frank",
      inputs: { ...inputs, ...again },
    });
    expect(errorOf(ending).code).toBe("Aborted");
    expect(scene.asked.length).toBe(asked);
  });

  it("the next takes three times as long, and only a quorum ends it", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    await vetoed(scene, { bob: 5 });
    const start = scene.stage.clock.epoch();
    const thief = await vetoed(scene, { bob: 5 }, { nonce: 1 });
    expect(thief.running.params).toMatchObject({ cooldown: 3 * cooldown, vetoes: 3 });
    expect(isDealt(scene)).toBe(true);
    expect(scene.stage.clock.epoch()).toBe(start + 3 * cooldown);
  });

  it("a quorum ends the next, too", async () => {
    const scene = sceneOf(2, 3, { owners: 2 });
    await vetoed(scene, { bob: 5 });
    const { endings } = await vetoed(scene, { alice: 8, bob: 100 }, { nonce: 1 });
    expect(errorOf(endings["sponsor of carol"]).what).toMatch(/vetoed by alice, bob/);
    expect(isDealt(scene)).toBe(false);
  });

  it("one that guardians did not want does not count as ended by the owner", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    const no = { confirm: () => false };
    await vetoed(scene, { bob: 5 }, { inputs: { erin: no, frank: no } });
    const { running } = await vetoed(scene, {}, { nonce: 1 });
    expect(running.params).toMatchObject({ cooldown, vetoes: 1 });
  });

  it("guardians hold those who ask again to that", async () => {
    const scene = sceneOf(2, 3, { owners: 3 });
    await vetoed(scene, { bob: 5 });
    const { endings } = await vetoed(scene, {}, { nonce: 1, params: { cooldown, vetoes: 3 } });
    expect(errorOf(endings["guardian of erin"]).what).toMatch(/guardian's is 144 epochs/);
  });
});

it("there is one recovery at a time", async () => {
  const scene = sceneOf(2, 3);
  const first = begin(scene);
  await pass(scene.stage, 10);
  const second = begin(scene, { nonce: 1, sponsor: "carol" });
  await scene.stage.settle();
  const why = /approved another recovery that is still open/;
  expect(errorOf((await second.endings)["guardian of dave"]).what).toMatch(why);
  await untilOver(scene.stage);
  for (const ending of Object.values(await first.endings)) outcomeOf(ending);
});

it("a guardian who leaves a recovery can approve of another", async () => {
  const scene = sceneOf(3, 5);
  const control = new AbortController();
  const off = ["alice", "carol", "erin", "frank"];
  begin(scene, { off, signals: { dave: control.signal } });
  await pass(scene.stage, 1);
  control.abort();
  const { endings } = begin(scene, { nonce: 1, sponsor: "carol", off: ["alice", "frank"] });
  await pass(scene.stage, cooldown);
  await scene.stage.settle();
  expect(dealers(scene)).toEqual(["carol", "dave", "erin"]);
  await untilOver(scene.stage);
  outcomeOf((await endings)["guardian of dave"]);
});

it("a thief's devices that call themselves guardians stand in the way of none", async () => {
  const scene = sceneOf(2, 3, { owners: 2 });
  const thieves = ["alice", "bob"];
  const { guardian } = recoveryScripts;
  const says = found(allNodes<ScriptNode>(guardian.steps).find(isEventWrite));
  const bold = replaceNode(guardian, says, [{ ...says, payload: () => ({ approves: true }) }]);
  begin(scene, {
    participants: { sponsor: "alice", guardian: thieves, owner: ["alice"] },
    off: scene.stage.devices.map(({ id }) => id).filter((id) => !thieves.includes(id)),
    scripts: { "guardian of alice": bold, "guardian of bob": bold },
  });
  await pass(scene.stage, 1);
  const { endings } = begin(scene, { nonce: 1 });
  await untilOver(scene.stage);
  await endings;
  expect(isDealt(scene)).toBe(true);
});

it("guardians deal nothing before the cooldown is over by their own clocks, though others hurry", async () => {
  const scene = sceneOf(2, 3);
  const hasty = (role: "sponsor" | "guardian" | "seeker") => {
    const script: Script = recoveryScripts[role];
    const wait = found(
      allNodes(script.steps).find(({ instruction }) => instruction === "WaitEpochs"),
    );
    return replaceNode(script, wait, []);
  };
  const scripts = {
    "sponsor of bob": hasty("sponsor"),
    "guardian of bob": hasty("guardian"),
    "seeker of erin": hasty("seeker"),
  };
  const { endings } = begin(scene, { scripts });
  await untilOver(scene.stage);
  await endings;
  expect(isDealt(scene)).toBe(false);
  expect(dealers(scene)).toEqual(["bob"]);
});
