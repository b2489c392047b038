/** A folder after a `joinAccount` or `createAccount` that has failed. */
import { expect, it } from "vitest";
import {
  createAccount,
  hasAccount,
  joinAccount,
  needsPassphrase,
} from "../../../../hosts/device/index.ts";
import type { JoiningFolder } from "../../../../hosts/device/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { PLATFORM, platformOf } from "../../../../hosts/device/folder/platform.ts";
import { labelled } from "../../../../runtime/crypto/hash.ts";
import { World } from "../world/world.ts";

type Passphrase = string | undefined;

const WRONG = { reason: "WrongPassphrase" };
/** Replaces scrypt, which these tests would run hundreds of times. */
const deriveKey = async (passphrase: string, salt: Uint8Array) => labelled(passphrase, salt);

/** A phone with an account, and a laptop that tries to join it. */
class Scene {
  readonly world = new World();
  readonly laptop = this.world.device("laptop");
  /** The laptop's fingerprint at each attempt. */
  readonly fingerprints: string[] = [];

  static async start(): Promise<Scene> {
    const scene = new Scene();
    await scene.world.account(["phone"]);
    return scene;
  }

  options(passphrase: Passphrase) {
    const options = this.laptop.options();
    const platform = { ...platformOf(options), deriveKey };
    return { ...options, [PLATFORM]: platform, ...present({ passphrase }) };
  }

  async join(passphrase: Passphrase, more: Partial<JoiningFolder> = {}): Promise<void> {
    const { world, fingerprints } = this;
    const { code, withdraw } = await world.run(world.home("phone").invite());
    const onFingerprint = (digits: string): void => void fingerprints.push(digits);
    const options = { ...this.options(passphrase), onFingerprint, ...more };
    try {
      await world.run(joinAccount(options, "laptop", code, options.time));
    } finally {
      await world.run(withdraw());
    }
  }

  /** Stops a join as soon as it has its keys. */
  async cancel(passphrase: Passphrase): Promise<void> {
    const cancel = new AbortController();
    await this.join(passphrase, { signal: cancel.signal, onFingerprint: () => cancel.abort() });
  }

  keyFiles(): ReadonlyMap<string, Uint8Array> {
    return this.world.backup("laptop").folders.get("/aura/keys") ?? new Map();
  }
}

async function beRefused(scene: Scene, passphrase: Passphrase): Promise<void> {
  const phone = scene.world.device("phone");
  phone.policy = { change: () => false };
  await expect(scene.join(passphrase)).rejects.toMatchObject({ code: "NotAdmitted" });
  phone.policy = {};
}

/** The account admits the laptop, which cannot store the answer. */
async function missAnswer(scene: Scene, passphrase: Passphrase): Promise<void> {
  const isAdmitted = (): boolean => scene.world.home("phone").constitution.height > 0;
  scene.laptop.failsWrite = isAdmitted;
  await expect(scene.join(passphrase)).rejects.toMatchObject({ code: "Storage" });
  scene.laptop.failsWrite = () => false;
  expect(isAdmitted()).toBe(true);
}

/** Opens the laptop, and has it vote. */
async function expectMember(scene: Scene, passphrase: Passphrase): Promise<void> {
  const { world } = scene;
  expect(await needsPassphrase(scene.options(undefined))).toBe(passphrase !== undefined);
  expect([...scene.keyFiles().keys()].filter((name) => name.includes("attempt"))).toEqual([]);
  await world.run((await world.open("laptop", scene.options(passphrase))).count("invoice"));
}

it.each([
  ["old", "new"],
  ["old", undefined],
  [undefined, "new"],
])("a join that was refused with the passphrase %s succeeds with %s", async (first, second) => {
  const scene = await Scene.start();
  await beRefused(scene, first);
  expect(await hasAccount(scene.options(undefined))).toBe(false);
  expect(await needsPassphrase(scene.options(undefined))).toBe(false);
  await scene.join(second);
  await expectMember(scene, second);
});

it("a cancelled join, and a creation that fails at any write, fix no passphrase", async () => {
  const scene = await Scene.start();
  const { world, laptop } = scene;
  await expect(scene.cancel("old")).rejects.toMatchObject({ reason: "Cancelled" });
  const cancelled = world.backup("laptop");
  for (let writes = 0, isCreated = false; !isCreated; writes += 1) {
    world.restore("laptop", cancelled);
    world.crash("laptop", writes);
    await world.run(createAccount(scene.options("new"), "laptop")).catch(() => undefined);
    laptop.crash();
    isCreated = await hasAccount(scene.options(undefined));
    if (!isCreated) await world.run(createAccount(scene.options(undefined), "laptop"));
    expect(await needsPassphrase(scene.options(undefined))).toBe(isCreated);
  }
  await expectMember(scene, "new");
});

it("keys that the account has admitted survive attempts with other passphrases", async () => {
  const scene = await Scene.start();
  await missAnswer(scene, "right");
  for (const other of ["typo", undefined])
    await expect(scene.join(other)).rejects.toThrow(
      /is taken.*that attempt's name and passphrase/s,
    );
  await scene.join("right");
  expect(scene.fingerprints.at(-1)).toBe(scene.fingerprints[0]);
  await expectMember(scene, "right");
});

it.each(["new", undefined])(
  "admitted keys without a passphrase serve a later attempt with %s",
  async (passphrase) => {
    const scene = await Scene.start();
    await missAnswer(scene, undefined);
    await expect(scene.cancel("typo")).rejects.toMatchObject({ reason: "Cancelled" });
    await scene.join(passphrase);
    await expectMember(scene, passphrase);
  },
);

it.each(["right", undefined])(
  "admitted keys with the passphrase %s survive a crash at any write of a later attempt",
  async (passphrase) => {
    const scene = await Scene.start();
    const { world, laptop } = scene;
    await missAnswer(scene, passphrase);
    // The first round sets the keys aside, and the second brings them back.
    for (const crashing of ["typo", passphrase]) {
      const before = world.backup("laptop");
      for (let writes = 0, hasCrashed = true; hasCrashed; writes += 1) {
        world.restore("laptop", before);
        world.crash("laptop", writes);
        await scene.cancel(crashing).catch(() => undefined);
        hasCrashed = laptop.writesUntilCrash === Infinity;
        laptop.crash();
        await scene.join(passphrase);
      }
      world.restore("laptop", before);
      await scene.cancel("typo").catch(() => undefined);
    }
    expect(scene.fingerprints.length).toBeGreaterThan(30);
    expect(new Set(scene.fingerprints).size).toBe(1);
  },
);

it("a typo does not disturb a join that is still running", async () => {
  const scene = await Scene.start();
  let approve: ((isApproved: boolean) => void) | undefined;
  const { world } = scene;
  world.device("phone").policy = { change: () => new Promise((resolve) => (approve = resolve)) };
  const { code } = await world.run(world.home("phone").invite());
  const options = scene.options("right");
  const joining = joinAccount(options, "laptop", code, options.time);
  await world.until(() => approve !== undefined);
  await expect(scene.join("typo")).rejects.toMatchObject(WRONG);
  await expect(createAccount(scene.options(undefined), "laptop")).rejects.toMatchObject(WRONG);
  approve?.(true);
  await world.run(joining);
  await expectMember(scene, "right");
});

it.each([true, false])(
  "a typo changes nothing in an account that has lost its record (opened: %s)",
  async (wasOpened) => {
    const scene = await Scene.start();
    const { world, laptop } = scene;
    await world.run(createAccount(scene.options("right"), "laptop"));
    if (wasOpened) await world.run((await world.open("laptop", scene.options("right"))).close());
    laptop.disk
      .mount(
        () => true,
        () => undefined,
      )
      .remove("/aura/keys/account.sealed");
    const before = scene.keyFiles();
    await expect(scene.join("typo")).rejects.toMatchObject(WRONG);
    await expect(createAccount(scene.options("typo"), "laptop")).rejects.toMatchObject({
      code: "Storage",
    });
    expect(scene.keyFiles()).toEqual(before);
    expect(await needsPassphrase(scene.options(undefined))).toBe(true);
  },
);

it("a typo changes nothing in the new device of an unfinished recovery", async () => {
  const scene = new Scene();
  const { world } = scene;
  const phone = await world.account(["phone"], ["bob"]);
  await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.run(phone.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await world.close("phone");
  const { code } = await world.run(world.home("bob").recover());
  const joinWith = (passphrase: string): Promise<void> => {
    const options = scene.options(passphrase);
    return world.run(joinAccount(options, "laptop", code, options.time));
  };
  await joinWith("right");
  const before = scene.keyFiles();
  await expect(joinWith("typo")).rejects.toMatchObject(WRONG);
  expect(scene.keyFiles()).toEqual(before);
});
