/**
 * Recomputes keys that were derived under format 0, this package's oldest data format, for
 * migration. That format's PRF had different inputs, so `derive` cannot return those keys. Each
 * device evaluates its own share, and the shared key is never reconstructed.
 */
import { ristretto255_oprf, x25519 } from "@noble/curves/ed25519.js";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { DerivedKey } from "../../../protocols/dkd/context.ts";
import { deriveKey } from "../../../protocols/dkd/prf.ts";
import { combine } from "../../../protocols/evaluation.ts";
import { format0AccountId } from "../../../runtime/ledger/store/format0/schema.ts";
import {
  concatBytes,
  equalBytes,
  lengthPrefixed,
  toHex,
  utf8ToBytes,
} from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { hashToElement, scalars } from "../../../runtime/crypto/ristretto.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { bytes, fits, integer, list, record, text } from "../../../runtime/schema.ts";
import type { KeyStore } from "./key-store.ts";

/** Identifies a key that was derived with format 0. */
export interface Format0Request {
  /** The format 0 account id: from {@link format0Account}, or the `account` of one of its ledgers. */
  readonly account: string;
  /** The `application` of the original derivation. */
  readonly application: string;
  /** The `context` of the original derivation. */
  readonly context: string;
}

/**
 * One device's partial result for one derived key. Keep it secret: a threshold of evaluations
 * reveals that derived key, though no other.
 * @tier advanced
 */
export interface Format0Evaluation {
  /** The share's index, from 1. */
  readonly identifier: number;
  /** The public key of the threshold key. */
  readonly groupKey: Uint8Array;
  /** The public key of this device's share. */
  readonly verifyingShare: Uint8Array;
  /** The request evaluated with the share: a ristretto255 element. */
  readonly element: Uint8Array;
  /** A VOPRF proof that `element` matches `verifyingShare`. */
  readonly proof: Uint8Array;
}

/**
 * Computes the id of a format 0 account from the `device` records of all the devices that it was
 * created with.
 * @throws ProtocolError `InvalidInput` if a store is of another format, or its `dkd-share` shows that devices are missing
 * @tier advanced
 */
export function format0Account(stores: readonly KeyStore[]): string {
  const schema = record({ id: text(), signing: bytes(32), sealing: bytes(32), entropy: bytes(32) });
  const devices = stores.map((store) => {
    const device = store.load("device");
    if (!fits(schema, device))
      throw invalid("a key store holds no format 0 device", "Pass only format 0 key stores");
    const signingKey = signatures.keyPair(device.signing).publicKey;
    return { id: device.id, signingKey, sealingKey: sealingKeyOf(device.sealing) };
  });
  const share = stores.find((store) => store.has("dkd-share"))?.load("dkd-share");
  const size = share === undefined ? 1 : readShare(share).publicPackage.size;
  const distinct = new Set(devices.map(({ id }) => id)).size;
  if (distinct >= size && distinct === devices.length) return format0AccountId(devices);
  throw invalid(
    "the account id needs the key store of every device, once",
    "Pass all of them, or take the id from `aura ledger inspect` on one of the account's ledgers",
  );
}

/**
 * Evaluates one device's share for one key.
 *
 * @param share a format 0 `KeyShare`, such as `store.load("dkd-share")`
 * @throws ProtocolError `InvalidInput` for any other value
 * @tier advanced
 */
export function evaluateFormat0Share(share: unknown, request: Format0Request): Format0Evaluation {
  const { identifier, secret, publicPackage } = readShare(share);
  const { groupKey, verifyingShares } = publicPackage;
  const verifyingShare = verifyingShares[identifier - 1];
  if (verifyingShare === undefined) throw noShare();
  const random = (length: number = 32): Uint8Array<ArrayBuffer> =>
    Uint8Array.from(systemEntropy(length));
  const { evaluated, proof } = ristretto255_oprf.voprf.blindEvaluate(
    secret,
    verifyingShare,
    hashToGroup(prfInput(request, groupKey)),
    random,
  );
  return { identifier, groupKey, verifyingShare, element: evaluated, proof };
}

/**
 * Combines the evaluations of at least a threshold of devices into the key that format 0 derived
 * for the request.
 * @throws ProtocolError `InvalidInput` for too few evaluations, or one of another request or key
 * @tier advanced
 */
export function deriveFormat0Key(
  evaluations: readonly Format0Evaluation[],
  request: Format0Request,
): DerivedKey {
  const distinct = [...new Map(evaluations.map((one) => [one.identifier, one])).values()];
  const groupKey = distinct[0]?.groupKey ?? new Uint8Array();
  const input = prfInput(request, groupKey);
  const unblinded = scalars.toBytes(scalars.ONE);
  for (const { identifier, element, verifyingShare, proof } of distinct) {
    try {
      ristretto255_oprf.voprf.finalize(
        input,
        unblinded,
        element,
        hashToGroup(input),
        verifyingShare,
        proof,
      );
    } catch {
      throw invalid(
        `evaluation ${identifier} is damaged, or of another request or key`,
        "Evaluate every share with the same request",
      );
    }
  }
  // The threshold is not known here. The verifying shares interpolate to the group key only if
  // there are enough of them.
  const shares = distinct.map(({ identifier, verifyingShare }) => ({
    identifier,
    element: verifyingShare,
  }));
  if (shares.length === 0 || !equalBytes(combine(shares, shares.length, scalars.ONE), groupKey))
    throw invalid(
      "there are fewer evaluations than the key's threshold",
      "Add the evaluation of another device",
    );
  const output = ristretto255_oprf.oprf.finalize(
    input,
    unblinded,
    combine(distinct, distinct.length, scalars.ONE),
  );
  const { secretKey, publicKey } = signatures.keyPair(deriveKey(output, "ed25519", 32));
  const checkValue = deriveKey(output, "check value", 16);
  output.fill(0);
  return { secretKey, publicKey, checkValue };
}

interface Format0Share {
  readonly identifier: number;
  readonly secret: Uint8Array;
  readonly publicPackage: {
    readonly size: number;
    readonly groupKey: Uint8Array;
    readonly verifyingShares: readonly Uint8Array[];
  };
}

function readShare(share: unknown): Format0Share {
  const publicPackage = record({
    threshold: integer(),
    size: integer(),
    groupKey: bytes(32),
    verifyingShares: list(bytes(32)),
    commitments: list(bytes(32)),
  });
  if (fits(record({ identifier: integer(), secret: bytes(32), publicPackage }), share))
    return share;
  throw noShare();
}

function prfInput(
  { account, application, context }: Format0Request,
  groupKey: Uint8Array,
): Uint8Array {
  return lengthPrefixed(
    "aura/dkd/v1",
    account,
    toHex(groupKey),
    application,
    new TextEncoder().encode(context),
  );
}

/** HashToGroup of RFC 9497 in mode VOPRF. */
function hashToGroup(input: Uint8Array): Uint8Array {
  return hashToElement(input, utf8ToBytes("HashToGroup-OPRFV1-\u0001-ristretto255-SHA512"));
}

/** The public key of DeriveKeyPair for DHKEM(X25519, HKDF-SHA256): RFC 9180, section 7.1.3. */
function sealingKeyOf(seed: Uint8Array): Uint8Array {
  const suite = "HPKE-v1KEM\u0000\u0020";
  const material = concatBytes(utf8ToBytes(`${suite}dkp_prk`), seed);
  return x25519.getPublicKey(hkdf(material, "", `\u0000\u0020${suite}sk`, 32));
}

function noShare(): ProtocolError {
  return invalid(
    "the value is not a format 0 key share",
    'Pass the stored share, such as store.load("dkd-share")',
  );
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
