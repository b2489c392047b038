/**
 * Sets up sealing (encryption to one device) between parties that share no account, such as a
 * server and its clients. Each party has one fixed sealing key, instead of an account's one-time
 * keys.
 */
import type { Device } from "../../event/device.ts";
import { secretOfKey } from "../../event/sealed.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { fixedKeys } from "../sealing/offers.ts";
import { PARTY_KEY } from "./roster.ts";
import type { Party } from "./roster.ts";

/** Returns a copy of the device whose store also has the secret of its fixed sealing key. */
export function withSealingSecret(device: Device, secret: Uint8Array): Device {
  const { erasable } = device;
  const load: typeof erasable.load = (name) =>
    name === secretOfKey(PARTY_KEY) ? secret : erasable.load(name);
  return { ...device, erasable: { ...erasable, load } };
}

/** Registers the parties' public sealing keys for this ledger. */
export function fixSealingKeys(ledger: Ledger, parties: readonly Party[]): void {
  const offers = parties.flatMap(({ id, sealingKey: key }) =>
    key === undefined ? [] : [[id, { serial: 0, name: PARTY_KEY, key }] as const],
  );
  fixedKeys.set(ledger, new Map(offers));
}
