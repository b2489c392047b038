/** Keys are for the devices of the constitution that holds, whoever asks for them. */
import { expect, it } from "vitest";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { Keyring } from "../../../protocols/index.ts";
import { rewrapScripts } from "../../../protocols/rewrap/index.ts";
import type { HandKeys } from "../../../protocols/index.ts";
import { MAX_EARLIER, nameOfKey } from "../../../protocols/rewrap/member-keys.ts";
import { accountRoster } from "../../../runtime/account/authority.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { replaceNode } from "../../../runtime/simulator/edit.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import { openSession } from "../../../runtime/index.ts";
import {
  errorOf,
  found,
  makeDevice,
  outcomeOf,
  sealingKeysOf,
  stageOf,
  untilOver,
} from "../../runtime/stage.ts";
import type { Stage } from "../../runtime/stage.ts";
import { lying } from "../lying.ts";
import { changeMembers } from "../members.ts";

const { keeper, member } = rewrapScripts;

/** The script that says this at `label`, whatever it would have said. */
function saying(script: Script, label: string, payload: unknown): Script {
  return allNodes(script.steps)
    .filter(isEventWrite)
    .filter((node) => node.label === label)
    .reduce(
      (changed, node) => replaceNode(changed, node, [{ ...node, payload: () => payload }]),
      script,
    );
}

/** Carol asks alice for her keys, and bob does, too. */
async function ask(
  stage: Stage,
  {
    script = keeper,
    members = ["bob", "carol"],
    constitution = stage.roster.constitution.hash,
    before = () => undefined,
  }: {
    readonly script?: Script;
    readonly members?: readonly string[];
    readonly constitution?: string;
    /** What happens once the session is open. */
    readonly before?: () => void;
  } = {},
) {
  const session = openSession({
    roster: stage.ledger("alice").state.roster,
    script: keeper,
    params: { constitution },
    participants: { keeper: "alice", member: members },
    nonce: new Uint8Array(16),
    sealingKeys: sealingKeysOf(stage),
  });
  before();
  const play = (device: string, own: Script) => {
    const inputs = { ring: new Keyring(memorySecrets()) };
    return stage.play({ script: own, scripts: rewrapScripts, session, device, inputs });
  };
  const running = [play("alice", script), play("bob", member), play("carol", member)];
  await untilOver(stage);
  const [alice, bob, carol] = await Promise.all(running);
  const handed = stage.ledger("alice").events({ session: session.id, type: "HandKeys" });
  return { alice, bob, carol, handed };
}

it("a device that is removed once it has asked is handed nothing", async () => {
  const stage = stageOf(3);
  const remove = () => changeMembers(stage.ledger("alice"), { remove: ["carol"] });
  const { alice, handed } = await ask(stage, { before: remove });
  expect(errorOf(alice)).toMatchObject({ code: "Outdated", blamed: [] });
  expect(handed).toEqual([]);
});

it("nobody gets keys for members of before", async () => {
  const stage = stageOf(3);
  const { hash } = stage.ledger("alice").state.constitution;
  changeMembers(stage.ledger("alice"), { add: [publicSide(makeDevice("dave"))] });
  const { alice, handed } = await ask(stage, { constitution: hash });
  expect(errorOf(alice)).toMatchObject({ code: "Outdated", blamed: [] });
  expect(handed).toEqual([]);
});

it("a guardian gets none", async () => {
  const stage = stageOf(3);
  const gran = { ...publicSide(makeDevice("gran")), kind: "guardian" } as const;
  changeMembers(stage.ledger("alice"), { add: [gran] });
  const constitution = stage.ledger("alice").state.constitution.hash;
  const { alice, handed } = await ask(stage, { constitution, members: ["gran", "bob", "carol"] });
  expect(errorOf(alice).what).toBe("gran is not a device of the account");
  expect(handed).toEqual([]);
});

it("nobody takes the key of a guardian, who could read what is wrapped under it", async () => {
  const [alice, bob, carol] = ["alice", "bob", "carol"].map((id) => publicSide(makeDevice(id)));
  const guardian = { ...found(carol), kind: "guardian" } as const;
  const stage = stageOf(3, "shared", accountRoster([found(alice), found(bob), guardian]));
  const { hash: constitution } = stage.roster.constitution;
  const present = new Uint8Array(32);
  const hers = saying(saying(keeper, "Name", { name: nameOfKey(present) }), "Hand", {
    present,
    earlier: [],
  });
  const session = openSession({
    roster: stage.roster,
    script: keeper,
    params: { constitution },
    participants: { keeper: "carol", member: ["alice", "bob"] },
    nonce: new Uint8Array(16),
    sealingKeys: sealingKeysOf(stage),
  });
  const rings = [new Keyring(memorySecrets()), new Keyring(memorySecrets())];
  const play = (device: string, script: Script, ring?: Keyring) =>
    stage.play({ script, scripts: rewrapScripts, session, device, inputs: { ring } });
  const running = [
    play("carol", hers),
    play("alice", member, rings[0]),
    play("bob", member, rings[1]),
  ];
  await untilOver(stage);
  const [, ...devices] = await Promise.all(running);
  for (const each of devices)
    expect(errorOf(each).what).toBe("carol is not a device of the account");
  expect(await Promise.all(rings.map((ring) => ring.keys()))).toEqual([undefined, undefined]);
});

it("who hands out more keys than there is space for takes nothing from anybody", async () => {
  const ring = new Keyring(memorySecrets());
  const random = seededEntropy("many keys");
  const secret = random(32);
  await ring.add({ constitution: "now", present: random(32), earlier: [] });
  const wrapped = await ring.wrap("now", { name: "link", secret }, random);
  for (const constitution of ["now", "next"]) {
    const earlier = Array.from({ length: MAX_EARLIER }, () => random(32));
    await ring.add({ constitution, present: random(32), earlier });
  }
  expect(await ring.unwrap("link", wrapped)).toEqual(secret);
});

it("a full keyring still decrypts with its oldest key after more rotations", async () => {
  const [first, ring] = [new Keyring(memorySecrets()), new Keyring(memorySecrets())];
  const random = seededEntropy("oldest key");
  const [oldest, secret] = [random(32), random(32)];
  await first.add({ constitution: "first", present: oldest, earlier: [] });
  const wrapped = await first.wrap("first", { name: "link", secret }, random);
  const earlier = [...Array.from({ length: MAX_EARLIER - 1 }, () => random(32)), oldest];
  for (const constitution of ["full", "next", "last"])
    await ring.add({ constitution, present: random(32), earlier });
  expect((await ring.keys())?.earlier).not.toContainEqual(oldest);
  expect(await ring.unwrap("link", wrapped)).toEqual(secret);
});

it("a keeper that hands one of them another key is blamed by that one, and the other has the right one", async () => {
  const script = lying(keeper, "Hand", (honest: HandKeys, { to }: { readonly to: string }) =>
    to === "carol" ? { ...honest, present: new Uint8Array(32) } : honest,
  );
  const { bob, carol } = await ask(stageOf(3), { script });
  expect(outcomeOf(bob).blamed).toEqual([]);
  expect(errorOf(carol).blamed).toMatchObject([{ device: "alice", reason: "OtherKey" }]);
});
