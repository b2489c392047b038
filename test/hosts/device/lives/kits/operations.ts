/** Operations with recovery kits. Only lives with kits draw them. */
import assert from "node:assert/strict";
import { DAY } from "../../world/world.ts";
import { summon } from "../absences.ts";
import { MOST_DEVICES, changes } from "../changes.ts";
import { strike } from "../disasters.ts";
import { outlastFaults } from "../faults.ts";
import { settings } from "../settings.ts";
import type { Life, Operation, Plan, View } from "../life.ts";
import { anyCooldown, checkKit, makeKit, revokeKit } from "./calls.ts";
import { allowThresholds, enterWords, finishRecovery, kitProspectOf } from "./recovery.ts";
import { awaitEnd, recoverByKit, runUntilOver, takeFailures } from "./recovery.ts";
import type { KitProspect } from "./recovery.ts";

/** Goes by the status of a lost device, or by a survivor's if the lost ones were closed. */
function prospectAfter(
  life: Life,
  { all }: View,
  gone: readonly string[],
): KitProspect | undefined {
  const witness = life.callers.find((id) => gone.includes(id)) ?? life.pick(life.callers);
  const status = all.get(witness);
  return status && kitProspectOf(life, witness, status);
}

function lose(choose: (life: Life) => readonly string[]): Plan {
  return (life, view) => {
    const gone = choose(life);
    const prospect = prospectAfter(life, view, gone);
    if (prospect === undefined || life.devices.length - gone.length >= MOST_DEVICES)
      return undefined;
    return async () => {
      await strike(life, gone, 0);
      await recoverByKit(life, prospect, gone);
    };
  };
}

function isCalm(life: Life): boolean {
  return life.faults.size === 0 && !life.model.isChanging;
}

/** The words are entered on two new devices at once. Exactly one gets the account. */
const useTwiceAtOnce: Plan = (life, view) => {
  const [{ world }, gone] = [life, life.devices];
  const prospect = isCalm(life) ? prospectAfter(life, view, gone) : undefined;
  if (prospect === undefined) return undefined;
  return async () => {
    await strike(life, gone, 0);
    allowThresholds(life, []);
    const ids = [life.newMachine("new"), life.newMachine("new")];
    for (const id of ids) await enterWords(life, id, prospect, undefined);
    const start = async (id: string): Promise<void> => {
      await world.sleep(life.pick([0, 0, 1, 2]));
      await life.start(id);
    };
    await world.run(Promise.all(ids.map(start)));
    for (const id of ids) await awaitEnd(life, id, prospect.kit.cooldown);
    await world.pass(10);
    const winners = ids.filter((id) => takeFailures(life, id).length === 0);
    assert.equal(winners.length, 1, `${winners.length} of two recoveries succeed`);
    for (const id of ids) if (!winners.includes(id)) life.lose(id);
    assert.deepEqual(life.devices, winners);
    await finishRecovery(life, life.pick(winners), prospect);
  };
};

/** Somebody else has the words of a kit with a cooldown, and a device vetoes. Nothing changes. */
const vetoKit: Plan = (life, view) => {
  const { world, devices } = life;
  const prospect = isCalm(life) ? prospectAfter(life, view, []) : undefined;
  if (prospect === undefined || prospect.kit.cooldown === 0) return undefined;
  const vetoing = life.callers;
  // After a vetoed attempt, a veto takes a quorum.
  if (vetoing.length < life.constitution.quorum) return undefined;
  return async () => {
    const id = life.newMachine("new");
    for (const one of vetoing) world.device(one).policy = { recovery: () => false };
    life.note(`${vetoing.join()} will veto`);
    await enterWords(life, id, prospect, undefined);
    await runUntilOver(life, id, prospect.kit);
    takeFailures(life, id);
    assert.deepEqual(life.devices, devices, "the vetoed recovery has succeeded");
    life.lose(id);
    await world.settle();
    for (const one of vetoing) world.device(one).policy = {};
  };
};

/** All devices are lost between two steps of a change. The words were good before it, and must stay so. */
const loseAmidChange: Plan = (life, view) => {
  const [{ world }, gone] = [life, life.devices];
  const prospect = isCalm(life) ? prospectAfter(life, view, gone) : undefined;
  const { reshare, remove, entrust } = changes;
  const plans = [reshare, remove, remove, entrust, settings.moveRelay].map(({ plan }) => plan);
  const change = prospect && life.pick([...plans, makeKit(anyCooldown)])(life, view);
  if (prospect === undefined || change === undefined) return undefined;
  return async () => {
    let left = life.chance.below(life.pick([3, 10, 30]));
    world.relay.onAppend = () => {
      if (left-- !== 0) return;
      life.note(`  ${gone.join()} crash`);
      for (const id of gone) world.crash(id);
    };
    await change();
    await world.pass(2);
    world.relay.onAppend = () => undefined;
    await strike(life, gone, 0);
    await recoverByKit(life, prospect, gone);
  };
};

/** The relay loses its database too. The words work again once a surviving device has been opened. */
const loseRelayToo: Plan = (life, { all }) => {
  const witness = life.pick(life.callers);
  const gone = some(life).filter((id) => id !== witness);
  const status = isCalm(life) && gone.length > 0 ? all.get(witness) : undefined;
  const prospect = status && kitProspectOf(life, witness, status);
  if (prospect === undefined) return undefined;
  return async () => {
    await strike(life, gone, 1);
    await outlastFaults(life);
    await summon(life, [witness]);
    await life.world.pass(60);
    await recoverByKit(life, prospect, gone);
  };
};

function some(life: Life): readonly string[] {
  const { devices } = life;
  const count = life.varies(0.4) ? life.chance.below(devices.length) : 1;
  return life.shuffled(devices).slice(0, count);
}

export const kitRecoveries = {
  useKit: { weight: 10, plan: lose((life) => life.devices) },
  useKitWithSurvivors: { weight: 10, plan: lose(some) },
  useKitAmidChange: { weight: 8, isUndisturbed: true, plan: loseAmidChange },
  useKitAfterWipe: { weight: 4, isUndisturbed: true, plan: loseRelayToo },
  useKitTwiceAtOnce: { weight: 3, isUndisturbed: true, plan: useTwiceAtOnce },
  vetoKit: { weight: 4, isUndisturbed: true, closesOwnSubject: true, plan: vetoKit },
} satisfies Record<string, Operation>;

export const kitOperations = {
  ...kitRecoveries,
  makeKit: { weight: 8, plan: makeKit(anyCooldown) },
  revokeKit: { weight: 5, plan: revokeKit },
  checkKit: { weight: 3, isUndisturbed: true, closesOwnSubject: true, plan: checkKit },
  // Scripted lives only.
  makeKitWithCooldown: { weight: 0, plan: makeKit(() => 2 * DAY) },
} satisfies Record<string, Operation>;
