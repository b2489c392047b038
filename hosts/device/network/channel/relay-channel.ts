/**
 * A relay channel, defined by a secret key that its users share. The key derives the names of the
 * channel's logs and topics, and encrypts their messages. The relay sees sizes and timing, but can
 * read and forge nothing.
 */
import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { concatBytes } from "../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import type { RandomBytes } from "../../../../dsl/model/action.ts";
import { CHANNEL_KEY_BYTES } from "../../transport/place.ts";
import { base58check } from "../../../wire/base58check.ts";

const NONCE_BYTES = 24;

export function logIdOf(channelKey: Uint8Array, name: string): string {
  return base58check.encode(hkdf(channelKey, name, "aura/room/document/v1", 16));
}

export class RelayChannel {
  readonly #key: Uint8Array;
  readonly #messageKey: Uint8Array;
  readonly #random: RandomBytes;

  /** @throws ProtocolError `InvalidInput` if the key has the wrong length */
  constructor(key: Uint8Array, random: RandomBytes) {
    if (key.length !== CHANNEL_KEY_BYTES) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `the relay channel's key has ${key.length} bytes`,
        todo: `Use the same ${CHANNEL_KEY_BYTES} random bytes on every device of the account`,
      });
    }
    this.#key = key;
    // The labels keep the word "room", because stored keys and ids derive from them.
    this.#messageKey = hkdf(key, "", "aura/room/messages/v1", 32);
    this.#random = random;
  }

  /**
   * Derives the id of this channel's log or topic with the given name. It cannot be guessed without
   * the key.
   */
  document(name: string): string {
    return logIdOf(this.#key, name);
  }

  seal(message: Uint8Array): Uint8Array {
    const nonce = this.#random(NONCE_BYTES);
    return concatBytes(nonce, this.#cipher(nonce).encrypt(message));
  }

  /** Decrypts a message. Returns `undefined` if it was not encrypted under this channel's key. */
  open(sealed: Uint8Array): Uint8Array | undefined {
    if (sealed.length < NONCE_BYTES) return undefined;
    try {
      return this.#cipher(sealed.slice(0, NONCE_BYTES)).decrypt(sealed.slice(NONCE_BYTES));
    } catch {
      return undefined;
    }
  }

  #cipher(nonce: Uint8Array) {
    return xchacha20poly1305(this.#messageKey, nonce);
  }
}
