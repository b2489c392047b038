/** Making, checking and revoking kits, also where `status()` advises it. */
import assert from "node:assert/strict";
import { DAY, HOUR } from "../../world/world.ts";
import { call, insist } from "../calls.ts";
import type { Call } from "../calls.ts";
import { replacing } from "../changes.ts";
import { hostOf } from "../documents/at-relay.ts";
import type { Life, Plan } from "../life.ts";
import { allOf, votes } from "../prediction.ts";
import type { PaperKit } from "./model.ts";

const MOST_KITS = 2;
/** From the advice in `pending`. */
export const ADVICE = {
  unfinished: "nobody has its words",
  behind: "Make a new kit",
  refused: "has refused",
  lacksKey: "or call replaceKey",
} as const;

function making(life: Life, on: string, cooldown: number): Call<void> {
  const { kits } = life.model;
  return {
    on,
    what: `makeRecoveryKit ${JSON.stringify({ cooldown })}`,
    isChange: true,
    ifRefused: ["Aborted"],
    needs: [votes(life)],
    run: async (home, options) => {
      kits.unfinished += 1;
      const kit = await home.makeRecoveryKit({ ...options, cooldown: `${BigInt(cooldown)}s` });
      const isShown = life.world.device(on).home === home;
      life.note(`  ${kit.id} is ${isShown ? "printed" : "returned by a process that has ended"}`);
      if (isShown) kits.unfinished -= 1;
      life.observer.addKit(kit.id, kit.words);
      kits.papers.set(kit.id, { ...kit, cooldown, host: hostOf(life, on), isBehind: false });
    },
  };
}

function revoking(life: Life, on: string, id: string): Call<void> {
  return {
    on,
    what: `revokeKit ${id}`,
    isChange: true,
    ifRefused: ["Aborted"],
    needs: [votes(life)],
    run: async (home, options) => {
      await home.revokeKit(id, { ...options, abandonKeys: true });
      assert(
        home.constitution.former.some((one) => one.id === id),
        `${id} is a member`,
      );
    },
  };
}

/** The kits that the owner has, and has not revoked. */
export function validKits(life: Life): readonly PaperKit[] {
  return life.kits.flatMap((id) => life.model.kits.papers.get(id) ?? []);
}

export function makeKit(drawCooldown: (life: Life) => number): Plan {
  return (life) => {
    if (life.kits.length >= MOST_KITS) return undefined;
    const on = life.pick(life.callers);
    return () => call(life, making(life, on, drawCooldown(life)));
  };
}

export function anyCooldown(life: Life): number {
  return life.varies(0.4) ? life.pick([HOUR, 2 * DAY, 40 * DAY]) : 0;
}

export const revokeKit: Plan = (life) => {
  if (life.kits.length === 0) return undefined;
  const [on, id] = [life.pick(life.callers), life.pick(life.kits)];
  return () => call(life, revoking(life, on, id));
};

/** `checkKit` confirms a kit that the status counts, and no revoked one. */
export const checkKit: Plan = (life, { all }) => {
  const { papers } = life.model.kits;
  if (papers.size === 0 || life.faults.size > 0) return undefined;
  const [on, { id, words }] = [life.pick(life.callers), life.pick([...papers.values()])];
  const isCounted = all.get(on)?.kits.find((kit) => kit.id === id)?.recoverable;
  const run: Call<void>["run"] = async (home, options) => {
    const isGood = await home.checkKit(words.join(" "), options);
    if (isCounted !== false) assert.equal(isGood, isCounted === true, `checkKit says ${isGood}`);
  };
  return () => call(life, { on, what: `checkKit ${id}`, wants: [allOf([on])], run });
};

/** With all devices at hand, the owner does what their status says about kits. The advice must have a cause. */
export async function followKitAdvice(life: Life): Promise<void> {
  const { world, model } = life;
  if (life.kits.length === 0 || life.callers.length < life.devices.length) return;
  const advised = async (id: string, advice: string): Promise<readonly string[]> =>
    (await life.home(id).status()).pending
      .filter(({ kind, error }) => kind === "kit" && error?.includes(advice) === true)
      .map(({ subject }) => subject);
  for (const id of life.devices) {
    if ((await advised(id, ADVICE.refused)).length === 0) continue;
    assert(model.hasRefused, `${id} says that its user has refused a kit`);
    life.note(`${id}: restart and consent to the kit, as advised`);
    await world.close(id);
    await world.run(life.start(id));
    await world.pass(60);
  }
  const on = life.pick(life.callers);
  for (const id of await advised(on, ADVICE.unfinished)) {
    assert((model.kits.unfinished -= 1) >= 0, `${on} says that nobody has the words of ${id}`);
    await insist(life, revoking(life, on, id));
  }
  for (const id of await advised(on, ADVICE.behind)) {
    const kit = model.kits.papers.get(id);
    assert(kit?.isBehind === true, `${on} says to replace ${id} without a cause`);
    await insist(life, making(life, on, kit.cooldown));
    await insist(life, revoking(life, on, id));
  }
  await world.settle();
  if ((await advised(on, ADVICE.lacksKey)).length === 0) return;
  const lost = (await life.home(on).status()).keys.filter(({ usable }) => !usable);
  assert(lost.length > 0, `${on} says to replace a key that is not lost`);
  for (const { keyset } of lost) await insist(life, replacing(life, on, keyset));
  await world.settle();
}
