import { expect, it, onTestFinished, vi } from "vitest";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { pair, reopen } from "./apps.ts";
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
