/** Each edit restarts a `Repo`'s timer, so a document under constant editing is sent only when the adapter asks for it. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MESSAGES_PER_TURN } from "../../../../hosts/automerge/documents/paced-port.ts";
import { pair } from "./apps.ts";
import type { Note } from "./apps.ts";

/** The laptop has this many documents open. The last has an edit, and the `Repo`'s timer never fires. */
async function withUnsentEdit(count: number) {
  const { world, laptop, phone } = await pair();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  for (let at = 1; at < count; at += 1) laptop.repo.create({ at });
  const handle = laptop.repo.create<Note>({});
  await laptop.flush();
  await world.settle();
  handle.change((doc) => void (doc.a = 1));
  return { world, laptop, phone, handle };
}

describe.each([
  { count: 32, isSaved: false },
  { count: 33, isSaved: true },
])("an unsent edit among $count documents (saved first: $isSaved)", ({ count, isSaved }) => {
  async function edited() {
    const apps = await withUnsentEdit(count);
    if (isSaved) await apps.world.run(apps.laptop.network.save());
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

it("save takes an unsent edit when asking for the documents needs several turns", async () => {
  const { world, laptop, phone, handle } = await withUnsentEdit(MESSAGES_PER_TURN + 20);
  await world.run(laptop.network.save());
  await world.run(laptop.network.flush().then(() => world.crash("laptop")));
  expect(await phone.read(handle.url)).toEqual({ a: 1 });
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
