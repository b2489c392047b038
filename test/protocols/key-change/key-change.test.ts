/** A key is made, refused and reshared on two devices. `test/hosts/device/account/` has the longer scenarios. */
import { expect, it } from "vitest";
import { Scene, of } from "../../hosts/device/account/scene.ts";

const both = of(2, "laptop", "phone");

it("moves no share before the last answer, and a no blocks nothing", async () => {
  const w = await Scene.create(both.members);
  const laptop = w.on("laptop");
  await w.run(laptop.makeKey("sig", both));
  w.device("phone").policy = { change: () => false };
  await expect(w.run(laptop.reshare("sig", of(1, "laptop")), 60)).rejects.toThrow(
    /refused by phone/,
  );
  expect(await laptop.shares.all()).toMatchObject([{ publicPackage: both }]);
  await expect(w.run(laptop.makeKey("dkd", both), 60)).rejects.toThrow(/phone/);
  w.device("phone").policy = {};
  await w.run(laptop.reshare("sig", of(1, "laptop")), 60);
  expect((await w.on("phone").status()).keys).toMatchObject([
    { ...of(1, "laptop"), hasShare: false },
  ]);
});
