import { Repo, generateAutomergeUrl } from "@automerge/automerge-repo";
import type { DocHandle, RepoConfig } from "@automerge/automerge-repo";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { MemoryStorage, appOn, pair, reopen } from "./apps.ts";
import type { Note } from "./apps.ts";

it.each([0, 40])(
  "saved edits survive a power cut offline, with %i other documents",
  async (count) => {
    const { world, laptop, phone } = await pair();
    // The Repo's own timer must not be needed.
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    for (let at = 0; at < count; at += 1) laptop.repo.create({ at });
    const [edited, removed] = [laptop.repo.create<Note>({}), await laptop.create({})];
    world.offline("laptop");
    laptop.network.remove(removed);
    edited.change((doc) => void (doc.a = 1));
    const { url } = laptop.repo.create({ b: 2 });
    await world.run(
      laptop.network.save().then(() => world.crash("laptop")),
      1,
    );
    world.online("laptop");
    await world.open("laptop");
    await world.settle();
    expect([await phone.read(edited.url), await phone.read(url)]).toEqual([{ a: 1 }, { b: 2 }]);
    expect(phone.network.status().urls).not.toContain(removed);
  },
);

it.each(["append", "sync"])("save rejects while %s fails, and then succeeds", async (failing) => {
  const { world, laptop } = await pair();
  await laptop.create({});
  world.offline("laptop");
  await world.settle();
  world.device("laptop").failsWrite = (operation) => [failing, "create"].includes(operation);
  const { url } = laptop.repo.create({ a: 1 });
  for (const _ of [1, 2])
    await expect(world.run(laptop.network.save())).rejects.toMatchObject({ code: "Storage" });
  world.device("laptop").failsWrite = () => false;
  await world.run(laptop.network.save().then(() => world.crash("laptop")));
  expect(await (await reopen(world, "laptop")).read(url)).toEqual({ a: 1 });
});

it("save rejects if a deferred write fails, as in a browser, and on a closed device", async () => {
  const { world, laptop } = await pair();
  const { disk } = requireHome(world.home("laptop"), "the test").storage;
  vi.spyOn(disk, "settle").mockRejectedValueOnce(new Error("QuotaExceededError"));
  await expect(world.run(laptop.network.save())).rejects.toThrow("QuotaExceededError");
  await world.close("laptop");
  await expect(laptop.network.save()).rejects.toMatchObject({ code: "InvalidState" });
});

/** A saved note in a second `Repo` of the laptop, whose timers never fire. */
async function withNote(isTracked: boolean, config: RepoConfig = {}) {
  const { world, laptop: other, phone } = await pair();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const app = appOn(world, "laptop", config, isTracked);
  const note = app.repo.create<Note>({ a: 0 });
  const save = () => world.run(app.network.save(), 60);
  await save();
  await app.repo.flush();
  const edit = (): void => note.change((doc) => void (doc.a = 1));
  const afterCrash = async (url = note.url) => {
    await world.run(app.network.save().then(() => world.crash("laptop")));
    return (await reopen(world, "laptop")).read(url);
  };
  return { ...app, world, other, phone, note, save, edit, afterCrash };
}

const DROPS = {
  removeFromCache: (repo: Repo, note: DocHandle<Note>) => repo.removeFromCache(note.documentId),
  delete: async (repo: Repo, note: DocHandle<Note>) => repo.delete(note.url),
  unload: async (_: Repo, note: DocHandle<Note>) => note.unload(),
};

describe.each([false, true])("with storage: %s", (hasStorage) => {
  const config = (): RepoConfig => (hasStorage ? { storage: new MemoryStorage() } : {});

  it.each(Object.entries(DROPS))("save stores an edit after %s", async (_, drop) => {
    const { repo, note, edit, afterCrash } = await withNote(true, config());
    edit();
    await drop(repo, note);
    expect(await afterCrash()).toEqual({ a: 1 });
  });

  it.each(Object.entries(DROPS))("without track, save rejects after %s", async (_, drop) => {
    const { network, repo, note, edit, save } = await withNote(false, config());
    edit();
    await drop(repo, note);
    for (let call = 0; call < 2; call += 1)
      await expect(save()).rejects.toThrow(/\. Call network.track.*every call/s);
    network.track(repo);
    await save();
  });

  it("an evicted edit is merged with those to the reloaded document", async () => {
    const { repo, note, edit, find, afterCrash } = await withNote(true, config());
    edit();
    await repo.removeFromCache(note.documentId);
    (await find(note.url)).change((doc) => void (doc.b = 2));
    expect(await afterCrash()).toEqual({ a: 1, b: 2 });
  });

  it.each([false, true])(
    "without track, an eviction fails every save until the document is removed (found again: %s)",
    async (isFound) => {
      const { world, network, repo, note, edit, find, save } = await withNote(false, config());
      edit();
      await repo.removeFromCache(note.documentId);
      if (isFound) await find(note.url);
      const saves = await world.run(Promise.allSettled([network.save(), network.save()]));
      expect(saves).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
      await world.settle();
      await expect(save()).rejects.toThrow(`dropped ${note.url}`);
      network.remove(note.url);
      await save();
    },
  );

  it.each([false, true])(
    "without track, save rejects for a new document whose only message is empty (answered: %s)",
    async (isAnswered) => {
      const { world, network, repo, save } = await withNote(false, config());
      if (!isAnswered) world.offline("laptop");
      await world.settle();
      const send = vi.spyOn(network, "send");
      const { url, documentId } = repo.create({ b: 2 });
      await Promise.resolve();
      await repo.removeFromCache(documentId);
      if (isAnswered) await world.pass(10);
      await expect(save()).rejects.toThrow(`dropped ${url}`);
      expect(send.mock.calls[0]?.[0]).toMatchObject({ type: "request", documentId });
    },
  );

  it("without track, save resolves around a find of a document that has yet to arrive", async () => {
    const { world, repo, phone, save } = await withNote(false, config());
    world.offline("laptop");
    const url = await phone.create({ b: 2 });
    const missing = generateAutomergeUrl();
    const finds = Promise.allSettled([repo.find(url), repo.find(missing)]);
    for (const _ of [1, 2]) await save();
    expect(await world.run(finds)).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
    await save();
    repo.networkSubsystem.disconnect();
    repo.networkSubsystem.reconnect();
    await save();
    await world.pass(10);
    repo.delete(missing);
    world.online("laptop");
    await world.pass(60);
    await save();
    expect((await world.run(repo.find(url))).doc()).toEqual({ b: 2 });
  });
});

it("without track, another Repo's save does not use up the rejection for an eviction", async () => {
  const { repo, note, edit, other, save } = await withNote(false);
  edit();
  await repo.removeFromCache(note.documentId);
  await expect(other.flush()).rejects.toThrow("dropped");
  await expect(save()).rejects.toThrow("dropped");
});

it("without track, another device's changes do not hide an eviction", async () => {
  const storage = new MemoryStorage();
  const { world, repo, note, edit, phone, save } = await withNote(false, { storage });
  await world.settle();
  edit();
  await repo.removeFromCache(note.documentId);
  for (const b of [2, 3]) {
    await phone.edit(note.url, { b });
    await world.settle();
  }
  await expect(save()).rejects.toThrow("dropped");
});

it("export rejects while a Repo withholds an edit, except on a removed device", async () => {
  const { world, network, repo, note, phone, edit } = await withNote(true);
  repo.shareConfig.access = async () => false;
  edit();
  await expect(world.run(network.export())).rejects.toThrow("denies access");
  await world.run(world.home("phone").removeDevice("laptop"));
  await world.settle();
  const file = await world.run(network.export());
  expect(world.device("laptop").errors.map(String).join()).toContain("denies access");
  expect((await world.run(phone.network.import(file))).imported).toEqual([note.url]);
});

it("an evicted edit is sent without a call, also by a Repo that was disconnected", async () => {
  const { world, repo, note, edit, phone } = await withNote(true);
  repo.networkSubsystem.disconnect();
  await world.settle();
  edit();
  await repo.removeFromCache(note.documentId);
  await world.pass(5);
  repo.networkSubsystem.reconnect();
  await world.pass(5);
  await world.settle();
  expect(await phone.read(note.url)).toEqual({ a: 1 });
});

it("save stores a new document that is evicted at once", async () => {
  const { repo, afterCrash } = await withNote(true);
  const { url, documentId } = repo.create({ b: 2 });
  await repo.removeFromCache(documentId);
  expect(await afterCrash(url)).toEqual({ b: 2 });
});

describe.each([true, false])("tracked: %s", (isTracked) => {
  it.each(["save", "flush"] as const)("%s rejects until the Repo reconnects", async (call) => {
    const { world, network, repo, other, edit, afterCrash } = await withNote(isTracked);
    repo.networkSubsystem.disconnect();
    await world.settle();
    edit();
    await expect(world.run(network[call]())).rejects.toThrow("the Repo is disconnected");
    await other.flush();
    repo.networkSubsystem.reconnect();
    expect(await afterCrash()).toEqual({ a: 1 });
  });

  it("save rejects for a document that is made after a shutdown", async () => {
    const { world, repo, save } = await withNote(isTracked);
    await world.run(repo.shutdown());
    await world.settle();
    repo.create({ b: 2 });
    await expect(save()).rejects.toMatchObject({ code: "InvalidState" });
  });

  it("every adapter's save rejects while an access function is slow", async () => {
    const { world, repo, other, edit, save, afterCrash } = await withNote(isTracked);
    repo.shareConfig.access = () => world.sleep(10).then(() => true);
    edit();
    await expect(save()).rejects.toMatchObject({ code: "Timeout" });
    await expect(other.flush()).rejects.toMatchObject({ code: "Timeout" });
    repo.shareConfig.access = () => world.sleep(1).then(() => true);
    expect(await afterCrash()).toEqual({ a: 1 });
  });

  it("save rejects while access to one document is denied, and stores the others", async () => {
    const { world, network, repo, note, edit, save } = await withNote(isTracked);
    repo.shareConfig.access = async (_, id) => id !== note.documentId;
    edit();
    const { url } = repo.create({ b: 2 });
    await expect(save()).rejects.toThrow(`denies access to ${note.url}`);
    expect(network.status().urls).toContain(url);
    network.remove(note.url);
    await world.run(network.save(), 1);
  });

  it("save leaves out a document that the sharePolicy refuses", async () => {
    const { network, repo, note, save } = await withNote(isTracked);
    repo.shareConfig.announce = async (_, id) => id === note.documentId;
    const secret = repo.create<Note>({});
    await save();
    secret.change((doc) => void (doc.a = 1));
    await repo.removeFromCache(secret.documentId);
    await save();
    expect(network.status().urls).toEqual([note.url]);
  });

  it("save resolves through snapshots and another device's edits", async () => {
    const { world, phone, note, type, save } = await withNote(isTracked);
    for (let round = 0; round < 6; round += 1) {
      await type(note.url, 60);
      await phone.edit(note.url, { round });
      await save();
    }
    await world.settle();
    expect(await phone.read(note.url)).toEqual({ a: 0, count: 360, round: 5 });
  });
});

it("save resolves after a shutdown that has left nothing unsaved", async () => {
  const { repo, edit, afterCrash } = await withNote(true);
  edit();
  await repo.shutdown();
  expect(await afterCrash()).toEqual({ a: 1 });
});

it("save rejects until a slow sharePolicy has allowed a Repo's first document", async () => {
  const { world, phone } = await pair();
  const sharePolicy = () => world.sleep(10).then(() => true);
  const { network, repo, flush } = appOn(world, "laptop", { sharePolicy });
  const { url } = repo.create({ a: 1 });
  await expect(world.run(network.save())).rejects.toMatchObject({ code: "Timeout" });
  await world.pass(30);
  await flush();
  expect(await phone.read(url)).toEqual({ a: 1 });
});

it("without track, save rejects until a slow access function has allowed a Repo's first document", async () => {
  const { world, phone } = await pair();
  const shareConfig = {
    announce: async () => true,
    access: () => world.sleep(20).then(() => true),
  };
  const { network, repo } = appOn(world, "laptop", { shareConfig }, false);
  const { url } = repo.create({ a: 1 });
  for (const _ of [1, 2])
    await expect(world.run(network.save())).rejects.toMatchObject({ code: "Timeout" });
  repo.shareConfig.access = async () => true;
  await world.pass(60);
  await world.run(network.flush());
  expect(await phone.read(url)).toEqual({ a: 1 });
});

it("without track, each save of an empty Repo waits for its access function", async () => {
  const { world } = await pair();
  const shareConfig = { announce: async () => true, access: () => world.sleep(2).then(() => true) };
  const { network, repo } = appOn(world, "laptop", { shareConfig }, false);
  await world.run(network.save());
  await world.pass(60);
  const { url } = repo.create({ a: 1 });
  expect(await world.run(network.save().then(() => network.status().urls))).toEqual([url]);
});

it.each([
  ["the defaults", () => ({})],
  ["a storage", () => ({ storage: new MemoryStorage() })],
  ["a sharePolicy that refuses", () => ({ sharePolicy: async () => false })],
  ["no access", () => ({ shareConfig: { announce: async () => true, access: async () => false } })],
])("without track, an empty Repo with %s saves and shuts down", async (_, config) => {
  const { world } = await pair();
  const { network, repo } = appOn(world, "laptop", config(), false);
  for (const wait of [0, 0, 60]) {
    await world.pass(wait);
    await world.run(network.save(), 1);
  }
  expect(network.status().urls).toEqual([]);
  await world.run(repo.shutdown());
});

it("deleting a document gives up an edit to which access is denied", async () => {
  const { repo, note, edit, save, afterCrash } = await withNote(true);
  repo.shareConfig.access = async () => false;
  edit();
  await expect(save()).rejects.toThrow("denies access");
  repo.delete(note.url);
  expect(await afterCrash()).toEqual({ a: 0 });
});

it("track refuses another Repo", async () => {
  const { laptop, phone } = await pair();
  for (const repo of [phone.repo, new Repo({})])
    expect(() => laptop.network.track(repo)).toThrow("the Repo that has this adapter");
});
