/** The ML-KEM that X-Wing imports, over the same library's synchronous functions. */
import { createMlKem768 } from "mlkem";
import { memoised } from "./memoised.ts";

export * from "mlkem";

const kem = await createMlKem768();
const deriveKeyPair = memoised((seed: Uint8Array) => kem.deriveKeyPair(seed));
const encap = memoised((key: Uint8Array, seed: Uint8Array) => kem.encap(key, seed));
const decap = memoised((ciphertext: Uint8Array, key: Uint8Array) => kem.decap(ciphertext, key));

export class MlKem768 {
  async deriveKeyPair(seed: Uint8Array) {
    return deriveKeyPair(seed);
  }

  async encap(key: Uint8Array, seed?: Uint8Array) {
    return seed === undefined ? kem.encap(key) : encap(key, seed);
  }

  async decap(ciphertext: Uint8Array, key: Uint8Array) {
    return decap(ciphertext, key);
  }
}
