/** Calls that are waiting when their own device is removed. */
import { expect, it } from "vitest";
import { LOGIN, MAIL, Scene, of } from "./scene.ts";

const pace = 1000;
const never = () => new Promise<boolean>(() => undefined);
const REMOVED = {
  code: "InvalidState",
  what: expect.stringContaining("phone was removed"),
};

/** The tablet and the guardian are closed. */
async function scene() {
  const w = await Scene.create(["phone", "laptop", "desk", "tablet"], ["bob"]);
  for (const keyset of ["sig", "dkd"])
    await w.run(w.on("phone").makeKey(keyset, of(2, "phone", "laptop", "tablet")));
  await w.close("tablet", "bob");
  return w;
}

/** Checks that all the calls wait, and returns their outcomes a moment after the phone's removal. */
async function afterRemoval(
  w: Scene,
  calls: Record<string, Promise<unknown>>,
  remove: () => Promise<unknown> = () => w.run(w.on("laptop").change({ remove: ["phone"] })),
) {
  const outcomes: Record<string, unknown> = {};
  for (const [name, call] of Object.entries(calls))
    call.then(
      () => (outcomes[name] = "resolved"),
      (error: unknown) => (outcomes[name] = error),
    );
  await w.pass(300);
  expect(outcomes).toEqual({});
  await remove();
  await w.pass(2);
  return outcomes;
}

it("rejects key changes and uses of keys", async () => {
  const w = await scene();
  w.device("laptop").policy = { sign: never, derive: never };
  const [phone, sharing] = [w.on("phone"), { ...of(2, "phone", "tablet"), pace }];
  const calls = {
    entrust: phone.entrust("sig", of(1, "bob")),
    makeKey: phone.makeKey("link", sharing),
    reshare: phone.reshare("sig", sharing),
    replaceKey: phone.replaceKey("dkd", sharing),
    removeDevice: phone.removeDevice("laptop", { pace }),
    sign: phone.sign(LOGIN, { pace }),
    derive: phone.derive(MAIL, { pace }),
  };
  expect(await afterRemoval(w, calls)).toMatchObject(
    Object.fromEntries(Object.keys(calls).map((name) => [name, REMOVED])),
  );
});

it("rejects the wait for a resharing", async () => {
  const w = await Scene.create(["phone", "laptop", "desk", "tablet", "old"]);
  await w.run(w.on("phone").makeKey("sig", of(2, "phone", "tablet", "old")));
  await w.close("tablet");
  await w.run(w.on("phone").change({ remove: ["old"] }));
  const reshared = w.on("phone").reshared();
  expect(await afterRemoval(w, { reshared })).toMatchObject({ reshared: REMOVED });
});

it("resolves the device's own removal, if another device was faster", async () => {
  const w = await scene();
  const leaving = w.on("phone").removeDevice("phone", { pace });
  expect(await afterRemoval(w, { leaving })).toEqual({ leaving: "resolved" });
});

it("rejects a vote that the device began while offline", async () => {
  const w = await scene();
  await w.open("tablet");
  w.offline("phone");
  await w.run(w.on("laptop").change({ remove: ["phone"] }));
  const revoking = w.on("phone").revokeTickets();
  w.online("phone");
  await expect(w.run(revoking)).rejects.toMatchObject(REMOVED);
});

it("rejects a call on a device that the other two report as lost", async () => {
  const w = await Scene.create(["phone", "laptop", "desk"], ["bob"]);
  await w.run(w.on("phone").makeKey("sig", of(2, "phone", "laptop", "desk")));
  await w.close("bob");
  const entrust = w.on("phone").entrust("sig", of(1, "bob"));
  const report = () => w.run(w.home("laptop").lost("phone"));
  expect(await afterRemoval(w, { entrust }, report)).toMatchObject({ entrust: REMOVED });
  expect(w.device("phone").errors.splice(0)).toHaveLength(1);
});

it("rejects a call on a device that a recovery replaces, which can still use a key alone", async () => {
  const w = await Scene.create(["phone", "laptop"], ["bob"], { cooldown: 10 });
  await w.run(w.on("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  await w.close("laptop");
  const makeKey = w.on("phone").makeKey("link", { ...of(2, "phone", "laptop"), pace });
  const recover = async () => {
    w.offline("phone");
    await w.run((await w.recover("bob", "new")).recovered);
    w.online("phone");
    await w.pass(60);
  };
  expect(await afterRemoval(w, { makeKey }, recover)).toMatchObject({ makeKey: REMOVED });
  expect(w.device("phone").errors.splice(0)).toHaveLength(1);
  expect(await w.run(w.on("phone").derive(MAIL))).toEqual(await w.run(w.on("new").derive(MAIL)));
});
