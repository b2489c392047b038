/** Calls that are waiting when their own device is removed. */
import { expect, it } from "vitest";
import { LOGIN, MAIL, Scene, of } from "./scene.ts";

const pace = 1000;
const never = () => new Promise<boolean>(() => undefined);
const REMOVED = {
  code: "InvalidState",
  what: expect.stringContaining("phone was removed"),
  todo: expect.stringContaining("desk, laptop"),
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
async function afterRemoval(w: Scene, calls: Record<string, Promise<unknown>>) {
  const outcomes: Record<string, unknown> = {};
  for (const [name, call] of Object.entries(calls))
    call.then(
      () => (outcomes[name] = "resolved"),
      (error: unknown) => (outcomes[name] = error),
    );
  await w.pass(300);
  expect(outcomes).toEqual({});
  await w.run(w.on("laptop").change({ remove: ["phone"] }));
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
