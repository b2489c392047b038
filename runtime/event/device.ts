/** A device as the runtime holds it: its name, its keys, and the secrets that it forgets. */
import type { RandomBytes } from "../../dsl/model/action.ts";
import { signatures } from "../crypto/signature.ts";
import type { SignatureKeyPair } from "../crypto/signature.ts";
import { systemEntropy } from "../crypto/system-entropy.ts";
import { memorySecrets } from "./erasable.ts";
import type { ErasableSecrets } from "./erasable.ts";
import type { VotingKey } from "../crypto/voting-key.ts";

/** @tier advanced */
export interface Device {
  /** Device id, as in the roster. */
  readonly id: string;
  readonly signing: SignatureKeyPair;
  /** What it draws for one session, until its part of it has ended. */
  readonly erasable: ErasableSecrets;
  readonly random: RandomBytes;
}

/** What a device keeps for good: 32 secret bytes. No interface: a key store takes them as they are. @tier advanced */
export type DeviceSecrets = {
  readonly signing: Uint8Array;
};

/** Draws the secrets of a new device. @tier advanced */
export function drawDeviceSecrets(random: RandomBytes): DeviceSecrets {
  return { signing: random(32) };
}

/**
 * The device `id` of these secrets.
 *
 * @param erasable where it keeps what it draws for a session, the `erasable` of a `KeyStore` for example. In memory
 *   where not given: a device that restarts then gives up the sessions that it was in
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
  /** Without one, the device has no say in what becomes of the account. */
  readonly votingKey?: VotingKey;
}

/** What the account's roster says of a device. @tier advanced */
export function publicSide({ id, signing }: Device): DeviceMember {
  return { id, kind: "device", signingKey: signing.publicKey };
}
