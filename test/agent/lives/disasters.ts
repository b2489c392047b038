/** Lost devices and restored backups. If a fault defeats the first attempt, the second, without faults, must succeed. */
import assert from "node:assert/strict";
import type { HomeStatus } from "../../../agent/index.ts";
import { changedByHand, checkReceipt, makeReceipt } from "../../../runtime/index.ts";
import { DAY } from "../world/world.ts";
import { derive, sign } from "./everyday.ts";
import { checkSecrets } from "./invariants.ts";
import type { Life, Operation } from "./life.ts";

async function lost(life: Life): Promise<void> {
  const gone = life.pick(life.devices);
  const survivor = life.pick(life.devices.filter((id) => id !== gone));
  life.lose(gone);
  const report = (): Promise<unknown> =>
    life.call(survivor, `lost ${gone}`, (home, options) =>
      home.lost(gone, { ...options, abandonKeys: true }),
    );
  if ((await report()) !== undefined) return;
  await life.repair();
  await report();
}

async function adopt(life: Life): Promise<void> {
  await life.repair();
  const gone = life.pick(life.devices);
  life.lose(gone);
  life.model.hasOverridden = true;
  const roster = changedByHand(life.reference.account.agent.ledger, { remove: [gone] });
  for (const id of life.homes.keys())
    await life.call(id, `adopt a roster without ${gone}`, (home) => home.adopt(roster));
}

/** `status()` said recoverable, so every entrusted key and every secret must come back. */
async function recover(life: Life, status: HomeStatus, gone: readonly string[]): Promise<void> {
  const { world, model } = life;
  const keys = status.keys.filter(({ recoverable }) => recoverable);
  const sponsor = life.pick(keys[0]?.guardians?.members ?? []);
  const survivors = life.devices.filter((id) => !gone.includes(id));
  const ticket = await life.call(
    life.pick(survivors.length > 0 ? survivors : gone),
    "issueTicket",
    (home) => home.issueTicket({ lifetime: 1000 * DAY }),
  );
  const { sessionEpoch } = life.reference.account.agent.ledger.state;
  for (const { keyset } of status.keys)
    model.allowThreshold(keyset, "devices", survivors.length + 1);
  for (const id of gone) life.lose(id);
  const id = life.newName("new");
  const attempt = (): Promise<unknown> =>
    life.call(sponsor, `recover ${gone.join()} on ${id}`, async (home, options) => {
      const { code, recovered } = await home.recover(gone, options);
      await world.join(id, code);
      await life.open(id);
      await recovered;
    });
  const isRecovered = (await attempt()) !== undefined;
  if (life.repairs.length > 0) await life.repair();
  if (!isRecovered) {
    // A recovery continues after its sponsor has restarted.
    await world.pass(30 * DAY);
    if (life.home(sponsor).constitution.voters.every((voter) => voter.id !== id)) {
      if (life.homes.delete(id)) await world.close(id);
      await attempt();
    }
  }
  await checkSecrets(life, [id]);
  const home = life.home(id);
  assert(
    home.account.agent.ledger.state.sessionEpoch > sessionEpoch,
    "the session epoch was not bumped",
  );
  if (ticket !== undefined)
    await assert.rejects(world.run(home.checkTicket(ticket.value)), { code: "NotAdmitted" });
  for (const { keyset, usable, members } of (await home.status()).keys) {
    if (keys.every((key) => key.keyset !== keyset)) continue;
    assert(usable, `${keyset} was not recovered`);
    if (keyset !== "link")
      await (keyset === "dkd" ? derive : sign)(
        life,
        members.includes(id) ? id : life.pick(members),
      );
  }
}

/** The guardians are never online together. A receipt verifies as soon as the recovery is complete. */
async function recoverInTurns(life: Life, { keys }: HomeStatus): Promise<void> {
  const { world, model, guardians, devices } = life;
  await life.repair();
  const sponsor = life.pick(keys.find(({ recoverable }) => recoverable)?.guardians?.members ?? []);
  const id = life.newName("new");
  life.log.push(`${sponsor}: recover on ${id}, with one guardian online at a time`);
  for (const { keyset } of keys) model.allowThreshold(keyset, "devices", 1);
  for (const device of devices) life.lose(device);
  world.offline(...guardians.filter((guardian) => guardian !== sponsor));
  const { code, recovered } = await world.run(life.home(sponsor).recover());
  await world.run(world.join(id, code).then(() => life.open(id)));
  const settled: unknown[] = [];
  void Promise.allSettled([recovered]).then((outcome) => settled.push(outcome));
  for (let turn = 0; settled.length === 0 && turn < 60; turn += 1) {
    world.offline(...guardians);
    world.online(...guardians.filter((_, index) => index === turn % guardians.length));
    await world.pass(DAY / 2);
  }
  await world.run(recovered, 1);
  await world.run(life.home(id).count("receipts"));
  const { ledger } = life.home(id).account.agent;
  const session = ledger.state
    .sessions()
    .find(({ participants }) => participants["counter"] === id);
  const { unproved } = checkReceipt(JSON.stringify(makeReceipt(ledger, session?.id ?? "")));
  assert(model.hasOverridden || unproved.length === 0, "a receipt does not prove the recovery");
  world.online(...guardians);
  for (const { keyset } of keys.filter(({ recoverable }) => recoverable))
    assert(await life.home(id).account.key(keyset), `${keyset} was not recovered`);
}

/** A backup lacks the shares made after it, so the other holders must be enough to deal new ones. */
function restore(life: Life, { keys }: HomeStatus): ReturnType<Operation["plan"]> {
  const needed = new Set(
    keys.flatMap(({ members, threshold, usable, guardians }) =>
      usable ? (members.length > threshold ? [] : members) : (guardians?.members ?? []),
    ),
  );
  const backups = [...life.backups].filter(
    ([id]) => life.homes.has(id) && !needed.has(id) && life.devices.some((other) => other !== id),
  );
  if (backups.length === 0) return undefined;
  const [id, backup] = life.pick(backups);
  return async () => {
    await life.repair();
    life.log.push(`${id}: restore its backup`);
    life.world.restore(id, backup);
    await life.world.run(life.open(id));
    await life.world.pass(60);
    for (const { keyset, hasShare, members, usable } of (await life.home(id).status()).keys) {
      if (hasShare || !usable || !members.includes(id)) continue;
      const other = life.pick(members.filter((member) => member !== id));
      await life.call(other, `reshare ${keyset}, as the status of ${id} calls for`, (home) =>
        home.reshare(keyset),
      );
    }
  };
}

async function backUpAll(life: Life): Promise<void> {
  life.log.push("back up every folder");
  for (const id of life.homes.keys()) life.backups.set(id, life.world.backup(id));
}

export const disasters = {
  backup: { weight: 2, plan: (life) => () => backUpAll(life) },
  restore: { weight: 4, isDisaster: true, plan: restore },
  lost: {
    weight: 3,
    isDisaster: true,
    plan: (life) => (life.devices.length > 2 ? () => lost(life) : undefined),
  },
  adopt: {
    weight: 1,
    isDisaster: true,
    plan: (life) => (life.devices.length > 1 ? () => adopt(life) : undefined),
  },
  recoverOne: {
    weight: 1,
    isDisaster: true,
    plan: (life, status) =>
      status.recoverable ? () => recover(life, status, [life.pick(life.devices)]) : undefined,
  },
  recoverInTurns: {
    weight: 1,
    isDisaster: true,
    plan: (life, status) =>
      status.recoverable && life.guardians.length > 1
        ? () => recoverInTurns(life, status)
        : undefined,
  },
  recoverAll: {
    weight: 1,
    isDisaster: true,
    plan: (life, status) =>
      status.recoverable ? () => recover(life, status, life.devices) : undefined,
  },
} satisfies Record<string, Operation>;
