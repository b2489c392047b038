/**
 * Carries the ephemeral messages of automerge-repo's `handle.broadcast`, such as cursor positions,
 * to the account's devices that are online. They are encrypted, and the relay stores none.
 */
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { bytes, fits, integer, record, text } from "../../../runtime/schema.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { documentChannel } from "../../device/documents/fences.ts";
import type { RelayTopic } from "../../wire/relay-client.ts";
import type { DocumentLog } from "../../device/documents/log.ts";
import { documentId } from "../../device/documents/part.ts";
import { PIECE_BYTES } from "../../device/documents/pieces.ts";
import type { EphemeralMessage } from "./paced-port.ts";
import { tryDecoding, tryOpening } from "../../device/documents/sealed.ts";

const AAD = utf8ToBytes("aura/documents/presence/v1");

const fields = record<EphemeralMessage>({
  senderId: text(),
  sessionId: text(),
  count: integer(),
  data: bytes(),
});
const schema = record<{ id: string; message: EphemeralMessage }>({
  id: documentId,
  message: fields,
});

/**
 * Extracts from a `Repo`'s ephemeral message the fields that other devices need, or returns
 * `undefined` if they are invalid.
 */
export function ephemeralMessage(
  message: Partial<Record<keyof EphemeralMessage, unknown>>,
): EphemeralMessage | undefined {
  const { senderId, sessionId, count, data } = message;
  const picked = { senderId, sessionId, count, data };
  return fits(fields, picked) ? picked : undefined;
}

export class Presence {
  /**
   * The relay's log of document changes under one data key. The topic and the encryption key for
   * ephemeral messages derive from that key.
   */
  readonly log: DocumentLog;
  readonly #random: RandomBytes;
  readonly #key: Uint8Array;
  readonly #topic: RelayTopic;

  constructor(
    log: DocumentLog,
    random: RandomBytes,
    deliver: (id: string, message: EphemeralMessage) => void,
  ) {
    this.log = log;
    this.#random = random;
    this.#key = hkdf(log.key.key, "aura/documents/presence/v1", "", 32);
    this.#topic = log.logs.topic(`${documentChannel(log.key)}-presence`, {
      onConnect: () => undefined,
      onMessage: (sealed) => {
        const value = tryDecoding(tryOpening(sealed, this.#key, AAD));
        if (fits(schema, value)) deliver(value.id, value.message);
      },
    });
  }

  /**
   * Encrypts and publishes a message. One that is too long is dropped, since ephemeral messages
   * have no delivery guarantee.
   */
  publish(id: string, message: EphemeralMessage): void {
    if (message.data.length > PIECE_BYTES) return;
    this.#topic.publish(sealAtRest(encode({ id, message }), this.#key, AAD, this.#random));
  }

  close(): void {
    this.#topic.close();
  }
}
