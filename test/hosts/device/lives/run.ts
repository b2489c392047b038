/** Runs a life. A seed determines it, and a failure lists everything that the owner did. */
import assert from "node:assert/strict";
import { createAccount } from "../../../../hosts/device/index.ts";
import type { HomeStatus } from "../../../../hosts/device/index.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { absences, returnWhenDue, reunite, summon } from "./absences.ts";
import { insist } from "./calls.ts";
import { changes, escrowChanges, inviting } from "./changes.ts";
import { disasters } from "./disasters.ts";
import { editMeanwhile } from "./documents/editing.ts";
import { compareDocuments, documentOperations } from "./documents/operations.ts";
import { watchDocuments } from "./documents/invariants.ts";
import { withAccount } from "./documents/with-account.ts";
import { everyday } from "./everyday.ts";
import { clearEndedFaults, injectClosings, injectFault, outlastFaults } from "./faults.ts";
import { check } from "./invariants.ts";
import { statusByGuardians } from "./kits/by-guardians.ts";
import { kitOperations, kitRecoveries } from "./kits/operations.ts";
import { Life } from "./life.ts";
import type { Operation, View } from "./life.ts";
import { amidLosses } from "./observer/operations.ts";
import { restores } from "./restores.ts";
import { settings } from "./settings.ts";
import { watchStanding } from "./standings.ts";

const ofAccount = { ...everyday, ...settings, ...changes, ...absences, ...disasters, ...restores };
const operations = { ...ofAccount, ...documentOperations, ...withAccount };
const withKits = { ...operations, ...kitOperations };
const onSecrets = {
  ...escrowChanges,
  ...amidLosses,
  oftenSession: { ...everyday.session, weight: 5 },
};
const byName = { ...withKits, ...onSecrets };
export type OperationName = keyof typeof byName;

/**
 * What the owner entrusts to the guardians at first. A `plain` life entrusts keys, and draws nothing of `onSecrets`.
 * Pinned seeds need that to replay.
 */
type Variant = "plain" | "keys" | "keys and data" | "data, and never a key";

function variantOf(seed: number): Variant {
  const variants = ["keys", "keys", "keys and data", "data, and never a key"] as const;
  return variants[new Chance(seed, "variant").below(variants.length)] ?? "keys";
}

function choicesIn(
  variant: Variant,
  table: Readonly<Record<string, Operation>>,
): readonly Operation[] {
  return weighted({ ...table, ...(variant !== "plain" && onSecrets) }).filter((one) =>
    allows(variant, one),
  );
}

function allows(variant: Variant, operation: Operation): boolean {
  if (operation === onSecrets.entrustData) return variant.includes("data");
  return operation !== operations.makeKey || variant !== "data, and never a key";
}

function weighted(table: Readonly<Record<string, Operation>>): readonly Operation[] {
  return Object.values(table).flatMap((operation) =>
    Array.from({ length: operation.weight }, () => operation),
  );
}

/** Sets up an account and draws operations and faults. It often ends with a recovery. Then everybody meets. */
export function randomLife(
  seed: number,
  length: number,
  { hasDocuments = true, variant = variantOf(seed) } = {},
): Promise<readonly string[]> {
  const choices = choicesIn(variant, hasDocuments ? operations : ofAccount);
  return live(new Life(seed, { hasDocuments }), async (life) => {
    const setUp = async (...names: readonly OperationName[]): Promise<void> => {
      for (const name of names)
        if (allows(variant, byName[name])) await perform(life, byName[name]);
    };
    life.note(`variant: ${variant}`);
    for (let more = life.pick([0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5]); more > 0; more -= 1)
      await perform(life, operations.addDevice);
    for (let more = life.pick([0, 1, 1, 2, 2, 3]); more > 0; more -= 1)
      await perform(life, operations.addGuardian);
    await setUp("makeKey", "entrust", "entrustData", "backup");
    // Most guardians open the application when they are asked to, and then not for months.
    if (life.chance.happens(0.5)) await perform(life, operations.guardiansLeave);
    await setUp("derive", "encrypt", "count");
    if (hasDocuments) await setUp("createDocument", "backUpRelay");
    if (life.chance.happens(0.15)) await setUp("makeKey", "makeKey", "link");
    await performDrawn(life, choices, length);
    if (life.chance.happens(0.7)) await perform(life, operations.recoverByVisits);
    await meetAgain(life, variant);
  });
}

/** Like `randomLife`, with a kit that is usually used at the end. Some accounts never have a guardian, or a key. */
export function randomLifeWithKits(
  seed: number,
  length: number,
  { variant = variantOf(seed) } = {},
): Promise<readonly string[]> {
  return live(new Life(seed, { hasDocuments: true }), async (life) => {
    life.note(`variant: ${variant}`);
    const omitted = life.pick<readonly Operation[]>([
      [],
      [],
      [operations.addGuardian],
      [operations.addGuardian, operations.makeKey],
    ]);
    const repeated = (name: OperationName, counts: readonly number[]): readonly OperationName[] =>
      Array.from({ length: life.pick(counts) }, () => name);
    const setUp: OperationName[] = [
      ...repeated("addDevice", [0, 0, 0, 1, 1, 1, 2, 2, 3]),
      ...repeated("addGuardian", [0, 1, 1, 2, 3]),
      ...repeated("makeKey", [1, 1, 1, 2, 3]),
      ...(["entrust", "link", "derive", "encrypt", "count", "createDocument"] as const),
    ];
    if (variant.includes("data")) setUp.splice(setUp.indexOf("entrust"), 0, "entrustData");
    setUp.splice(life.chance.below(setUp.length + 1), 0, "makeKit");
    for (const name of [...setUp, "backup", "backUpRelay"] as const)
      if (!omitted.includes(byName[name]) && allows(variant, byName[name]))
        await perform(life, byName[name], name === "makeKit" ? 0.5 : 0);
    if (life.chance.happens(0.4)) await perform(life, operations.guardiansLeave);
    const choices = choicesIn(variant, withKits).filter((one) => !omitted.includes(one));
    await performDrawn(life, choices, length);
    for (const name of repeated("useKit", [0, 1, 1, 1, 2])) await perform(life, byName[name], 0.3);
    await meetAgain(life, variant);
  });
}

async function performDrawn(
  life: Life,
  choices: readonly Operation[],
  length: number,
): Promise<void> {
  for (let done = 0; done < length;) {
    const operation = life.pick(choices);
    if (await perform(life, operation, 0.3)) done += stepsFor(life, operation);
  }
}

/** Everybody comes by and agrees. A removed device then reads nothing that the others write. */
async function meetAgain(life: Life, variant: Variant): Promise<void> {
  await reunite(life);
  await prepare(life);
  for (const id of life.hasDocuments ? life.devices : []) life.app(id);
  await check(life);
  if (variant !== "plain")
    for (const name of ["encrypt", "session"] as const) await perform(life, operations[name]);
  if (!life.hasDocuments) return;
  await perform(life, operations.useRemovedDevice);
  await compareDocuments(life);
}

/** Disasters and large accounts take much longer to simulate, so they use up more of a life. */
function stepsFor(life: Life, operation: Operation): number {
  if (Object.values<Operation>(documentOperations).includes(operation)) return 0.5;
  if (Object.values<Operation>(absences).includes(operation)) return 1;
  const recoveries = Object.entries(withAccount).flatMap(([name, one]) =>
    name.startsWith("recover") ? one : [],
  );
  const isHeavy = [
    ...Object.values<Operation>(disasters),
    ...Object.values<Operation>(kitRecoveries),
    ...recoveries,
    restores.restore,
    ...Object.values<Operation>(amidLosses),
  ].includes(operation);
  return (isHeavy ? 3 : 1) * (life.members.length > 5 ? 2 : 1);
}

/** The same checks, for given operations without faults. */
export function scriptedLife(
  seed: number,
  script: readonly OperationName[],
): Promise<readonly string[]> {
  const hasDocuments = script.some((name) => name in documentOperations || name in withAccount);
  return live(new Life(seed, { isScripted: true, hasDocuments }), async (life) => {
    for (const name of script)
      if (!(await perform(life, byName[name]))) throw new Error(`${name} is not possible`);
    if (hasDocuments) await compareDocuments(life);
  });
}

/** Returns whether the operation was possible. */
async function perform(life: Life, operation: Operation, faultRate = 0): Promise<boolean> {
  const view = await prepare(life);
  let run = operation.plan(life, view);
  if (run === undefined) return false;
  if (operation.isUndisturbed !== true && life.chance.happens(faultRate)) injectFault(life);
  if (life.varies(faultRate)) {
    injectClosings(life);
    if (operation.closesOwnSubject === true) run = operation.plan(life, view);
  }
  const isOnDocuments = Object.values<Operation>(documentOperations).includes(operation);
  const editing = life.hasDocuments && !isOnDocuments ? editMeanwhile(life) : undefined;
  await run?.();
  if (editing !== undefined) await life.world.run(editing);
  await clearEndedFaults(life);
  await check(life);
  return true;
}

/** The owner picks up a device that is up to date, and reads its status. */
async function prepare(life: Life): Promise<View> {
  await clearEndedFaults(life);
  await returnWhenDue(life);
  if (life.callers.length === 0) await outlastFaults(life);
  if (life.callers.length === 0)
    await summon(life, life.devices.filter((id) => life.isCurrent(id)).slice(0, 1));
  assert(life.callers.length > 0, "no device has the latest constitution");
  for (const { id, kind } of life.constitution.members)
    // The vote has passed, but the answer has not reached the new member. Its error says to try again.
    if (!life.machines.has(id) && !life.kits.includes(id))
      await insist(life, inviting(life, life.pick(life.callers), id, kind));
  const all = new Map<string, HomeStatus>();
  for (const id of life.open) all.set(id, await statusByGuardians(life, id));
  const reference = life.callers.find((id) => !life.hasFault(id)) ?? life.pick(life.callers);
  return { all, status: all.get(reference) ?? assert.fail(`${reference} is closed`) };
}

async function live(life: Life, body: (life: Life) => Promise<void>): Promise<readonly string[]> {
  const { world, log } = life;
  if (life.hasDocuments) watchDocuments(life);
  life.onOpen = (home, machine) => watchStanding(life, home, machine);
  try {
    const id = life.newMachine("device");
    await world.run(createAccount(world.device(id).options(), id, `ws://${life.relayHost}`));
    await world.run(life.start(id));
    life.remember();
    await body(life);
    await life.observer.judge();
    return log;
  } catch (cause) {
    throw new Error([`life ${world.seed}: ${String(cause)}`, ...log, ...world.errors].join("\n"), {
      cause,
    });
  } finally {
    for (const id of world.devices.keys()) world.crash(id);
  }
}
