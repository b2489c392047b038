/** Removals with devices offline, the thresholds that they force down, and what `status()` shows meanwhile. */
import { expect, it } from "vitest";
import { DAY } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

const four = ["a", "b", "c", "d"];

it("lowers 2 of 2 with consent, and shows it until it is restored or accepted", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  const laptop = w.home("laptop");
  for (const keyset of ["dkd", "sig"])
    await w.run(laptop.makeKey(keyset, of(2, "laptop", "phone")));
  const asked = await w.answerWith("phone", () => true);
  const lowered = async () => (await laptop.status()).keys.map(({ loweredFrom }) => loweredFrom);
  await w.run(laptop.removeDevice("phone"));
  const drop = { before: { threshold: 2 }, after: of(1, "laptop") };
  expect(asked).toMatchObject([{ keys: [drop, drop] }]);
  await w.run(laptop.reshare("dkd"));
  expect(await lowered()).toEqual([2, 2]);

  await w.run(laptop.reshare("sig", { threshold: 1 }));
  expect(await lowered()).toEqual([2, undefined]);
  await w.add("laptop", "tablet");
  await w.run(laptop.reshare("dkd", of(2, "laptop", "tablet")));
  expect(await lowered()).toEqual([undefined, undefined]);
  await w.run(laptop.removeDevice("tablet", { threshold: 1 }));
  expect(await lowered()).toEqual([undefined, undefined]);
});

it("does not wait for the removed holder to confirm the resharing", async () => {
  const w = await Scene.create(["a", "b", "c"]);
  await w.run(w.home("a").makeKey("dkd", of(2, "a", "b", "c")));
  await w.settle();
  const start = w.clock.now;
  await w.run(w.home("a").removeDevice("c"));
  expect(w.clock.now - start).toBeLessThan(10);
});

it("shows the threshold that a recovery has lowered", async () => {
  const w = await Scene.create(["laptop", "phone"], ["bob"]);
  await w.run(w.home("laptop").makeKey("dkd", of(2, "laptop", "phone")));
  await w.run(w.home("laptop").entrust("dkd", of(1, "bob")));
  await w.run(w.home("bob").account.requireRecovering());
  await expect(w.home("laptop").account.requireRecovering()).rejects.toMatchObject({
    code: "InvalidState",
  });
  await w.close("laptop", "phone");
  await w.run((await w.recover("bob", "new")).recovered);
  expect((await w.home("new").status()).keys).toMatchObject([{ threshold: 1, loweredFrom: 2 }]);
});

it.each(["closes", "loses power", "goes offline while its user decides"])(
  "asks the leaving device if another one %s",
  async (fault) => {
    const w = await Scene.create(four);
    await w.run(w.home("a").makeKey("dkd", of(2, "a", "b", "c")));
    if (fault === "closes") void w.home("d").close();
    else if (fault === "loses power") w.crash("d");
    else w.device("d").policy = { change: () => new Promise(() => w.offline("d")) };
    await w.run(w.home("a").removeDevice("c"), 200);
    expect(w.home("b").constitution.former).toMatchObject([{ id: "c" }]);
  },
);

it("names only offline devices when the leaving one cannot make up the quorum", async () => {
  const w = await Scene.create(four);
  for (const id of ["b", "d"]) w.crash(id);
  await expect(w.run(w.home("a").removeDevice("c"))).rejects.toMatchObject({
    code: "Timeout",
    missing: ["b", "d"],
  });
});

it.each([
  [["bob"], 'recover(["c","d"])'],
  [[], ". Use changedByHand"],
])(
  "shows whom `lost` waits for, and refuses a second loss that leaves no quorum, with guardians %j",
  async (guardians, advice) => {
    const w = await Scene.create(four, guardians);
    for (const guardian of guardians) {
      await w.run(w.on("a").makeKey("dkd", of(1, "a")));
      await w.run(w.on("a").entrust("dkd", of(1, guardian)));
    }
    await w.close("c", "d");
    const first = w.home("a").lost("c");
    await w.pass(DAY);
    expect((await w.home("a").status()).pending).toEqual([
      { kind: "removal", subject: "c", waitingFor: ["d"] },
    ]);
    await expect(w.run(w.home("a").lost("d"), 1)).rejects.toThrow(advice);
    await w.open("d");
    await w.run(first, 100);
  },
);

it("shows every other call that waits", async () => {
  const w = await Scene.create(["laptop", "phone", "tablet"]);
  const laptop = w.home("laptop");
  await w.run(laptop.makeKey("dkd", of(2, "laptop", "phone")));
  await w.close("phone", "tablet");
  const cancel = new AbortController();
  const { signal } = cancel;
  const calls = Promise.allSettled([
    laptop.derive(MAIL, { pace: 3600, signal }),
    laptop.count("invoices", { signal }),
    laptop.lost("tablet", { signal }),
  ]);
  await w.pass(10);
  expect((await laptop.status()).pending).toEqual([
    { kind: "call", subject: 'the counter "invoices"', waitingFor: ["phone", "tablet"] },
    { kind: "call", subject: "key derivation", waitingFor: ["phone"] },
    { kind: "removal", subject: "tablet", waitingFor: ["phone"] },
  ]);
  cancel.abort();
  await w.run(calls);
  expect((await laptop.status()).pending).toEqual([]);
});
