/** Consent, thresholds and follow-up work when keys change. */
import { expect, it } from "vitest";
import { rejected } from "../../../../dsl/index.ts";
import { DAY } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

const both = of(2, "laptop", "phone");

it("replaces a phone with one question, answered days and a restart later, at the same thresholds", async () => {
  const w = await Scene.create(both.members);
  for (const keyset of ["dkd", "sig"]) await w.run(w.on("laptop").makeKey(keyset, both));
  await expect(w.run(w.on("laptop").removeDevice("phone", { threshold: 2 }))).rejects.toThrow(
    /passing \{ threshold: 1 \}/,
  );
  await w.add("laptop", "tablet");
  const asked = await w.answerWith("phone", () => w.sleep(3 * DAY).then(() => true));
  w.takeQuestions("phone");
  w.on("laptop")
    .removeDevice("phone")
    .catch(() => undefined);
  await w.pass(DAY);
  expect((await w.on("tablet").status()).pending).toEqual([
    { kind: "key-change", subject: "removing phone", waitingFor: ["phone"] },
  ]);
  w.crash("laptop");
  await w.open("laptop");
  await w.pass(3 * DAY);
  const after = of(2, "laptop", "tablet");
  const keys = ["dkd", "sig"].map((keyset) => ({ keyset, before: both, after }));
  expect(asked).toEqual([{ operation: "remove", proposer: "laptop", keys, remove: ["phone"] }]);
  expect(w.takeQuestions("phone")).toEqual([]);
  expect(await w.on("tablet").status()).toMatchObject({ keys: [after, after], pending: [] });
  await w.run(w.on("tablet").removeDevice("tablet", { threshold: 1 }), 100);
  await w.settle();
  expect((await w.on("laptop").status()).keys).toMatchObject([of(1, "laptop"), of(1, "laptop")]);
  for (const name of ["phone", "tablet"]) w.device(name).errors.length = 0;
});

it("ends a call that is cancelled, unanswered or unheard, and names the device", async () => {
  const w = await Scene.create(both.members);
  const questions: AbortSignal[] = [];
  w.device("phone").policy = {
    reshare: (_, { signal }) => new Promise(() => void questions.push(signal)),
  };
  const cancel = new AbortController();
  void w.sleep(100).then(() => cancel.abort());
  const make = (signal?: AbortSignal): Promise<void> =>
    w.on("laptop").makeKey("dkd", { ...both, signal });
  await expect(w.run(make(cancel.signal), 200)).rejects.toMatchObject({ code: "Aborted" });
  await expect(w.run(make(), 8 * DAY)).rejects.toMatchObject({
    code: "Timeout",
    missing: ["phone"],
  });
  await w.settle();
  expect(questions.map(({ aborted }) => aborted)).toEqual([true, true]);
  w.crash("phone");
  await expect(w.run(make(), 60)).rejects.toMatchObject({ code: "Timeout", missing: ["phone"] });
});

it("reshares by itself after a holder is voted out", async () => {
  const w = await Scene.create(["laptop", "phone", "tablet"]);
  await w.run(w.on("laptop").makeKey("dkd", of(2, "laptop", "phone", "tablet")));
  w.takeQuestions("phone");
  await w.run(w.on("laptop").change({ remove: ["tablet"] }));
  await w.run(w.on("phone").reshared(), 60);
  expect(await w.on("phone").key("dkd")).toMatchObject({ publicPackage: both });
  expect(w.takeQuestions("phone")).toEqual(["change"]);
  w.device("tablet").errors.length = 0;
});

it("keeps the guardians' shares current", async () => {
  const w = await Scene.create(["phone"], ["bob", "cy"]);
  const phone = w.on("phone");
  const expectGuardians = async (
    recoverable: boolean,
    ...members: readonly string[]
  ): Promise<void> => {
    await w.settle();
    expect(await phone.status()).toMatchObject({
      recoverable,
      keys: [{ guardians: of(2, ...members) }],
    });
  };
  await w.run(phone.makeKey("dkd", of(1, "phone")));
  await expect(w.run(phone.entrust("dkd", of(2, "bob", "phone")))).rejects.toThrow(
    /no guardian 'phone'/,
  );
  await w.run(phone.entrust("dkd", of(2, "bob", "cy")));
  await w.add("phone", "di", "guardian");
  await expectGuardians(true, "bob", "cy", "di");

  await w.close("bob", "cy", "di");
  await w.run(phone.removeDevice("di"), 100);
  await w.visit("bob", "cy", "bob", "cy", "bob");
  for (const name of ["bob", "cy"]) await w.open(name);
  expect(await w.on("bob").shares.all()).toMatchObject([{ publicPackage: of(2, "bob", "cy") }]);

  await w.run(phone.replaceKey("dkd", {}));
  await expectGuardians(true, "bob", "cy");
  expect(await w.on("bob").shares.all()).toMatchObject([
    { publicPackage: { groupKey: phone.constitution.keys[0]?.groupKey } },
  ]);

  await w.close("cy");
  await w.run(phone.removeDevice("cy"));
  await expectGuardians(false, "bob");
  await expect(w.run(w.home("bob").recover())).rejects.toThrow(
    /needs 2 guardians, and is now held only by bob/,
  );

  w.takeQuestions("phone");
  w.device("phone").policy = { reshare: () => rejected("No", "no") };
  await w.add("phone", "ed", "guardian");
  await w.pass(DAY);
  expect(w.takeQuestions("phone")).toEqual(["change", "reshare"]);
  expect(await w.on("ed").shares.all()).toEqual([]);
});

it("generates a key on devices that are never online together", async () => {
  const w = await Scene.create(both.members);
  await w.close("phone");
  w.on("laptop")
    .makeKey("dkd", { ...both, pace: 3600 })
    .catch(() => undefined);
  await w.settle();
  await w.close("laptop");
  for (let round = 0; round < 8; round++) await w.visit("phone", "laptop");
  await w.open("phone");
  expect((await w.on("phone").status()).keys).toMatchObject([{ ...both, hasShare: true }]);
});

it("returns to a 1-of-1 sharing that it had before, whose package is the same", async () => {
  const w = await Scene.create(both.members, ["bob", "cy"]);
  const laptop = w.on("laptop");
  await w.run(laptop.makeKey("dkd", of(1, "laptop")));
  await w.run(laptop.reshare("dkd", of(1, "phone")));
  // Reading a key erases the shares of past packages.
  const stop = laptop.agent.ledger.subscribe(() => void laptop.key("dkd"));
  await w.run(w.on("phone").reshare("dkd", of(1, "laptop")));
  stop();
  for (const guardian of ["bob", "bob", "cy", "bob"])
    await w.run(laptop.entrust("dkd", of(1, guardian)), 20);
  await w.settle();
  const held = await Promise.all(
    ["laptop", "phone", "bob", "cy"].map((name) => w.on(name).shares.all()),
  );
  expect(held.map(({ length }) => length)).toEqual([1, 0, 1, 0]);
  expect(await laptop.status()).toMatchObject({ recoverable: true, pending: [] });
});
