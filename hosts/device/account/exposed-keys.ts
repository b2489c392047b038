/** Finds the threshold keys that the account's removed devices can rebuild from their shares. */
import { equalBytes, toHex } from "../../../runtime/crypto/hash.ts";
import type { Constitution, GroupKey, Ledger } from "../../../runtime/index.ts";
import { recentEvents } from "../../../runtime/ledger/live.ts";
import type { KeyContext } from "./key-change/context.ts";
import { PACKAGES_SESSION } from "./packages.ts";
import { idsOf, lineageOf } from "./sharing.ts";

/** Finding an earlier package takes curve operations, and `status()` is called often. */
const latest = new WeakMap<Ledger, { state: string; keysets: readonly string[] }>();

export function exposedKeysets(context: KeyContext): readonly string[] {
  const { ledger } = context;
  const { hash, keys, former } = ledger.state.constitution;
  const removed = idsOf(former.filter(({ kind }) => kind === "device"));
  if (removed.length === 0 || keys.length === 0) return [];
  const lineage = lineageOf(ledger);
  const notes = recentEvents(ledger, { session: PACKAGES_SESSION }).length;
  const state = [hash, lineage.length, notes].join();
  const known = latest.get(ledger);
  if (known?.state === state) return known.keysets;
  const keysets = keys
    .filter((key) => isExposed(context, key, removed, lineage))
    .map(({ keyset }) => keyset);
  latest.set(ledger, { state, keysets });
  return keysets;
}

/** Shares of different packages do not combine, and a device has erased all but its last. */
function isExposed(
  context: KeyContext,
  key: GroupKey,
  removed: readonly string[],
  lineage: readonly Constitution[],
): boolean {
  const shares = new Map<string, number>();
  for (const id of removed) {
    const entry = lastHeld(context, key, id, lineage);
    if (entry === undefined) {
      if (hasRecoveredWhole(context, key, id)) return true;
      continue;
    }
    const count = (shares.get(toHex(entry.packageHash)) ?? 0) + 1;
    if (count >= entry.threshold) return true;
    shares.set(toHex(entry.packageHash), count);
  }
  return false;
}

/** Returns the last package of the key that lists the device. An unknown package may list any device of its time. */
function lastHeld(
  { packages }: KeyContext,
  key: GroupKey,
  device: string,
  lineage: readonly Constitution[],
): GroupKey | undefined {
  return lineage
    .filter(({ devices }) => idsOf(devices).includes(device))
    .flatMap((constitution) => entryIn(constitution, key) ?? [])
    .find(({ packageHash }) => packages.find(packageHash)?.members.includes(device) ?? true);
}

/** A recovery's new device holds a whole key until the resharing. */
function hasRecoveredWhole(
  { recoveries, packages }: KeyContext,
  key: GroupKey,
  device: string,
): boolean {
  return recoveries.sessions
    .all()
    .flatMap((attempt) => recoveries.adopted(attempt) ?? [])
    .filter(({ newDevices }) => newDevices.members.includes(device))
    .filter(({ base }) => entryIn(base, key) !== undefined)
    .some(
      (recovery) =>
        recoveries.hasDelivered(recovery, key.keyset) ||
        packages.ofGuardians(key.keyset) !== undefined,
    );
}

function entryIn({ keys }: Constitution, { groupKey }: GroupKey): GroupKey | undefined {
  return keys.find((key) => equalBytes(key.groupKey, groupKey));
}
