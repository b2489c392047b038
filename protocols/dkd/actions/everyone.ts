/**
 * The last computation of key derivation (DKD), in which every role combines the evaluations into
 * the key.
 */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { ownBlind } from "../../blinding.ts";
import { combine } from "../../evaluation.ts";
import { heldKey, memberNumber } from "../../shared-key.ts";
import { ownName } from "../blinded-input.ts";
import type { DerivedKey, Revealed } from "../context.ts";
import { deriveKey } from "../prf.ts";

/**
 * Combines `threshold` evaluations of this device's blinded input, unblinds the result and derives
 * the key. Lagrange interpolation in the exponent gives the same value for every quorum.
 */
export function aggregate(context: Pick<Revealed, AggregateNeeds>): DerivedKey {
  const { publicPackage } = heldKey(context);
  const name = ownName(context);
  const values = context.Reveal.flatMap(({ author, payload }) => {
    const own = payload.evaluations.find((each) => equalBytes(each.name, name));
    const identifier = memberNumber(publicPackage, author);
    return own === undefined ? [] : [{ identifier, element: own.element }];
  });
  const element = combine(values, publicPackage.threshold, ownBlind(context));
  const { secretKey, publicKey } = signatures.keyPair(deriveKey(element, "ed25519", 32));
  const checkValue = deriveKey(element, "check value", 16);
  element.fill(0);
  return { secretKey, publicKey, checkValue };
}

type AggregateNeeds = "self" | "params" | "device" | "entropy" | "Reveal";
