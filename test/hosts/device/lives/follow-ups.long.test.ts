/** Tests the invariants themselves: without any one follow-up of the reconciler, a life must fail. */
import { afterEach, expect, it, vi } from "vitest";
import { Reconciler } from "../../../../hosts/device/account/reconcile.ts";
import type { FollowUp } from "../../../../hosts/device/account/follow-up.ts";

import { RecoverySet } from "../../../../hosts/device/account/recovery-set/recovery-set.ts";
import { RecoveryOutcomes } from "../../../../hosts/device/account/recovery/outcome.ts";
import { Escrow } from "../../../../hosts/device/account/secrets/escrow.ts";
import * as releasedPieces from "../../../../hosts/device/account/secrets/released-pieces.ts";
import { loadWorld } from "../../../compat/tools/stored-world.ts";
import { World } from "../world/world.ts";
import { scriptedLife } from "./run.ts";
import type { OperationName } from "./run.ts";

const entrusted = ["addGuardian", "makeKey", "entrust"] as const;

/** The owner fetches the guardians only if `status()` says so. Then all devices and the relay's database are lost. */
const withoutRelay = ["askGuardians", "recoverWithoutRelay"] as const;

/** A short life that depends on each kind of follow-up. */
const scripts: Readonly<Record<string, readonly OperationName[]>> = {
  rewrap: ["addDevice", "encrypt"],
  "revoke-tickets": ["addDevice", "tickets"],
  retention: ["addDevice", "expireHistory"],
  consent: ["addDevice", "makeKey"],
  "key-change": ["addDevice", "makeKey", "reshareSlowly"],
  reshare: ["addDevice", "addDevice", "makeKey", "lost"],
  guardians: [...entrusted, "replaceKey"],
  erase: [...entrusted, "replaceKey"],
  record: ["addDevice", "backup", "makeKey", "restore"],
  recovery: [...entrusted, "recoverAll"],
  "session-epoch": [...entrusted, "recoverAll"],
  restore: [...entrusted, "makeKey", "recoverAll"],
  "recovery-set": [...entrusted, "encrypt", "recoverAll"],
  removal: ["addDevice", "addDevice", "addGuardian", "lost"],
  relay: [...entrusted, "switchRelay", "recoverAll"],
  "high-marks": [...entrusted, "guardiansLeave", "countFar", ...withoutRelay],
  kit: ["makeKey", "makeKit", "useKit"],
};

afterEach(() => void vi.restoreAllMocks());

it("has a life for every follow-up", async () => {
  const add = vi.spyOn(Reconciler.prototype, "add");
  await scriptedLife(1, []);
  // `vote` does no work. It only shows a held vote, which account/late-vote.long.test.ts checks.
  expect(new Set(add.mock.calls.map(([{ kind }]) => kind))).toEqual(
    new Set([...Object.keys(scripts), "membership", "upgrade", "vote"]),
  );
});

function switchOff(kind: string): void {
  const add: Reconciler["add"] = Reflect.get(Reconciler.prototype, "add");
  vi.spyOn(Reconciler.prototype, "add").mockImplementation(function (
    this: Reconciler,
    followUp: FollowUp,
    owner,
  ) {
    // Without a guardian's recipient key, every life with an escrow would fail for that reason alone.
    const due: FollowUp["due"] = async () =>
      (await followUp.due()).filter(({ subject }) => subject === "recipient key");
    if (followUp.kind !== kind) add.call(this, followUp, owner);
    else if (kind === "record") add.call(this, { ...followUp, due, pending: () => [] }, owner);
  });
}

it.each(Object.entries(scripts))("fails a life without %s", async (kind, script) => {
  await scriptedLife(1, script);
  switchOff(kind);
  await expect(scriptedLife(1, script)).rejects.toThrow(/^life 1: /);
});

// In a life, the owner would adopt the roster instead, as the status advises.
it("leaves a backup behind two recoveries without membership", async () => {
  const standingAfterRestoring = async () => {
    const w = new World(1, { cooldown: 10 });
    const phone = await w.account(["phone", "laptop"], ["bob"]);
    await w.run(phone.makeKey("dkd", { members: ["phone", "laptop"], threshold: 2 }));
    await w.run(phone.entrust("dkd", { members: ["bob"], threshold: 1 }));
    const backup = w.backup("phone");
    for (const [lost, added] of [
      ["laptop", "new"],
      ["new", "newer"],
    ] as const) {
      w.crash(lost);
      await w.run((await w.recover("bob", added, [lost])).recovered);
      await w.pass(120);
    }
    w.restore("phone", backup);
    const home = await w.open("phone");
    for (let left = 20; left > 0; left -= 1) await w.pass(10);
    return (await home.status()).standing;
  };
  expect(await standingAfterRestoring()).toBe("voter");
  switchOff("membership");
  expect(await standingAfterRestoring()).toBe("left-behind");
});

// All devices of a life run this release, so this takes an account that version 0.4 stored.
it("names no outdated member without upgrade", async () => {
  const awaited = async () => {
    const w = loadWorld(new URL("../../../compat/fixtures/mixed-account.json.br", import.meta.url));
    const laptop = await w.open("laptop");
    await w.settle();
    const { pending } = await laptop.status();
    return pending.flatMap(({ kind, waitingFor }) => (kind === "upgrade" ? waitingFor : []));
  };
  expect(await awaited()).toEqual(["phone", "tablet"]);
  switchOff("upgrade");
  expect(await awaited()).toEqual([]);
});

it("fails a life in which a guardian deals without having endorsed", async () => {
  const script = ["addGuardian", ...entrusted, "recoverInTurns"] as const;
  // The follow-up would make up for it, unless the guardian is closed in between.
  switchOff("record");
  // So would a wait for its pieces, which it releases only after endorsing. This life has no data.
  vi.spyOn(releasedPieces, "dueDataKeys").mockReturnValue([]);
  await scriptedLife(1, script);
  vi.spyOn(RecoveryOutcomes.prototype, "endorse").mockResolvedValue();
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*a receipt does not prove/);
});

it("fails a life with acknowledgements switched off", async () => {
  // A removal rotates the data key.
  const rotation = ["guardiansLeave", "removeSelf", "encrypt"] as const;
  const script = ["addDevice", ...entrusted, ...rotation, ...withoutRelay] as const;
  await scriptedLife(1, script);
  vi.spyOn(RecoverySet.prototype, "hasAcknowledged").mockReturnValue(true);
  vi.spyOn(Escrow.prototype, "isComplete").mockReturnValue(true);
  await expect(scriptedLife(1, script)).rejects.toThrow(/^life 1: /);
});
