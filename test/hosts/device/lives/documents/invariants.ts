/** What must hold for documents between operations. */
import assert from "node:assert/strict";
import { ProtocolError } from "../../../../../dsl/index.ts";
import { dismissUnreadable } from "../../../../../hosts/automerge/index.ts";
import { documentChannel } from "../../../../../hosts/device/documents/fences.ts";
import { sum } from "../../../../bench/timing.ts";
import { HOUR } from "../../world/world.ts";
import type { Life } from "../life.ts";
import { collectKeys, copyAtRelay, hostOf, watchTruncations } from "./at-relay.ts";
import { DELETED, covers, shows } from "./model.ts";
import type { Copy } from "./model.ts";
import { deviceOf } from "../../parts.ts";

/** From the error of a device that finds none of the account's documents. */
export const EMPTY_RELAY = "the relay has none";
/** The relay may hold three times the content, and this much more. */
const SLACK_BYTES = 100_000;
/** What an edit adds to a saved document beyond its value. */
const EDIT_BYTES = 40;

/** Starts the checks that hold at every moment. */
export function watchDocuments(life: Life): void {
  const model = life.model.documents;
  const current = new WeakSet<object>();
  life.world.relay.pageBytes = 64 * 1024;
  watchTruncations(life);
  life.onDocuments = (id) => {
    if (!life.hasRepo(id) || !life.machines.has(id)) return;
    const { network } = life.app(id);
    const { isCurrent, urls } = network.status();
    if (!isCurrent) return void current.delete(network);
    if (current.has(network) || !life.isCurrent(id) || !life.world.device(id).isOnline) return;
    current.add(network);
    const deleted = model.edits.filter(({ field }) => field === DELETED).map(({ url }) => url);
    for (const edit of model.edits)
      if (edit.isAtRelay && ![...urls, ...deleted].includes(edit.url))
        model.violations.push(`${id} says isCurrent without ${model.nameOf(edit)}`);
  };
}

/** @param online the devices that are online and have the latest constitution */
export async function checkDocuments(
  life: Life,
  online: readonly string[],
  isTogether: boolean,
): Promise<void> {
  if (life.model.documents.edits.length === 0) return;
  const devices = online.filter((id) => life.hasRepo(id));
  await collectKeys(life);
  assert.equal(life.model.documents.violations[0], undefined, life.model.documents.violations[0]);
  for (const id of online) await checkRecoverable(life, id);
  for (const id of life.machines.keys()) if (life.apps.has(id)) observe(life, id);
  for (const epochs of [60, HOUR, 0]) {
    await acceptWhereAdvised(life);
    const difference = divergence(life, devices);
    if (difference === undefined) break;
    assert(epochs > 0, `documents do not converge: ${difference}`);
    life.note(`waiting ${epochs} epochs: ${difference}`);
    await life.world.pass(epochs);
  }
  for (const id of devices.slice(0, 1)) {
    life.model.documents.acknowledge(life.app(id).copy());
    if (isTogether) await checkBounded(life, id);
  }
  checkNoPlaintext(life);
}

/** If every device were lost now, the relay would have all that it has acknowledged. */
async function checkRecoverable(life: Life, id: string): Promise<void> {
  const model = life.model.documents;
  if (!(await life.home(id).status()).recoverable) return;
  const copy = copyAtRelay(life, hostOf(life, id));
  for (const edit of model.edits.filter(({ isAtRelay }) => isAtRelay))
    assert(covers(copy, edit), `${id} says recoverable, but its relay lacks ${model.nameOf(edit)}`);
}

/** The owner accepts what a restore has brought back. The question must not come without a cause. */
export async function acceptWhereAdvised(life: Life): Promise<void> {
  for (const id of life.healthy) {
    const { pending } = await life.home(id).status();
    if (!pending.some(({ error }) => error?.includes("resolveUnverified") === true)) continue;
    const { network } = life.app(id);
    await life.world.pass(20);
    dismissQuestion(life, id);
    if (!isQuestion(network.status().error)) continue;
    const before = observe(life, id);
    life.note(`${id}: accept unverified changes, as advised`);
    network.resolveUnverified("accept");
    assert.notDeepEqual(observe(life, id), before, `${id} asked about changes that it had`);
    await life.world.pass(20);
    // The answer also settles the question on the other devices.
    for (const other of life.devices) dismissQuestion(life, other);
  }
}

/** The owner accepts that documents are lost, which must be true. */
export async function acceptLossWhereAdvised(life: Life): Promise<void> {
  const { edits } = life.model.documents;
  for (const id of life.healthy) {
    const { pending } = await life.home(id).status();
    const report = pending.find(
      ({ error }) => error?.includes("dismissUnreadable") === true,
    )?.error;
    if (report === undefined) continue;
    const copy = observe(life, id);
    const missing = edits.filter((edit) => !covers(copy, edit));
    assert(missing.length > 0, `${id} reports a loss, but has every edit`);
    assert(
      missing.every(({ isAtRelay }) => !isAtRelay),
      `${id} reports the loss of an edit that it should get`,
    );
    life.note(`${id}: accept the loss of documents, as advised`);
    dismissUnreadable(life.home(id));
    await life.world.pass(20);
    for (const other of life.devices) {
      const { errors } = life.world.device(other);
      errors.push(...errors.splice(0).filter((error) => !isLoss(error)));
    }
  }
}

function isLoss(error: unknown): boolean {
  return error instanceof ProtocolError && error.reason === "Unreadable";
}

function isQuestion(error: unknown): boolean {
  return error instanceof ProtocolError && error.reason === "Unverified";
}

function dismissQuestion(life: Life, id: string): void {
  const { errors } = life.world.device(id);
  errors.push(...errors.splice(0).filter((error) => !isQuestion(error)));
}

/** Reads a device's disk. It has lost no edit, and has none that a removal rules out. */
export function observe(life: Life, id: string): Copy {
  const [model, copy] = [life.model.documents, (life.apps.get(id) ?? life.app(id)).copy()];
  for (const edit of model.edits) {
    const name = model.nameOf(edit);
    assert(covers(copy, edit) || !edit.holders.has(id), `${id} has lost ${name}`);
    if (!shows(copy, edit)) continue;
    assert(!edit.hiddenFrom.includes(id), `${id} has read ${name} after its removal`);
    assert(
      !edit.isForbidden || !life.machines.has(id),
      `${id} has accepted ${name} from a removed device`,
    );
    edit.holders.add(id);
  }
  return copy;
}

/** Each device has what the relay has acknowledged and what the others have, and says so. */
function divergence(life: Life, devices: readonly string[]): string | undefined {
  const model = life.model.documents;
  const copies = devices.map((id) => [id, observe(life, id)] as const);
  const due = model.edits.filter(
    ({ isAtRelay, holders }) => isAtRelay || devices.some((id) => holders.has(id)),
  );
  for (const [id, copy] of copies) {
    const { isCurrent, unsent, error } = life.app(id).network.status();
    const status = JSON.stringify({ isCurrent, unsent, error: error?.message });
    const missing = due.find((edit) => !covers(copy, edit));
    if (missing !== undefined) return `${id} lacks ${model.nameOf(missing)}, with ${status}`;
    if (!isCurrent || unsent > 0 || error !== undefined) return `${id} has the status ${status}`;
  }
  return undefined;
}

/** Counts the logs of all data keys together. */
async function checkBounded(life: Life, id: string): Promise<void> {
  const { world, model, relayHost } = life;
  const keys = await world.run(deviceOf(life.home(id)).account.dataKeys.all());
  const copy = life.app(id).copy();
  const held = model.documents.edits.filter((edit) => shows(copy, edit));
  const content = sum(held.map(({ value }) => value.length + EDIT_BYTES));
  const stored = (): number =>
    sum(keys.map((key) => world.relay.channelBytes(documentChannel(key), relayHost)));
  assert(
    await world.within(() => stored() <= 3 * content + SLACK_BYTES, HOUR),
    `the relay keeps ${stored()} bytes for documents of ${content}`,
  );
}

/** Attachments do not compress, so they show even where compression hides the text. */
function checkNoPlaintext({ world, model, movedTo }: Life): void {
  const { urls, edits } = model.documents;
  const secrets = [
    ...urls.map((url) => url.replace("automerge:", "")),
    ...edits.map(({ value }) =>
      typeof value === "string" ? value.slice(0, 12) : value.slice(-16),
    ),
  ];
  const places = new Map<string, readonly Uint8Array[]>();
  for (const host of ["relay.invalid", ...movedTo]) places.set(host, world.relay.stored(host));
  for (const [id, { disk }] of world.devices)
    places.set(
      id,
      [...disk.backup().folders.values()].flatMap((files) => [...files.values()]),
    );
  for (const [place, contents] of places) {
    const all = Buffer.concat(contents);
    for (const secret of new Set(secrets))
      assert(all.indexOf(Buffer.from(secret)) < 0, `${place} stores a document in the clear`);
  }
}
