/** Each edit restarts a `Repo`'s timer, so a document under constant editing is sent only when the adapter asks for it. */
import * as Automerge from "@automerge/automerge";
import { generateAutomergeUrl, parseAutomergeUrl } from "@automerge/automerge-repo";
import type { DocHandle } from "@automerge/automerge-repo";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MESSAGES_PER_TURN } from "../../../../hosts/automerge/documents/paced-port.ts";
import { MemoryStorage, appOn, pair, pendingOn } from "./apps.ts";
import type { Note } from "./apps.ts";

/** The laptop has this many documents open, and the `Repo`s' timers never fire. */
async function withOpen(count: number, isTracked = true) {
  const { world, laptop, phone } = await pair(1, isTracked);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const handle = laptop.repo.create<Note>({});
  const others = Array.from({ length: count - 1 }, () => laptop.repo.create<Note>({}));
  await laptop.flush();
  await world.settle();
  const flushAndCrash = () => world.run(laptop.network.flush().then(() => world.crash("laptop")));
  return { world, laptop, phone, handle, others, flushAndCrash };
}

function edit(handle: DocHandle<Note>): void {
  handle.change((doc) => void (doc.a = 1));
}

describe.each([
  { count: 1, isTracked: true },
  { count: 40, isTracked: true },
  { count: 40, isTracked: false },
])("an unsent edit among $count documents (tracked: $isTracked)", ({ count, isTracked }) => {
  async function edited() {
    const apps = await withOpen(count, isTracked);
    edit(apps.handle);
    return apps;
  }

  it("is flushed", async () => {
    const { world, laptop, phone, handle } = await edited();
    await world.run(laptop.network.flush().then(() => world.crash("laptop")));
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent when the Home closes", async () => {
    const { world, phone, handle } = await edited();
    await world.close("laptop");
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent when the Repo shuts down", async () => {
    const { world, laptop, phone, handle } = await edited();
    await world.run(laptop.repo.shutdown());
    await world.settle();
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent before the device removes itself", async () => {
    const { world, phone, handle } = await edited();
    await world.run(world.home("laptop").removeDevice("laptop"));
    await world.settle();
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is exported", async () => {
    const { world, laptop, phone, handle } = await edited();
    world.offline("laptop");
    await world.run(phone.network.import(await world.run(laptop.network.export())));
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });
});

it("flush takes the edits of more documents than one turn asks about", async () => {
  const { phone, others, flushAndCrash } = await withOpen(MESSAGES_PER_TURN + 20);
  others.forEach(edit);
  await flushAndCrash();
  for (const { url } of others.slice(-2)) expect(await phone.read(url)).toEqual({ a: 1 });
});

it("flush takes edits to found, reloaded, imported and merged documents, in every Repo", async () => {
  const { world, laptop, phone, handle, others, flushAndCrash } = await withOpen(40);
  const found = await appOn(world, "laptop").find(await phone.create({}));
  await laptop.repo.removeFromCache(handle.documentId);
  const reloaded = await laptop.find(handle.url);
  const wanted = generateAutomergeUrl();
  await expect(laptop.find(wanted)).rejects.toThrow("unavailable");
  await world.settle();
  const file = Automerge.save(Automerge.from({ a: 1 }));
  const imported = laptop.repo.import(file, { docId: parseAutomergeUrl(wanted).documentId });
  const merged = others.slice(0, 1);
  for (const one of merged) one.merge(laptop.repo.import<Note>(file));
  [found, reloaded].forEach(edit);
  await flushAndCrash();
  for (const { url } of [found, reloaded, imported, ...merged])
    expect(await phone.read(url)).toEqual({ a: 1 });
});

it("flush takes a change without a visible effect", async () => {
  const { phone, handle, flushAndCrash } = await withOpen(40);
  handle.update((doc) => Automerge.emptyChange(doc, "reviewed"));
  await flushAndCrash();
  expect((await phone.find(handle.url)).heads()).toEqual(handle.heads());
});

it("flush takes an edit from the storage of a Repo that has evicted the document", async () => {
  const { world, phone, flushAndCrash } = await withOpen(1);
  const app = appOn(world, "laptop", { storage: new MemoryStorage() });
  const handle = await app.find(await app.create({}));
  edit(handle);
  await app.repo.flush();
  await app.repo.removeFromCache(handle.documentId);
  await flushAndCrash();
  expect(await phone.read(handle.url)).toEqual({ a: 1 });
});

it("flush waits for a slow access policy, and rejects if that denies access", async () => {
  const { world, laptop, phone, handle, flushAndCrash } = await withOpen(1);
  laptop.repo.shareConfig.access = async () => false;
  handle.change((doc) => void (doc.a = 0));
  await expect(laptop.flush()).rejects.toThrow("denies access");
  laptop.repo.shareConfig.access = () => world.sleep(1).then(() => true);
  edit(handle);
  await flushAndCrash();
  expect(await phone.read(handle.url)).toEqual({ a: 1 });
});

it("flush sends an edit that was made while the document's sharing was withdrawn", async () => {
  const { laptop, phone, handle, flushAndCrash } = await withOpen(1);
  laptop.repo.shareConfig.access = async () => false;
  edit(handle);
  await expect(laptop.flush()).rejects.toThrow("denies access");
  laptop.repo.shareConfig.access = async () => true;
  await flushAndCrash();
  expect(await phone.read(handle.url)).toEqual({ a: 1 });
});

it.each(["save", "flush", "close"] as const)(
  "%s does not wait for a document whose sharing was withdrawn",
  async (call) => {
    const { world, laptop, handle } = await withOpen(1);
    laptop.repo.shareConfig.access = async () => false;
    edit(handle);
    const ending = call === "close" ? world.home("laptop").close() : laptop.network[call]();
    const [{ status }] = await world.run(Promise.allSettled([ending]), 2);
    expect(status).toBe(call === "close" ? "fulfilled" : "rejected");
  },
);

it("flush resolves while the edits continue", async () => {
  const { phone, handle, flushAndCrash } = await withOpen(40);
  let isEditing = true;
  onTestFinished(() => void (isEditing = false));
  const type = (): void => {
    if (!isEditing) return;
    handle.change((doc) => void (doc.rows = Number(doc.rows ?? 0) + 1));
    setImmediate(type);
  };
  type();
  await flushAndCrash();
  isEditing = false;
  expect((await phone.read(handle.url)).rows).toBeGreaterThanOrEqual(1);
});

it("counts and sends an edit that the Repo holds back, without a call", async () => {
  const { world, laptop, phone, handle } = await withOpen(1);
  world.offline("laptop");
  edit(handle);
  await world.until(() => laptop.network.status().unsent === 1, 2);
  world.online("laptop");
  await world.settle();
  expect(await phone.read(handle.url)).toEqual({ a: 1 });
});

it("save and flush ask only about the documents that the Repo has edited", async () => {
  const { world, laptop, phone, handle } = await withOpen(20);
  const found = await laptop.find(await phone.create({}));
  await phone.edit(found.url, { b: 2 });
  await world.until(() => found.doc().b === 2);
  const asked = new Set<unknown>();
  laptop.network.on("message", ({ documentId }) => asked.add(documentId));
  edit(handle);
  await world.run(laptop.network.save());
  await laptop.flush();
  expect([...asked]).toEqual([handle.documentId]);
});

it("flush and close do not reload a large collection that the Repo has evicted", async () => {
  const { world, laptop } = await pair();
  const handles = Array.from({ length: 33 }, (_, at) => laptop.repo.create({ at }));
  await laptop.flush();
  await world.settle();
  for (const { documentId } of handles) await laptop.repo.removeFromCache(documentId);
  await laptop.flush();
  await world.close("laptop");
  expect(Object.keys(laptop.repo.handles)).toEqual([]);
});

it("home.status says that an offline flush waits for the relay", async () => {
  const { world, laptop, handle } = await withOpen(1);
  world.offline("laptop");
  edit(handle);
  const flushing = laptop.network.flush();
  await world.pass(60);
  expect(await pendingOn(world, "laptop")).toMatchObject([{ error: "Waiting for the relay" }]);
  world.online("laptop");
  await world.run(flushing);
});
