/** Account operations at the moments that are worst for documents: unread, unsent, over the quota, or only in a backup. */
import assert from "node:assert/strict";
import { ProtocolError } from "../../../../../dsl/index.ts";
import { leave } from "../absences.ts";
import { changes } from "../changes.ts";
import { noteRelayLoss } from "../disasters.ts";
import { kitProspectOf, recoverByKit } from "../kits/recovery.ts";
import type { Life, Operation, Plan, View } from "../life.ts";
import { prospectOf, recover } from "../recovery.ts";
import { moveRelay } from "../settings.ts";
import { hostOf } from "./at-relay.ts";
import { change, deleteDocument, flush, listed } from "./editing.ts";
import { acceptLossWhereAdvised, observe } from "./invariants.ts";

const PHOTO_BYTES = 150_000;

async function attachPhotos(life: Life, id: string, count: number): Promise<void> {
  life.note(`${id}: attach ${count} photos`);
  for (let left = count; left > 0; left -= 1) change(life, id, undefined, PHOTO_BYTES);
  await life.world.run(life.app(id).save());
}

/** @param hosts within a story, its own: all devices may have closed since it began */
function backUpRelay(life: Life, hosts = life.callers.map((id) => hostOf(life, id))): void {
  const [host, model] = [life.pick(hosts), life.model.documents];
  const edits = model.edits.filter(({ isAtRelay }) => isAtRelay);
  life.note(`back up ${host}`);
  model.relayBackup = { host, edits, restore: life.world.relay.backup(host) };
}

/** What the backup holds must return, even if no device has it any more. */
async function restoreRelay(life: Life): Promise<void> {
  const { host, edits, restore } = life.model.documents.relayBackup ?? assert.fail("no backup");
  life.note(`${host} is restored from its backup`);
  restore();
  noteRelayLoss(life);
  for (const edit of edits) edit.isAtRelay = true;
  await life.world.pass(40);
}

/**
 * Runs a story around the loss of all devices, if the status says that the account is recoverable.
 * @param mayUseKit false if the story takes from the relay what a kit needs
 */
function aroundLoss(
  story: (life: Life, id: string, loseAll: Loss) => Promise<void>,
  mayUseKit = true,
): Plan {
  return (life, { status }) => {
    const id = life.pick(life.callers);
    const isCalm = life.faults.size === 0 && !life.model.isChanging && !life.model.isRelayWiped;
    const prospect = isCalm && status.recoverable ? prospectOf(life, id, status) : undefined;
    const byKit = isCalm && mayUseKit ? kitProspectOf(life, id, status) : undefined;
    if (prospect === undefined && byKit === undefined) return undefined;
    const loseAll: Loss = async (meanwhile) => {
      const gone = life.devices;
      life.remember();
      life.note(`lose ${gone.join()}`);
      for (const device of gone) life.lose(device);
      meanwhile?.();
      if (byKit !== undefined) await recoverByKit(life, byKit, gone);
      else if (prospect !== undefined) await recover(life, { prospect, gone });
      return life.pick(life.devices);
    };
    return () => story(life, id, loseAll);
  };
}

/** Returns the new device. */
type Loss = (meanwhile?: () => void) => Promise<string>;

/** As the manual advises after a theft. */
async function recoverAndMove(life: Life, _: string, loseAll: Loss): Promise<void> {
  life.startsRepo = false;
  const id = await loseAll();
  life.startsRepo = true;
  await moveRelay(life, id);
}

/** The backup is found only after the recovery. Sometimes an older one was at hand. */
async function recoverBeforeRestore(life: Life, id: string, loseAll: Loss): Promise<void> {
  const [{ relay }, host] = [life.world, hostOf(life, id)];
  const rollBack = life.varies(0.5) ? relay.backup(host) : () => relay.wipe(host);
  await attachPhotos(life, id, 1);
  await flush(life, id);
  backUpRelay(life, [host]);
  const next = await loseAll(() => {
    life.note(`${host} loses data`);
    rollBack();
    noteRelayLoss(life);
  });
  await flush(life, next);
  if (life.varies(0.5)) await leave(life, [next]);
  await restoreRelay(life);
}

/** The user removes documents only if the error advises it. The operator raises the quota after they have synced. */
function recoverAtQuota(freeBytes: number): Plan {
  return aroundLoss(async (life, id, loseAll) => {
    const [{ world }, host] = [life, hostOf(life, id)];
    const { url } = change(life, id);
    await attachPhotos(life, id, 8);
    await flush(life, id);
    // A short last message shares its page with the fence that follows it.
    if (life.hasRepo(id) && life.app(id).handles.has(url)) {
      change(life, id, url);
      await life.world.run(life.app(id).save());
      await flush(life, id);
    }
    life.note(`${host} has ${freeBytes} bytes left`);
    world.relay.quota = world.relay.storedBytes(host) + freeBytes;
    const next = await loseAll();
    await attachPhotos(life, next, 1);
    const { status } = life.app(next).network;
    while (!(await world.within(() => status().unsent === 0 && status().isCurrent, 300))) {
      // An earlier recovery has lost documents, and its device never ran long enough to say so.
      if (status().error?.reason === "Unreadable") {
        await acceptLossWhereAdvised(life);
        assert.notEqual(status().error?.reason, "Unreadable");
        continue;
      }
      const urls = listed(life, next).slice(-3);
      assert(urls.length > 0, "nothing syncs although every document is removed");
      assert.equal(status().error?.reason, "LimitExceeded");
      for (const one of urls) await deleteDocument(life, next, one);
    }
    world.relay.quota = Infinity;
    for (const { errors } of world.devices.values())
      errors.push(...errors.splice(0).filter((error) => !isOverQuota(error)));
    await world.pass(120);
  });
}

function isOverQuota(error: unknown): boolean {
  return error instanceof ProtocolError && error.code === "Storage" && /quota/.test(error.what);
}

/** Every device has just attached photos on a slow link. Those of the one that leaves must arrive. */
function removeWithUnsent(life: Life, view: View): ReturnType<Plan> {
  const remove = life.faults.size === 0 ? changes.removeSelf.plan(life, view) : undefined;
  if (remove === undefined) return undefined;
  return async () => {
    const { world, callers } = life;
    world.relay.uploadEpochs = 10;
    for (const id of callers) await attachPhotos(life, id, 3);
    const copies = callers.map((id) => [id, observe(life, id)] as const);
    await remove();
    world.relay.uploadEpochs = 0;
    await world.pass(40);
    for (const [id, copy] of copies)
      if (!life.devices.includes(id)) life.model.documents.acknowledge(copy);
  };
}

/** Restores only the current relay. A former one would lose the announcement of the move, and the owner must then pass `relay`. */
const planRestore: Plan = (life) => {
  const hosts = [life.relayHost, hostOf(life, life.pick(life.callers))];
  const isSameHost = hosts.every((host) => host === life.model.documents.relayBackup?.host);
  return isSameHost ? () => restoreRelay(life) : undefined;
};

const planMoveBack: Plan = (life) => {
  if (life.relayHost === "relay.invalid") return undefined;
  // A fault may switch every caller off before the call.
  const { callers } = life;
  return () =>
    moveRelay(life, life.pick(life.callers.length > 0 ? life.callers : callers), "relay.invalid");
};

export const withAccount = {
  backUpRelay: { weight: 2, isUndisturbed: true, plan: (life) => async () => backUpRelay(life) },
  restoreRelay: { weight: 5, plan: planRestore },
  moveBack: { weight: 6, plan: planMoveBack },
  recoverAndMove: { weight: 3, isUndisturbed: true, plan: aroundLoss(recoverAndMove) },
  recoverBeforeRestore: {
    weight: 3,
    isUndisturbed: true,
    plan: aroundLoss(recoverBeforeRestore, false),
  },
  recoverAtQuota: { weight: 2, isUndisturbed: true, plan: recoverAtQuota(5000) },
  recoverNearQuota: { weight: 1, isUndisturbed: true, plan: recoverAtQuota(900_000) },
  removeWithUnsent: { weight: 3, isUndisturbed: true, plan: removeWithUnsent },
} satisfies Record<string, Operation>;
