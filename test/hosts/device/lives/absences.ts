/** Members whose application stays closed for up to a year, and how they come back. */
import assert from "node:assert/strict";
import { DAY, HOUR } from "../world/world.ts";
import { outlastFaults } from "./faults.ts";
import type { Life, Operation } from "./life.ts";

export async function leave(life: Life, ids: readonly string[]): Promise<void> {
  life.remember();
  for (const id of ids) {
    if (!life.open.includes(id)) continue;
    const days = life.pick([3, 40, 200, 365]);
    life.note(`${id}: close for ${days} days`);
    life.machine(id).awayUntil = life.world.clock.now + days * DAY;
    await life.world.close(id);
  }
}

/** The users of those members that are away open the application, and do what it tells them. */
export async function summon(life: Life, ids: readonly string[]): Promise<void> {
  const coming = life.away.filter((id) => ids.includes(id));
  if (coming.length === 0) return;
  for (const id of coming) {
    life.note(`${id}: open again`);
    if (!life.open.includes(id)) await life.world.run(life.start(id));
  }
  await life.world.pass(40);
  await adoptWhereAdvised(life);
}

export function returnWhenDue(life: Life): Promise<void> {
  const isDue = (id: string): boolean => (life.machine(id).awayUntil ?? 0) <= life.world.clock.now;
  return summon(life, life.away.filter(isDue));
}

/** A member whose status says that it has missed a manual override adopts the roster of a current one. */
export async function adoptWhereAdvised(life: Life): Promise<void> {
  const { world } = life;
  for (const id of life.healthy) {
    await followMove(life, id);
    const { pending } = await life.home(id).status();
    if (pending.every(({ kind }) => kind !== "membership")) continue;
    assert(life.lacksProof(id), `${id} is told to adopt a roster without a drawn fault`);
    const source = life.members.find((other) => other !== id && life.isCurrent(other));
    if (source === undefined) continue;
    life.note(`${id}: adopt the roster of ${source}, as advised`);
    await world.run(life.home(id).adopt(life.home(source).account.agent.ledger.state.roster));
    await world.pass(40);
    await followMove(life, id);
  }
}

/** A restored member cannot read the announcement of a move that followed a rotation of the channel key. */
async function followMove(life: Life, id: string): Promise<void> {
  const { world } = life;
  const { pending } = await life.home(id).status();
  if (pending.every(({ kind }) => kind !== "channel-key")) return;
  const host = life.movedTo.findLast((one) => world.relay.hasClients(one));
  if (host === undefined || life.machine(id).wasRestored !== true) return;
  life.note(`${id}: open with the relay ${host}, as advised`);
  await world.close(id);
  await world.run(life.start(id, { relay: `ws://${host}` }));
  await world.pass(60);
}

/** Any subset of the open members is closed while the timers of that period end. */
export async function passTime(life: Life, epochs: number): Promise<void> {
  const sleepers = life.healthy.filter(() => life.varies(0.4));
  await leave(life, sleepers);
  life.note(`${epochs} epochs pass`);
  await life.world.pass(epochs);
  await summon(life, sleepers);
}

/** Everybody is online together. */
export async function reunite(life: Life): Promise<void> {
  life.note("everybody comes online");
  await outlastFaults(life);
  await summon(life, life.away);
}

/** Has one of the members online at a time until the work is done, and leaves the others offline. Runs inside a call. */
export async function inTurns<Result>(
  { world }: Life,
  ids: readonly string[],
  epochs: number,
  work: Promise<Result>,
): Promise<Result> {
  const done = Promise.allSettled([work]).then(() => true);
  for (let turn = 0; ; turn += 1) {
    world.offline(...ids);
    world.online(...ids.filter((_, index) => index === turn % ids.length));
    if (await Promise.race([done, world.sleep(epochs).then(() => false)])) return work;
  }
}

function leaving(weight: number, choose: (life: Life) => readonly string[]): Operation {
  return {
    weight,
    isUndisturbed: true,
    closesOwnSubject: true,
    plan: (life) => {
      const ids = choose(life).filter((id) => life.healthy.includes(id));
      return ids.length === 0 ? undefined : () => leave(life, ids);
    },
  };
}

export const absences = {
  memberLeaves: leaving(5, (life) => [life.pick(life.members)]),
  guardiansLeave: leaving(4, (life) => life.guardians),
  askGuardians: {
    weight: 2,
    isUndisturbed: true,
    plan:
      (life, { status }) =>
      () =>
        summon(
          life,
          status.pending.flatMap(({ kind, waitingFor }) =>
            kind === "recovery-set" ? waitingFor : [],
          ),
        ),
  },
  timePasses: {
    weight: 5,
    isUndisturbed: true,
    plan: (life) => () => passTime(life, life.pick([HOUR, 3 * DAY, 32 * DAY, 32 * DAY, 365 * DAY])),
  },
  reunion: {
    weight: 2,
    isUndisturbed: true,
    plan: (life) => (life.away.length === 0 ? undefined : () => reunite(life)),
  },
} satisfies Record<string, Operation>;
