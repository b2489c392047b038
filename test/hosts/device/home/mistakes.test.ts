/** Natural mistakes, including those that only untyped code can make. */
import { expect, it } from "vitest";
import { rejected } from "../../../../dsl/index.ts";
import { Scene } from "../account/scene.ts";
import { World } from "../world/world.ts";

it("refuses arguments of the wrong shape", async () => {
  const w = await Scene.create(["laptop"]);
  const home = w.home("laptop");
  const calls = [
    ["makeKey", "sig"],
    ["makeKey", "sig", { threshold: 1 }],
    ["entrust", "dkd"],
    ["recover", "phone"],
    ["derive", "mail"],
    ["sign", { purpose: "login", message: Uint8Array.of(1) }],
    ["encrypt", Uint8Array.of(1), { context: 7 }],
    ["encrypt", Uint8Array.of(1), "notes/7"],
  ] as const;
  for (const [method, ...args] of calls)
    await expect(
      w.run(Promise.resolve(Reflect.apply(home[method], home, args))),
    ).rejects.toMatchObject({ code: "InvalidInput" });
});

it.each(["laptop", "phone"])(
  "takes a rejection from policy.change on the %s as a no",
  async (id) => {
    const w = new World();
    await w.account(["laptop", "phone"]);
    Object.assign(w.device(id).policy, { change: () => rejected("No", "not mine") });
    await expect(w.add("laptop", "tablet")).rejects.toThrow(`${id} refused`);
  },
);

it("names the offline device that a join waits for", async () => {
  const w = new World();
  const laptop = await w.account(["laptop", "phone"]);
  await w.settle();
  await w.close("phone");
  const { code, joined } = await w.run(laptop.invite());
  const joining = w.join("tablet", code);
  await w.pass(30);
  expect((await laptop.status()).pending).toEqual([
    { kind: "join", subject: "tablet", waitingFor: ["phone"] },
  ]);
  await expect(w.run(joining)).rejects.toThrow("without the approval of phone");
  await expect(joined).rejects.toMatchObject({ missing: ["phone"] });
});

it("shows a join that waits for the inviting user", async () => {
  const w = new World();
  const laptop = await w.account(["laptop"]);
  w.device("laptop").policy = { change: () => w.sleep(60).then(() => true) };
  const joining = w.join("tablet", (await w.run(laptop.invite())).code);
  await w.pass(30);
  expect((await laptop.status()).pending).toEqual([
    { kind: "join", subject: "tablet", waitingFor: ["laptop"] },
  ]);
  await w.run(joining);
});
