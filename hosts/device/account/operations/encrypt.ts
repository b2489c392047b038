/**
 * Implements `Home.encrypt` and `Home.decrypt` with the account's *data keys*, the symmetric keys
 * that all its devices share and that `Rewrap` distributes and rotates. A ciphertext consists of
 * the bytes `AURE`, a version, a key id and XChaCha20-Poly1305 output.
 */
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import {
  concatBytes,
  equalBytes,
  fromHex,
  lengthPrefixed,
  toHex,
  utf8ToBytes,
} from "../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { openAtRest, sealAtRest } from "../../../../runtime/crypto/vault.ts";
import { refuseNewer } from "../../../../runtime/format.ts";
import { Call, otherVoters } from "../calls.ts";
import type { CallOptions } from "../calls.ts";
import { readOnly } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { recoveryCooldown } from "../policy.ts";
import { cooldownEnd } from "../recovery/progress.ts";
import { VOTER, WITH_DATA_KEYS, requireStanding } from "../refusal.ts";
import { KEY_ID_BYTES } from "../secrets/data-keys.ts";
import type { Standing } from "../standing.ts";
import type { Rewrap } from "./rewrap.ts";

/** Options of `Home.encrypt` and `Home.decrypt`. @tier everyday */
export interface EncryptionOptions extends CallOptions {
  /** Associated data, such as a record's id. `decrypt` needs the same value. */
  readonly context?: string;
}

export type EncryptionDomain = "application" | "link" | "statement" | "signed-bytes";

const MAGIC = utf8ToBytes("AURE");
const VERSION = 2;
const HEADER_BYTES = MAGIC.length + 1 + KEY_ID_BYTES;
/** Epochs to wait for a data key that another device may still be sending. */
const KEY_WAIT = 10;

export class Encryption {
  readonly #context: KeyContext;
  readonly #rewrap: Rewrap;
  readonly #domain: EncryptionDomain;

  /**
   * Each domain has its own subkeys, so the application's `decrypt` cannot open the account's
   * internal ciphertexts: secrets shared with other accounts (`link`) and those of signing
   * (`statement`, `signed-bytes`).
   */
  constructor(context: KeyContext, rewrap: Rewrap, domain: EncryptionDomain) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.#domain = domain;
  }

  async encrypt(plaintext: Uint8Array, options: EncryptionOptions = {}): Promise<Uint8Array> {
    const call = new Call(readOnly(this.#context), "encryption", options, WITH_DATA_KEYS);
    if (!isBytes(plaintext))
      throw call.error("InvalidInput", "takes a Uint8Array", "Encode text with TextEncoder first");
    const { id, key } = await this.#rewrap.currentKey(options.signal);
    const header = concatBytes(MAGIC, Uint8Array.of(VERSION), fromHex(id));
    const aad = lengthPrefixed(header, associatedData(call, options));
    return concatBytes(
      header,
      sealAtRest(plaintext, this.#subkey(key), aad, this.#context.device.random),
    );
  }

  async decrypt(ciphertext: Uint8Array, options: EncryptionOptions = {}): Promise<Uint8Array> {
    const allowed = [...WITH_DATA_KEYS, "awaiting-recovery"] as const;
    const call = new Call(readOnly(this.#context), "decryption", options, allowed);
    const todo = "Pass the unchanged bytes that encrypt returned, with the same context";
    if (!hasHeader(ciphertext))
      throw call.error("InvalidInput", "failed: the input is not a ciphertext", todo);
    refuseNewer("the ciphertext", { version: ciphertext[MAGIC.length] });
    const header = ciphertext.subarray(0, HEADER_BYTES);
    const context = associatedData(call, options);
    const key = await this.#keyFor(call, toHex(header.subarray(-KEY_ID_BYTES)));
    try {
      return openAtRest(
        ciphertext.subarray(HEADER_BYTES),
        this.#subkey(key),
        lengthPrefixed(header, context),
      );
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      throw call.error(
        "InvalidInput",
        "failed: the ciphertext was changed, or the context differs",
        todo,
      );
    }
  }

  /**
   * Returns the data key with this id, waiting briefly for it to arrive. Otherwise throws an error
   * that names the devices that have it, if any are known.
   */
  async #keyFor(call: Call, id: string): Promise<Uint8Array> {
    const hasKey = async (): Promise<boolean> => (await this.#rewrap.find(id)) !== undefined;
    const senders = (): readonly string[] => {
      const known = this.#rewrap.holdersOf(id);
      return known.length > 0 ? known : otherVoters(this.#context);
    };
    if (!(await hasKey())) {
      // Only a voter is sent keys.
      const allowed = [...VOTER, ...this.#ifAboutToVote()];
      requireStanding(readOnly(this.#context), "decryption with a missing key", allowed);
      await call.waitFor(hasKey, KEY_WAIT, senders);
    }
    const found = await this.#rewrap.find(id);
    if (found !== undefined) return found.key;
    requireStanding(readOnly(this.#context), "decryption with a missing key");
    const holders = this.#rewrap.holdersOf(id);
    if (holders.length > 0) {
      const todo = `Bring this device and one of ${holders.join(", ")} online`;
      throw call.error(
        "InvalidState",
        "needs a key that this device has not received yet",
        todo,
        holders,
      );
    }
    const todo =
      "Check that the ciphertext belongs to this account, and bring this device and the one that encrypted it online";
    throw call.error("InvalidState", "needs a key that this device does not know", todo);
  }

  /** Allows the new device of a recovery to wait for a key, if the cooldown may be over by then. */
  #ifAboutToVote(): readonly Standing[] {
    const context = this.#context;
    const { recoveries, time } = context;
    const isSoon =
      (recoveryCooldown(context) ?? Infinity) <= KEY_WAIT ||
      recoveries.sessions
        .open(time.epoch())
        .some((attempt) => (cooldownEnd(context, attempt) ?? Infinity) <= time.epoch() + KEY_WAIT);
    return isSoon ? ["awaiting-recovery"] : [];
  }

  #subkey(key: Uint8Array): Uint8Array {
    return hkdf(key, "aura/encryption/v1", this.#domain, 32);
  }
}

function associatedData(call: Call, options: EncryptionOptions): string {
  // Reject a string passed in place of the options, which would otherwise be ignored and go
  // unauthenticated.
  const context = typeof options === "object" ? (options.context ?? "") : undefined;
  if (typeof context === "string") return context;
  throw call.error(
    "InvalidInput",
    "takes its context as a string in the options",
    "Pass { context: String(id) }",
  );
}

function hasHeader(bytes: unknown): boolean {
  return (
    isBytes(bytes) &&
    bytes.length > HEADER_BYTES &&
    equalBytes(bytes.subarray(0, MAGIC.length), MAGIC)
  );
}
