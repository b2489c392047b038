/** A live copy of a relay log whose messages nobody can delete. */
import { sha256Hex } from "../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import type { LogClient } from "../../../wire/log-client.ts";
import { RelayChannel } from "../../network/channel/relay-channel.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";

export class PermanentLog {
  /** The distinct messages, decrypted, in the relay's order. The list is replaced if the relay has lost some. */
  messages: Uint8Array[] = [];
  /** Like `messages`, with every repetition. */
  repeated: Uint8Array[] = [];
  /** Counts the times that the relay has lost messages. */
  losses = 0;
  /**
   * `current` if the last page reached the log's end, and otherwise `reading`. A reconnection makes a
   * current copy `stale` until the next page, since the relay may have got more messages meanwhile.
   */
  state: "reading" | "current" | "stale" = "reading";
  readonly close: () => void;
  readonly #logs: LogClient;
  readonly #key: Uint8Array;
  readonly #id: string;
  /** The hashes of the messages, both encrypted and decrypted. */
  readonly #hashes = new Set<string>();
  /** Caches the hash of each copy, by its secret and its message's hash. */
  readonly #copies = new WeakMap<Uint8Array, Map<string, string>>();

  constructor(logs: LogClient, key: Uint8Array, name: string, onPage: () => void) {
    this.#logs = logs;
    this.#key = key;
    const channel = this.#channel(key, "");
    this.#id = channel.document(name);
    const unwatch = logs.onConnect(() => {
      if (this.state === "current") this.state = "stale";
    });
    const stop = logs.read(this.#id, "", ({ messages, isGap, isCurrent }) => {
      if (isGap) {
        this.messages = [];
        this.repeated = [];
        this.#hashes.clear();
        this.losses += 1;
      }
      for (const sealed of messages) {
        const message = channel.open(sealed);
        if (message === undefined) continue;
        this.repeated.push(message);
        if (!this.has(message)) this.messages.push(message);
        this.#hashes.add(sha256Hex(sealed)).add(sha256Hex(message));
      }
      this.state = isCurrent ? "current" : "reading";
      onPage();
    });
    this.close = () => {
      unwatch();
      stop();
    };
  }

  has(message: Uint8Array): boolean {
    return this.#hashes.has(sha256Hex(message));
  }

  /**
   * Returns true if the log has the copy that `append` makes with this secret. A reader cannot see
   * a message's lifetime, so only a device's own copy is sure to be permanent.
   */
  hasCopy(message: Uint8Array, secret: Uint8Array): boolean {
    const sealedHash = (): string => sha256Hex(this.#seal(message, secret));
    const copies = getOrMake(this.#copies, secret, () => new Map<string, string>());
    return this.#hashes.has(getOrMake(copies, sha256Hex(message), sealedHash));
  }

  /** Equal messages with the same `secret` are stored once. By default, every member has that secret. */
  append(message: Uint8Array, secret: Uint8Array = this.#key): Promise<void> {
    return this.#logs.append(this.#id, this.#seal(message, secret), "permanent", "headroom");
  }

  #seal(message: Uint8Array, secret: Uint8Array): Uint8Array {
    return this.#channel(secret, sha256Hex(message)).seal(message);
  }

  /** Returns the log's cipher, with a nonce that follows from the secret and the message's hash. */
  #channel(secret: Uint8Array, hash: string): RelayChannel {
    return new RelayChannel(this.#key, (length) => hkdf(secret, "aura/kit/nonce/v1", hash, length));
  }
}
