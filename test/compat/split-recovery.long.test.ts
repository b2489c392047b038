/** An account that version 0.3.0 has split heals when its devices upgrade. `write-split-fixture.ts` tells its story. */
import { expect, it } from "vitest";
import { appOn } from "../hosts/automerge/documents/apps.ts";
import { MAIL, of } from "../hosts/device/account/scene.ts";
import { DAY } from "../hosts/device/world/world.ts";
import { loadWorld } from "./tools/stored-world.ts";

const WRITTEN = ["before the loss", "on laptop while split", "on new while split"];

async function notesIn({ network, read }: ReturnType<typeof appOn>) {
  const texts: string[] = [];
  for (const url of network.status().urls) texts.push(String((await read(url)).text));
  return texts.toSorted();
}

it.each([
  [0, ["laptop", "di", "new", "bob", "cy"]],
  [100, ["bob", "new", "cy", "di", "laptop"]],
])("heals after %i days if its members upgrade in the order %j", async (days, members) => {
  const world = loadWorld(new URL("fixtures/split-recovery.json.br", import.meta.url));
  await world.pass(days * DAY);
  const phone = await world.open("phone");
  const onPhone = appOn(world, "phone");
  for (const name of members) {
    await world.open(name);
    await world.pass(60);
  }
  const [laptop, next] = [appOn(world, "laptop"), appOn(world, "new")];
  await world.pass(600);

  const sharing = { ...of(2, "laptop", "new"), usable: true };
  for (const name of members) {
    expect(world.home(name).constitution.hash).toBe(world.home("new").constitution.hash);
    expect(await world.home(name).status()).toMatchObject({
      recoveries: [{ state: "adopted" }],
      keys: [sharing, sharing],
      pending: [],
      recoverable: true,
    });
  }
  const groupKeys = (name: string) => world.home(name).constitution.keys.map((key) => key.groupKey);
  expect(groupKeys("new")).toEqual(groupKeys("phone"));
  await world.run(world.home("new").derive(MAIL));

  await laptop.create({ text: "after" });
  const ciphertext = await world.run(world.home("laptop").encrypt(Uint8Array.of(7)));
  await world.pass(60);
  for (const app of [laptop, next]) expect(await notesIn(app)).toEqual(["after", ...WRITTEN]);
  expect(await world.run(world.home("new").decrypt(ciphertext))).toEqual(Uint8Array.of(7));

  expect(await notesIn(onPhone)).not.toContain("after");
  await expect(world.run(phone.decrypt(ciphertext))).rejects.toThrow(/key/);
  expect(phone.account.agent.ledger.state.sessions().map((one) => one.protocol)).not.toContain(
    "dkd",
  );
  expect(await phone.status()).toMatchObject({ recoverable: false });
  const removal = expect.stringMatching(/^phone: .*this device was removed/);
  expect(world.errors).toEqual([removal, removal]);
});
