/** Operations on documents, and the faults that matter most to them. */
import assert from "node:assert/strict";
import { ProtocolError } from "../../../../../dsl/index.ts";
import { leave } from "../absences.ts";
import { noteRelayLoss } from "../disasters.ts";
import type { Life, Operation } from "../life.ts";
import { change, deleteDocument, edit, flush, listed, open, readAll } from "./editing.ts";
import { useRemovedDevice } from "./removed.ts";

function healthyDevices(life: Life): readonly string[] {
  return life.callers.filter((id) => life.healthy.includes(id));
}

async function editAndFlush(life: Life, id: string, isNew = false): Promise<void> {
  await edit(life, id, isNew);
  if (life.callers.includes(id) && !life.varies(0.4)) await flush(life, id);
}

/** Enough edits for snapshots. Each is a message, and together they exceed the bound on the relay's storage. */
async function editOften(life: Life, id: string): Promise<void> {
  const [app, first] = [life.app(id), await edit(life, id)];
  life.note(`${id}: 250 more edits`);
  for (let left = 250; left > 0 && first !== undefined && app.isRunning; left -= 1) {
    change(life, id, first.url);
    await life.world.run(app.save());
  }
}

/** The devices edit without a network. Some are closed before it returns. */
async function editOffline(life: Life): Promise<void> {
  const ids = healthyDevices(life);
  life.note(`${ids.join()}: offline`);
  life.world.offline(...ids);
  for (const id of [...ids, ...ids]) await edit(life, id);
  await leave(
    life,
    ids.filter(() => life.varies(0.3)),
  );
  life.world.online(...ids);
  await life.world.pass(40);
}

/** The application is told. Then there is space again, or the device crashes first. */
async function editOnFullDisk(life: Life, id: string): Promise<void> {
  const [{ world }, device] = [life, life.world.device(id)];
  life.note(`${id}: the disk is full`);
  device.failsWrite = (operation) => operation === "create" || operation === "append";
  const made = await edit(life, id);
  await world.pass(life.pick([0, 1, 20]));
  const reported = device.errors.splice(0);
  assert(reported.length > 0, `${id} does not report its full disk`);
  for (const error of reported)
    if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
  device.failsWrite = () => false;
  if (life.varies(0.5)) {
    life.note(`${id}: crash`);
    world.crash(id);
    await world.run(life.start(id));
  } else made?.holders.add(id);
  await world.pass(40);
}

/** The relay acknowledges edits, and then returns to a backup from before them, or to an empty database. */
async function rollBackRelay(life: Life, id: string, isWiped = false): Promise<void> {
  const { world, relayHost } = life;
  const restore = world.relay.backup(relayHost);
  await editAndFlush(life, id);
  if (life.varies(0.3)) await editOften(life, id);
  if (life.varies(0.3)) await leave(life, [id]);
  life.note(`${relayHost} ${isWiped ? "loses its database" : "is restored from a backup"}`);
  if (isWiped) world.relay.wipe(relayHost);
  else restore();
  noteRelayLoss(life);
  if (life.open.includes(id)) await world.run(life.interrupt(id));
  await world.pass(40);
}

async function editBesideRemoved(life: Life, removed: string): Promise<void> {
  for (const id of healthyDevices(life)) await edit(life, id);
  await useRemovedDevice(life, removed);
}

/** No device is online to delete what the removed one posts, so the next to read it may be a new one. */
async function leaveToRemoved(life: Life, removed: string): Promise<void> {
  await leave(life, healthyDevices(life));
  await useRemovedDevice(life, removed);
}

/** At the end of a life, all devices show the same documents, also where edits conflict. */
export async function compareDocuments(life: Life): Promise<void> {
  const [first = "", ...others] = life.devices;
  const expected = await readAll(life, first);
  for (const id of others)
    assert.deepEqual(await readAll(life, id), expected, `${id} and ${first} show other documents`);
}

function on(
  candidates: (life: Life) => readonly string[],
  weight: number,
  run: (life: Life, id: string) => Promise<unknown>,
): Operation {
  const plan: Operation["plan"] = (life) => {
    const ids = candidates(life);
    if (ids.length === 0) return undefined;
    return async () => {
      const id = life.pick(ids);
      // A fault that is drawn after the plan may switch the device off.
      if (candidates(life).includes(id)) await run(life, id);
    };
  };
  return candidates === openDevices
    ? { weight, plan }
    : { weight, plan, isUndisturbed: true, closesOwnSubject: true };
}

/** With or without a fault, and up to date or not. */
function openDevices(life: Life): readonly string[] {
  return life.devices.filter((id) => life.open.includes(id));
}

function removedDevices(life: Life): readonly string[] {
  const isWatched = healthyDevices(life).length > 0;
  const ids = life.constitution.former.map(({ id }) => id);
  return ids.filter((id) => isWatched && life.apps.has(id) && !life.machines.has(id));
}

function withDocument(run: typeof deleteDocument | typeof open) {
  return async (life: Life, id: string): Promise<void> => {
    const urls = listed(life, id);
    if (urls.length > 0) await run(life, id, life.pick(urls));
  };
}

export const documentOperations = {
  createDocument: on(openDevices, 3, (life, id) => editAndFlush(life, id, true)),
  editDocument: on(openDevices, 8, editAndFlush),
  readDocument: on(openDevices, 3, withDocument(open)),
  deleteDocument: on(healthyDevices, 1, withDocument(deleteDocument)),
  editOften: on(openDevices, 2, editOften),
  editOffline: on(healthyDevices, 5, editOffline),
  editOnFullDisk: on(healthyDevices, 2, editOnFullDisk),
  rollBackRelay: on(healthyDevices, 2, rollBackRelay),
  wipeRelay: on(healthyDevices, 2, (life, id) => rollBackRelay(life, id, true)),
  useRemovedDevice: on(removedDevices, 10, editBesideRemoved),
  leaveToRemoved: on(removedDevices, 5, leaveToRemoved),
} satisfies Record<string, Operation>;
