/** A recovery from a kit's words, on a new device that may close or crash between any two steps. */
import assert from "node:assert/strict";
import { ProtocolError } from "../../../../../dsl/index.ts";
import { recoverAccount } from "../../../../../hosts/device/index.ts";
import type { HomeStatus } from "../../../../../hosts/device/index.ts";
import { DAY, HOUR } from "../../world/world.ts";
import { summon } from "../absences.ts";
import { hostOf } from "../documents/at-relay.ts";
import { outlastFaults } from "../faults.ts";
import type { Life } from "../life.ts";
import { awaitRecovery, checkRecovered, survivingEpoch } from "../recovery.ts";
import type { Prospect } from "../recovery.ts";
import { hasSeedRecord } from "./invariants.ts";
import type { PaperKit } from "./model.ts";

/** What the words must bring back, going by one device's status at the moment of the loss. */
export interface KitProspect extends Prospect {
  readonly kit: PaperKit;
  /** The relay that the device used. */
  readonly host: string;
}

export function kitProspectOf(
  life: Life,
  witness: string,
  status: HomeStatus,
): KitProspect | undefined {
  const { model } = life;
  const counted = status.kits.filter(({ recoverable }) => recoverable);
  // A device without a connection cannot know that the relay has lost its database.
  if (counted.length === 0 || (model.isRelayWiped && life.hasFault(witness))) return undefined;
  const { id } = life.pick(counted);
  const { sessionEpoch } = life.home(witness).account.agent.ledger.state;
  return {
    kit: model.kits.papers.get(id) ?? assert.fail(`${witness} counts ${id}, which nobody has`),
    host: hostOf(life, witness),
    isPromised: true,
    keys: status.keys,
    guardians: [],
    secrets: model.secrets.filter(({ readers }) => readers.has(witness)),
    isContested: model.isChanging,
    // A device with a fault may have told nobody of its last revocation.
    sessionEpoch: life.hasFault(witness) ? 0 : sessionEpoch,
  };
}

/** Runs a step of the new device, during which its power may fail. Returns false if it has. */
async function survives(life: Life, id: string, step: () => Promise<unknown>): Promise<boolean> {
  const device = life.world.device(id);
  const { crashes } = device;
  let isSettled = false;
  const running = Promise.allSettled([step()]).finally(() => (isSettled = true));
  await life.world.until(() => isSettled || device.crashes > crashes, HOUR);
  if (device.crashes > crashes) {
    life.note(`  ${id} crashes`);
    await life.world.pass(1);
    device.home = undefined;
    return false;
  }
  const [outcome] = await running;
  if (outcome.status === "rejected") throw outcome.reason;
  return true;
}

/** Calls `recoverAccount`, and again after a crash. */
export async function enterWords(
  life: Life,
  id: string,
  { kit, host }: KitProspect,
  lost: readonly string[] | undefined,
): Promise<void> {
  const device = life.world.device(id);
  const relay = `ws://${life.varies(0.5) ? (kit.host ?? host) : host}`;
  const enter = (): Promise<void> => {
    const options = device.options();
    life.note(`${id}: recoverAccount ${JSON.stringify({ relay, lost })} with ${kit.id}`);
    return recoverAccount(options, id, { relay, words: kit.words, lost }, options.time);
  };
  do device.writesUntilCrash = life.varies(0.2) ? life.chance.below(30) : Infinity;
  while (!(await survives(life, id, enter)));
  device.writesUntilCrash = Infinity;
  assert(hasSeedRecord(life, id), `${id} has not stored the seed`);
}

/** Waits until the new device has erased the seed, or is off. */
export async function awaitEnd(life: Life, id: string, cooldown: number): Promise<void> {
  const device = life.world.device(id);
  const isOver = (): boolean => device.home === undefined || !hasSeedRecord(life, id);
  // A veto triples the cooldown.
  if (await life.world.within(isOver, 3 * cooldown + 2 * HOUR)) return;
  const { standing, recoveries, pending } = await life.home(id).status();
  assert.fail(`the recovery does not end: ${JSON.stringify({ standing, pending, recoveries })}`);
}

/**
 * Keeps the new device open, between drawn interruptions, until it has erased the seed.
 * @returns whether it was closed for so long that the attempt may have expired
 */
export async function runUntilOver(
  life: Life,
  id: string,
  { cooldown }: PaperKit,
): Promise<boolean> {
  const { world } = life;
  const device = world.device(id);
  let closedFor = 0;
  for (;;) {
    const isInterrupted = life.varies(0.5);
    const isCrash = isInterrupted && life.varies(0.6);
    if (isCrash) world.crash(id, life.chance.below(life.pick([20, 80, 250])));
    if (await survives(life, id, () => life.start(id))) {
      if (isInterrupted && !isCrash) await world.run(life.closeSoon(id, life.pick([1, 3, 10])));
      await awaitEnd(life, id, cooldown);
      await world.pass(10);
    }
    device.writesUntilCrash = Infinity;
    if (device.home !== undefined) return closedFor > 14 * DAY;
    const epochs = life.pick([0, 5, 5, HOUR, 3 * DAY, 35 * DAY]);
    life.note(`  ${id} is off for ${epochs} epochs`);
    await world.pass(epochs);
    closedFor += epochs;
  }
}

/** Removes the new device's reports of a failed attempt, and returns them. */
export function takeFailures(life: Life, id: string): readonly unknown[] {
  const { errors } = life.world.device(id);
  const failures = errors.filter((one) => one instanceof ProtocolError && one.code === "Aborted");
  errors.push(...errors.splice(0).filter((one) => !failures.includes(one)));
  for (const failure of failures) life.note(`  ${id} reported: ${String(failure)}`);
  return failures;
}

/** Recovers on a new device. After a failure that the life has drawn, the owner enters the words again. */
export async function recoverByKit(
  life: Life,
  prospect: KitProspect,
  gone: readonly string[],
): Promise<string> {
  const id = life.newMachine("new");
  const survivors = life.devices.filter((device) => !gone.includes(device));
  allowThresholds(life, survivors);
  // The owner does not veto their own recovery.
  if ([...life.faults].some((one) => one.kind === "refuses" && survivors.includes(one.id)))
    await outlastFaults(life);
  const sessionEpoch = survivingEpoch(life, prospect, survivors);
  for (let tries = 1; !life.devices.includes(id); tries += 1) {
    assert(tries <= 6, "the recovery fails although the owner follows the advice");
    if (life.open.includes(id)) await life.world.close(id);
    const isAll = survivors.length === 0 && life.chance.happens(0.5);
    await enterWords(life, id, prospect, isAll ? undefined : life.withUnjoined(gone));
    const mayHaveExpired = await runUntilOver(life, id, prospect.kit);
    if (life.devices.includes(id)) break;
    takeFailures(life, id);
    const mayBeSuperseded = prospect.isContested && tries === 1;
    assert(mayHaveExpired || mayBeSuperseded, "the recovery fails without a drawn fault");
  }
  await finishRecovery(life, id, { ...prospect, sessionEpoch });
  return id;
}

export function allowThresholds(life: Life, survivors: readonly string[]): void {
  for (const { keyset } of life.constitution.keys)
    life.model.allowThreshold(keyset, "devices", survivors.length + 1);
}

/** Fetches the devices that the new one waits for. Everything is then back. */
export async function finishRecovery(life: Life, id: string, prospect: KitProspect): Promise<void> {
  life.note(`  ${id} has recovered the account`);
  await life.world.settle();
  await awaitRecovery(life, id);
  // Only a surviving device has a secret that it has not shared, and its votes may be needed.
  await summon(life, life.varies(0.5) ? life.devices : []);
  await life.world.settle();
  for (const { readers } of prospect.secrets) readers.add(id);
  life.model.dropUnreadable();
  await checkRecovered(life, id, prospect);
}
