/** The verifiable OPRF (RFC 9497) over ristretto255, in a module of its own so that bundles can leave it out. */
import { ristretto255_oprf } from "@noble/curves/ed25519.js";

/** The library's shape of a random source. */
type Drawing = (length?: number) => Uint8Array<ArrayBuffer>;

/** The verifiable oblivious function, mode VOPRF: what server and client compute for several inputs at once. */
export interface Voprf {
  blindEvaluateBatch(
    secretKey: Uint8Array,
    publicKey: Uint8Array,
    blinded: readonly Uint8Array[],
    random: Drawing,
  ): { readonly evaluated: readonly Uint8Array[]; readonly proof: Uint8Array };
  /** @throws where the proof does not hold */
  finalizeBatch(
    items: readonly {
      readonly input: Uint8Array;
      readonly blind: Uint8Array;
      readonly evaluated: Uint8Array;
      readonly blinded: Uint8Array;
    }[],
    publicKey: Uint8Array,
    proof: Uint8Array,
  ): readonly Uint8Array[];
}

const { voprf: library } = ristretto255_oprf;

export const voprf: Voprf = {
  blindEvaluateBatch: (secretKey, publicKey, blinded, random) =>
    library.blindEvaluateBatch(secretKey, publicKey, [...blinded], random),
  finalizeBatch: (items, publicKey, proof) => library.finalizeBatch([...items], publicKey, proof),
};
