/** Key changes between devices whose clocks differ. */
import { expect, it } from "vitest";
import { sampled } from "../../../seed.ts";
import { HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

const CLOCKS = /clock.* is \d+ epochs (ahead of|behind) the clock of/;
const SKEWS = [HOUR, -HOUR].flatMap((by) => ["phone", "laptop"].map((id) => ({ id, by })));

async function setClock(w: Scene, id: string, by: number): Promise<void> {
  await w.close(id);
  w.skew(id, by);
  await w.open(id);
  await w.settle();
}

async function expectClocksPending(w: Scene, ...ids: readonly string[]): Promise<void> {
  for (const id of ids)
    expect((await w.home(id).status()).pending.map(({ error }) => error).join()).toMatch(CLOCKS);
}

it.each(sampled(1, SKEWS))("names the clocks if that of $id is off by $by", async ({ id, by }) => {
  const w = await Scene.create(["phone", "laptop"]);
  await w.run(w.home("phone").makeKey("sig", of(2, "phone", "laptop")));
  await setClock(w, id, by);
  const calls = [
    () => w.home("phone").reshare("sig"),
    () => w.home("phone").replaceKey("sig"),
    () => w.home("phone").removeDevice("laptop"),
  ];
  for (const call of calls) {
    const failure = call().catch((error: unknown) => error);
    await w.pass(50);
    await expectClocksPending(w, "phone", "laptop");
    expect(await w.run(failure)).toMatchObject({
      code: "Aborted",
      reason: "ClockSkew",
      message: expect.stringMatching(CLOCKS),
    });
  }
  await setClock(w, id, 0);
  for (const call of calls) await w.run(call(), 60);
});

it.each(sampled(1, SKEWS))("finishes lost once $id has corrected $by", async ({ id, by }) => {
  const w = await Scene.create(["phone", "laptop", "tablet"]);
  await w.run(w.home("phone").makeKey("sig", of(2, "phone", "laptop", "tablet")));
  await w.close("tablet");
  await setClock(w, id, by);
  const interrupted = w
    .home("phone")
    .lost("tablet")
    .catch(() => undefined);
  await w.pass(90);
  await expectClocksPending(w, "phone", "laptop");
  await setClock(w, id, 0);
  await w.run(Promise.all([interrupted, w.home("phone").lost("tablet")]), 300);
  await w.settle();
  expect((await w.home("phone").status()).pending).toEqual([]);
});

it.each(sampled(1, [HOUR, -HOUR]))(
  "completes a recovery once a survivor has corrected %i",
  async (by) => {
    const w = await Scene.create(["phone", "laptop"], ["bob"]);
    await w.run(w.home("phone").makeKey("dkd", of(2, "phone", "laptop")));
    await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
    await w.close("phone");
    for (const abandonKeys of [false, true])
      await expect(w.home("laptop").lost("phone", { abandonKeys })).rejects.toThrow(
        'recover(["phone"]), or use changedByHand',
      );
    await setClock(w, "laptop", by);
    const { recovered } = await w.recover("bob", "new", ["phone"]);
    await w.until(() => w.home("laptop").constitution.former.length > 0);
    await w.pass(90);
    await expectClocksPending(w, "new", "laptop", "bob");
    await setClock(w, "laptop", 0);
    await w.run(recovered, 300);
  },
);
