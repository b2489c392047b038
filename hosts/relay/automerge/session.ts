/**
 * Makes the relay look like an automerge-repo sync server to one client. This is for devices that
 * do not speak the relay's own log protocol: those with a
 * `relayAdapter`.
 *
 * Each document id names a relay channel. The document's changes are that channel's stored messages
 * (see `ChannelDocument`), and its ephemeral messages go to the channel's *topic*, which forwards
 * them without storing them. So clients of both protocols can reach each other.
 */
import { cbor } from "@automerge/automerge-repo/slim";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { CLOSE, MAX_MESSAGE_BYTES } from "../../wire/log-frames.ts";
import type { RelayTopic } from "../../wire/relay-client.ts";
import { PING_DOCUMENT, readRelayMessage } from "../../wire/relay-messages.ts";
import type { RelayMessage } from "../../wire/relay-messages.ts";
import type { Channels } from "../channels.ts";
import type { ProtocolHandler } from "../connection.ts";
import { ChannelDocument } from "./document.ts";

export class AutomergeSession implements ProtocolHandler {
  readonly #channels: Channels;
  /**
   * The relay's peer id. It is new for each connection, so that the client starts from an empty
   * sync state.
   */
  readonly #id = `relay-${toHex(systemEntropy(8))}`;
  readonly #documents = new Map<string, ChannelDocument>();
  readonly #topics = new Map<string, RelayTopic>();
  #clientId: string | undefined;
  #ephemeralCount = 0;
  /**
   * True if the client has been uploading since the last `onTick`. `#hasSent` is true if the relay
   * has sent anything since then.
   */
  #isUploading = false;
  #hasSent = false;

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  receive(bytes: Uint8Array): void {
    const message = readRelayMessage(bytes);
    if (message?.type === "join") {
      // automerge-repo's WebSocket adapter repeats its greeting if the answer is slow.
      if ((this.#clientId ??= message.senderId) === message.senderId) this.#greet();
      else this.#channels.connection.close();
    } else if (message === undefined || message.type === "peer" || this.#clientId === undefined)
      this.#channels.connection.close();
    else if (message.senderId === this.#clientId) this.#answer(message);
  }

  /**
   * Notes that the client is uploading, so that `onTick` sends a heartbeat if nothing else is sent.
   * In this protocol only the greeting can serve as a heartbeat, and it is sent sparingly because
   * automerge-repo's adapter takes it for a new connection.
   */
  heartbeat(): void {
    this.#isUploading = true;
  }

  onTick(): void {
    if (this.#isUploading && !this.#hasSent) this.#greet();
    this.#isUploading = false;
    this.#hasSent = false;
    // The protocol has no way to refuse a change, so disconnect. The client offers the change again
    // when it reconnects.
    if ([...this.#documents.values()].some(({ hasRefused }) => hasRefused))
      this.#channels.connection.close(CLOSE.stopping, "a message was not stored");
  }

  close(): void {
    for (const each of [...this.#documents.values(), ...this.#topics.values()]) each.close();
  }

  #answer(message: Extract<RelayMessage, { readonly documentId: string }>): void {
    const { documentId } = message;
    if (message.type === "doc-unavailable") return;
    if (documentId === PING_DOCUMENT) return this.#send({ type: "doc-unavailable", documentId });
    const topic = getOrMake(this.#topics, documentId, () => this.#listen(documentId));
    this.#channels.limit(this.#topics.size);
    if (message.type === "ephemeral") {
      const content: unknown = cbor.decode(message.data);
      if (isBytes(content) && content.length <= MAX_MESSAGE_BYTES) topic.publish(content);
    } else {
      const send = (data: Uint8Array): void => this.#send({ type: "sync", documentId, data });
      getOrMake(
        this.#documents,
        documentId,
        () => new ChannelDocument(this.#channels, documentId, send),
      ).receive(message.data);
    }
  }

  #listen(documentId: string): RelayTopic {
    return this.#channels.listen(documentId, "", (content) => {
      this.#ephemeralCount += 1;
      const message = {
        type: "ephemeral",
        documentId,
        sessionId: this.#id,
        count: this.#ephemeralCount,
        data: cbor.encode(content),
      };
      this.#channels.connection.sendOrDrop(this.#encode(message));
    });
  }

  #greet(): void {
    this.#send({ type: "peer", peerMetadata: { isEphemeral: true }, selectedProtocolVersion: "1" });
  }

  #send(message: object): void {
    this.#channels.connection.send(this.#encode(message));
  }

  #encode(message: object): Uint8Array {
    this.#hasSent = true;
    return cbor.encode({ ...message, senderId: this.#id, targetId: this.#clientId });
  }
}
