/** A device that has not followed a removal must not give the removed device the data keys made since. */
import { expect, it } from "vitest";
import { readRecords } from "../../../../hosts/device/account/secret-records.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { joinWithoutKeys } from "../../automerge/documents/apps.ts";
import { World } from "../world/world.ts";
import { deviceOf } from "../parts.ts";

const NOTE = Uint8Array.of(7);

const MEANWHILE: Record<string, (w: World) => Promise<unknown>> = {
  "does nothing": async () => undefined,
  "invites a device": (w) => w.add("phone", "new"),
  "removes another device": (w) => w.run(w.home("phone").removeDevice("desk")),
};

it.each(Object.entries(MEANWHILE))("withholds a later key while the phone %s", async (_, act) => {
  const w = new World();
  const laptop = await w.account(["laptop", "phone", "tablet", "desk"]);
  await w.run(laptop.encrypt(NOTE));
  await w.settle();
  await w.run(laptop.adopt(changedByHand(laptop.account.agent.ledger, { remove: ["tablet"] })));
  const ciphertext = await w.run(laptop.encrypt(NOTE));
  await w.pass(120);
  await act(w);
  await w.pass(120);

  expect(await w.run(w.home("phone").decrypt(ciphertext))).toEqual(NOTE);
  const later = (await deviceOf(laptop).account.dataKeys.current())?.id;
  const wraps = readRecords(deviceOf(w.home("phone")).account, "WrappedDataKey");
  expect(wraps.filter(({ id, to }) => id === later && to === "tablet")).toEqual([]);
  await expect(w.run(w.home("tablet").decrypt(ciphertext))).rejects.toMatchObject({
    name: "ProtocolError",
  });
});

it("does not help a removed device to open a later key's escrow", async () => {
  const w = new World();
  const members = ["laptop", "phone", "tablet", "desk"];
  const laptop = await w.account(members, ["bob"]);
  await w.run(laptop.makeKey("dkd", { members, threshold: 2 }));
  await w.run(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await w.settle();
  w.offline("laptop");
  await w.add("phone", "new");
  await w.run(
    w.home("phone").reshare("dkd", { members: ["phone", "tablet", "new"], threshold: 2 }),
  );
  await w.run(laptop.adopt(changedByHand(laptop.account.agent.ledger, { remove: ["tablet"] })));
  const ciphertext = await w.run(laptop.encrypt(NOTE));
  w.online("laptop");
  await w.pass(300);
  await expect(w.run(w.home("tablet").decrypt(ciphertext))).rejects.toMatchObject({
    name: "ProtocolError",
  });
});

it("passes the keys of earlier memberships on while the device that made them is closed", async () => {
  const w = new World();
  const laptop = await w.account(["laptop", "phone", "tablet", "watch", "desk", "kiosk"]);
  const ciphertexts = [await w.run(laptop.encrypt(NOTE))];
  for (const id of ["desk", "kiosk"]) {
    await w.run(laptop.removeDevice(id));
    ciphertexts.push(await w.run(laptop.encrypt(NOTE)));
    await w.settle();
  }
  await w.close("laptop");
  await w.run(joinWithoutKeys(w, "new", (await w.run(w.home("phone").invite())).code));
  const home = await w.open("new");
  for (const ciphertext of ciphertexts) expect(await w.run(home.decrypt(ciphertext))).toEqual(NOTE);
});
