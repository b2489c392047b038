/** A recovery among people who open the application for a moment, when the new device's status names them. */
import assert from "node:assert/strict";
import { DAY, HOUR } from "../world/world.ts";
import type { Life } from "./life.ts";

/** The kinds of pending work that a recovery leaves. */
export const FOLLOW_UPS: readonly string[] = ["restore", "reshare", "session-epoch"];
/** Epochs for which a visitor keeps the application open. */
const VISIT = 45;

async function open(life: Life, id: string): Promise<void> {
  if (life.open.includes(id)) return;
  life.note(`  ${id} opens`);
  await life.start(id);
}

async function close(life: Life, id: string, epochs: number): Promise<void> {
  await life.closeSoon(id, epochs);
  life.machine(id).awayUntil = life.world.clock.now + 40 * DAY;
}

/** Some close again between two steps. It does not drive the world. */
export async function openBriefly(life: Life, ids: readonly string[]): Promise<void> {
  await Promise.all(
    ids.map(async (id) => {
      await open(life, id);
      if (life.varies(0.3)) await close(life, id, 10);
    }),
  );
}

async function visit(life: Life, ids: readonly string[]): Promise<void> {
  await life.world.run(openBriefly(life, ids));
  await life.world.pass(VISIT);
}

interface Visits {
  /** The guardians and surviving devices that the owner asks first. */
  readonly helpers: readonly string[];
  /** Everybody may forget the attempt until it has expired. */
  readonly mayForget: boolean;
  /** A change that a fault or an absence has interrupted may still finish, which ends the attempt. */
  readonly isContested: boolean;
}

/**
 * Follows the advice for a sponsor that was closed right after the join.
 *
 * @param earlier the sponsor's `attemptsOn` before this attempt
 * @returns false if it was closed before it had opened the session, so that it must call `recover` again
 */
export async function awaitOpening(
  life: Life,
  id: string,
  sponsor: string,
  earlier: number,
): Promise<boolean> {
  await life.world.pass(15);
  if (life.open.includes(sponsor)) return true;
  await life.world.run(open(life, id));
  await life.world.pass(20);
  const { recoveries, pending } = await life.home(id).status();
  if (recoveries.some(({ add, state }) => add.includes(id) && state === "open")) return true;
  assert(
    recoveries.some(({ add }) => add.includes(id)) ||
      pending.some(({ kind, waitingFor }) => kind === "recovery" && waitingFor.includes(sponsor)),
    "the new device's status says nothing of its recovery",
  );
  await life.world.run(open(life, sponsor));
  await life.world.pass(VISIT);
  return (await attemptsOn(life, sponsor, id)) > earlier;
}

/** How many recoveries for the new device an open member knows, in any state. */
export async function attemptsOn(life: Life, member: string, id: string): Promise<number> {
  const { recoveries } = await life.home(member).status();
  return recoveries.filter(({ add }) => add.includes(id)).length;
}

/** Continues a recovery that the new device has just joined, until it is complete or has failed. */
export async function visitUntilOver(
  life: Life,
  id: string,
  { helpers, mayForget, isContested }: Visits,
): Promise<void> {
  const { world } = life;
  const forgottenAt = mayForget && life.varies(0.2) ? life.chance.below(7) : Infinity;
  const awake = new Set(
    life.open.filter((one) => (one === id ? !life.varies(0.4) : life.varies(0.2))),
  );
  const closeOthers = async (): Promise<void> => {
    for (const one of life.open) if (!awake.has(one)) await world.run(close(life, one, 0));
  };
  let cooldowns = 0;
  await closeOthers();
  for (let round = 0; round < 30; round += 1) {
    await world.pass(round === forgottenAt ? life.pick([22, 35]) * DAY : life.pick([1, 8]) * HOUR);
    await world.run(openBriefly(life, [id]));
    await world.run(open(life, id));
    await world.pass(20);
    const { recoveries, pending } = await life.home(id).status();
    const {
      state,
      waitingFor = [],
      cooldownEndsAt = 0,
    } = recoveries.findLast(({ add }) => add.includes(id)) ?? {};
    const work = pending.filter(({ kind }) => FOLLOW_UPS.includes(kind));
    life.note(`  ${id} says ${state}, waiting for [${waitingFor.join()}] ${JSON.stringify(work)}`);
    if (state === "failed" || state === undefined)
      return assert(
        round >= forgottenAt || isContested,
        "the recovery fails although everybody comes when asked",
      );
    if (state === "adopted" && work.length === 0) return;
    const named = state === "open" ? waitingFor : work.flatMap((one) => one.waitingFor);
    // Once enough guardians have approved, the recovery needs those, whoever they are.
    const asked = cooldownEndsAt > 0 ? life.guardians : helpers;
    const coming = asked.filter((one) => named.includes(one));
    if (state === "open" && named.length === 0) {
      assert((cooldowns += 1) === 1, "the cooldown is over, and the status names nobody");
      await closeOthers();
      const left = cooldownEndsAt - world.clock.now;
      // A veto triples the cooldown, and a guardian's clock may be ahead.
      assert(
        left <= (life.model.hasRefused ? 3 : 1) * world.cooldown + HOUR,
        "the cooldown is too long",
      );
      await world.pass(left);
    }
    // The owner has the devices at hand together. Each guardian comes alone.
    const devices = coming.filter((one) => !life.guardians.includes(one));
    if (devices.length > 0) await visit(life, [id, ...devices]);
    const others = [...life.machines.keys()].filter(() => life.varies(0.08));
    for (const visitor of [...coming.filter((one) => !devices.includes(one)), ...others]) {
      await closeOthers();
      await visit(life, [visitor]);
    }
    await closeOthers();
  }
  assert.fail("the recovery does not end although everybody comes when asked");
}
