/** The local device: its id, its signing key and its store of short-lived secrets. */
import type { RandomBytes } from "../../dsl/model/action.ts";
import { signatures } from "../crypto/signature.ts";
import type { SignatureKeyPair } from "../crypto/signature.ts";
import { systemEntropy } from "../crypto/system-entropy.ts";
import { memorySecrets } from "./erasable.ts";
import type { ErasableSecrets } from "./erasable.ts";
import type { VotingKey } from "../crypto/voting-key.ts";

/** @tier advanced */
export interface Device {
  /** The device's id, as in the roster (the list of members). */
  readonly id: string;
  /** The key pair with which the device signs its events. */
  readonly signing: SignatureKeyPair;
  /**
   * Stores the secrets that the device generates for a session, until its roles in that session
   * have ended.
   */
  readonly erasable: ErasableSecrets;
  readonly random: RandomBytes;
}

/**
 * A device's long-term secret, 32 bytes. It is a type alias because a key store's value type does
 * not accept interfaces.
 * @tier advanced
 */
export type DeviceSecrets = {
  readonly signing: Uint8Array;
};

/**
 * Generates the secrets of a new device.
 * @tier advanced
 */
export function drawDeviceSecrets(random: RandomBytes): DeviceSecrets {
  return { signing: random(32) };
}

/**
 * Creates a `Device` from its id and long-term secrets.
 * @param erasable stores per-session secrets, for example the `erasable` of a `KeyStore`. The
 * default is in memory, so a device that restarts aborts the sessions that it was in
 * @tier advanced
 */
export function deviceOf(
  id: string,
  secrets: DeviceSecrets,
  erasable: ErasableSecrets = memorySecrets(),
  random: RandomBytes = systemEntropy,
): Device {
  return Object.freeze({
    id,
    signing: signatures.keyPair(secrets.signing),
    erasable,
    random,
  });
}

/** A device that belongs to the account. @tier advanced */
export interface DeviceMember {
  readonly id: string;
  readonly kind: "device";
  /** Ed25519 public key, 32 bytes. */
  readonly signingKey: Uint8Array;
  /** The device's public voting key. Without one, it has no vote on account changes. */
  readonly votingKey?: VotingKey;
}

/**
 * Returns a device's entry for a roster: its id and public signing key.
 * @tier advanced
 */
export function publicSide({ id, signing }: Device): DeviceMember {
  return { id, kind: "device", signingKey: signing.publicKey };
}
