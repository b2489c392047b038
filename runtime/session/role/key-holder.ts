/** The interface through which a host gives its roles the threshold keys of the device's account. */
import type { PublicPackage } from "../../../dsl/model/keys.ts";

/**
 * How a public package relates to the account's key of its name. `reshared` is an earlier sharing of
 * the same key, and `replaced` a sharing of an earlier key. `unknown` is one that the account has
 * never had, or that this device has yet to learn of.
 */
export type SharingStatus = "current" | "reshared" | "replaced" | "unknown";

/** A device's threshold keys. The calls are synchronous, because an action reads its share as a field. */
export interface KeyHolder {
  /** The id of the account that owns the keys. */
  readonly account: string;
  /** The device's id in that account. Contacts know it by another. */
  readonly device: string;
  /**
   * Returns the current public package of the account's key.
   * @throws ProtocolError `InvalidState` if the account has no such key, or this device lacks its package
   */
  currentPackage(name: string): PublicPackage;
  hasKey(name: string): boolean;
  statusOf(shared: PublicPackage): SharingStatus;
  /** Reads all of the device's shares from its key store. */
  shares(): readonly { readonly secret: Uint8Array; readonly publicPackage: PublicPackage }[];
  /** Checks whether a participant is a former member of the account, under its own id or its id as a contact. */
  isRemoved(participant: string): boolean;
  /** Calls `wake` when the account's members or keys may have changed. Returns a function that unsubscribes. */
  watch(wake: () => void): () => void;
}

/** Checks whether a package lists this device. A device of another account may have the same name. */
export function isHolder({ account, device }: KeyHolder, shared: PublicPackage): boolean {
  return shared.account === account && shared.members.includes(device);
}
