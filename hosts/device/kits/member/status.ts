/** Decides whether a recovery kit's words would bring back each key and all encrypted data. */
import { present } from "../../../../dsl/support/defined-fields.ts";
import { earlierKeys } from "../../../../protocols/kept-shares.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";
import type { KeyContext } from "../../account/key-change/context.ts";
import { dueSharing, isStranded } from "../../account/key-change/targets.ts";
import type { PendingWork } from "../../account/follow-up.ts";
import { readRecords } from "../../account/secret-records.ts";
import type { DataKeys } from "../../account/secrets/data-keys.ts";
import { idsOf, isSameSharing } from "../../account/sharing.ts";
import {
  completeKeysets,
  isIssued,
  isKeptBy,
  kitMembers,
  kitsOf,
  neededShares,
} from "../../account/kit-records.ts";
import type { KitStatus, KitsReport } from "../../account/kit-services.ts";

const OBSTACLES = {
  unissued:
    "This kit is still being made. If that call has failed, nobody has its words: call revokeKit",
  unsent: "Waiting for the relay",
  diverged:
    "The members have changed in a way that this kit cannot verify, such as a manual override. Make a new kit, and revoke this one",
} as const;

export async function reportKits(context: KeyContext, dataKeys: DataKeys): Promise<KitsReport> {
  const { ledger } = context;
  const kits: KitStatus[] = [];
  const keysets: string[] = [];
  const pending: PendingWork[] = [];
  for (const id of idsOf(kitMembers(ledger))) {
    const kit = isIssued(ledger, id) ? kitsOf(ledger).find((one) => one.id === id) : undefined;
    const state = kit === undefined ? "unissued" : context.kits.atRelay(kit);
    const recoverable = state === "stored" && (await hasEverything(context, dataKeys, id));
    kits.push({ id, recoverable, ...present({ cooldown: cooldownOfKit(id) || undefined }) });
    if (state === "stored") keysets.push(...sealedKeysets(context, id));
    const errors = state === "stored" ? unsealable(context, id) : [OBSTACLES[state]];
    // Only voters post to the relay.
    if (state === "unsent" && context.standing().membership !== "voter") continue;
    pending.push(...errors.map((error) => ({ kind: "kit", subject: id, waitingFor: [], error })));
  }
  return { kits, keysets, pending };
}

/** Describes each key that the kit lacks, and that the devices cannot seal to it. */
function unsealable(context: KeyContext, kit: string): readonly string[] {
  const sealed = sealedKeysets(context, kit);
  return context.ledger.state.constitution.keys
    .map(({ keyset }) => keyset)
    .filter((keyset) => !sealed.includes(keyset) && isStranded(context, keyset))
    .filter((keyset) => dueSharing(context, keyset) === undefined)
    .map(
      (keyset) =>
        `This kit lacks the ${keyset} key, of which too few shares are left. Recover that with guardians or an earlier kit, or call replaceKey`,
    );
}

/** Returns the names of the keys that the kit has, and that no device, guardian or other kit could bring back. */
export function keysOnlyIn(context: KeyContext, kit: string): readonly string[] {
  const { ledger, packages } = context;
  const others = idsOf(kitMembers(ledger)).filter((id) => id !== kit && isIssued(ledger, id));
  const elsewhere = new Set(others.flatMap((id) => sealedKeysets(context, id)));
  const own = neededShares(ledger).filter(({ note }) => note.payload.to === kit);
  return (isIssued(ledger, kit) ? completeKeysets(own) : [])
    .filter((keyset) => isStranded(context, keyset) && dueSharing(context, keyset) === undefined)
    .filter((keyset) => !elsewhere.has(keyset) && packages.recoverable(keyset) === undefined);
}

/** Returns true if the ledger has every key and data key sealed to the kit. */
export async function hasEverything(
  context: KeyContext,
  dataKeys: DataKeys,
  kit: string,
): Promise<boolean> {
  const { keys } = context.ledger.state.constitution;
  return sealedKeysets(context, kit).length === keys.length && hasDataKeys(context, dataKeys, kit);
}

/** Returns the names of the keys of which a threshold of one sharing is sealed to the kit. */
function sealedKeysets({ ledger, recoveries }: KeyContext, kit: string): readonly string[] {
  const { keys, members } = ledger.state.constitution;
  const adopted = [...keys, ...earlierKeys(ledger.state)];
  const counted = neededShares(ledger).filter(
    (share) =>
      share.note.payload.to === kit &&
      isKeptBy(share, idsOf(members)) &&
      // Any device could describe a package in which it has the whole key.
      (adopted.some(({ packageHash }) => equalBytes(packageHash, share.shared.hash)) ||
        isSameSharing(share.shared, recoveries.awaitingKey(share.shared.keyset)?.newDevices)),
  );
  return completeKeysets(counted);
}

/** Returns true if each data key that a device is known to have is wrapped for the kit, by this device if it has the key. */
async function hasDataKeys(context: KeyContext, dataKeys: DataKeys, kit: string): Promise<boolean> {
  const wraps = readRecords(context, "WrappedDataKey").filter(({ isByVoter }) => isByVoter);
  const forKit = wraps.filter(({ to }) => to === kit);
  const announced = readRecords(context, "NewDataKey").filter(({ isByVoter }) => isByVoter);
  return (
    [...announced, ...wraps].every(({ id }) => forKit.some((wrap) => wrap.id === id)) &&
    (await dataKeys.all()).every(({ id }) =>
      forKit.some((wrap) => wrap.id === id && wrap.author === context.device.id),
    )
  );
}
