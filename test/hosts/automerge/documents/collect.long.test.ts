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

describe("an edit that the Repo has not sent", () => {
  it.each([40, MESSAGES_PER_TURN + 20])("is flushed, among %i documents", async (count) => {
    const { world, laptop, phone, handle } = await withUnsentEdit(count);
    await world.run(laptop.network.flush().then(() => world.crash("laptop")));
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent when the Home closes", async () => {
    const { world, phone, handle } = await withUnsentEdit(40);
    await world.close("laptop");
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent when the Repo shuts down", async () => {
    const { world, laptop, phone, handle } = await withUnsentEdit(40);
    await world.run(laptop.repo.shutdown());
    await world.settle();
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is sent before the device removes itself", async () => {
    const { world, phone, handle } = await withUnsentEdit(40);
    await world.run(world.home("laptop").removeDevice("laptop"));
    await world.settle();
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });

  it("is exported", async () => {
    const { world, laptop, phone, handle } = await withUnsentEdit(40);
    world.offline("laptop");
    await world.run(phone.network.import(await world.run(laptop.network.export())));
    expect(await phone.read(handle.url)).toEqual({ a: 1 });
  });
});

it("calls during a poll share the next one, which has their edits", async () => {
  const { world, laptop, phone, handle } = await withUnsentEdit(40);
  const polled = vi.fn<() => void>();
  laptop.network.on("message", ({ documentId }) => {
    if (documentId !== handle.documentId) polled();
  });
  const calls = [];
  for (let a = 1; a <= 10; a += 1) {
    handle.change((doc) => void (doc.a = a));
    calls.push(a % 2 === 0 ? laptop.network.flush() : laptop.network.save());
    await new Promise((resolve) => setImmediate(resolve));
  }
  await world.run(Promise.all(calls));
  expect(polled).toHaveBeenCalledTimes(2 * 39);
  world.crash("laptop");
  expect(await phone.read(handle.url)).toEqual({ a: 10 });
});
