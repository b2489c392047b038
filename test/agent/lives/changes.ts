/** Planned changes of members and keys. */
import assert from "node:assert/strict";
import type { HomeStatus, KeyStatus, Sharing } from "../../../agent/index.ts";
import { accepted } from "../../../dsl/index.ts";
import type { Member } from "../../../runtime/index.ts";
import { DAY } from "../world/world.ts";
import type { Life, Operation } from "./life.ts";

/** Usually all candidates, with threshold 2. */
function sharingAmong(
  life: Life,
  candidates: readonly string[],
  including: string = life.pick(candidates),
): Sharing {
  const members = candidates.filter((id) => id === including || life.chance.happens(0.9));
  return { members, threshold: Math.min(life.pick([2, 2, 2, 2, 3]), members.length) };
}

async function invite(life: Life, kind: Member["kind"]): Promise<void> {
  const id = life.newName(kind);
  await life.call(life.pick(life.devices), `invite ${id}`, async (home, options) => {
    const { code, withdraw } = await home.invite(kind, options);
    await life.world.join(id, code);
    await life.open(id);
    await withdraw();
  });
  if (life.homes.has(id)) return;
  await life.repair();
  if (![...life.devices, ...life.guardians].includes(id)) return;
  // The vote passed, but the answer did not reach the new device. The owner tries again with a new code.
  await life.call(life.reference.id, `invite ${id} again`, async (home) => {
    await life.world.join(id, (await home.invite(kind)).code);
    await life.open(id);
  });
}

function makeKey(life: Life, { keys }: HomeStatus): ReturnType<Operation["plan"]> {
  const keyset = ["dkd", "sig", "link"].find((name) => keys.every((key) => key.keyset !== name));
  if (keyset === undefined) return undefined;
  const id = life.pick(life.devices);
  const sharing = sharingAmong(life, life.devices, id);
  return () => {
    life.model.allowThreshold(keyset, "devices", sharing.threshold);
    return life.call(id, `makeKey ${keyset} ${JSON.stringify(sharing)}`, (home, options) =>
      home.makeKey(keyset, { ...sharing, ...options }),
    );
  };
}

function changeKey(method: "reshare" | "replaceKey" | "entrust"): Operation["plan"] {
  return (life, status) => {
    const holders = method === "entrust" ? "guardians" : "devices";
    const keys = status.keys.filter(({ usable }) => usable || method === "replaceKey");
    if (keys.length === 0 || life[holders].length === 0) return undefined;
    const { keyset, members, usable } = life.pick(keys);
    const id = life.pick(usable ? members : life.devices);
    const sharing = sharingAmong(life, life[holders], method === "entrust" ? undefined : id);
    return async () => {
      life.model.allowThreshold(keyset, holders, sharing.threshold);
      if (method === "replaceKey") life.model.replaceable.add(keyset);
      await life.call(
        id,
        `${method} ${keyset} ${JSON.stringify(sharing)}`,
        async (home, options) => {
          await home[method](keyset, { ...sharing, ...options });
          const key = (await home.status()).keys.find((one) => one.keyset === keyset);
          assert.equal((method === "entrust" ? key?.guardians : key)?.threshold, sharing.threshold);
        },
      );
    };
  };
}

function remove(life: Life, status: HomeStatus): ReturnType<Operation["plan"]> {
  const leaving = life.pick([...life.devices, ...life.guardians]);
  const held = status.keys.filter(({ members, usable }) => usable && members.includes(leaving));
  const able = life.devices.filter(
    (id) => id !== leaving && held.every(({ members }) => members.includes(id)),
  );
  if (able.length === 0) return undefined;
  const threshold = life.devices.length - 1;
  const lowered: readonly KeyStatus[] = held.filter((key) => key.threshold > threshold);
  return () => {
    for (const { keyset } of lowered) life.model.allowThreshold(keyset, "devices", threshold);
    return life.call(life.pick(able), `remove ${leaving}`, (home, options) =>
      home.removeDevice(leaving, lowered.length > 0 ? { ...options, threshold } : options),
    );
  };
}

/** Two holders reshare at once. At least one succeeds. */
function race(life: Life, { keys }: HomeStatus): ReturnType<Operation["plan"]> {
  const key = keys.findLast(({ usable, members }) => usable && members.length > 1);
  if (key === undefined) return undefined;
  const rivals = key.members.slice(-2);
  return async () => {
    await life.call(
      life.reference.id,
      `${rivals.join(" and ")} reshare ${key.keyset}`,
      async () => {
        const outcomes = await Promise.allSettled(
          rivals.map((id) => life.home(id).reshare(key.keyset)),
        );
        const failures = outcomes.filter((outcome) => outcome.status === "rejected");
        if (failures.length === rivals.length) throw failures[0]?.reason;
      },
    );
  };
}

/** Every user takes two days to answer. That is no fault: `status()` shows the change, and then it succeeds. */
function reshareSlowly(life: Life, { keys }: HomeStatus): ReturnType<Operation["plan"]> {
  const { world } = life;
  const key = keys.find(({ usable, members }) => usable && members.length > 1);
  if (key === undefined || life.repairs.length > 0) return undefined;
  return async () => {
    await life.repair();
    const answer = world.sleep(2 * DAY).then(() => accepted);
    for (const id of life.devices) world.device(id).policy = { reshare: () => answer };
    await life.call(
      life.pick(key.members),
      `reshare ${key.keyset}, approved two days later`,
      async (home) => {
        const [, { pending }] = await Promise.all([
          home.reshare(key.keyset),
          world.sleep(DAY).then(() => home.status()),
        ]);
        assert(
          pending.some(({ kind }) => kind === "key-change"),
          "status() does not show the change",
        );
      },
    );
  };
}

export const changes = {
  race: { weight: 1, plan: race },
  reshareSlowly: { weight: 1, plan: reshareSlowly },
  addDevice: {
    weight: 3,
    plan: (life) => (life.devices.length < 4 ? () => invite(life, "device") : undefined),
  },
  addGuardian: {
    weight: 1,
    plan: (life) => (life.guardians.length < 3 ? () => invite(life, "guardian") : undefined),
  },
  makeKey: { weight: 3, plan: makeKey },
  reshare: { weight: 2, plan: changeKey("reshare") },
  replaceKey: { weight: 1, plan: changeKey("replaceKey") },
  entrust: { weight: 2, plan: changeKey("entrust") },
  remove: { weight: 2, plan: remove },
} satisfies Record<string, Operation>;
