/** A recovery kit for an account that version 0.4.0 has stored. */
import { expect, it } from "vitest";
import { signatures } from "../../runtime/crypto/signature.ts";
import { UPGRADE_WAIT } from "../../runtime/ledger/format-support.ts";
import { lose, makeKit, recoverWith } from "../hosts/device/kits/scene.ts";
import { loadWorld } from "./tools/stored-world.ts";

const fixture = new URL("fixtures/mixed-account.json.br", import.meta.url);

it("names the device to upgrade, and then recovers the account from a kit", async () => {
  const world = loadWorld(fixture);
  const laptop = await world.open("laptop");
  await world.open("phone");
  await world.settle();
  await expect(world.run(laptop.makeRecoveryKit(), UPGRADE_WAIT + 1)).rejects.toMatchObject({
    code: "Outdated",
    missing: ["tablet"],
  });
  await world.open("tablet");
  await world.settle();
  const { words } = await makeKit(world, "laptop");
  const publicKey = await laptop.verifyingKey("token");
  await lose(world, "laptop", "phone", "tablet");
  const home = await recoverWith(world, "new", words);
  const message = Uint8Array.of(1, 2, 3);
  const { signature } = await world.run(home.signBytes("token", message));
  expect(signatures.verify(publicKey, message, signature)).toBe(true);
  expect(world.errors).toEqual([]);
}, 120_000);
