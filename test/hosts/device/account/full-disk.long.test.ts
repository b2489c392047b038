/** An account's only device has no peer whose timeout would end a session that its disk has stopped. */
import { expect, it } from "vitest";
import { HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

it.each([20, 60, 120, 160])(
  "finishes a resharing whose disk was full for a while from write %i",
  async (writes) => {
    const w = await Scene.create(["phone"]);
    const [home, device] = [w.home("phone"), w.device("phone")];
    await w.run(home.makeKey("dkd", of(1, "phone")));
    await w.settle();
    const { height } = home.constitution;
    let left = writes;
    device.failsWrite = () => left-- <= 0;
    const call = home.reshare("dkd").catch(() => undefined);
    await w.pass(600);
    expect((await home.status()).pending).toMatchObject([{ kind: "key-change" }]);
    device.failsWrite = () => false;
    await w.pass(HOUR);
    await w.run(call, 1);
    expect(await home.status()).toMatchObject({ pending: [] });
    expect(home.constitution.height).toBeGreaterThan(height);
    for (const error of device.errors.splice(0)) expect(error).toMatchObject({ code: "Storage" });
  },
);
