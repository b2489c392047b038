/** Backups and their restoration, as far as `docs/operate/devices.md` promises anything. */
import assert from "node:assert/strict";
import type { KeyStatus } from "../../../../hosts/device/index.ts";
import { DAY } from "../world/world.ts";
import { adoptWhereAdvised, summon } from "./absences.ts";
import { attempt, insist } from "./calls.ts";
import { resharing } from "./changes.ts";
import { counting, encrypting, usingKey } from "./everyday.ts";
import { outlastFaults } from "./faults.ts";
import { checkSecretsOn } from "./invariants.ts";
import type { Life, Operation, Plan } from "./life.ts";
import { holdersOf } from "./prediction.ts";
import { checkNumbers, prospectOf, recover } from "./recovery.ts";
import type { Prospect } from "./recovery.ts";

type Copy = "a copied folder" | "a disk image, declared" | "a disk image, undeclared";

async function backUpAll(life: Life): Promise<void> {
  const { world, model } = life;
  life.note("back up every folder");
  for (const [id, machine] of life.machines) {
    const { passphrase, overrides } = machine;
    const secrets = model.secrets.filter(({ readers }) => readers.has(id));
    machine.backup = {
      disk: world.backup(id),
      epoch: world.clock.now,
      passphrase,
      overrides,
      secrets,
    };
  }
}

/** Without its relay, a copy can use what it holds alone, and nothing else. */
async function useOffline(life: Life, id: string): Promise<void> {
  const { restoring, keys } = await life.home(id).status();
  assert.equal(restoring, "relay");
  if (!life.home(id).constitution.voters.some((voter) => voter.id === id)) return;
  await checkSecretsOn(life, id, { withLink: false });
  await attempt(life, encrypting(life, id), false);
  for (const key of life.isCurrent(id) ? keys : [])
    if (key.threshold === 1 && key.hasShare && key.keyset !== "link")
      await attempt(life, usingKey(life, id, key), false);
  await attempt(life, { ...counting(life, id), mustFail: ["Storage"] }, false);
}

/** Fetches another member if the status asks for one. A sole device needs none. */
async function catchUp(life: Life, id: string): Promise<void> {
  const others = life.devices.filter((other) => other !== id && life.isCurrent(other));
  for (let looks = 0; ; looks += 1) {
    for (let left = 5; left > 0; left -= 1) await life.world.pass(10);
    await adoptWhereAdvised(life);
    const { restoring } = await life.home(id).status();
    if (restoring === undefined) return;
    life.note(`  ${id} is restoring: ${restoring}`);
    assert(looks < 3, `${id} does not catch up: ${restoring}`);
    if (restoring !== "another-device") continue;
    await outlastFaults(life);
    await summon(life, others.slice(0, looks === 0 ? 1 : undefined));
  }
}

/** An account of one member has only the relay, which forgets. */
function acceptRollback(life: Life, id: string): void {
  const { model } = life;
  life.note("  the account is back at the backup's state");
  life.remember(life.home(id).constitution);
  for (const map of [model.chain, model.groupKeys, model.floors, model.chosen]) map.clear();
  model.documents.forgetRelay();
}

/** Gives a restored holder its shares back, as `status().keys[].missing` calls for. */
async function repairKey(life: Life, key: KeyStatus): Promise<void> {
  const on = life.pick(holdersOf(key));
  await summon(life, [on]);
  await insist(life, resharing(life, on, key));
}

async function restore(life: Life, id: string, copy: Copy, prospect?: Prospect): Promise<void> {
  const { world, model } = life;
  const machine = life.machine(id);
  const { disk, epoch, passphrase, overrides, secrets } =
    machine.backup ?? assert.fail("no backup");
  const isOffline = copy !== "a disk image, undeclared" && life.chance.happens(0.3);
  life.remember();
  life.note(`${id}: restore ${copy}${isOffline ? ", without a network" : ""}`);
  world.restore(id, disk, { isImage: copy !== "a copied folder" });
  Object.assign(machine, { passphrase, overrides, wasRestored: true });
  for (const secret of model.secrets) if (!secrets.includes(secret)) secret.readers.delete(id);
  model.documents.forgetDevice(id);
  if (model.lock?.holder === id) model.lock = undefined;
  if (isOffline) world.offline(id);
  const started = life.start(id, copy === "a disk image, declared" ? { restored: true } : {});
  await world.run(started.then(() => life.interrupt(id)));
  if (isOffline) await useOffline(life, id);
  world.online(id);
  await catchUp(life, id);
  if (life.members.length === 1 && world.clock.now - epoch > 30 * DAY && !life.isCurrent(id))
    acceptRollback(life, id);
  if (!life.isCurrent(id) && life.devices.includes(id)) {
    await outlastFaults(life);
    await summon(life, life.members);
    await catchUp(life, id);
    assert(life.isCurrent(id), `${id} stays on the membership of its backup`);
  }
  if (!life.devices.includes(id)) return;
  const { keys } = await life.home(id).status();
  const isLost = ({ keyset }: KeyStatus): boolean =>
    keys.some((key) => key.keyset === keyset && !key.usable);
  if (prospect?.keys.some(isLost) === true) return recover(life, { prospect, gone: [] });
  model.dropUnreadable();
  for (const key of keys) if (key.usable && key.missing !== undefined) await repairKey(life, key);
  await checkNumbers(life, id);
}

const planRestore: Plan = (life, { all }) => {
  const { model, machines } = life;
  // A backup must not be restored before the relay's mailbox is refilled.
  if (model.isRelayWiped) return undefined;
  const hasSource = (id: string): boolean =>
    life.members.some((other) => other !== id && life.isCurrent(other));
  const ids = life.members.filter((id) => {
    const backup = machines.get(id)?.backup;
    return (
      backup !== undefined &&
      !life.hasFault(id) &&
      (backup.overrides === model.overrides || hasSource(id))
    );
  });
  if (ids.length === 0) return undefined;
  const id = life.pick(ids);
  const witness = life.callers.includes(id) ? id : life.pick(life.callers);
  const status = all.get(witness);
  // An undeclared image is recognised only when a peer sends it one of its later events.
  const hasPeer = life.callers.some((other) => other !== id && life.healthy.includes(other));
  const copy = life.pick<Copy>([
    "a copied folder",
    "a copied folder",
    "a disk image, declared",
    ...(hasPeer ? (["a disk image, undeclared"] as const) : []),
  ]);
  const prospect = status && prospectOf(life, witness, status);
  return () => restore(life, id, copy, prospect);
};

export const restores = {
  backup: { weight: 2, isUndisturbed: true, plan: (life) => () => backUpAll(life) },
  restore: { weight: 5, isUndisturbed: true, closesOwnSubject: true, plan: planRestore },
} satisfies Record<string, Operation>;
