/**
 * The KEM X-Wing (draft-connolly-cfrg-xwing-kem, section 5). The library computes X25519 in JavaScript, which is two
 * thirds of its time and is not constant-time. On Node, OpenSSL computes it. Tests compare the two.
 */
import type { KeyObject } from "node:crypto";
import { toArrayBuffer, toUint8Array } from "@hpke/common";
import type { RecipientContextParams, SenderContextParams } from "@hpke/common";
import { XWing } from "@hpke/hybridkem-x-wing";
import { nodeModule } from "../node-module.ts";
import type { NodeModules } from "../node-module.ts";
import { concatBytes, fromHex } from "./hash.ts";

type NodeCrypto = NodeModules["node:crypto"];

/** `\.//^\` */
const LABEL = fromHex("5c2e2f2f5e5c");
/** DER before the 32 bytes of a private key (RFC 8410). */
const PKCS8_PREFIX = fromHex("302e020100300506032b656e04220420");
const X25519_BYTES = 32;

/** Implements what `hpke-suite.ts` calls, which has checked the lengths. ML-KEM is the library's. */
class OpensslXWing extends XWing {
  readonly #crypto: NodeCrypto;

  constructor(crypto: NodeCrypto) {
    super();
    this.#crypto = crypto;
  }

  override async generateKeyPairDerand(seed: Uint8Array): Promise<CryptoKeyPair> {
    const { pkM, skX } = await this.#expand(seed);
    return {
      privateKey: await this.deserializePrivateKey(seed),
      publicKey: await this.deserializePublicKey(concatBytes(pkM, this.#publicOf(skX))),
    };
  }

  override async encap(params: SenderContextParams): ReturnType<XWing["encap"]> {
    const { recipientPublicKey, ekm } = params;
    if (ekm === undefined || "privateKey" in ekm) return super.encap(params);
    const [ekM, ekX] = split(toUint8Array(ekm));
    const [pkM, pkX] = split(toUint8Array(await this.serializePublicKey(recipientPublicKey)));
    const ephemeral = this.#privateKey(ekX);
    const [ctX, ssX] = [this.#publicOf(ephemeral), this.#agree(ephemeral, pkX)];
    const [ctM, ssM] = await this._m.encap(pkM, ekM);
    const enc = toArrayBuffer(concatBytes(ctM, ctX));
    return { sharedSecret: this.#combine(ssM, ssX, ctX, pkX), enc };
  }

  override async decap({ recipientKey, enc }: RecipientContextParams): Promise<ArrayBuffer> {
    const key = "privateKey" in recipientKey ? recipientKey.privateKey : recipientKey;
    const { skM, skX } = await this.#expand(toUint8Array(await this.serializePrivateKey(key)));
    const [ctM, ctX] = split(toUint8Array(enc));
    const ssM = await this._m.decap(ctM, skM);
    return this.#combine(ssM, this.#agree(skX, ctX), ctX, this.#publicOf(skX));
  }

  async #expand(seed: Uint8Array): Promise<{ pkM: Uint8Array; skM: Uint8Array; skX: KeyObject }> {
    const shake = this.#crypto.createHash("shake256", { outputLength: 96 });
    const [seedM, seedX] = split(shake.update(seed).digest());
    const [pkM, skM] = await this._m.deriveKeyPair(seedM);
    return { pkM, skM, skX: this.#privateKey(seedX) };
  }

  #combine(...parts: readonly Uint8Array[]): ArrayBuffer {
    const hash = this.#crypto.createHash("sha3-256");
    for (const part of [...parts, LABEL]) hash.update(part);
    return toArrayBuffer(Uint8Array.from(hash.digest()));
  }

  /** As in `openssl.ts`: Node 20 reads a JWK without `x` fast, and Node 26 reads DER fast. */
  #privateKey(secret: Uint8Array): KeyObject {
    try {
      const key = { kty: "OKP", crv: "X25519", d: base64url(secret), x: "" };
      return this.#crypto.createPrivateKey({ key, format: "jwk" });
    } catch {
      const key = Buffer.concat([PKCS8_PREFIX, secret]);
      return this.#crypto.createPrivateKey({ key, format: "der", type: "pkcs8" });
    }
  }

  #publicOf(privateKey: KeyObject): Uint8Array {
    const { x = "" } = this.#crypto.createPublicKey(privateKey).export({ format: "jwk" });
    return Buffer.from(x, "base64url");
  }

  /** @throws for a point of small order */
  #agree(privateKey: KeyObject, point: Uint8Array): Uint8Array {
    const key = { kty: "OKP", crv: "X25519", x: base64url(point) };
    const publicKey = this.#crypto.createPublicKey({ key, format: "jwk" });
    return this.#crypto.diffieHellman({ privateKey, publicKey });
  }
}

/** Keys, ciphertexts and seeds are ML-KEM's part followed by X25519's. */
function split(bytes: Uint8Array): readonly [Uint8Array, Uint8Array] {
  const at = bytes.length - X25519_BYTES;
  return [Uint8Array.from(bytes.subarray(0, at)), Uint8Array.from(bytes.subarray(at))];
}

function base64url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}

const crypto = nodeModule("node:crypto");

/** Runtimes that are built on BoringSSL, such as Electron, have no SHA-3. */
export const kem: XWing =
  crypto?.getHashes().includes("shake256") === true ? new OpensslXWing(crypto) : new XWing();
