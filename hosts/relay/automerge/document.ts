/**
 * Presents a channel (a stored log of messages) to one client as an Automerge document. Each
 * message is a change without dependencies, so a document's heads list all its messages, and
 * synchronising is comparing two sets.
 */
import { createHash } from "node:crypto";
import * as Automerge from "@automerge/automerge/slim";

import { documentOf, readEventChanges } from "../../../runtime/ledger/sync/document.ts";
import { MAX_MESSAGE_BYTES } from "../../wire/log-frames.ts";
import type { LogPage } from "../../wire/log-client.ts";
import { automergeMarker } from "../../wire/log-client.ts";
import type { Outcome } from "../../wire/log-frames.ts";
import type { Channels, Reading } from "../channels.ts";

/** The length of a change's magic bytes and checksum, which its hash does not cover. */
const HASHED_FROM = 8;

export class ChannelDocument {
  readonly #channels: Channels;
  readonly #id: string;
  readonly #send: (data: Uint8Array) => void;
  readonly #reading: Reading;
  readonly #marker: Reading;
  /** Hashes of the committed changes. Only these are announced as heads. */
  readonly #stored = new Set<string>();
  #clientHeads = new Set<string>();
  /**
   * The hashes last requested from the client, joined. Repeating a request that the client cannot
   * satisfy would loop forever.
   */
  #requested = "";
  #isLoaded = false;
  /**
   * True if the database refused a change. The client sends each change only once per connection,
   * so it must reconnect.
   */
  hasRefused = false;

  constructor(channels: Channels, id: string, send: (data: Uint8Array) => void) {
    this.#channels = channels;
    this.#id = id;
    this.#send = send;
    this.#reading = channels.read(id, "", (page) => this.#deliver(page));
    // Keep a marker in a side channel, which tells log clients that an Automerge client uses this
    // document. It is written again if it is deleted.
    const marker = automergeMarker(id);
    this.#marker = channels.read(marker, "", ({ cursor }) => {
      if (cursor === "")
        channels.append(marker, new Uint8Array(), "until-truncated", this.#onOutcome);
    });
  }

  readonly #onOutcome = (outcome: Outcome): void => {
    this.hasRefused ||= outcome !== "done";
  };

  /**
   * Handles a sync message from the client, and appends the messages in its new changes to the
   * channel.
   */
  receive(data: Uint8Array): void {
    const { heads, changes } = Automerge.decodeSyncMessage(data);
    this.#clientHeads = new Set(heads);
    const messages = changes
      .filter((change) => !this.#stored.has(hashOf(change)))
      .flatMap((change) => readEventChanges(change))
      .filter(({ length }) => length <= MAX_MESSAGE_BYTES);
    // Store the messages permanently, since Automerge clients find the next document by counting
    // the messages of this one.
    for (const message of messages)
      this.#channels.append(this.#id, message, "permanent", this.#onOutcome);
    if (messages.length === 0 && this.#missing().join() !== this.#requested)
      this.#sendSyncMessage([]);
  }

  close(): void {
    this.#reading.close();
    this.#marker.close();
  }

  #deliver({ messages, isCurrent }: LogPage): void {
    const changes = messages
      .map((bytes) => documentOf([{ bytes }]))
      .filter((change) => {
        const hash = hashOf(change);
        this.#stored.add(hash);
        return !this.#clientHeads.has(hash);
      });
    this.#isLoaded ||= isCurrent;
    this.#sendSyncMessage(changes);
    this.#reading.more();
  }

  /**
   * Returns the hashes of the client's changes that the channel lacks. Returns none until the
   * channel has been read to its end.
   */
  #missing(): string[] {
    return this.#isLoaded
      ? [...this.#clientHeads].filter((hash) => !this.#stored.has(hash)).toSorted()
      : [];
  }

  #sendSyncMessage(changes: Uint8Array[]): void {
    const heads = [...this.#stored].toSorted();
    const need = this.#missing();
    // With an empty Bloom filter, the client sends each later change without being asked.
    const have = this.#isLoaded ? [{ lastSync: heads, bloom: new Uint8Array() }] : [];
    this.#requested = need.join();
    this.#send(Automerge.encodeSyncMessage({ heads, need, have, changes }));
  }
}

function hashOf(change: Uint8Array): string {
  return createHash("sha256").update(change.subarray(HASHED_FROM)).digest("hex");
}
