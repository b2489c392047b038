/** Derives a recovery kit's keys from its seed. */
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import type { SignatureKeyPair } from "../../../../runtime/crypto/signature.ts";

export interface KitSecrets {
  readonly signing: SignatureKeyPair;
  /** The HPKE secret, which opens the keys and shares that devices seal to the kit. */
  readonly sealing: Uint8Array;
  /** The key of the relay channel that holds the kit's card. Members know it too. */
  readonly address: Uint8Array;
  /** 64 uniform bytes for the key that the kit reshares in a recovery session. */
  readonly sessionKey: Uint8Array;
}

export function kitSecrets(seed: Uint8Array): KitSecrets {
  const derive = (purpose: string, length: number = 32): Uint8Array =>
    hkdf(seed, "aura/kit/v1", purpose, length);
  return {
    signing: signatures.keyPair(derive("signing")),
    sealing: derive("sealing"),
    address: derive("address"),
    sessionKey: derive("session key", 64),
  };
}
