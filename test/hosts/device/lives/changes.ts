/** Planned changes of members and keys. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Home, KeyStatus, Sharing } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import type { Member } from "../../../../runtime/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import { inTurns } from "./absences.ts";
import { attempt, call } from "./calls.ts";
import type { Call } from "./calls.ts";
import { drawPace } from "./everyday.ts";
import type { Life, Operation, Plan } from "./life.ts";
import { DATA } from "./observer/choices.ts";
import { allOf, holdersOf, shares, votes } from "./prediction.ts";
import type { Terms } from "./prediction.ts";

export const MOST_DEVICES = 6;
const change = { isChange: true, ifRefused: ["Aborted"] } satisfies Terms;

/** Usually all candidates, with threshold 2. */
function sharingAmong(
  life: Life,
  candidates: readonly string[],
  including: string = life.pick(candidates),
): Sharing {
  const members = candidates.filter((id) => id === including || !life.varies(0.15));
  return { members, threshold: Math.min(life.varies(0.2) ? 3 : 2, members.length) };
}

function callersWith(life: Life, key: KeyStatus): readonly string[] {
  return holdersOf(key).filter((id) => life.callers.includes(id));
}

export function inviting(life: Life, on: string, id: string, kind: Member["kind"]): Call<void> {
  const { questions } = life.world.device(on);
  let asked = 0;
  return {
    on,
    what: `invite ${id}`,
    isChange: true,
    needs: life.members.includes(id) ? [] : [votes(life)],
    wants: [allOf([on])],
    ifAbsent: ["Timeout", "NotAdmitted"],
    ifRefused: ["NotAdmitted"],
    // Until the new device has reached the inviter, only `joinAccount` waits.
    isShown: () => questions.length > asked,
    run: async (home, options) => {
      asked = questions.length;
      const { code, withdraw } = await home.invite(kind, options);
      try {
        await life.world.join(id, code);
        await life.start(id);
      } catch (error) {
        life.model.failedInviters.add(on);
        throw error;
      } finally {
        await withdraw();
      }
    },
  };
}

function invite(kind: Member["kind"], limit: number): Plan {
  return (life) => {
    if ((kind === "device" ? life.devices : life.guardians).length >= limit) return undefined;
    const on = life.pick(life.callers);
    return () => call(life, inviting(life, on, life.newMachine(kind), kind));
  };
}

const makeKey: Plan = (life, { status: { keys } }) => {
  const keyset = ["dkd", "sig", "link"].find((name) => keys.every((key) => key.keyset !== name));
  if (keyset === undefined) return undefined;
  const on = life.pick(life.callers);
  const sharing = { ...sharingAmong(life, life.devices, on), ...drawPace(life) };
  return () => {
    life.model.allowThreshold(keyset, "devices", sharing.threshold);
    // A new key goes to the guardians of the others, even if that happens only after a failed `entrust`.
    for (const { guardians } of keys)
      if (guardians) life.model.allowThreshold(keyset, "guardians", guardians.threshold);
    return call(life, {
      ...change,
      on,
      what: `makeKey ${keyset} ${JSON.stringify(sharing)}`,
      needs: [votes(life), allOf(sharing.members)],
      isSlow: sharing.pace !== undefined,
      run: async (home, options) => {
        await home.makeKey(keyset, { ...sharing, ...options });
        life.model.chosen.set(keyset, sharing.threshold);
      },
    });
  };
};

/** Tells the observer how many guardians the owner wants. */
async function choosing(
  { observer }: Life,
  home: Home,
  keyset: string,
  { threshold }: Sharing,
  entrust: () => Promise<unknown>,
): Promise<void> {
  observer.choices.ask(keyset, threshold);
  await entrust();
  observer.choices.confirm(keyset, threshold, home.account.agent.ledger.ends(home.id)[0]);
}

/** It takes the devices' votes, and no guardian. */
const entrustData: Plan = (life) => {
  if (life.guardians.length === 0) return undefined;
  const [on, sharing] = [life.pick(life.callers), sharingAmong(life, life.guardians)];
  const named = { ...sharing, members: sharing.members.toSorted() };
  const needs = isDeepStrictEqual(named, { ...life.constitution.guardians }) ? [] : [votes(life)];
  const run: Call<void>["run"] = async (home, options) => {
    await choosing(life, home, DATA, sharing, () => home.entrust([], { ...sharing, ...options }));
    const { escrow, keys } = await home.status();
    const highest = Math.max(...keys.map(({ guardians }) => guardians?.threshold ?? 0));
    assert.deepEqual({ ...home.constitution.guardians }, named);
    if (highest > named.threshold) assert.equal(escrow?.threshold, highest);
    else assert.deepEqual(escrow, named);
  };
  return () =>
    call(life, { ...change, on, what: `entrust [] ${JSON.stringify(sharing)}`, needs, run });
};

function changeKey(method: "reshare" | "replaceKey" | "entrust"): Plan {
  return (life, { status }) => {
    const holders = method === "entrust" ? "guardians" : "devices";
    const able = (key: KeyStatus): readonly string[] =>
      key.usable ? callersWith(life, key) : method === "replaceKey" ? life.callers : [];
    const keys = status.keys.filter((key) => able(key).length > 0);
    if (keys.length === 0 || life[holders].length === 0) return undefined;
    const key = life.pick(keys);
    const [{ keyset }, on] = [key, life.pick(able(key))];
    const sharing = sharingAmong(life, life[holders], method === "entrust" ? undefined : on);
    const given = { ...sharing, ...drawPace(life) };
    // A higher threshold also applies to the guardians that the constitution names.
    const isVoted =
      method !== "entrust" ||
      sharing.threshold > (life.constitution.guardians?.threshold ?? Infinity);
    const needs = [
      allOf(sharing.members),
      ...(isVoted ? [votes(life)] : []),
      ...(method === "replaceKey" ? [] : [shares(key)]),
    ];
    const run: Call<void>["run"] = async (home, options) => {
      if (method !== "entrust") life.model.chosen.delete(keyset);
      const changing = (): Promise<unknown> => home[method](keyset, { ...given, ...options });
      await (method === "entrust" ? choosing(life, home, keyset, sharing, changing) : changing());
      if (method !== "entrust") life.model.chosen.set(keyset, sharing.threshold);
      const after = (await home.status()).keys.find((one) => one.keyset === keyset);
      assert.equal((method === "entrust" ? after?.guardians : after)?.threshold, sharing.threshold);
    };
    const what = `${method} ${keyset} ${JSON.stringify(given)}`;
    return () => {
      life.model.allowThreshold(keyset, holders, sharing.threshold);
      if (method === "replaceKey") life.model.replaceable.add(keyset);
      return call(life, { ...change, on, what, needs, run, isSlow: given.pace !== undefined });
    };
  };
}

/** For all devices. */
export function replacing(life: Life, on: string, keyset: string): Call<void> {
  const { model, devices: members } = life;
  const threshold = Math.min(2, members.length);
  model.allowThreshold(keyset, "devices", threshold);
  model.replaceable.add(keyset);
  model.chosen.delete(keyset);
  return {
    ...change,
    on,
    what: `replaceKey ${keyset}`,
    needs: [allOf(members)],
    run: (home, options) => home.replaceKey(keyset, { members, threshold, ...options }),
  };
}

export function resharing(life: Life, on: string, key: KeyStatus, pace = 1): Call<void> {
  return {
    ...change,
    on,
    what: `reshare ${key.keyset}`,
    needs: [votes(life), shares(key), allOf(key.members)],
    isSlow: pace > 1,
    run: (home, options) => home.reshare(key.keyset, { ...options, pace }),
  };
}

/** A threshold drops as far as the removal forces it, and no further. */
function remove(among: "members" | "guardians" | "callers"): Plan {
  return (life, { status }) => {
    if (life[among].length === 0) return undefined;
    const [leaving, isSelf] = [life.pick(life[among]), among === "callers"];
    const staying = life.devices.filter((id) => id !== leaving);
    const held = status.keys.filter(({ members, usable }) => usable && members.includes(leaving));
    const able = life.callers.filter(
      (id) => (id === leaving) === isSelf && held.every((key) => holdersOf(key).includes(id)),
    );
    if (able.length === 0 || staying.length === 0) return undefined;
    const receivers = held.map(({ members, threshold }) => {
      const kept = members.filter((id) => id !== leaving);
      return allOf(kept.length >= threshold ? kept : staying);
    });
    const lowered = held.filter(({ threshold }) => threshold > staying.length);
    const run: Call<void>["run"] = async (home, options) => {
      await home.removeDevice(leaving, options);
      assert(
        home.constitution.former.some(({ id }) => id === leaving),
        `${leaving} is a member`,
      );
    };
    const [on, needs] = [life.pick(able), [votes(life), ...held.map(shares)]];
    return () => {
      for (const { keyset } of lowered)
        life.model.allowThreshold(keyset, "devices", staying.length);
      return call(life, { ...change, on, what: `remove ${leaving}`, needs, wants: receivers, run });
    };
  };
}

/** Two holders reshare at once. At least one succeeds. */
const race: Plan = (life, { status: { keys } }) => {
  const key = keys.findLast((one) => one.usable && callersWith(life, one).length > 1);
  if (key === undefined) return undefined;
  const rivals = callersWith(life, key).slice(-2);
  const run = async (): Promise<void> => {
    const outcomes = await Promise.allSettled(
      rivals.map((id) => life.home(id).reshare(key.keyset)),
    );
    const failures = outcomes.filter((outcome) => outcome.status === "rejected");
    if (failures.length === rivals.length) throw failures[0]?.reason;
  };
  const what = `reshare ${key.keyset} at the same time as ${rivals[1]}`;
  return async () => {
    await call(life, { ...resharing(life, rivals[0] ?? "", key), what, run });
    life.model.isChanging ||= life.faults.size > 0;
  };
};

/** A resharing among devices that are all there, but slow. That is no fault, so it must succeed. */
function slowly(prepare: (life: Life, on: string, key: KeyStatus) => Call<void>): Operation {
  const plan: Plan = (life, { status: { keys } }) => {
    const key = keys.find((one) => one.usable && callersWith(life, one).length > 1);
    const isCalm = life.faults.size === 0 && !life.model.isChanging;
    if (key === undefined || !isCalm || life.callers.length < life.devices.length) return undefined;
    return async () => {
      await attempt(life, prepare(life, life.pick(holdersOf(key)), key), false);
      await life.world.settle();
    };
  };
  return { weight: 1, isUndisturbed: true, plan };
}

const reshareSlowly = slowly((life, on, key) => {
  const answer = life.world.sleep(2 * DAY).then(() => accepted);
  for (const id of life.devices) life.world.device(id).policy = { reshare: () => answer };
  return { ...resharing(life, on, key), what: `reshare ${key.keyset}, approved two days later` };
});

const reshareInTurns = slowly((life, on, key) => {
  const request = resharing(life, on, key, HOUR);
  return {
    ...request,
    what: `reshare ${key.keyset} with pace, one device online at a time`,
    run: (home, options) =>
      inTurns(life, life.devices, 600, request.run(home, options)).finally(() =>
        life.world.online(...life.devices),
      ),
  };
});

export const changes = {
  race: { weight: 1, plan: race },
  reshareSlowly,
  reshareInTurns,
  addDevice: { weight: 3, plan: invite("device", MOST_DEVICES) },
  addGuardian: { weight: 1, plan: invite("guardian", 3) },
  makeKey: { weight: 4, plan: makeKey },
  reshare: { weight: 2, plan: changeKey("reshare") },
  replaceKey: { weight: 1, plan: changeKey("replaceKey") },
  entrust: { weight: 2, plan: changeKey("entrust") },
  remove: { weight: 2, plan: remove("members") },
  removeSelf: { weight: 1, plan: remove("callers") },
} satisfies Record<string, Operation>;

/** They change who can open the data. */
export const escrowChanges = {
  entrustData: { weight: 4, plan: entrustData },
  removeGuardian: { weight: 4, plan: remove("guardians") },
} satisfies Record<string, Operation>;
