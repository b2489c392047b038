/** What must hold once all faults have ended and the account has had time for its follow-up work. */
import assert from "node:assert/strict";
import type { HomeStatus } from "../../../agent/index.ts";
import { ProtocolError } from "../../../dsl/index.ts";
import { toHex } from "../../../runtime/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import type { Life } from "./life.ts";

export async function check(life: Life): Promise<void> {
  await life.repair();
  await converge(life);
  const status = await life.reference.status();
  checkKeys(life, status);
  await checkShares(life, status);
  await checkSecrets(life);
  for (const id of life.homes.keys())
    for (const error of life.world.device(id).errors.splice(0)) {
      life.log.push(`${id} reported: ${String(error)}`);
      if (!(error instanceof ProtocolError) || error.blamed.length > 0) throw error;
    }
}

/** Members agree on the constitution and the keys, and have no work left. */
async function converge(life: Life): Promise<void> {
  for (const epochs of [60, HOUR, 3 * DAY, 15 * DAY]) {
    const difference = await divergence(life);
    if (difference === undefined) return;
    life.log.push(`waiting ${epochs} epochs: ${difference}`);
    await life.world.pass(epochs);
    await life.world.settle();
  }
  const difference = await divergence(life);
  assert(difference === undefined, `the members do not converge: ${difference}`);
}

async function divergence(life: Life): Promise<string | undefined> {
  const { reference } = life;
  const { former, hash } = reference.constitution;
  for (const { id } of former) if (life.homes.has(id)) life.lose(id);
  const keysIn = ({ keys }: HomeStatus): string =>
    JSON.stringify(keys.map((key) => ({ ...key, hasShare: undefined })));
  const expected = keysIn(await reference.status());
  for (const [id, home] of life.homes) {
    const status = await home.status();
    const { pending, forks, restoring } = status;
    assert.deepEqual(forks, [], `${id} reports a fork`);
    if (home.constitution.hash !== hash)
      return `${id} has another constitution than ${reference.id}`;
    if (restoring !== undefined) return `${id} is restoring: ${restoring}`;
    if (pending.length > 0) return `${id} has pending work: ${JSON.stringify(pending)}`;
    if (keysIn(status) !== expected) return `${id} sees ${keysIn(status)}, not ${expected}`;
  }
  return undefined;
}

/** No key changes and no threshold drops unless the owner asked for it. */
function checkKeys({ model, reference }: Life, status: HomeStatus): void {
  const current = new Map(
    reference.constitution.keys.map(({ keyset, groupKey }) => [keyset, toHex(groupKey)]),
  );
  for (const [keyset, groupKey] of model.groupKeys)
    assert(
      model.replaceable.has(keyset) || current.get(keyset) === groupKey,
      `${keyset} has changed`,
    );
  model.replaceable.clear();
  for (const [keyset, groupKey] of current) model.groupKeys.set(keyset, groupKey);
  for (const key of status.keys) {
    const thresholds = { devices: key.threshold, guardians: key.guardians?.threshold };
    for (const [holders, threshold] of Object.entries(thresholds)) {
      const name = `${key.keyset} ${holders}`;
      if (threshold === undefined) continue;
      assert(
        threshold >= (model.floors.get(name) ?? 1),
        `the threshold of ${name} fell to ${threshold}`,
      );
      model.floors.set(name, threshold);
    }
  }
}

/** Removed members hold no current share, guardians follow their keys, and superseded shares are erased. */
async function checkShares(life: Life, { keys }: HomeStatus): Promise<void> {
  for (const { keyset, members, guardians, recoverable } of keys.filter(({ usable }) => usable)) {
    for (const id of members) {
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
}

/** Every device reads everything that any device has encrypted or linked. */
export async function checkSecrets(
  life: Life,
  devices: readonly string[] = life.devices,
): Promise<void> {
  const { world, model } = life;
  for (const home of devices.map((id) => life.home(id))) {
    for (const { plaintext, ciphertext } of model.secrets)
      assert.deepEqual(await world.run(home.decrypt(ciphertext)), plaintext);
    if (model.link !== undefined) assert.deepEqual(await world.run(home.links()), [model.link]);
  }
}
