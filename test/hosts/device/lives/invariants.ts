/** What must hold between operations. A check ends no fault and brings nobody online. */
import assert from "node:assert/strict";
import type { HomeStatus } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { toHex } from "../../../../runtime/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import { adoptWhereAdvised } from "./absences.ts";
import {
  EMPTY_RELAY,
  acceptLossWhereAdvised,
  acceptWhereAdvised,
  checkDocuments,
} from "./documents/invariants.ts";
import { statusByGuardians } from "./kits/by-guardians.ts";
import { followKitAdvice } from "./kits/calls.ts";
import { checkKits } from "./kits/invariants.ts";
import type { Life } from "./life.ts";
import { checkKnowsRemoval, checkStandings } from "./standings.ts";

export async function check(life: Life): Promise<void> {
  const { model, world } = life;
  await world.settle();
  const isTogether = life.faults.size === 0 && life.members.every((id) => life.open.includes(id));
  await converge(life, isTogether);
  life.remember();
  await checkOneAccount(life);
  await checkStandings(life);
  const current = life.healthy.filter((id) => life.isCurrent(id));
  for (const id of current) {
    Object.assign(life.machine(id), {
      overrides: model.overrides,
      wasRestored: false,
      hasLostProof: false,
    });
    if (model.lock?.holder !== id && life.faults.size === 0) model.lockClaims.delete(id);
  }
  const devices = current.filter((id) => life.devices.includes(id));
  for (const { readers } of model.secrets)
    if (devices.some((id) => readers.has(id))) for (const id of devices) readers.add(id);
  for (const id of devices) await checkSecretsOn(life, id);
  for (const id of devices.slice(0, 1)) {
    const status = await statusByGuardians(life, id);
    if (life.faults.size === 0 && status.pending.every(({ kind }) => kind !== "key-change"))
      model.isChanging = false;
    checkKeys(life, status);
    life.observer.checkExposed(id, life.constitution, status);
    if (!isTogether) continue;
    model.isRelayWiped = false;
    await checkShares(life, status);
  }
  await checkDocuments(life, devices, isTogether);
  await checkKits(life, devices, isTogether);
  checkReports(life);
}

/** Members that are online together agree. If that is everybody, no work is left either. */
async function converge(life: Life, isTogether: boolean): Promise<void> {
  for (const epochs of isTogether ? [60, HOUR, 3 * DAY, 15 * DAY] : [60, HOUR]) {
    const difference = await divergence(life, isTogether);
    if (difference === undefined) return;
    life.note(`waiting ${epochs} epochs: ${difference}`);
    await life.world.pass(epochs);
    await life.world.settle();
  }
  const difference = await divergence(life, isTogether);
  assert(difference === undefined, `the members do not converge: ${difference}`);
}

async function divergence(life: Life, isTogether: boolean): Promise<string | undefined> {
  life.remember();
  for (const { id } of life.constitution.former.filter((one) => life.machines.has(one.id))) {
    await checkKnowsRemoval(life, id);
    life.lose(id);
  }
  life.model.dropUnreadable();
  await checkRecoverable(life);
  await adoptWhereAdvised(life);
  await acceptWhereAdvised(life);
  await acceptLossWhereAdvised(life);
  if (isTogether) await followKitAdvice(life);
  const reference = life.callers.find((id) => life.healthy.includes(id));
  if (reference === undefined) return isTogether ? "no device is up to date" : undefined;
  const keysIn = ({ keys }: HomeStatus): string =>
    JSON.stringify(keys.map((key) => ({ ...key, hasShare: undefined })));
  const verdictsIn = ({ recoveries }: HomeStatus): string =>
    JSON.stringify(recoveries.map(({ session, state }) => `${session} ${state}`));
  const expected = await life.home(reference).status();
  for (const id of life.healthy) {
    const status = await life.home(id).status();
    const { pending, restoring, losses } = status;
    // A guardian follows the removal of one device of three only after its cooldown.
    if (!isTogether && losses.some(({ followsAt }) => followsAt !== undefined)) continue;
    if (!life.isCurrent(id)) return `${id} has another constitution than ${reference}`;
    if (restoring !== undefined) return `${id} is restoring: ${restoring}`;
    if (!isTogether) continue;
    if (pending.length > 0) return `${id} has pending work: ${JSON.stringify(pending)}`;
    const behind = status.guardians.find(({ behindSince }) => behindSince !== undefined);
    if (behind !== undefined) return `${id} says that ${behind.id} is behind`;
    for (const read of [keysIn, verdictsIn])
      if (read(status) !== read(expected))
        return `${id} sees ${read(status)}, not ${read(expected)}`;
  }
  return undefined;
}

/** A member that says `recoverable` has not been left behind, and the guardians that it counts have their shares. */
async function checkRecoverable(life: Life): Promise<void> {
  const shares = new Map<string, Promise<readonly KeyShare[]>>();
  for (const id of life.healthy) {
    const { recoverable, keys, pending, kits } = await statusByGuardians(life, id);
    if (!recoverable && kits.every((kit) => !kit.recoverable)) continue;
    assert(
      pending.every(({ kind }) => kind !== "membership"),
      `${id} says recoverable, but the account has continued without it`,
    );
    for (const { keyset, guardians } of recoverable && life.isCurrent(id) ? keys : []) {
      const key = life.constitution.keys.find((one) => one.keyset === keyset);
      const isOfKey = ({ publicPackage }: KeyShare): boolean =>
        key !== undefined && toHex(publicPackage.groupKey) === toHex(key.groupKey);
      const held = await Promise.all(
        (guardians?.members ?? []).map((one) => getOrMake(shares, one, () => sharesOn(life, one))),
      );
      assert(
        held.filter((own) => own.some(isOfKey)).length >= (guardians?.threshold ?? 0),
        `${id} says recoverable, but too few guardians hold ${keyset}`,
      );
    }
  }
}

async function sharesOn(life: Life, id: string): Promise<readonly KeyShare[]> {
  if (life.healthy.includes(id)) return life.home(id).account.shares.all();
  if (!life.machines.has(id)) return [];
  return life.world.device(id).storedShares(life.machine(id).passphrase);
}

/** No two devices ever adopt different constitutions at one height. */
async function checkOneAccount(life: Life): Promise<void> {
  const { chain } = life.model;
  for (const id of life.healthy) {
    const home = life.home(id);
    const { height, hash, voters } = home.constitution;
    assert.deepEqual((await home.status()).forks, [], `${id} reports a fork`);
    if (voters.every((voter) => voter.id !== id)) continue;
    assert((chain.get(height) ?? hash) === hash, `the account has split: ${id} is on another side`);
    chain.set(height, hash);
  }
}

/** No key changes and no threshold drops unless the owner asked for it. */
function checkKeys({ model, constitution }: Life, status: HomeStatus): void {
  const current = new Map(
    constitution.keys.map(({ keyset, groupKey }) => [keyset, toHex(groupKey)]),
  );
  for (const [keyset, groupKey] of model.groupKeys)
    assert(
      model.replaceable.has(keyset) || current.get(keyset) === groupKey,
      `${keyset} has changed`,
    );
  const isAtRest = !model.isChanging && status.pending.every(({ kind }) => kind !== "reshare");
  if (isAtRest) model.replaceable.clear();
  for (const [keyset, groupKey] of current) model.groupKeys.set(keyset, groupKey);
  for (const key of status.keys) {
    const chosen = model.chosen.get(key.keyset);
    // A recovery onto a second device raises a threshold of 1.
    if (chosen !== undefined && key.threshold > chosen) model.chosen.set(key.keyset, key.threshold);
    if (isAtRest && chosen !== undefined)
      assert.equal(
        key.loweredFrom,
        key.threshold < chosen ? chosen : undefined,
        `${key.keyset} has threshold ${key.threshold} of the chosen ${chosen}, but loweredFrom is ${key.loweredFrom}`,
      );
    const thresholds = { devices: key.threshold, guardians: key.guardians?.threshold };
    for (const [holders, threshold] of Object.entries(thresholds)) {
      const name = `${key.keyset} ${holders}`;
      if (threshold === undefined) continue;
      assert(
        threshold >= (model.floors.get(name) ?? 1),
        `the threshold of ${name} fell to ${threshold}`,
      );
      if (isAtRest) model.floors.set(name, threshold);
    }
  }
}

/** Removed members hold no current share, guardians follow their keys, and superseded shares are erased. */
async function checkShares(life: Life, status: HomeStatus): Promise<void> {
  const usable = status.keys.filter((key) => key.usable);
  for (const { keyset, members, missing = [], guardians, recoverable } of usable) {
    for (const id of members.filter((member) => !missing.includes(member))) {
      const share = await life.home(id).account.key(keyset);
      assert.deepEqual(
        share?.publicPackage.members.toSorted(),
        members.toSorted(),
        `${id} has no current ${keyset} share`,
      );
    }
    if (guardians === undefined || life.model.hasRefused) continue;
    assert(
      recoverable || life.guardians.length < guardians.threshold,
      `${keyset} is no longer recoverable`,
    );
    for (const id of recoverable ? guardians.members : []) {
      const shares = await life.home(id).account.shares.all();
      const stale = shares.filter(
        ({ publicPackage: shared }) =>
          shared.keyset === keyset && toHex(shared.groupKey) !== life.model.groupKeys.get(keyset),
      );
      assert.equal(stale.length, 0, `${id} still has a share of a replaced ${keyset} key`);
    }
  }
  const entrusted = status.keys.filter(({ guardians }) => guardians !== undefined);
  const { guardians: named } = life.constitution;
  const hasGuardians =
    (named !== undefined && named.members.length >= named.threshold) ||
    entrusted.some(({ guardians }) => (guardians?.threshold ?? 0) >= (named?.threshold ?? 0));
  assert.equal(
    status.recoverable,
    hasGuardians && entrusted.every(({ recoverable }) => recoverable),
    "the account and its keys differ in being recoverable",
  );
}

/** The device reads every secret that the model says it has. */
export async function checkSecretsOn(
  life: Life,
  id: string,
  { withLink = true } = {},
): Promise<void> {
  const { world, model } = life;
  const home = life.home(id);
  const read = async (): Promise<void> => {
    for (const { plaintext, ciphertext, readers } of model.ciphertexts)
      if (readers.has(id)) assert.deepEqual(await home.decrypt(ciphertext), plaintext);
    if (withLink && model.link?.readers.has(id) === true)
      assert.deepEqual(await home.links(), [model.link.value], `${id} lacks the link`);
  };
  await world.run(read());
}

/** `onError` hears only of a failed join, a restore, a missed override, or the device's own removal. */
function checkReports(life: Life): void {
  for (const id of life.machines.keys())
    for (const error of life.world.device(id).errors.splice(0)) {
      life.note(`${id} reported: ${String(error)}`);
      if (!(error instanceof ProtocolError) || error.blamed.length > 0) throw error;
      const isPredicted =
        life.model.failedInviters.has(id) ||
        // The user of a device with a fault answers this question later.
        (error.reason === "Unverified" &&
          life.model.documents.edits.some((edit) => edit.isAtRelay && !edit.holders.has(id))) ||
        (error.what.includes(EMPTY_RELAY) && life.model.documents.hasRelayLost) ||
        (error.code === "Storage" &&
          error.what.includes("restored") &&
          life.machine(id).backup !== undefined) ||
        (error.todo.includes("adopt") && life.machine(id).backup !== undefined) ||
        (error.what.startsWith("documents are not syncing") && life.model.wereLeftBehind.has(id)) ||
        (error.code === "NotAdmitted" && !life.members.includes(id));
      assert(isPredicted, `${id} reported an unpredicted error: ${error.message}`);
    }
  life.model.failedInviters.clear();
  life.model.wereLeftBehind.clear();
}
