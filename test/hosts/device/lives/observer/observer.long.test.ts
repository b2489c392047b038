/** Tests the observer itself: with any part of the design of version 0.5 put back, a life must fail. */
import { afterEach, expect, it, vi } from "vitest";
import * as exposedKeys from "../../../../../hosts/device/account/exposed-keys.ts";
import * as knownLoss from "../../../../../hosts/device/account/known-loss.ts";
import { readRecords, writeRecord } from "../../../../../hosts/device/account/secret-records.ts";
import { DataKeys } from "../../../../../hosts/device/account/secrets/data-keys.ts";
import * as escrowSharing from "../../../../../hosts/device/account/secrets/escrow-sharing.ts";
import { expectedEscrow } from "../../../../../hosts/device/account/secrets/old-escrow.ts";
import * as retirement from "../../../../../hosts/device/account/secrets/retirement.ts";
import * as sessionReaders from "../../../../../hosts/device/account/session-readers.ts";
import { equalBytes } from "../../../../../runtime/crypto/hash.ts";
import { scriptedLife } from "../run.ts";
import type { OperationName } from "../run.ts";

afterEach(() => void vi.restoreAllMocks());

function escrowToEntrustedKeys(): void {
  vi.spyOn(retirement, "stepToRetire").mockImplementation((context, keys) => {
    const written = readRecords(context, "EscrowedDataKey");
    for (const { keyset, groupKey } of context.ledger.state.constitution.keys)
      for (const { id, key } of context.packages.ofGuardians(keyset) ? keys.loaded : [])
        if (written.every((one) => one.id !== id || !equalBytes(one.groupKey, groupKey)))
          return () => writeRecord(context, "EscrowedDataKey", expectedEscrow(id, key, groupKey));
    return undefined;
  });
}

function leaveSessionsUnencrypted(): void {
  vi.spyOn(sessionReaders, "encryptionBy").mockReturnValue(undefined);
}

function encryptDespiteLoss(): void {
  vi.spyOn(knownLoss, "untilNoLoss").mockResolvedValue();
}

function syncDespiteLoss(): void {
  vi.spyOn(knownLoss, "knownLoss").mockReturnValue(undefined);
}

function retireNoKey(): void {
  vi.spyOn(retirement, "stepToRetire").mockReturnValue(undefined);
}

function keepKeyAfterRemoval(): void {
  vi.spyOn(DataKeys.prototype, "currentIds").mockImplementation(function (this: DataKeys) {
    return this.loaded.map(({ id }) => id);
  });
}

function splitForAnyGuardian(): void {
  vi.spyOn(escrowSharing, "comingSharings").mockImplementation((context) => {
    const sharing = escrowSharing.escrowSharing(context);
    return sharing === undefined ? [] : [{ ...sharing, threshold: 1 }];
  });
}

const twoGuardians = ["addGuardian", "addGuardian"] as const;
const entrusted = ["makeKey", "entrust"] as const;

const faults: readonly (readonly [string, () => void, readonly OperationName[], RegExp])[] = [
  [
    "a guardian can have an escrow decrypted",
    escrowToEntrustedKeys,
    [...twoGuardians, ...entrusted],
    /the data key .* an ElGamal escrow and a threshold decryption/,
  ],
  [
    "a lost device's share opens the next escrow",
    escrowToEntrustedKeys,
    ["addGuardian", ...entrusted, "recoverAll"],
    /the data key .* an ElGamal escrow and a rebuilt key/,
  ],
  [
    "sessions are not encrypted",
    leaveSessionsUnencrypted,
    ["addDevice", "session", "addGuardian"],
    /a session's .* where it is not encrypted/,
  ],
  [
    "a device encrypts after it has reported a loss",
    encryptDespiteLoss,
    ["addDevice", "addDevice", "writeAmidReport"],
    /<secret \d+> .* through the (key record|data key)/,
  ],
  [
    "a device encrypts after a committed recovery",
    encryptDespiteLoss,
    ["addDevice", "addGuardian", "entrustData", "writeAmidRecovery"],
    /<secret \d+> .* through the (key record|data key)/,
  ],
  [
    "documents sync after a report of a loss",
    syncDespiteLoss,
    ["addDevice", "addDevice", "createDocument", "writeAmidReport"],
    /an edit amid a loss .* from the key store/,
  ],
  [
    "the data key outlasts a guardian's removal",
    retireNoKey,
    ["addGuardian", ...twoGuardians, ...entrusted, "removeGuardian", "encrypt"],
    /the plaintext .* from the pieces of \S+,\S+/,
  ],
  [
    "the data key outlasts a lower threshold",
    retireNoKey,
    ["addGuardian", "entrustData", "addGuardian", ...entrusted, "encrypt"],
    /the plaintext .* from the pieces of/,
  ],
  [
    "the data key outlasts a kit",
    keepKeyAfterRemoval,
    ["makeKit", "revokeKit", "encrypt"],
    /the plaintext .* from a WrappedDataKey/,
  ],
  [
    "the pieces have a lower threshold than the owner chose",
    splitForAnyGuardian,
    [...twoGuardians, "entrustData"],
    /the data key .* through the pieces of/,
  ],
];

it.each(faults)("fails a life in which %s", async (_, inject, script, finding) => {
  await scriptedLife(1, script);
  inject();
  await expect(scriptedLife(1, script)).rejects.toThrow(
    new RegExp(`^life 1: .*the observer reads .*${finding.source}`),
  );
});

it("fails a life whose status hides a key that a lost device had whole", async () => {
  vi.spyOn(exposedKeys, "exposedKeysets").mockReturnValue([]);
  await expect(scriptedLife(1, ["addGuardian", ...entrusted, "recoverAll"])).rejects.toThrow(
    /^life 1: .*wrong to show dkd as not exposed/,
  );
});
