import { cpSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { isCopy, stampFolder } from "../../../../hosts/device/folder/stamp.ts";
import { changedByHand, publicSide } from "../../../../runtime/index.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { World } from "../world/world.ts";

const two = ["laptop", "phone"];
const secret = Uint8Array.of(1, 2, 3);
const statement = { purpose: "login", message: secret, until: new Date(4e12) };

it.each([false, true])(
  "a restored device reuses no nonce or vote, and works (disk image: %s)",
  async (isImage) => {
    const world = new World();
    const laptop = await world.account(two);
    await world.run(laptop.makeKey("sig", { members: two, threshold: 2 }));
    const backup = world.backup("phone");
    await world.run(world.home("phone").sign(statement));
    await world.run(laptop.makeKey("dkd", { members: two, threshold: 2 }));
    await world.run(laptop.derive({ application: "mail", context: "ada" }));
    await world.add("laptop", "bob", "guardian");
    // The relay channel's new key is sealed to a key that the backup lacks.
    await world.run(laptop.removeDevice("bob"));
    await world.pass(60);
    const ciphertext = await world.run(laptop.encrypt(secret));
    await world.run(world.home("phone").count("invoice"));
    await world.close("laptop");

    world.restore("phone", backup, { isImage });
    const phone = await world.open("phone");
    await expect(world.run(phone.count("invoice"))).rejects.toThrow(
      /Bring another, upgraded device/,
    );
    const { ledger } = (await world.open("laptop")).account.agent;
    expect(await world.run(phone.count("invoice"))).toMatchObject({ first: 2 });
    await world.run(phone.sign(statement));
    expect(await world.run(phone.decrypt(ciphertext))).toEqual(secret);
    expect(ledger.ends("phone")).toHaveLength(1);
    expect(ledger.forks(ledger.account)).toEqual([]);
  },
);

it("a copy stays read-only while it is offline or the original runs", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const ciphertext = await world.run(laptop.encrypt(secret));
  world.restore("copy", world.backup("laptop"));
  world.offline("copy");
  const copy = await world.open("copy");
  expect(world.errors.join()).toMatch(/until it reaches its relay/);
  expect(await world.run(copy.decrypt(ciphertext))).toEqual(secret);
  await expect(copy.account.change({})).rejects.toThrow(/read-only/);
  world.online("copy");
  await expect(world.run(copy.count("invoice"))).rejects.toThrow(/another copy of it is running/);
  await world.run(laptop.count("invoice"));
  await world.close("laptop");
  // The original may have counted offline.
  expect((await world.run(copy.count("invoice"))).first).toBeGreaterThan(10_000_000);
});

it("a backup from before the first start gets its share from a reshare, and decrypts", async () => {
  const world = new World();
  const laptop = await world.account(two);
  await world.run(world.join("tablet", (await laptop.invite()).code));
  const backup = world.backup("tablet");
  await world.open("tablet");
  await world.run(laptop.makeKey("sig", { members: [...two, "tablet"], threshold: 2 }));
  const ciphertext = await world.run(laptop.encrypt(secret));
  world.restore("tablet", backup);
  const tablet = await world.open("tablet");
  await expect(world.run(tablet.sign(statement))).rejects.toThrow(/no share/);
  await world.run(laptop.reshare("sig"));
  await world.run(tablet.sign(statement));
  expect(await world.run(tablet.decrypt(ciphertext))).toEqual(secret);
});

it("an undetected copy that changes the account is reported as a fork, and rolls nothing back", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  world.restore("copy", world.backup("laptop"), { isImage: true });
  const { hash } = (await world.add("laptop", "phone")).constitution;
  world.offline("copy");
  const { account } = await world.open("copy");
  // Without the fork rule, the lower hash wins.
  const card = { ...publicSide(makeDevice("bob")), kind: "guardian" } as const;
  const change = Array.from({ length: 200 }, (_, index) => ({
    add: [{ ...card, id: `g${index}` }],
  })).find((each) => changedByHand(account.agent.ledger, each).constitution.hash < hash);
  expect((await world.run(account.change(change ?? {}))).hash < hash).toBe(true);
  world.online("copy");
  await world.settle();
  await world.close("copy");
  expect(laptop.constitution.hash).toBe(hash);
  expect(world.errors.join()).toMatch(/the account has forked: laptop voted for a rival/);
  world.crash("laptop");
  const again = await world.open("laptop");
  expect(again.constitution.hash).toBe(hash);
  expect((await again.status()).forks[0]?.evidence).toHaveLength(2);
  expect(await world.run(again.count("invoice"))).toMatchObject({ first: 1 });
});

it("on a real disk, a copied folder is detected and a renamed one is not", async () => {
  const root = mkdtempSync(`${tmpdir()}/aura-stamp-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  nodeFiles.makeFolder(`${root}/a`);
  stampFolder({ folder: `${root}/a` }, nodeFiles);
  renameSync(`${root}/a`, `${root}/b`);
  expect(isCopy({ folder: `${root}/b` }, nodeFiles)).toBe(false);
  // Polled, because the file system's clock ticks only every few milliseconds.
  await expect
    .poll(() => {
      cpSync(`${root}/b`, `${root}/c`, { recursive: true, preserveTimestamps: true });
      return isCopy({ folder: `${root}/c` }, nodeFiles);
    })
    .toBe(true);
});
