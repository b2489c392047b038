/** What a user does in the application. No choice depends on an id that Automerge draws. */
import assert from "node:assert/strict";
import { getHeads } from "@automerge/automerge";
import type { AutomergeUrl } from "@automerge/automerge-repo";
import { noise } from "../../../automerge/documents/apps.ts";
import type { Note } from "../../../automerge/documents/apps.ts";
import { HOUR } from "../../world/world.ts";
import { call } from "../calls.ts";
import type { Life } from "../life.ts";
import { allOf } from "../prediction.ts";
import { acceptWhereAdvised, observe } from "./invariants.ts";
import { DELETED, covers, shows } from "./model.ts";
import type { Edit } from "./model.ts";

/** The larger one takes two messages. */
const ATTACHMENTS = [20_000, 20_000, 300_000];

export function record(
  life: Life,
  id: string,
  what: Pick<Edit, "url" | "field" | "value" | "hash">,
): Edit {
  const model = life.model.documents;
  const { former } = life.app(id).home.constitution;
  const hiddenFrom = former.map((member) => member.id).filter((other) => other !== id);
  const isForbidden = !life.machines.has(id);
  const made = { ...what, hiddenFrom, isForbidden, holders: new Set<string>(), isAtRelay: false };
  model.edits.push(made);
  if (!isForbidden && what.hash !== undefined)
    life.observer.addEdit(life.observer.knowledgeOf(life.app(id).home), what.field, what.hash);
  return made;
}

/** Changes a document that the application has open, or makes a new one. Every edit also overwrites the title. */
export function change(life: Life, id: string, url?: AutomergeUrl, attachment?: number): Edit {
  const [{ repo, handles }, { urls, edits }] = [life.app(id), life.model.documents];
  const number = edits.length + 1;
  const [field, text] = [`edit ${number}`, `Confidential note ${number}`];
  const value = attachment === undefined ? text : noise(attachment, number);
  const handle = (url && handles.get(url)) ?? repo.create<Note>();
  handle.change((note) => void Object.assign(note, { [field]: value, title: number }));
  handles.set(handle.url, handle);
  if (!urls.includes(handle.url)) urls.push(handle.url);
  return record(life, id, { url: handle.url, field, value, hash: getHeads(handle.doc())[0] });
}

/** The documents in the application's list. */
export function listed(life: Life, id: string): readonly AutomergeUrl[] {
  const { urls } = life.app(id).network.status();
  return life.model.documents.urls.filter((url) => urls.includes(url));
}

/** Opens a document, which must have all that the device's disk has. Returns nothing if the device crashes. */
export async function open(life: Life, id: string, url: AutomergeUrl): Promise<Note | undefined> {
  const [app, model, before] = [life.app(id), life.model.documents, observe(life, id)];
  let isSettled = false;
  const found = Promise.allSettled([app.repo.find<Note>(url)]).finally(() => (isSettled = true));
  await life.world.until(() => isSettled || !app.isRunning, HOUR);
  if (!app.isRunning) return undefined;
  const [outcome] = await found;
  if (outcome.status === "rejected" && !listed(life, id).includes(url)) return undefined;
  if (outcome.status === "rejected") throw outcome.reason;
  app.handles.set(url, outcome.value);
  const note = outcome.value.doc();
  for (const made of model.edits.filter((one) => one.url === url && shows(before, one))) {
    const name = model.nameOf(made);
    assert.deepEqual(note[made.field], made.value, `the Repo on ${id} lacks ${name}`);
  }
  return note;
}

/** Edits one of the listed documents, or a new one if `isNew` or there is none. Returns once the device has the edit. */
export async function edit(life: Life, id: string, isNew = false): Promise<Edit | undefined> {
  const [app, urls] = [life.app(id), listed(life, id)];
  const url = isNew || urls.length === 0 ? undefined : life.pick(urls);
  const attachment = life.varies(0.15) ? life.pick(ATTACHMENTS) : undefined;
  if (!app.isRunning || (url !== undefined && (await open(life, id, url)) === undefined))
    return undefined;
  const made = change(life, id, url, attachment);
  life.note(`${id}: ${life.model.documents.nameOf(made)}, ${made.value.length} bytes`);
  await life.world.run(app.save());
  const isSaved = app.isRunning && app.network.status().error?.code !== "Storage";
  assert(!isSaved || covers(observe(life, id), made), `${id} has not saved its edit`);
  return made;
}

export async function deleteDocument(life: Life, id: string, url: AutomergeUrl): Promise<void> {
  const app = life.app(id);
  const made = record(life, id, { url, field: DELETED, value: "Confidential" });
  life.note(`${id}: ${life.model.documents.nameOf(made)}`);
  app.network.remove(url);
  app.handles.delete(url);
  await life.world.run(app.save());
}

/** Waits until the relay has the device's edits. */
export async function flush(life: Life, id: string): Promise<void> {
  const app = life.app(id);
  const copy = observe(life, id);
  const flushed = await call(life, {
    on: id,
    what: "flush",
    wants: [allOf([id])],
    isShown: () => false,
    run: async (_, options) => {
      // After a crash, the application starts with another adapter.
      await (app.isRunning ? app : life.app(id)).network.flush(options);
    },
  });
  if (flushed !== undefined) life.model.documents.acknowledge(copy);
}

/** Opens every listed document. Returns them in the order of their creation. */
export async function readAll(life: Life, id: string): Promise<readonly (Note | undefined)[]> {
  const notes: (Note | undefined)[] = [];
  for (const url of listed(life, id)) notes.push(await open(life, id, url));
  return notes;
}

/** A recovered device's `Repo` finds every edit that the relay has acknowledged. Without a `Repo`, later checks do. */
export async function checkReturned(life: Life, id: string): Promise<void> {
  const model = life.model.documents;
  if (!life.hasRepo(id)) return;
  await acceptWhereAdvised(life);
  const isDeleted = (url: AutomergeUrl): boolean =>
    model.edits.some((one) => one.url === url && one.field === DELETED);
  for (const url of model.urls.filter((one) => !isDeleted(one))) {
    const due = model.edits.filter((one) => one.url === url && one.isAtRelay);
    const note = due.length === 0 ? undefined : await open(life, id, url);
    for (const made of due)
      assert(note?.[made.field] !== undefined, `${model.nameOf(made)} was not recovered`);
  }
}

/** Somebody edits an open document while another operation is under way. */
export async function editMeanwhile(life: Life): Promise<void> {
  const ids = life.open.filter((id) => life.hasRepo(id) && life.app(id).handles.size > 0);
  if (ids.length === 0 || !life.varies(0.6)) return;
  const id = life.pick(ids);
  const [app, delay] = [life.app(id), life.pick([0, 0, 1, 2, 5, 20])];
  const url = life.pick([...app.handles.keys()]);
  await life.world.sleep(delay);
  if (!app.isRunning || !life.machines.has(id)) return;
  life.note(`${id}: meanwhile, ${life.model.documents.nameOf(change(life, id, url))}`);
  await app.save();
}
