/** Errors mention a recovery kit only where its words help, and following them works. */
import { expect, it } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import { recoverAccount } from "../../../../hosts/device/index.ts";
import { eraseSeed } from "../../../../hosts/device/kits/recovery/seed.ts";
import { platformOf } from "../../../../hosts/device/folder/platform.ts";
import { openKeyStore } from "../../../../hosts/device/folder/folder.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { World } from "../world/world.ts";
import { MAIL } from "./scene.ts";

const ADVICE = /all recoverAccount on a new device, with the recovery kit's words/;

/** All devices are needed for the `dkd` key. The first has made the kit before the others joined. */
async function scene(members: readonly string[], hasKit = true) {
  const world = new World();
  const [first = "", ...others] = members;
  const home = await world.account([first]);
  const { id = "", words = [] } = hasKit ? await world.run(home.makeRecoveryKit()) : {};
  for (const name of others) await world.add(first, name);
  await world.run(home.makeKey("dkd", { members, threshold: members.length }));
  const { publicKey } = await world.run(home.derive(MAIL));
  await world.settle();
  const todoOf = async (call: Promise<unknown>): Promise<string> => {
    const error = await world.run(call.catch((thrown: unknown) => thrown));
    return error instanceof ProtocolError ? error.todo : expect.fail("the call has not failed");
  };
  const enter = (lost?: readonly string[]): Promise<void> => {
    const options = world.device("new").options();
    const kit = { relay: "ws://relay.invalid", words, lost };
    return world.run(recoverAccount(options, "new", kit, options.time));
  };
  /** Recovers with the list that the advice has, and expects the same key. */
  const follow = async (todo: string): Promise<void> => {
    expect(todo).toMatch(ADVICE);
    await enter(/lost: \[(.*?)\]/.exec(todo)?.[1]?.match(/\w+/g) ?? []);
    const recovered = await world.open("new");
    await world.pass(120);
    expect((await world.run(recovered.derive(MAIL))).publicKey).toEqual(publicKey);
  };
  return { world, home, id, todoOf, enter, follow };
}

it.each([true, false])("advises a kit for one lost device of two: %s", async (hasKit) => {
  const { world, todoOf, follow } = await scene(["laptop", "phone"], hasKit);
  await world.close("laptop");
  const phone = world.home("phone");
  const todos = [
    await todoOf(phone.lost("laptop")),
    await todoOf(phone.lost("laptop", { abandonKeys: true })),
    await todoOf(phone.derive(MAIL)),
    await todoOf(phone.lock("pay")),
    await todoOf(phone.reshare("dkd")),
  ];
  for (const todo of todos)
    if (hasKit) expect(todo).toMatch(/all recoverAccount .* override; it leaves the kit behind/);
    else expect(todo).not.toMatch(/kit|recoverAccount/);
  expect(ADVICE.test(await todoOf(phone.recover()))).toBe(hasKit);
  if (hasKit) await follow(todos[0] ?? "");
});

it("advises the kit for a key that a removal has stranded", async () => {
  const { world, home, todoOf, follow } = await scene(["laptop", "phone", "tablet"]);
  await world.close("tablet");
  await world.run(home.lost("tablet", { abandonKeys: true }));
  await world.settle();
  expect(await todoOf(home.reshare("dkd"))).toMatch(ADVICE);
  await follow(await todoOf(home.derive(MAIL)));
});

it("does not advise a kit for a key that was stranded before it was made", async () => {
  const { world, home, todoOf } = await scene(["laptop", "phone"], false);
  await world.close("phone");
  await world.run(home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] })));
  await world.run(home.makeRecoveryKit());
  expect(await todoOf(home.derive(MAIL))).toBe("Call replaceKey for a new key");
});

it("advises the kit to a device that two others have removed as lost", async () => {
  const { world, home, follow } = await scene(["laptop", "phone", "tablet"]);
  await world.close("tablet");
  await world.run(home.lost("tablet", { abandonKeys: true }));
  await world.settle();
  await world.close("laptop", "phone");
  await world.open("tablet");
  await world.pass(60);
  await follow(String(world.device("tablet").errors));
});

it.each(["revoked", "left behind"])("does not advise a kit that was %s", async (fate) => {
  const { world, home, id, todoOf } = await scene(["laptop", "phone"]);
  if (fate === "revoked") await world.run(home.revokeKit(id));
  await world.close("phone");
  if (fate === "left behind")
    await world.run(home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] })));
  expect(await todoOf(home.derive(MAIL))).not.toMatch(/kit|recoverAccount/);
});

it("tells a device that the words have removed, without sending it to guardians", async () => {
  const { world, home, todoOf, enter } = await scene(["phone"]);
  await enter();
  await world.open("new");
  await world.pass(120);
  expect(await todoOf(home.invite())).toMatch(/did not ask for that, someone else has the words/);
});

it("tells a new device whose recovery never started to enter the words again", async () => {
  const { world, todoOf, enter } = await scene(["phone"]);
  await world.close("phone");
  await enter();
  // A crash between storing the account and storing the seed leaves the same folder.
  const options = world.device("new").options();
  const { files } = await platformOf(options).openDisk(options.folder, () => undefined, {});
  eraseSeed(openKeyStore(options, files));
  const stuck = await world.open("new");
  const again = /close this device, and call recoverAccount again with the same folder and name$/;
  expect((await stuck.status()).pending).toContainEqual(
    expect.objectContaining({ kind: "recovery", error: expect.stringMatching(again) }),
  );
  expect(await todoOf(stuck.invite())).toMatch(again);
  await world.close("new");
  await enter();
  const recovered = await world.open("new");
  await world.settle();
  expect(await recovered.status()).toMatchObject({ standing: "voter", pending: [] });
});
